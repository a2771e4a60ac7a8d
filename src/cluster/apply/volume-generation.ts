/**
 * The life of a volume's generation: stopping -> recovering -> running. A new one may begin in any phase, and inherits
 * the deaths whose recovery has not ended. A report about an earlier generation changes nothing.
 *
 * Reference: src/volume/README.md, "The protocol".
 */
import { MAX_EPOCH, type NodeId } from '../../lib/ids.ts';
import type { CommandOf, MemberReport } from '../command.ts';
import { withMembersOnly } from '../file-locks/table.ts';
import { clashOf } from '../initiators.ts';
import { extensionOfNode, lookup, memberOf } from '../queries.ts';
import type { ClusterState, VolumeMember, VolumeState } from '../state.ts';
import { BASE_LEVEL } from '../upgrade/levels.ts';
import { allVolumes, groupsOn, isQuiet, membershipOf } from '../volume-queries.ts';
import {
  type ApplyResult,
  accept,
  acceptVolume,
  clipped,
  type Line,
  refuse,
  type VolumeRule,
  without,
  withVolume,
} from './result.ts';

type Begin = CommandOf<'begin-generation'>;

/** `any phase -> stopping`, or `unmounted` without members. */
export function begin(state: ClusterState, volume: VolumeState, command: Begin): ApplyResult {
  const { change, node } = command;
  if (change === 'join') return join(state, volume, command);
  const member = membershipOf(volume, node);
  if (member === null) return refuse('VOLUME_NOT_MOUNTED', `${command.volume} on ${node}`);
  if (change === 'retry') return next(state, volume, command, 'volume-retried');
  // A joiner has no usable mount before its first generation starts.
  const mayBeUsed = !member.isSuspended && member.status !== 'joining';
  if (mayBeUsed && extensionOfNode(state, node) !== null)
    return refuse('LEASE_EXTENDED', `${command.volume} on ${node}`);
  const reduced = withoutMember(volume, member);
  if (member.status === 'left') return next(state, reduced, command, 'volume-left');
  const after = member.status === 'joining' ? state : failedEverywhere(state, command);
  const cause = member.failure ?? {
    code: 'VOLUME_EXPELLED',
    detail: clipped(command.evidence.detail),
  };
  const offers = { ...volume.offers, [node]: { incarnation: 0, ...cause } };
  return next(after, { ...reduced, offers }, command, 'volume-expelled');
}

function join(state: ClusterState, volume: VolumeState, command: Begin): ApplyResult {
  const { node } = command;
  if (!isQuiet(volume)) return refuse('WRONG_PHASE', `volume ${command.volume} is changing`);
  const { number = 0, addresses = {} } = memberOf(state, node)?.member ?? {};
  const address = lookup(addresses, volume.definition.interconnect);
  if (address === null || lookup(volume.offers, node)?.code !== null)
    return refuse('NODE_NOT_ELIGIBLE', `${node} cannot mount ${command.volume}`);
  const clash = clashOf(state, node);
  if (clash !== null) return refuse('INITIATOR_CLASH', clash);
  if (state.lastEpoch >= MAX_EPOCH)
    return refuse('EPOCHS_EXHAUSTED', `epoch ${state.lastEpoch} was the last one`);
  const epoch = state.lastEpoch + 1;
  const member: VolumeMember = {
    node,
    number,
    epoch,
    addresses,
    isSuspended: false,
    status: 'joining',
    step: 'none',
    wantsToLeave: false,
    failure: null,
  };
  const joined = {
    ...volume,
    members: [...volume.members, member],
    gone: volume.gone.map((former) => ({ ...former, predatesMembers: true as const })),
    offers: without(volume.offers, node),
    newestEpoch: epoch,
  };
  return next({ ...state, lastEpoch: epoch }, joined, command, 'volume-joined');
}

function next(
  state: ClusterState,
  volume: VolumeState,
  command: Begin,
  event: Line['event'],
): ApplyResult {
  const { node, evidence, timings, change } = command;
  const begun: VolumeState = {
    ...volume,
    generation: volume.generation + 1,
    phase: volume.members.length === 0 ? 'unmounted' : 'stopping',
    members: volume.members.map((member) => ({ ...member, step: 'none' })),
    fencer: fencerOf(volume, evidence.observer),
    retries: change === 'retry' ? volume.retries + 1 : 0,
  };
  return acceptVolume(state, begun, { event, node, evidence, timings, detail: evidence.detail });
}

/** A fence is due after a death, and before the first mount. The leader is best: its report needs no network. */
function fencerOf({ members, gone }: VolumeState, leader: NodeId): NodeId | null {
  const isFirst = members.every(({ status }) => status === 'joining');
  if (!isFirst && gone.every(({ isDead, isFenced }) => !isDead || isFenced)) return null;
  const best = members.find(({ node, status }) => node === leader && status === 'mounted');
  return (best ?? members[0])?.node ?? null;
}

/** A joiner that was never started has no locks and no journal, so it does not count as dead. */
function withoutMember(volume: VolumeState, member: VolumeMember): VolumeState {
  const { node, number, epoch, addresses, isSuspended, status } = member;
  const members = volume.members.filter((other) => other.node !== node);
  if (status === 'joining') return { ...volume, members };
  const former = {
    node,
    number,
    epoch,
    addresses,
    isSuspended,
    isDead: status !== 'left',
    isFenced: false,
  };
  return {
    ...volume,
    members,
    gone: [...volume.gone.filter((departed) => departed.node !== node), former],
  };
}

/** The survivors close their connection to a dead node, and all lockspaces of a kernel share that connection. */
function failedEverywhere(state: ClusterState, { node, volume }: Begin): ClusterState {
  const failure = { code: 'VOLUME_EXPELLED', detail: `it was expelled from volume ${volume}` };
  return allVolumes(state)
    .filter((other) => membershipOf(other, node)?.failure === null)
    .map((other) => withChangedMember(other, node, { failure }))
    .reduce(withVolume, state);
}

/** For `recover`: the lost majority may have committed generations that the survivors never saw. */
export function withoutMemberships(state: ClusterState): ClusterState {
  const emptied = (volume: VolumeState): VolumeState => ({
    ...volume.members.reduce(withoutMember, volume),
    generation: volume.generation + 1,
    phase: 'unmounted',
    fencer: null,
    offers: {},
  });
  return allVolumes(state).map(emptied).reduce(withVolume, state);
}

/** The members whose report the start of the generation waits for. */
export function awaitedBeforeStart({ members, fencer }: VolumeState): readonly VolumeMember[] {
  return members.filter(({ node, step }) => step !== 'stopped' || node === fencer);
}

/** `stopping -> recovering`. The leader vouches that the leases of the dead are over. */
export function start(state: ClusterState, volume: VolumeState): ApplyResult {
  if (volume.phase !== 'stopping' || awaitedBeforeStart(volume).length > 0)
    return refuse('WRONG_PHASE', `volume ${volume.definition.volume} is not stopped and fenced`);
  const members = volume.members.map(
    (member): VolumeMember =>
      member.status === 'joining' ? { ...member, status: 'mounting' } : member,
  );
  const epochs = members.map(({ epoch }) => epoch);
  const freed = volume.locks && { locks: withMembersOnly(volume.locks, epochs) };
  return acceptVolume(
    state,
    { ...volume, ...freed, phase: 'recovering', members },
    { event: 'volume-started' },
  );
}

/** `mounted -> leaving`. An unmount hangs in the middle of a recovery. */
export const orderUnmount: VolumeRule<'order-unmount'> = (
  state,
  volume,
  { node, volume: name },
) => {
  if (!isQuiet(volume)) return refuse('WRONG_PHASE', `volume ${name} is changing`);
  const user = groupsOn(state, name).find(({ owner }) => owner === node);
  if (user !== undefined)
    return refuse('VOLUME_IN_USE', `group ${user.definition.group} runs on ${node}`);
  return acceptVolume(state, withChangedMember(volume, node, { status: 'leaving' }));
};

export const memberReport: VolumeRule<'member-report'> = (state, volume, { epoch, report }) => {
  const member = volume.members.find((candidate) => candidate.epoch === epoch);
  if (member === undefined) {
    if (report.kind !== 'suspended') return accept(state);
    const gone = volume.gone.map((former) =>
      former.epoch === epoch ? { ...former, isSuspended: true } : former,
    );
    return acceptVolume(state, { ...volume, gone });
  }
  if ('generation' in report && report.generation !== volume.generation) return accept(state);
  const { node } = member;
  switch (report.kind) {
    case 'fenced': {
      if (volume.fencer !== node) return accept(state);
      const gone = volume.gone.map((former) => ({ ...former, isFenced: true }));
      const dead = gone.flatMap((former) => (former.isDead ? former.node : []));
      const line = {
        event: 'volume-fenced',
        node,
        timings: report.timings,
        detail: dead.join(', '),
      } as const;
      return acceptVolume(
        state,
        { ...volume, gone, fencer: null },
        dead.length > 0 ? line : undefined,
      );
    }
    case 'recovered': {
      if (volume.phase !== 'recovering' || member.step !== 'stopped') return accept(state);
      const status = member.status === 'mounting' ? 'mounted' : member.status;
      const after = withChangedMember(volume, node, {
        step: 'recovered',
        status,
      });
      if (after.members.some(({ step }) => step !== 'recovered')) return acceptVolume(state, after);
      const detail = after.members.map((member) => member.node).join(', ');
      const line = { event: 'volume-running', node, timings: report.timings, detail } as const;
      return acceptVolume(state, { ...after, phase: 'running', gone: [], retries: 0 }, line);
    }
    case 'health':
      return health(state, volume, member, report);
    default:
      return acceptVolume(state, withChangedMember(volume, node, changeOf(member, report)));
  }
};

/** `leaving -> mounted` if the mount is busy. That ends the member's turn, so the others can join and leave. */
function health(
  state: ClusterState,
  volume: VolumeState,
  { node, status, warning: before }: VolumeMember,
  { code, detail }: Extract<MemberReport, { kind: 'health' }>,
): ApplyResult {
  const endsTurn = code === 'VOLUME_BUSY' && status === 'leaving' && state.level >= BASE_LEVEL;
  if (code === (before?.code ?? null) && !endsTurn) return accept(state);
  const warning = code === null ? null : { code, detail: clipped(detail) };
  const line: Line = warning
    ? { event: 'volume-degraded', node, detail: `${code}: ${warning.detail}` }
    : { event: 'volume-well', node };
  const change = { warning, status: endsTurn ? 'mounted' : status };
  return acceptVolume(state, withChangedMember(volume, node, change), line);
}

function changeOf(
  { step, failure }: VolumeMember,
  report: Exclude<MemberReport, { kind: 'fenced' | 'recovered' | 'health' }>,
): Partial<VolumeMember> {
  switch (report.kind) {
    case 'stopped':
      return step === 'none' ? { step: 'stopped' } : {};
    case 'stalled':
      return { step: 'stalled' };
    case 'wants-to-leave':
      return { wantsToLeave: true };
    case 'stays':
      return { wantsToLeave: false };
    case 'left':
      return { status: 'left', isSuspended: true };
    case 'failed':
      return { failure: failure ?? { code: report.code, detail: clipped(report.detail) } };
    case 'suspended':
      return { isSuspended: true };
  }
}

export function withChangedMember(
  volume: VolumeState,
  node: NodeId,
  change: Partial<VolumeMember>,
): VolumeState {
  return {
    ...volume,
    members: volume.members.map((member) =>
      member.node === node ? { ...member, ...change } : member,
    ),
  };
}
