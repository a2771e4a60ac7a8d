/** A guardian that is there, and still acknowledges no lease. */
import type { Millis } from '../../../../src/lib/ids.ts';
import type { Fault } from '../faults.ts';
import { cutAll } from './networks.ts';
import { ill } from './resources.ts';

/** How the kernel shows a guardian that hangs. The daemon has another patience with each. */
const CONDITIONS = ['stopped', 'asleep', 'starved'] as const;

export const guardianFaults: readonly Fault[] = [
  {
    name: 'guardian-hung',
    rate: 4,
    longestMs: 12_000,
    begin: ({ machine, amount }) =>
      machine.hangGuardian(CONDITIONS[amount % CONDITIONS.length] ?? 'stopped'),
  },
  // The kernel refuses each transaction of the packet filter, as when it is short of memory.
  {
    name: 'filter-fails',
    rate: 2,
    longestMs: 12_000,
    begin: ({ machine }) => ill(machine, { filterFails: true }, { filterFails: false }),
  },
];

/** Longer than the default lease. */
const FIRST_OUTAGE_MS: Millis = 8_000;
const LEAST_LAG_MS: Millis = 150;

/** In a blackout, the daemon hangs, crashes or restarts. `amount` says which, and how long after the cut. */
export const daemonlessBlackout: Fault = {
  name: 'blackout-without-daemon',
  rate: 1,
  longestMs: 60_000,
  begin: (target) => {
    const { cluster, machine, amount } = target;
    // With a witness, the other server takes over. A group on a volume is killed by its stricter rule.
    if (cluster.options.witness || cluster.options.volumes?.length) return undefined;
    const mend = cutAll(target, 1);
    const strikes = [
      () => machine.stopDaemon(),
      () => machine.killDaemon(),
      () => void machine.restartDaemon(amount),
    ];
    let isOver = false;
    cluster.clock.schedule(10 * amount, () => {
      if (!isOver) strikes[amount % strikes.length]?.();
    });
    return () => {
      isOver = true;
      machine.continueDaemon();
      machine.start();
      mend();
    };
  },
};

/** In a blackout, the links return until this machine has a grant. They are gone again when its guardian answers. */
export const flappingBlackout: Fault = {
  name: 'blackout-flaps',
  rate: 1,
  longestMs: 60_000,
  begin: (target) => {
    const { cluster, machine, amount } = target;
    const mends = [cutAll(target, 1)];
    const mend = () => mends.pop()?.();
    const guardian = machine.daemon?.guardian;
    cluster.clock.schedule(FIRST_OUTAGE_MS, () => {
      if (guardian === undefined || mends.length === 0) return;
      mend();
      guardian.beforeNextRenewal = () => {
        mends.push(cutAll(target, 1));
        cluster.clock.schedule(LEAST_LAG_MS + amount, guardian.hang('starved'));
      };
    });
    return () => {
      if (guardian !== undefined) guardian.beforeNextRenewal = null;
      mend();
    };
  },
};
