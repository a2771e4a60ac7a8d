/**
 * The faults of a storm: blows that make their victim lose what it owns, and between them what makes
 * a takeover hard. Rates are of this list alone.
 */

import type { Millis } from '../../../src/lib/ids.ts';
import { livingFaults } from './faults/living.ts';
import { bothLosePower, mirrorFaults } from './faults/mirrors.ts';
import { replicaFaults } from './faults/replicas.ts';
import { volumeFaults } from './faults/volumes.ts';
import { witnessFaults } from './faults/witness.ts';
import type { Fault } from './faults.ts';

export type StormFault = {
  readonly fault: string;
  readonly rate: number;
  readonly longestMs: Millis;
  /** Fails groups over; the next blow waits until they serve again. */
  readonly blow: boolean;
};

export const STORM: readonly StormFault[] = [
  { fault: 'daemon-killed', rate: 40, longestMs: 250, blow: true },
  { fault: 'power-loss', rate: 14, longestMs: 700, blow: true },
  { fault: 'isolated', rate: 8, longestMs: 900, blow: true },
  { fault: 'machine-frozen', rate: 6, longestMs: 900, blow: true },
  { fault: 'daemon-stopped', rate: 6, longestMs: 900, blow: true },
  { fault: 'machine-paused', rate: 3, longestMs: 900, blow: true },
  { fault: 'guardian-killed', rate: 3, longestMs: 1, blow: false },
  { fault: 'guardian-gone', rate: 1, longestMs: 1, blow: false },
  { fault: 'write-error', rate: 3, longestMs: 1, blow: false },
  { fault: 'late-reservation', rate: 2, longestMs: 1, blow: false },
  { fault: 'bad-weather', rate: 10, longestMs: 2_500, blow: false },
  { fault: 'slow-interconnect', rate: 4, longestMs: 2_000, blow: false },
  { fault: 'cut-one-way', rate: 5, longestMs: 1_500, blow: false },
  { fault: 'partition', rate: 3, longestMs: 900, blow: false },
  { fault: 'late-writes', rate: 5, longestMs: 900, blow: false },
  { fault: 'san-loss', rate: 3, longestMs: 900, blow: false },
  { fault: 'san-path-cut', rate: 2, longestMs: 600, blow: false },
  { fault: 'target-reset', rate: 2, longestMs: 1, blow: false },
  { fault: 'target-power-loss', rate: 1, longestMs: 1, blow: false },
  { fault: 'application-dies', rate: 6, longestMs: 1, blow: false },
  { fault: 'move', rate: 6, longestMs: 1, blow: false },
  { fault: 'start-slow', rate: 2, longestMs: 800, blow: false },
  { fault: 'start-fails', rate: 1, longestMs: 400, blow: false },
  { fault: 'stop-hangs', rate: 1, longestMs: 800, blow: false },
  { fault: 'log-stalls', rate: 2, longestMs: 600, blow: false },
  { fault: 'slow-host', rate: 2, longestMs: 900, blow: false },
  { fault: 'leadership-transfer', rate: 2, longestMs: 1, blow: false },
];

/** A storm in which operators also work on the cluster. */
export const LIVING: readonly StormFault[] = [
  ...STORM,
  { fault: 'log-full', rate: 2, longestMs: 900, blow: false },
  ...livingFaults.map(({ name, rate, longestMs }) => ({
    fault: name,
    rate,
    longestMs,
    blow: true,
  })),
];

/** A storm on two servers and a witness. With a spare, a third server starts and stops voting. */
export const WITNESSED: readonly StormFault[] = [
  ...STORM,
  { fault: 'log-full', rate: 1, longestMs: 900, blow: false },
  { fault: 'join', rate: 3, longestMs: 1, blow: false },
  { fault: 'demotion', rate: 1, longestMs: 2_000, blow: false },
  ...witnessFaults.map(betweenBlows),
];

/** A storm on volumes. Members also restart, are disarmed, leave in order, and lose links or their disk. */
export const SHARING: readonly StormFault[] = [
  ...STORM,
  { fault: 'daemon-restarted', rate: 8, longestMs: 1, blow: true },
  { fault: 'standby', rate: 8, longestMs: 1_500, blow: true },
  { fault: 'disarm', rate: 3, longestMs: 2_000, blow: false },
  { fault: 'machine-frozen-at-event', rate: 4, longestMs: 900, blow: false },
  { fault: 'interconnect-down', rate: 2, longestMs: 2_000, blow: false },
  { fault: 'cut-pair', rate: 2, longestMs: 3_000, blow: false },
  { fault: 'san-partition', rate: 1, longestMs: 2_000, blow: false },
  { fault: 'log-full', rate: 1, longestMs: 900, blow: false },
  ...volumeFaults.map(betweenBlows),
];

const OF_SHARED_STORAGE = /^(san-|target-|late-|write-error)/;

/** Legs use no storage network. */
const ON_LEGS: readonly StormFault[] = [
  ...SHARING.filter(
    ({ fault }) =>
      !OF_SHARED_STORAGE.test(fault) && !volumeFaults.some(({ name }) => name === fault),
  ),
  { fault: 'daemon-shut-down', rate: 4, longestMs: 1, blow: false },
  { fault: 'maintenance', rate: 2, longestMs: 2_000, blow: false },
  { fault: 'log-error', rate: 2, longestMs: 1, blow: false },
  { fault: 'start-hangs', rate: 1, longestMs: 800, blow: false },
  { fault: 'patchwork', rate: 2, longestMs: 2_000, blow: false },
];

export const MIRRORED: readonly StormFault[] = [...ON_LEGS, ...mirrorFaults.map(betweenBlows)];

/** The crash of a primary counts as a blow, because it may fail the group over. */
export const REPLICATED: readonly StormFault[] = [
  ...ON_LEGS,
  { fault: 'application-dies', rate: 12, longestMs: 1, blow: true },
  ...[bothLosePower, ...replicaFaults].map(betweenBlows),
];

function betweenBlows({ name, rate, longestMs }: Fault): StormFault {
  return { fault: name, rate, longestMs, blow: false };
}
