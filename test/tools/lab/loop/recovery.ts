/** When a cluster has recovered. Each function lists what still speaks against that. */
import { deriveTimeouts } from '../../../../src/cluster/timing.ts';
import type { ClusterStatus } from '../../../../src/operator/api/operator.ts';
import { isReplayed } from '../recording/log-tail.ts';
import { nodeNumber } from '../recording/record.ts';
import { isShadowed, needsFsck, wordOf } from '../recording/recorder.ts';
import { LEG_NODES } from '../setups/replicated.ts';
import type { Site, SiteGroup } from './site.ts';

/**
 * Each group takes a write that begins more than a lease after `sinceAt`. Until then, a failing owner may still serve.
 * A group whose only current leg is on a node of `away` rightly waits for that node.
 */
export function lackOfService(
  site: Site,
  sinceAt: number,
  away: readonly number[] = [],
): readonly string[] {
  const { leaseMs, heartbeatMs } = deriveTimeouts(site.all.timeouts);
  return site.groups
    .filter((group) => !away.includes(onlyLegOf(site, group) ?? 0))
    .flatMap((group) => unanswered(group, sinceAt + leaseMs + heartbeatMs));
}

/** The node that the logs of this round last showed with the only current leg. Null: there is none. */
function onlyLegOf({ recorder }: Site, { name }: SiteGroup): number | null {
  const last = recorder.log.findLast(
    (entry) =>
      /^history: mirror-(alone|synced)/.test(entry.event) &&
      entry.facts['group'] === name &&
      !isReplayed(entry),
  );
  return last?.event.includes('alone') ? nodeNumber(String(last.facts['node'])) : null;
}

const unanswered = ({ name, clients }: SiteGroup, sinceAt: number): readonly string[] =>
  clients.isAnsweredSince(sinceAt)
    ? []
    : [`the clients of ${name} get no answer (${clients.lastError})`];

/** Every node is back and could take every group, the clients are served, and each owner's stamps land. */
export async function troubles(site: Site, sinceAt: number): Promise<readonly string[]> {
  const { lab, groups, recorder } = site;
  const ofNodes = await Promise.all(
    lab.nodes.map(async ({ id, name }) => {
      const status = await recorder.status(id);
      return status === undefined ? [`${name} does not answer`] : troublesIn(status, site);
    }),
  );
  const ofGroups = groups.flatMap((group) => {
    const { name, clients, luns, hasStamper } = group;
    const { epoch, at } = site.ownerOf(group);
    const hasStamp = (lun: number) =>
      recorder.landings.some((landing) => landing.lun === lun && landing.stamp.epoch === epoch);
    const recentAt = Math.max(sinceAt, at, Date.now() - clients.patienceMs);
    return [
      ...unanswered(group, recentAt),
      ...(hasStamper && !luns.every(hasStamp)
        ? [`epoch ${epoch} of ${name} has not written to each disk`]
        : []),
    ];
  });
  return [...new Set([...ofGroups, ...ofNodes.flat()])];
}

function hasNoLeg({ groups }: Site, node: string): boolean {
  return groups.some(({ isReplicated }) => isReplicated) && !LEG_NODES.includes(nodeNumber(node));
}

function troublesIn(status: ClusterStatus, site: Site): readonly string[] {
  const { node, quorate, members, witness, groups, volumes = [], noPulse = [] } = status;
  if (!quorate) return [`${node} has no majority`];
  const isWitnessWell =
    witness === undefined || (witness.votes && !witness.problem && !witness.countedBy);
  return [
    ...members.flatMap((member) =>
      member.state === 'alive' && member.links.every(({ state }) => state === 'alive')
        ? []
        : `${node} misses a link to ${member.node}`,
    ),
    ...noPulse.map((peer) => `${node} has no pulse of ${peer}`),
    ...(isWitnessWell ? [] : [`${node} still relies on the witness, or misses it`]),
    ...volumes.flatMap(({ volume, nodes }) =>
      nodes.flatMap((member) =>
        member.state === 'mounted' ? [] : `${member.node} has not mounted ${volume}`,
      ),
    ),
    ...groups.flatMap((group) => {
      const name = group.group;
      const hasTwin = (service: string) =>
        groups.some(
          ({ group: other, resources }) =>
            other !== name && resources.some(({ type }) => type === service),
        );
      const isBehind = site.groups.some(
        (watched) => watched.name === name && site.ownerOf(watched).epoch !== group.epoch,
      );
      return [
        ...(wordOf(group) === 'served'
          ? []
          : [`${name} is ${wordOf(group)}: ${group.why || JSON.stringify(group.resources)}`]),
        ...(group.resources.some(needsFsck) && !site.hasHadIoErrors
          ? [`the file system of ${name} has errors, although no path has failed`]
          : []),
        ...(group.resources.some((resource) => isShadowed(resource) && !hasTwin(resource.type))
          ? [`${name} is shadowed, although no other group has that service`]
          : []),
        ...(group.mirrors ?? []).flatMap(({ state, problem }) =>
          state === 'redundant'
            ? []
            : `the mirror of ${name} is ${state}${problem ? `: ${problem.detail}` : ''}`,
        ),
        ...(group.mayBeUnreachable ? [`the owner of ${name} hears no peer among its clients`] : []),
        ...(group.phase === 'releasing' ? [`${name} is about to stop`] : []),
        ...(isBehind ? [`${node} lacks the newest epoch of ${name}`] : []),
        ...(group.extension === undefined ? [] : [`${name} has a long lease`]),
        ...(group.edit ? [`the edit of ${name} is not complete`] : []),
        ...(group.pending ? [`${name} waits for a new definition`] : []),
        ...group.preflight.flatMap((check) =>
          check.eligible || check.node === group.owner || hasNoLeg(site, check.node)
            ? []
            : `${check.node} is not eligible for ${name}: ${check.code}`,
        ),
      ];
    }),
  ];
}
