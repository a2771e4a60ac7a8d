/** The definitions as `holdfast show`, the API and the dashboard's editor give them out: a file, with revisions. */
import type { ClusterState } from '../cluster/state.ts';
import { allVolumes } from '../cluster/volume-queries.ts';
import { newestOf, revisionOf } from '../cluster/wanted/revisions.ts';
import { HoldfastError } from '../lib/error.ts';
import { writtenGroup, writtenVolume } from './written.ts';

type Written = { readonly name: string; readonly revision: string };
type Entry = { readonly section: 'groups' | 'volumes'; readonly written: Written };

export type Shown = {
  readonly volumes?: readonly Written[];
  readonly groups: readonly Written[];
  /** Only in a file of the whole cluster. It still names a group that the reader has removed for `--prune`. */
  readonly revisions?: Readonly<Record<string, string>>;
};

/** Without a name: all volumes and groups. @throws HoldfastError UNKNOWN_GROUP */
export function shown(state: ClusterState, name?: string): Shown {
  const entries = shownNames(state, name).map((each) => shownEntry(state, each));
  return shownFile(entries, name);
}

export function shownNames(state: ClusterState, name?: string): readonly string[] {
  if (name !== undefined) return [name];
  const volumes = allVolumes(state).map(({ definition }) => definition.volume);
  return [...volumes, ...Object.keys(state.groups)];
}

/** It gives out a pending definition, because applying the running one would cancel that. */
export function shownEntry(state: ClusterState, name: string): Entry {
  const definition = newestOf(state, name)?.definition;
  const revision = revisionOf(state, name);
  if (definition === undefined || revision === null)
    throw new HoldfastError('UNKNOWN_GROUP', { group: name });
  const head = { name, revision };
  return 'group' in definition
    ? { section: 'groups', written: { ...head, ...writtenGroup(definition) } }
    : { section: 'volumes', written: { ...head, ...writtenVolume(definition) } };
}

export function shownFile(entries: readonly Entry[], name?: string): Shown {
  const { volumes, groups = [] } = Object.groupBy(entries, ({ section }) => section);
  const revisions = entries.map(({ written }) => [written.name, written.revision] as const);
  return {
    ...(volumes && { volumes: volumes.map(({ written }) => written) }),
    groups: groups.map(({ written }) => written),
    ...(name === undefined && { revisions: Object.fromEntries(revisions) }),
  };
}
