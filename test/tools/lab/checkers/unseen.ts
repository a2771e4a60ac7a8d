/** The times in which a fault may keep clients waiting, and Holdfast cannot know it. `outages` excuses them. */
import { ROUND_MS, SILENT_ROUNDS } from '../../../../src/detector/client-network.ts';
import type { InjectedFault, RoundRecord, WatchedGroup } from '../recording/record.ts';
import { overlap, type Period } from './checker.ts';
import { STATUS_MAY_LAG_MS } from './status.ts';

/** These reach the clients only through something that Holdfast does, or notices at once. */
export const NOTICED_FAULTS = [
  'power-loss',
  'blackout',
  'freeze',
  'daemon-kill',
  'guardian-kill',
  'guardian-hang',
  'application-kill',
  'move',
  'group-restart',
  'group-stop',
  'standby',
  'maintenance',
  'apply',
  'apply-storage',
  'edit',
  'mistaken-edit',
  'broken-optional',
  'stop',
  'restart',
  'rolling-restart',
  'witness-loss',
  'witness-cut',
];
/** So do these, unless the clients use the same NIC. */
export const CUTS = [
  'isolate',
  'partition',
  'split',
  'pair-cut',
  'drop-incoming',
  'drop-outgoing',
  'one-interconnect',
  'lossy-links',
  'flapping-links',
  'switch-outage',
];

/** The longest interval and timeout of the monitors of a disk and a file system, and a second. */
const SLOW_STORAGE_MS = 8_000;
/** The last hello may be read a round late, and so may the verdict. */
const SILENT_NETWORK_MS = (SILENT_ROUNDS + 3) * ROUND_MS;

type Notice = (record: RoundRecord, group: WatchedGroup) => number;

const ofStorage: Notice = () => SLOW_STORAGE_MS;
/** A hello does not pass a router. Two servers must have heard each other before, which a new daemon may not have. */
const ofClientNetwork: Notice = ({ isRouted, nodes }) =>
  isRouted || nodes.length < 3 ? Infinity : SILENT_NETWORK_MS;

/** Slow is not dead, so Holdfast notices these faults only if they last this long. */
export const NOTICED_AFTER: Readonly<Record<string, Notice>> = {
  'storage-pause': ofStorage,
  'storage-cut': ofStorage,
  'io-errors': ofStorage,
  'io-errors-everywhere': ofStorage,
  'clients-cut': ofClientNetwork,
  'missing-vlan': ofClientNetwork,
  'clients-switch': ofClientNetwork,
  'application-hang': (_, { hangNoticedMs }) => hangNoticedMs ?? Infinity,
  // A daemon that hangs watches nothing.
  'daemon-hang': ({ timeouts }) => timeouts.leaseMs,
};

export function unseenTimes(record: RoundRecord, group: WatchedGroup): readonly Period[] {
  return record.faults.flatMap((fault) => unseenTimeOf(fault, record, group) ?? []);
}

function unseenTimeOf(
  fault: InjectedFault,
  record: RoundRecord,
  group: WatchedGroup,
): Period | null {
  const { name, fromAt, untilAt } = fault;
  const isCut = CUTS.includes(name);
  if (NOTICED_FAULTS.includes(name) || (isCut && !record.isRouted)) return null;
  const noticedAfterMs = NOTICED_AFTER[name]?.(record, group);
  // Nothing is known about the fault of one case, of a leg, or of a provider. Nor about how long its effect lasts.
  if (noticedAfterMs === undefined) return { fromAt, untilAt: untilAt + STATUS_MAY_LAG_MS };
  // Another fault may take away the daemon that would have noticed this one.
  const isAlone = record.faults.every(
    (other) => other === fault || !overlap(fault, other, record.timeouts.leaseMs),
  );
  if (isAlone && untilAt - fromAt > noticedAfterMs) return null;
  // After a cut, TCP may wait as long again before it repeats a lost packet.
  return {
    fromAt,
    untilAt: untilAt + (name === 'storage-cut' ? Math.min(untilAt - fromAt, noticedAfterMs) : 0),
  };
}
