/** A made-up record of a quiet minute, which the tests of the checkers change. node1 owns `db` in epoch 1. */
import type { HistoryEntry } from '../../../../src/cluster/state.ts';
import { DEFAULT_TIMEOUTS } from '../../../../src/cluster/timing.ts';
import type { Outage, OutageReport } from '../../../../src/operator/api/operator.ts';
import { entry } from '../../../operator/server/fake-history.ts';
import type { LogEntry } from '../recording/log-tail.ts';
import type { GuestView, Observation, Process } from '../recording/observer.ts';
import type { InjectedFault, Landing, RoundRecord } from '../recording/record.ts';
import type { Heard } from '../recording/watch/heard.ts';

const ADDRESS = '10.99.3.100';
export const END_AT = 60_000;

/** One moment in each 100 ms, from `fromAt` to before `untilAt`. */
export const ticks = (fromAt: number, untilAt: number): number[] =>
  Array.from({ length: (untilAt - fromAt) / 100 }, (_, index) => fromAt + 100 * index);

export const frames = (guest: number, fromAt: number, untilAt: number): Heard[] =>
  ticks(fromAt, untilAt).map((at) => ({ kind: 'arp', address: ADDRESS, mac: '', guest, at }));

/** The clock of each node is 1000 s ahead of the host's. */
export const GUEST_CLOCK_MS = 1_000_000;

export const stamps = (node: number, epoch: number, fromAt: number, untilAt: number): Landing[] =>
  ticks(fromAt, untilAt).map((at) => ({
    lun: 0,
    stamp: { node, epoch, guestMs: at + GUEST_CLOCK_MS },
    notBefore: at - 5,
    seenAt: at,
  }));

export const logged = (node: number, event: string, facts = {}): LogEntry => ({
  at: 1_000,
  node,
  level: 'info',
  event,
  facts,
});

const lineOf = (
  atMs: number,
  event: HistoryEntry['event'],
  more: Partial<HistoryEntry> = {},
): HistoryEntry => entry(0, { atMs, event, group: 'db', epoch: 1, node: 'node1', ...more });

/** A failover of `db`. */
export function outageOf(startMs: number, endMs: number, more: Partial<Outage> = {}): Outage {
  const lengthMs = endMs - startMs;
  const times = { offsetMs: 0, durationMs: lengthMs, ranMs: lengthMs };
  return {
    startMs,
    endMs,
    knownMs: lengthMs,
    unknownMs: 0,
    isPlanned: false,
    from: 'node1',
    to: 'node2',
    epoch: 2,
    index: 1,
    takeovers: 1,
    cause: { kind: 'node-lost', node: 'node1', detail: '' },
    parts: [{ phase: 'serve', resource: 'server', node: 'node2', ...times }],
    ...more,
  };
}

/** No checker reads its availability. */
export const reportOf = (...outages: readonly Outage[]): OutageReport => ({
  group: 'db',
  sinceMs: 0,
  untilMs: END_AT,
  recordedSinceMs: -500,
  owner: 'node1',
  availability: {
    servedMs: 0,
    plannedMs: 0,
    unplannedMs: 0,
    unknownMs: 0,
    planned: 0,
    unplanned: 0,
    possible: 0,
  },
  outages,
  omitted: 0,
  dropped: [],
  unwatched: [],
});

export const running = (pid: number, command: string, more: Partial<Process> = {}): Process => ({
  pid,
  parent: 1,
  isZombie: false,
  cgroup: '/holdfast.service',
  command,
  ...more,
});

export function viewOf(guest: number, isOwner: boolean, applicationPid = 30): GuestView {
  const holdfast = [running(10, 'node holdfast.js run'), running(20, 'node guardian.js')];
  return {
    guest,
    state: 'answers',
    mounts: isOwner ? [{ lun: 0, path: '/srv/db', writable: true }] : [],
    floating: isOwner ? [ADDRESS] : [],
    virtualMacs: isOwner ? 1 : 0,
    lunsInUse: isOwner ? [0] : [],
    processes: isOwner
      ? [...holdfast, running(applicationPid, 'server', { cgroup: '/holdfast.service/server@db' })]
      : holdfast,
  };
}

export const lookAt = (owner: number, epoch: number, applicationPid?: number): Observation => ({
  at: 0,
  guests: [1, 2, 3].map((guest) => viewOf(guest, guest === owner, applicationPid)),
  reservations: [{ lun: 0, holder: owner, type: null, keys: { [owner]: `a0000000${epoch}` } }],
});

export const faultOf = (node: number, more: Partial<InjectedFault> = {}): InjectedFault => ({
  name: 'fault',
  node,
  group: 'db',
  reach: 'node',
  bearableMs: null,
  followsGroup: false,
  isBearableOnlyAlone: false,
  fromAt: 10_000,
  untilAt: 12_000,
  ...more,
});

export const QUIET: RoundRecord = {
  fromAt: 0,
  toAt: END_AT,
  nodes: [1, 2, 3],
  hasWitness: false,
  isRouted: false,
  timeouts: DEFAULT_TIMEOUTS,
  groups: [
    {
      name: 'db',
      addresses: [ADDRESS],
      luns: [0],
      directories: ['/srv/db'],
      program: '^server',
      hasStamper: true,
      monitorMs: 6_000,
    },
  ],
  journal: [],
  log: [],
  assignments: [{ group: 'db', epoch: 1, node: 1, at: -1_000 }],
  heard: frames(1, 0, END_AT),
  landings: stamps(1, 1, 0, END_AT),
  takeovers: [],
  observations: [lookAt(1, 1)],
  statuses: ticks(0, END_AT).map((at) => ({ at, node: 3, group: 'db', says: 'served', owner: 1 })),
  stalls: [],
  faults: [],
  background: [],
  rootFiles: [],
  writes: ticks(0, END_AT).map((at) => ({ group: 'db', sentAt: at - 1, answeredAt: at })),
  waits: [{ group: 'db', connectedAt: 0, endedAt: null }],
  restores: [],
  audits: [{ group: 'db', lost: [], phantoms: [], problem: null }],
  comparisons: [],
  recoveries: [{ when: 'after all faults have ended', waitedMs: 0, troubles: [] }],
  history: [lineOf(-1_000, 'assigned', { from: null }), lineOf(-500, 'serving')],
  outages: [reportOf()],
  first: lookAt(1, 1),
  last: lookAt(1, 1),
};

/** A fault of node1 at 10 s, and node2 serves from 11 s on. */
export const FAILOVER: RoundRecord = {
  ...QUIET,
  faults: [faultOf(1)],
  assignments: [...QUIET.assignments, { group: 'db', epoch: 2, node: 2, at: 10_200 }],
  heard: [...frames(1, 0, 10_000), ...frames(2, 11_000, END_AT)],
  landings: [...stamps(1, 1, 0, 10_000), ...stamps(2, 2, 11_000, END_AT)],
  takeovers: [{ group: 'db', epoch: 2, guestMs: 10_300 + GUEST_CLOCK_MS }],
  statuses: QUIET.statuses.map((sample) => ({ ...sample, owner: sample.at < 10_200 ? 1 : 2 })),
  history: [
    ...(QUIET.history ?? []),
    lineOf(10_200, 'assigned', { epoch: 2, node: 'node2', from: 'node1', unservedMs: 200 }),
    lineOf(11_000, 'serving', { epoch: 2, node: 'node2' }),
  ],
  outages: [reportOf(outageOf(10_000, 11_000))],
  last: lookAt(2, 2),
};
