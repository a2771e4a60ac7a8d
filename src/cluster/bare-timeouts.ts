/**
 * Finds timeouts that were meant as seconds. Releases below `UNIT_LEVEL` read `stop-timeout: 120` as 120 ms, and the
 * log holds only the number. Such a group serves well, until a stop kills its program or a start runs out of time.
 *
 * The values stay, because nobody knows what was meant. The entry that raises the level notes them, also those that
 * only a rollback would bring back. Any other value has come with its unit, and is not judged.
 */
import type { GroupId, Millis } from '../lib/ids.ts';
import { mapValues, onceForEach } from '../lib/map.ts';
import type { GroupDefinition } from './definition.ts';
import { UNIT_LEVEL } from './level.ts';
import { policyOf } from './policy.ts';
import type { ClusterState, GroupState } from './state.ts';

type Timeout = {
  readonly key: 'start-timeout' | 'stop-timeout' | 'monitor-timeout' | 'disk-timeout';
  /** The resource, or the group itself. */
  readonly of: string;
  readonly ms: Millis;
};

/** Less than a second, or a few seconds that are a round number of minutes if read as seconds, such as 1800. */
function looksLikeSeconds(ms: Millis): boolean {
  return ms < 1_000 || (ms < 10_000 && ms % 600 === 0 && ms % 1_000 !== 0);
}

const timeoutsIn = onceForEach((definition: GroupDefinition): readonly Timeout[] => {
  return [
    ...definition.resources.flatMap((resource): Timeout[] => [
      { key: 'stop-timeout', of: resource.name, ms: resource.stopTimeoutMs },
      { key: 'start-timeout', of: resource.name, ms: resource.startTimeoutMs },
      { key: 'monitor-timeout', of: resource.name, ms: resource.monitorTimeoutMs },
    ]),
    { key: 'disk-timeout', of: definition.group, ms: policyOf(definition).diskTimeoutMs },
  ];
});

function noteAbout(definitions: readonly GroupDefinition[]): Pick<GroupState, 'bareTimeoutsMs'> {
  const values = new Set(definitions.flatMap(timeoutsIn).map(({ ms }) => ms));
  const bareTimeoutsMs = [...values].filter(looksLikeSeconds);
  return bareTimeoutsMs.length === 0 ? {} : { bareTimeoutsMs };
}

/** For the entry that raises the level to `UNIT_LEVEL`. */
export function withBareTimeoutsNoted(state: ClusterState): ClusterState {
  const groups = mapValues(state.groups, (group) => {
    const versions = [group, group.pending ?? group, ...group.revisions];
    return { ...group, ...noteAbout(versions.map(({ definition }) => definition)) };
  });
  const restorable = state.restorable.map((deleted) => ({
    ...deleted,
    past: { ...deleted.past, ...noteAbout([deleted.definition]) },
  }));
  return { ...state, groups, restorable };
}

function isDoubtful({ level }: ClusterState, group: GroupState, ms: Millis): boolean {
  return level < UNIT_LEVEL ? looksLikeSeconds(ms) : group.bareTimeoutsMs?.includes(ms) === true;
}

/** Milliseconds may have been meant after all, for a program that ignores its signal. Its clients wait this long. */
const LONGEST_GUESS_MS: Millis = 120_000;

/**
 * The group as a daemon stops it when it ends, which nothing can refuse: a doubtful stop-timeout counts as seconds.
 * Any other group is returned itself. A repair keeps the short time, because a program that hangs serves nobody.
 */
export function asStoppedAtShutdown(state: ClusterState, group: GroupState): GroupState {
  const { definition } = group;
  if (!doubtful(state, group).some(({ key }) => key === 'stop-timeout')) return group;
  const resources = definition.resources.map((resource) =>
    isDoubtful(state, group, resource.stopTimeoutMs)
      ? { ...resource, stopTimeoutMs: Math.min(resource.stopTimeoutMs * 1_000, LONGEST_GUESS_MS) }
      : resource,
  );
  return { ...group, definition: { ...definition, resources } };
}

function doubtful(state: ClusterState, group: GroupState): readonly Timeout[] {
  return timeoutsIn(group.definition).filter(({ ms }) => isDoubtful(state, group, ms));
}

function describe(group: GroupId, [first]: readonly Timeout[]): string | null {
  if (first === undefined) return null;
  const { key, of, ms } = first;
  const place = of === group && key === 'disk-timeout' ? group : `${of} of ${group}`;
  const remedy = `apply \`${key}: ${ms}s\` if you meant seconds, or else any other value`;
  return `${place} has a ${key} of only ${ms} ms; ${remedy}`;
}

/** Names the first such timeout and the remedy. Null: the group has none. */
export function bareTimeoutIn(state: ClusterState, group: GroupState): string | null {
  return describe(group.definition.group, doubtful(state, group));
}

/** The same for those that a planned stop, or the start after it, would run into. */
export function bareTimeoutOfRestart(state: ClusterState, group: GroupState): string | null {
  const isMet = ({ key }: Timeout) => key === 'stop-timeout' || key === 'start-timeout';
  return describe(group.definition.group, doubtful(state, group).filter(isMet));
}
