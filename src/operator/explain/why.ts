/**
 * The answers of `holdfast why GROUP` and `holdfast why NODE`.
 *
 * This file places no group: it repeats the reasons that the leader committed, and the planner's verdict on each node.
 */

import { failureText } from '../../cluster/apply/edits.ts';
import { exceptFor } from '../../cluster/rollback.ts';
import { durationText } from '../../lib/duration.ts';
import { isPlannedCause } from '../../lib/outage.ts';
import { spaceUseIn } from '../../lib/space-use.ts';
import { STOPS_PLANNED_MOVES } from '../../lib/standby-warnings.ts';
import { conditionText, votesOf } from '../api/alerts.ts';
import type {
  ClusterStatus,
  Explanation,
  GroupStatus,
  MemberStatus,
  Outage,
  Sentence,
} from '../api/operator.ts';
import {
  inParentheses,
  linkTroubles,
  mountText,
  stoppedText,
  waitText,
  witnessText,
} from './entry.ts';
import {
  epochEvidence,
  type Failures,
  failureEvidence,
  handover,
  meaningOf,
  objections,
  openFailures,
  outageEvidence,
} from './evidence.ts';
import {
  explanation,
  type History,
  mountTroubles,
  NEWEST,
  now,
  ordersFor,
  proven,
  quorumTrouble,
  quoted,
  remediesIn,
} from './explanation.ts';
import { mirrorText } from './mirror-text.ts';
import {
  failureLine,
  isOnItsWay,
  PLANNED,
  problemText,
  refusalLine,
  waitCodeOf,
} from './problem-line.ts';
import { waitSentences } from './wait-times.ts';
import { lagRemedies, mirrorEvidence, mirrorOutage, remediesOfLegs } from './why-mirror.ts';
import { pauseAdvice } from './why-timeouts.ts';

const NODE_EVENTS = ['member-admitted', 'member-removed', 'role', 'mode', 'rebooted'];
/** An operator wants these objections, so they need no remedy while the group is served. */
const WANTED = [
  'NODE_NOT_ALLOWED',
  'NOT_WITH_GROUP',
  'APART_FROM_GROUP',
  'NODE_STANDBY',
  'IN_MAINTENANCE',
  'MIRROR_NO_LEG',
];
/** The output of a program says more than these codes do. */
const OF_PROGRAMS = /^(APPLICATION_|START_TIMED_OUT|RECOVERY_FAILED|STEP_FAILED)/;

/** The outage that has brought the group to its owner is among these, however long ago it was. */
export const OUTAGES_FOR_WHY = { sinceMs: 0, limit: 999 } as const;

/** Returns null if there is no such group. `outages` are its newest ones, oldest first. */
export function whyGroup(
  status: ClusterStatus,
  history: History,
  name: string,
  outages: readonly Outage[] = [],
): Explanation | null {
  const group = status.groups.find((candidate) => candidate.group === name);
  if (group === undefined) return null;
  const own = history.filter((entry) => entry.group === name);
  const ofCluster = history.filter((entry) => entry.group === null && entry.node === null);
  const failures = openFailures(own, group);
  const isFailing = status.quorate && failureLine(group) !== null;
  const takeover = outages.findLast(
    ({ epoch, takeovers }) => epoch === group.epoch && takeovers > 0,
  );
  const notable = outages.filter((outage) => outage === takeover || outage === outages.at(-1));
  const sentences = [
    ...waitSentences(group).map(now),
    ...epochEvidence(status, history, group),
    // The answer says so if no node can tell.
    ...notable.filter((outage) => status.quorate || outage.endMs !== null).map(outageEvidence),
    ...failureEvidence(own, group, failures),
    ...[...new Set(failures.map(({ code }) => code))].flatMap(meaningOf),
    ...(isFailing ? afterFailures(group) : []),
    ...volumesOf(status, group).map(({ volume, served, why }) =>
      now(`Its data is on volume ${volume}${served ? '' : `, which is not served: ${why}`}.`),
    ),
    ...mirrorEvidence(group, own),
    ...unwell(group)
      .slice(group.why === '' && !group.unsafeRestart ? 1 : 0)
      .map(now),
    ...lastRollback(group).map(now),
    ...lapsesOf(status, group.owner),
    ...(group.mode === 'standby' ? stopOrder(own) : unusualMode(name, group.mode, own)),
    ...unusualMode('The whole cluster', status.mode, ofCluster),
    ...objections(group).map(({ text }) => now(text)),
  ];
  // An operator must end a standby or a long lease first, and the usual answer says so.
  const isWanted =
    group.mode !== 'standby' && status.mode !== 'standby' && group.extension === undefined;
  const outage = status.quorate && isWanted ? mirrorOutage(group, own) : null;
  if (outage !== null) return explanation({ kind: 'group', name, ...outage, sentences });
  const answer = group.served ? servedAnswer(status, group, takeover) : outageAnswer(status, group);
  const remedies = groupRemedies(status, group, failures);
  return explanation({ kind: 'group', name, answer, remedies, sentences });
}

const volumesOf = ({ volumes = [] }: ClusterStatus, group: GroupStatus) =>
  volumes.filter(({ volume }) => group.volumes?.includes(volume));

function unwell({ served, resources, edit }: GroupStatus): readonly string[] {
  const conditions = resources
    .filter(({ code, detail }) => served && (code ?? detail))
    .map((resource) => {
      const isRetried = resource.state === 'failed' && resource.code !== 'MOUNT_ADOPTED';
      const outlook = isRetried ? ' Holdfast retries it, and the rest of the group runs on.' : '';
      return `${resource.resource} is ${conditionText(resource)}.${outlook}`;
    });
  if (served && edit?.failure)
    return [...conditions, `Its edit fails for ${failureText(edit.failure)}.`];
  return conditions;
}

function lastRollback({ failedEdit }: GroupStatus): readonly string[] {
  if (failedEdit?.isRolledBack !== true) return [];
  const { revision, failure } = failedEdit;
  const cause =
    failure === null
      ? 'the group lost its owner meanwhile'
      : `it failed for ${failureText(failure)}`;
  return [
    `Its last edit, revision ${revision}, was rolled back${exceptFor(failedEdit)}, because ${cause}.`,
  ];
}

function servedAnswer(
  status: ClusterStatus,
  group: GroupStatus,
  takeover: Outage | undefined,
): readonly string[] {
  const served = `${group.group} is served by ${group.owner} in epoch ${group.epoch}.`;
  if (group.unsafeRestart) return [served, `It does not move, because ${group.unsafeRestart}.`];
  const trouble = group.why === '' ? unwell(group)[0] : `It waits: ${group.why}.`;
  if (trouble !== undefined) return [served, trouble];
  if (group.mayBeUnreachable)
    return [
      served,
      `Clients may not reach it: ${group.owner} has lost the other nodes on the clients' network.`,
      'The nodes cannot tell which of them is at fault, so the group stays.',
    ];
  const isFirstOwner = group.previousOwner === null;
  const came = takeover
    ? [arrival(takeover, group)]
    : isFirstOwner
      ? ['It was started there.']
      : [];
  return [served, ...came, outlook(status, group)];
}

/** How the group came to its owner. The evidence has the details. */
function arrival({ from, isPlanned, cause }: Outage, { owner }: GroupStatus): string {
  if (from === null || cause.kind === 'stop') return 'It was started there.';
  if (isPlanned && cause.kind === 'shutdown') return `${from} stopped it gracefully, so it moved.`;
  if (isPlanned && cause.kind === 'restart' && from === owner)
    return 'It was restarted there, as planned.';
  if (from === owner) return 'It was started there again.';
  if (isPlanned) return `It was moved there from ${from}.`;
  if (isPlannedCause(cause)) return `It was to leave ${from} as planned, but that failed at first.`;
  if (cause.code === 'PRIMARY_CRASHED')
    return `It failed over, because its database crashed on ${from}.`;
  const isLost = cause.kind === 'node-lost' || cause.kind === 'daemon-lost';
  return `It failed over, because ${from} ${isLost ? 'stopped answering' : 'could not keep it'}.`;
}

/** Where a served group could go. */
function outlook(status: ClusterStatus, group: GroupStatus): string {
  const { owner, candidates, failures } = group;
  if (group.extension ?? group.disarmed)
    return `${owner} has a long lease, so there is no failover.`;
  const modes = [
    group,
    status,
    ...volumesOf(status, group),
    ...status.members.filter(({ node }) => node === owner),
  ].map(({ mode }) => mode);
  if (modes.includes('maintenance')) return `Maintenance keeps it there while ${owner} runs.`;
  if (group.mode === 'standby') return `It is due to stop on ${owner}.`;
  if (modes.includes('standby') || group.phase === 'releasing')
    return `It is due to move away from ${owner}.`;
  const eligible = candidates.flatMap(({ node, code }) => (code === null ? node : []));
  const lacking = eligible.filter((node) =>
    group.preflight.some((told) => told.node === node && STOPS_PLANNED_MOVES.includes(told.code)),
  );
  const clean = eligible.filter(
    (node) => !lacking.includes(node) && !failures.some((failure) => failure.node === node),
  );
  if (clean.length > 0) {
    const { voters, heard } = votesOf(status, owner);
    const too = heard + 1 < voters ? ' too' : '';
    const risk = 2 * heard > voters ? '' : ` If ${owner} fails${too}, the cluster loses quorum.`;
    const isLagging = group.mirrors?.some((mirror) => mirror.isLagging);
    const when = isLagging ? 'after it has replayed its lag' : 'now';
    const [best, ...others] = candidates.filter(({ node }) => clean.includes(node));
    if (best?.displaces)
      return `${best.node} could take it in a failover, which first stops ${best.displaces.join(', ')} there.${risk}`;
    const free = clean.filter(
      (node) => !others.some((other) => other.node === node && other.displaces),
    );
    return `${free.join(' or ')} could take it ${when}.${risk}`;
  }
  if (lacking.length > 0)
    return `${lacking.join(' or ')} could try it, but differs from ${owner}, so it may not work there.`;
  if (eligible.length > 0)
    return `Only ${eligible.join(' or ')} could try it, and it has failed there before.`;
  const lagging = group.mirrors?.find(({ state }) => state !== 'redundant');
  if (lagging !== undefined) return `It cannot fail over now: ${mirrorText(lagging)}.`;
  const follows = candidates.some(({ code }) => code === 'NOT_WITH_GROUP');
  return follows ? 'It follows the group that it runs with.' : 'No other node can take it now.';
}

function outageAnswer(
  { quorate, node, members }: ClusterStatus,
  status: GroupStatus,
): readonly string[] {
  const { group, why } = status;
  if (!quorate)
    return [
      `${node} has no quorum, so it cannot tell whether another node serves ${group}.`,
      `Cause: ${why}.`,
    ];
  const stopped = stoppedText(status);
  if (stopped !== null) return [`${group} is ${stopped}.`];
  const line = failureLine(status) ?? refusalLine(status);
  const text = line === null ? `${group} is not served: ${why}` : problemText(line);
  return [`${isOnItsWay(status, members) ? PLANNED : ''}${text}.`];
}

function afterFailures(group: GroupStatus): readonly Sentence[] {
  const code = waitCodeOf(group);
  return code === '' ? [now(`${group.why}.`)] : meaningOf(code);
}

/** The cause of a backoff may lie on the group's disk, which no node has mounted then. */
function repairInPlace(status: GroupStatus): readonly string[] {
  const mount = status.resources.findLast(({ type }) => type === 'filesystem');
  if (mount === undefined || waitCodeOf(status) !== 'GROUP_RESTS') return [];
  const command = `holdfast maintenance --group ${status.group} --up-to ${mount.resource}`;
  return [`To reach its files, run \`${command}\`.`];
}

function spaceRemedies({ resources }: GroupStatus): readonly string[] {
  const use = spaceUseIn(resources);
  return use?.advice ? [`Of the used space, ${use.text}. ${use.advice}`] : [];
}

function groupRemedies(
  status: ClusterStatus,
  group: GroupStatus,
  failures: Failures,
): readonly string[] {
  if (!status.quorate) return remediesIn([quorumTrouble(status)]);
  // No order for the group would help.
  if (volumesOf(status, group).some(({ mode }) => mode === 'standby'))
    return remediesIn(['VOLUME_STANDBY']);
  const isOwnerDead = status.members.some(
    ({ node, state }) => node === group.owner && state === 'dead',
  );
  const ofMirrors = (group.mirrors ?? []).flatMap(({ problem }) => problem ?? []);
  const codes = [...failures.toReversed(), ...group.resources, ...ofMirrors].map(
    ({ code }) => code ?? '',
  );
  // The problem of a mirror says more than its stale leg does.
  const bars = objections(group).flatMap(({ code }) =>
    group.served && (WANTED.includes(code) || code === 'MIRROR_LEG_STALE') ? [] : code,
  );
  if (group.mayBeUnreachable || group.stalled === 'network') codes.unshift('CLIENT_NETWORK_SILENT');
  // The alert of a stopped group names its remedy, unless the cluster is in standby too.
  const why = stoppedText(group) !== null && status.mode !== 'standby' ? '' : group.why;
  const remedies = [
    ...(codes.some((code) => OF_PROGRAMS.test(code))
      ? ["Read the application's output: `holdfast logs GROUP`."]
      : []),
    ...remediesIn(
      [...codes, why, isOwnerDead ? 'NODE_DEAD' : '', ...bars],
      remediesOfLegs([group]),
    ),
    ...spaceRemedies(group),
    ...lagRemedies(group),
    ...repairInPlace(group),
    ...ordersFor(status, 'group', group.group),
  ];
  const needsCleanup =
    failures.length > 0 && !remedies.some((text) => text.includes('holdfast cleanup'));
  return needsCleanup ? [...remedies, cleanup(group)] : remedies;
}

const cleanup = ({ group }: GroupStatus): string =>
  `When the cause is fixed, clear the failure count: \`holdfast cleanup ${group}\`.`;

/** A lapse suspends the node's groups and may move none, so the history does not show it. */
function lapsesOf({ members }: ClusterStatus, node: string | null): readonly Sentence[] {
  const lapses = members.find((member) => member.node === node)?.lapses;
  if (lapses === undefined) return [];
  const { count, cause, agoMs, lastedMs } = lapses;
  const times = count === 1 ? 'once' : `${count} times`;
  const length = lastedMs === null ? '' : ` It lasted ${durationText(lastedMs)}.`;
  return [
    now(
      `The lease of ${node} has lapsed ${times} since its daemon started. ` +
        `The last lapse began ${durationText(agoMs)} ago, because ${cause}.${length}`,
    ),
  ];
}

function stopOrder(own: History): readonly Sentence[] {
  const order = own.findLast(
    ({ event, detail }) => event === 'mode' && detail.startsWith('standby'),
  );
  return order === undefined ? [] : [quoted(order)];
}

function unusualMode(subject: string, mode: string, own: History): readonly Sentence[] {
  if (mode === 'online') return [];
  const entry = own.findLast(({ event }) => event === 'mode');
  return [proven(entry, `${subject} is in ${mode}${inParentheses(entry?.detail ?? '')}.`)];
}

/** Returns null if the node is no member and the history does not mention it. */
export function whyNode(status: ClusterStatus, history: History, name: string): Explanation | null {
  const member = status.members.find((candidate) => candidate.node === name);
  const own = history.filter(({ node }) => node === name);
  const past = own.filter(({ group, event }) => group === null && NODE_EVENTS.includes(event));
  if (member === undefined && past.length === 0)
    return name === 'witness' ? whyWitness(status, history) : null;
  const failed = status.groups
    .map((group) => ({
      group,
      failures: openFailures(own, group).filter(({ node }) => node === name),
    }))
    .filter(({ failures }) => failures.length > 0);
  const bars = status.groups
    .flatMap(objections)
    .filter(({ node, code }) => node === name && code !== 'NODE_DEAD' && !WANTED.includes(code));
  const mounts = (status.volumes ?? []).flatMap(({ volume, nodes }) =>
    nodes.filter(({ node }) => node === name).map((node) => ({ ...node, volume })),
  );
  const sentences = [
    ...past.slice(-NEWEST).map(quoted),
    ...lostGroups(status, history, name),
    ...lapsesOf(status, name),
    ...pauseAdvice(own, status.timeouts),
    ...failed.flatMap(({ group, failures }) => failureEvidence(own, group, failures)),
    ...mounts.map((mount) => now(`${mountText(mount.volume, mount)}.`)),
    ...status.groups.flatMap(({ group, mirrors = [] }) =>
      mirrors
        .filter(({ legs }) => legs.some(({ node }) => node === name))
        .map((mirror) => now(`The legs of ${group}/${mirror.resource}: ${mirrorText(mirror)}.`)),
    ),
    ...bars.map(({ text }) => now(text)),
  ];
  if (member === undefined) {
    const answer = [`${name} is not a member.`];
    return explanation({ kind: 'node', name, answer, remedies: [], sentences });
  }
  const { state, refused, reboot, waits, links, self } = member;
  const cut = links.filter((link) => state === 'alive' && (link.state === 'dead' || link.unheard));
  const remedies = [
    ...remediesIn(
      [
        state === 'dead' && refused === null && reboot !== 'rebooting' ? 'NODE_DEAD' : '',
        waits,
        ...links.map((link) => link.refused ?? (link.lostBytes ? 'MTU_MISMATCH' : '')),
        self ? quorumTrouble(status) : '',
        ...[...bars, ...failed.flatMap(({ failures }) => failures)].map(({ code }) => code),
        ...mounts.flatMap(mountTroubles),
      ],
      remediesOfLegs(status.groups),
    ),
    ...cut.map(
      ({ interconnect }) => `Check the cables, switches and firewalls of ${interconnect}.`,
    ),
    ...ordersFor(status, 'node', name),
    ...failed.map(({ group }) => cleanup(group)),
  ];
  return explanation({
    kind: 'node',
    name,
    answer: nodeAnswer(status, member),
    remedies,
    sentences,
  });
}

const RAFT_ROLES: Readonly<Record<MemberStatus['raft'], string>> = {
  voter: 'a voter',
  joining: 'about to become a voter',
  outgoing: 'about to lose its vote',
  learner: 'a learner',
  none: 'neither a voter nor a learner',
};

function nodeAnswer(
  { node: seenBy, groups }: ClusterStatus,
  member: MemberStatus,
): readonly string[] {
  const { node, self, state, refused, raft, role, leader, waits, lag, mode, reboot } = member;
  const sees = refused === null ? `sees ${node} as ${state}` : `refuses ${node}`;
  const seen = self ? `${node} is this node` : `${seenBy} ${sees}`;
  const owned = groups.flatMap(({ group, owner }) => (owner === node ? group : []));
  const parts = [
    `It is ${leader ? 'the leader' : RAFT_ROLES[raft]}, and owns ${owned.join(', ') || 'no group'}.`,
  ];
  if (mode !== 'online') parts.push(`It is in ${mode}${reboot ? ', for a reboot' : ''}.`);
  if (raft !== role && !leader) parts.push(`Its requested role is ${role}.`);
  if (lag && state === 'alive') parts.push(`Its log is ${lag} behind the leader's.`);
  return [
    `${seen}${inParentheses(linkTroubles(member).join('; '))}.`,
    parts.join(' '),
    ...(waits === '' ? [] : [waitText(member)]),
  ];
}

/** The groups whose newest epoch took them from this node. */
function lostGroups(
  { groups }: ClusterStatus,
  history: History,
  name: string,
): readonly Sentence[] {
  const epochs = new Set(groups.map(({ epoch }) => epoch));
  return history
    .filter(({ event, from, node }) => event === 'assigned' && from === name && node !== name)
    .filter(({ epoch }) => epochs.has(epoch))
    .slice(-NEWEST)
    .flatMap((assigned) =>
      handover(history, assigned)
        .filter(({ index }) => index !== null && index <= assigned.index)
        .map((sentence) => ({ ...sentence, text: `${assigned.group}: ${sentence.text}` })),
    );
}

function whyWitness({ witness, node, why }: ClusterStatus, history: History): Explanation {
  const seen =
    witness && `As ${node} sees it, the witness ${witness.address} ${witnessText(witness)}.`;
  const keep = witness?.countedBy
    ? [`Keep ${witness.countedBy} running: the other server may lack its newest decisions.`]
    : [];
  return {
    kind: 'node',
    name: 'witness',
    answer: [seen ?? 'This cluster has no witness.'],
    remedies: [...keep, ...remediesIn([witness?.problem?.code ?? '', why])],
    sentences: history
      .filter(({ event }) => event === 'witness')
      .slice(-NEWEST)
      .map(quoted),
  };
}
