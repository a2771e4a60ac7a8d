/** The state of each mirror for operators. The log says which legs are current, and their nodes report the rest. */

import type { GroupDefinition, ResourceDefinition } from '../../cluster/definition.ts';
import {
  currentLegs,
  isMirror,
  legDevices,
  legOf,
  type MirrorName,
  mirrorKey,
  mirrorOf,
  peerOf,
} from '../../cluster/mirror.ts';
import type { ClusterState } from '../../cluster/state.ts';
import type { MirrorReport } from '../../detector/mirror-report.ts';
import { nodeView, type View } from '../../detector/view.ts';
import type { NodeId } from '../../lib/ids.ts';
import type { MirrorStatus } from '../api/operator.ts';

export type SeenMirrors = {
  readonly state: ClusterState;
  readonly view: View;
  /** From `reportsByLeg`. */
  readonly reports: ReadonlyMap<string, MirrorReport>;
};

/** The next attempt usually gets past these. */
const PASSING: readonly string[] = ['MIRROR_BUSY', 'MIRROR_CHANGED', 'MIRROR_METADATA_DAMAGED'];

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
  return resources.filter(isMirror).map((resource) => mirrorStatus(seen, group, resource));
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
  const legs = Object.entries(mirror.legs)
    .map(([node, { state }]) => ({ node, state, isNodeAlive: isAlive(seen.view, node) }))
    .sort((a, b) => a.node.localeCompare(b.node, 'en'));
  const known = { resource, legs };
  const [source, second] = currentLegs(mirror);
  if (source === undefined) return { ...known, state: 'no-current-leg' };
  if (second !== undefined) return { ...known, state: 'redundant' };

  const target = peerOf(mirror, source);
  const degraded = (problem: NonNullable<MirrorStatus['problem']>): MirrorStatus => ({
    ...known,
    state: 'degraded',
    problem,
  });
  const unlabelled = [...legDevices(definition).keys()].find(
    (node) => legOf(mirror, node) === null,
  );
  if (unlabelled !== undefined)
    return degraded({
      node: unlabelled,
      code: 'MIRROR_WRONG_DISK',
      detail: 'its disk has no label yet',
    });
  const dead = [source, target].find((node) => !isAlive(seen.view, node));
  if (dead !== undefined)
    return degraded({ node: dead, code: 'NODE_DEAD', detail: 'it is not heard' });
  if (seen.state.disarmed !== undefined)
    return degraded({ node: source, code: 'MIRROR_SUSPENDED', detail: 'the cluster is disarmed' });
  const { copy } = seen.reports.get(legKey(name, source)) ?? {};
  if (copy !== undefined) return { ...known, state: 'copying', copy };
  // The target's report dates from the source's last request. A source with a problem of its own asks no more.
  for (const node of [source, target]) {
    const { problem } = seen.reports.get(legKey(name, node)) ?? {};
    if (problem !== undefined && !PASSING.includes(problem.code))
      return degraded({ node, ...problem });
  }
  return { ...known, state: 'pairing' };
}

function isAlive(view: View, node: NodeId): boolean {
  const seen = nodeView(view, node);
  return seen !== null && (seen.state !== 'dead' || seen.heardByOthers);
}
