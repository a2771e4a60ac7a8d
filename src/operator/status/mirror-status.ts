/**
 * The state of each mirror and each replicated database, for operators. The log says which legs are current, and their
 * nodes report the rest.
 */

import type { GroupDefinition, ResourceDefinition } from '../../cluster/definition.ts';
import {
  hasDisk,
  hasLegs,
  isReplicated,
  legDevices,
  type MirrorName,
  type MirrorState,
  mirrorKey,
  mirrorOf,
  mirrorSettings,
  peerOf,
} from '../../cluster/mirror.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { type MirrorReport, PASSING } from '../../detector/mirror-report.ts';
import { nodeView, type View } from '../../detector/view.ts';
import type { NodeId } from '../../lib/ids.ts';
import type { MirrorStatus } from '../api/operator.ts';
import { mediumOf } from '../explain/mirror-text.ts';
import { replicatedStatus } from './replicated-status.ts';

export type SeenMirrors = {
  readonly state: ClusterState;
  readonly view: View;
  /** From `reportsByLeg`. */
  readonly reports: ReadonlyMap<string, MirrorReport>;
};

const legKey = (name: MirrorName, node: NodeId) => `${mirrorKey(name)}/${node}`;

/** `own`: the reports of this node. The last report of a dead node does not count. */
export function reportsByLeg(view: View, own: readonly MirrorReport[]): SeenMirrors['reports'] {
  return new Map(
    Object.values(view.nodes).flatMap(({ node, state, mirrors = [] }) => {
      const reports = node === view.self ? own : state === 'dead' ? [] : mirrors;
      return reports.map((report) => [legKey(report, node), report] as const);
    }),
  );
}

export function mirrorStatuses(
  seen: SeenMirrors,
  { group, resources }: GroupDefinition,
): readonly MirrorStatus[] {
  return resources.filter(hasLegs).map((definition) => {
    const status = mirrorStatus(seen, group, definition);
    if (!isReplicated(definition)) return status;
    const name = { group, resource: definition.name };
    const reportOf = (node: NodeId) => seen.reports.get(legKey(name, node));
    return replicatedStatus(status, { ...seen, group, definition, reportOf });
  });
}

function mirrorStatus(
  seen: SeenMirrors,
  group: string,
  definition: ResourceDefinition,
): MirrorStatus {
  const { name: resource } = definition;
  const name = { group, resource };
  const mirror = mirrorOf(seen.state, name);
  if (mirror === null) return { resource, state: 'not-created', legs: [] };
  const medium = mediumOf({ isReplicated: mirror.isReplicated });
  const rollbacks = Object.entries(mirror.legs).flatMap(([node, { isRolledBack }]) =>
    isRolledBack
      ? { node, code: 'MIRROR_LEG_ROLLED_BACK', detail: `its ${medium} has been an old image` }
      : [],
  );
  const reported = Object.keys(mirror.legs).flatMap((node) => {
    const { problem } = seen.reports.get(legKey(name, node)) ?? {};
    return problem === undefined || PASSING.includes(problem.code) ? [] : { node, ...problem };
  });
  const problems = [...rollbacks, ...reported];
  const legs = Object.entries(mirror.legs)
    .map(([node, { state, isRolledBack }]) => ({
      node,
      state: isRolledBack ? 'stale' : state,
      isNodeAlive: isAlive(seen.view, node),
    }))
    .sort((a, b) => a.node.localeCompare(b.node, 'en'));
  const known = { resource, legs };
  const link = linkOf(mirror, definition);
  const [source, second] = legs.filter(({ state }) => state === 'current').map(({ node }) => node);
  const [rollback] = rollbacks;
  if (source === undefined)
    return { ...known, state: 'no-current-leg', ...(rollback && { problem: rollback }) };
  if (second !== undefined) {
    // The log keeps the last pairing of a group that has stopped.
    const isRunning = groupOf(seen.state, group)?.owner === mirror.pairing?.source;
    const problem = mirror.isReplicated
      ? reported.find(({ node }) => isRunning && node === mirror.pairing?.source)
      : reported.find(({ code }) => code.startsWith('ENCRYPTION_'));
    return { ...known, state: 'redundant', ...(isRunning && link), ...(problem && { problem }) };
  }

  const target = peerOf(mirror, source);
  const degraded = (problem: NonNullable<MirrorStatus['problem']>): MirrorStatus => ({
    ...known,
    state: 'degraded',
    problem,
  });
  const diskless = [...legDevices(definition).keys()].find((node) => !hasDisk(mirror, node));
  if (diskless !== undefined) {
    const detail = `\`holdfast mirror replace ${group} ${diskless}\` adds its ${medium}`;
    return degraded({ node: diskless, code: 'MIRROR_NO_DISK', detail });
  }
  const dead = [source, target].find((node) => !isAlive(seen.view, node));
  if (dead !== undefined)
    return degraded({ node: dead, code: 'NODE_DEAD', detail: 'it is not heard' });
  if (seen.state.disarmed !== undefined)
    return degraded({ node: source, code: 'MIRROR_SUSPENDED', detail: 'the cluster is disarmed' });
  // The target's report dates from the source's last request. A source with a problem of its own asks no more.
  const [ofSource, ofTarget] = [source, target].map((node) =>
    problems.find((problem) => problem.node === node),
  );
  const problem =
    ofSource?.code === 'MIRROR_COPY_DELAYED' ? (ofTarget ?? ofSource) : (ofSource ?? ofTarget);
  // A standby fetches its copy. It reports the failure of one attempt until the next one has succeeded.
  const { copy } = seen.reports.get(legKey(name, mirror.isReplicated ? target : source)) ?? {};
  if (copy !== undefined && !mirror.isReplicated)
    return { ...known, state: 'copying', copy, ...link };
  if (copy !== undefined && copy.totalBytes > 0)
    return { ...known, state: 'copying', copy, ...link, ...(problem && { problem }) };
  return problem === undefined ? { ...known, state: 'pairing' } : degraded(problem);
}

/** Empty for a pairing that began below `GENERATION_LEVEL`. */
function linkOf(
  { pairing, isReplicated }: MirrorState,
  definition: ResourceDefinition,
): Pick<MirrorStatus, 'link'> {
  if (pairing?.over === undefined) return {};
  const { interconnect: preferred } = mirrorSettings(definition);
  // The stream of a database always uses TLS.
  const encryption = !isReplicated && { isEncrypted: pairing.isEncrypted === true };
  const link = { interconnect: pairing.over, ...encryption };
  return { link: { ...link, ...(preferred !== null && { preferred }) } };
}

function isAlive(view: View, node: NodeId): boolean {
  const seen = nodeView(view, node);
  return seen !== null && (seen.state !== 'dead' || seen.heardByOthers);
}
