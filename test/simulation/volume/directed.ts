/** Scripts that each go for one rule of volumes, on three nodes. An odd seed has two volumes. */
import type { Millis } from '../../../src/lib/ids.ts';
import { strike } from '../directed.ts';
import type { Strike } from '../script.ts';

const FOR_GOOD_MS: Millis = 1_000_000;
const aim = 'owner';

const cutOff = (atMs: Millis): Strike => strike(atMs, 'isolated', 2_500, { aim, amount: 3 });
const twice = (round: (atMs: Millis) => readonly Strike[]) => () => [300, 4_300].flatMap(round);

export const VOLUME_STRIKES = {
  'cut-off members': twice((atMs) => [cutOff(atMs)]),
  'frozen members': twice((atMs) => [strike(atMs, 'machine-frozen', 1_500, { aim })]),
  'paused members': twice((atMs) => [strike(atMs, 'machine-paused', 1_500, { aim })]),
  'members with a stopped daemon': twice((atMs) => [
    strike(atMs, 'daemon-stopped', 2_000, { aim }),
  ]),
  'disarmed members': twice((atMs) => [
    strike(atMs, 'disarm', 1, { amount: 501 }),
    cutOff(atMs + 200),
  ]),
  'members without a guardian': twice((atMs) => [
    strike(atMs, 'guardian-gone', 1, { aim, amount: 900 }),
    cutOff(atMs + 10),
  ]),
  /** The next daemon never gets a lease, and loses the guardian that knows the deadline. */
  'heirs without a guardian': twice((atMs) => [
    cutOff(atMs),
    strike(atMs + 5, 'daemon-killed', 10, { aim }),
    strike(atMs + 30, 'guardian-killed', 1, { aim }),
  ]),
  /** The clock stands still between the start of the next daemon and its adoption of the long lease. */
  'paused heirs': twice((atMs) => [
    strike(atMs, 'daemon-restarted', 1, { aim, amount: 25 }),
    strike(atMs + 90, 'log-stalls', 3_500, { aim, amount: 500 }),
    strike(atMs + 500, 'machine-paused', 2_500, { aim }),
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
  'members without a disk': () =>
    [0, 1].map((amount) => strike(300, 'san-path-cut', FOR_GOOD_MS, { host: 2, amount })),
} as const;
