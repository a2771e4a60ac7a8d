/** Scripts that each go for one rule of volumes, on three nodes. An odd seed has two volumes. */
import type { Millis } from '../../../../src/lib/ids.ts';
import { strike } from '../directed.ts';
import type { Strike } from '../script.ts';

const FOR_GOOD_MS: Millis = 1_000_000;
const aim = 'owner';

const diskLost = (atMs: Millis, forMs: Millis, host: number) =>
  [0, 1].map((amount) => strike(atMs, 'san-path-cut', forMs, { host, amount }));
const twice = (round: (atMs: Millis) => readonly Strike[]) => () => [300, 4_300].flatMap(round);

export const VOLUME_STRIKES = {
  'frozen members': twice((atMs) => [strike(atMs, 'machine-frozen', 1_500, { aim })]),
  'frozen bystanders': twice((atMs) => [strike(atMs, 'machine-frozen', 1_500, { host: 2 })]),
  /** node1 is the only member when it freezes. */
  'frozen last members': () => [
    ...[1, 2].map((host) => strike(300, 'standby', 1_500, { host, other: 1 })),
    strike(1_200, 'machine-frozen', 3_000, {}),
  ],
  'slow fences': twice((atMs) => [
    strike(atMs, 'machine-frozen', 1_500, { aim }),
    ...[0, 1, 2].map((host) => strike(atMs, 'late-reservation', 1, { host, amount: 200 })),
  ]),
  /** Only the queued heartbeats tell node3 of its pause. The leader and the disk tell it nothing. */
  'paused members': twice((atMs) => [
    strike(atMs, 'machine-paused', 1_500, { host: 2 }),
    strike(atMs + 1_501, 'isolated', 500, { host: 2, amount: 3 }),
    ...diskLost(atMs + 1_400, 500, 2),
  ]),
  'members with a stopped daemon': twice((atMs) => [
    strike(atMs, 'daemon-stopped', 2_000, { aim }),
  ]),
  'disarmed members': twice((atMs) => [
    strike(atMs, 'disarm', 1, { amount: 501 }),
    strike(atMs + 200, 'daemon-stopped', 2_500, { aim }),
  ]),
  /** Under a disarm, the loss of all connections does not void the lease. */
  'members without a guardian': () => [
    strike(300, 'disarm', 1, { amount: 102 }),
    strike(400, 'guardian-gone', 1, { amount: 900 }),
    strike(410, 'isolated', 2_500, { amount: 3 }),
    ...diskLost(1_090, 500, 0),
  ],
  /** The next daemon never gets a lease, and loses the guardian that knows the deadline. */
  'heirs without a guardian': twice((atMs) => [
    strike(atMs, 'isolated', 2_500, { aim, amount: 3 }),
    strike(atMs + 5, 'daemon-killed', 10, { aim }),
    strike(atMs + 30, 'guardian-killed', 1, { aim }),
  ]),
  /** The clock stalls between the start of the next daemon and its adoption of the long lease. */
  'paused heirs': twice((atMs) => [
    strike(atMs, 'daemon-restarted', 1, { host: 2, amount: 25 }),
    strike(atMs + 90, 'san-loss', 2_800, { host: 2, amount: 800 }),
    strike(atMs + 280, 'machine-paused', 2_300, { host: 2 }),
    // The peers have closed its connections. It hears node2 over a new one, and is cut off before a leader speaks.
    strike(atMs + 2_578, 'isolated', 60, { amount: 3 }),
    strike(atMs + 2_635, 'isolated', 500, { host: 2, amount: 3 }),
  ]),
  /** The target still holds a write of the dead member. */
  'slow writes of members': twice((atMs) => [
    strike(atMs, 'late-writes', 160, { amount: 900 }),
    strike(atMs + 150, 'power-loss', 2_500, { aim }),
  ]),
  'members with a write error': twice((atMs) => [strike(atMs, 'write-error', 1, {})]),
  'hanging recoveries': () => [
    strike(300, 'recovery-hangs', 1, { host: 1 }),
    strike(310, 'power-loss', 500, { host: 2 }),
  ],
  /** A joiner's daemon dies while the mount waits in the kernel. */
  'orphaned mounts': () => [
    strike(300, 'power-loss', 1_000, { host: 2 }),
    strike(310, 'recovery-hangs', 1, { host: 2 }),
    strike(3_000, 'daemon-killed', 100, { host: 2 }),
  ],
  'all members die': () => [0, 1, 2].map((host) => strike(300, 'power-loss', 100, { host })),
  /** node2 and node3 hear each other only through node1. */
  'members without a link': () => [
    strike(300, 'cut-pair', FOR_GOOD_MS, { host: 2, other: 1, amount: 1 }),
  ],
  'members without a disk': () => diskLost(300, FOR_GOOD_MS, 2),
} as const;
