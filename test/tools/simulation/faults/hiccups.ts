/**
 * Trouble that passes by itself, and that no kill, move or reset can mend. The durations suit the default settings.
 *
 * Reference: src/README.md, "Slow is not dead".
 */
import type { Millis } from '../../../../src/lib/ids.ts';
import type { Outcome } from '../../../../src/resources/agent.ts';
import { cannotRun, degraded } from '../../../../src/resources/programs/readiness.ts';
import type { Cluster } from '../cluster.ts';
import type { Fault, Target } from '../faults.ts';
import type { Ledger } from '../ledger.ts';
import type { Machine } from '../machine.ts';
import { cutAll } from './networks.ts';
import { ill } from './resources.ts';

export type Hiccup = Fault & {
  /** Two hiccups of one lane may add up to a real fault. So they take turns, while the lanes overlap. */
  readonly lane: 'probes' | 'gateway' | 'link' | 'interconnects' | 'others';
  /** The lane stays quiet for so long afterwards. */
  readonly restMs: Millis;
  /** With a volume or a witness, it is a real fault. */
  readonly needsPlainDisks?: true;
};

/** The nodes recover from a common trouble within this time. */
const SPREAD_MS: Millis = 4_000;
/** A silent probe ends, and a good one follows. */
const PROBE_PAUSE_MS: Millis = 8_000;

/** What the monitor of a healthy application may answer. */
const DEGRADED_ANSWERS: readonly Outcome[] = [
  { status: 190, code: 'RESOURCE_BUSY', detail: 'it recovers' },
  degraded('the probe is not let in'),
  cannotRun('the program of the probe is missing'),
];

/** The trouble begins on all machines at once. It ends on each one at its own moment. */
function everywhere(
  { cluster, amount }: Target,
  begin: (machine: Machine) => () => void,
): () => void {
  const ends = cluster.machines.map(begin);
  return () => {
    for (const [i, end] of ends.entries())
      cluster.clock.schedule((amount * 37 * (i + 1) ** 2) % SPREAD_MS, end);
  };
}

function applicationOf(cluster: Cluster, group: string): Ledger | undefined {
  return cluster.owner(group)?.kernel?.applications.get(`${group}/app`);
}

function setProbes({ cluster, group }: Target, change: Partial<Ledger['probes']>): () => void {
  const application = applicationOf(cluster, group);
  if (application !== undefined) Object.assign(application.probes, change);
  return () => {
    if (application !== undefined)
      Object.assign(application.probes, { misses: [], degraded: null });
  };
}

/** Only the clients' link goes down, and takes the addresses along. */
function takeLinkDown(machine: Machine): () => void {
  machine.kernel?.addresses.clear();
  for (const tell of machine.kernel?.linkWatchers ?? []) tell();
  return ill(machine, { linkDown: true }, { linkDown: false });
}

/** All machines reload their firewall. While a daemon hangs, that breaks P4 for some milliseconds. */
export const filterFlushed: Hiccup = {
  name: 'filter-flushed',
  rate: 1,
  longestMs: 1,
  lane: 'others',
  restMs: 5_000,
  begin: ({ cluster }) => {
    for (const { kernel } of cluster.machines) kernel?.flushFilter();
    return undefined;
  },
};

export const hiccupFaults: readonly Hiccup[] = [
  {
    // A controller of the array takes over from the other one. The witness lies on the array too.
    name: 'array-paused',
    rate: 6,
    longestMs: 60_000,
    lane: 'probes',
    restMs: SPREAD_MS + PROBE_PAUSE_MS,
    begin: (target) => everywhere(target, ({ name }) => target.cluster.san.pause(name)),
  },
  {
    // Shorter than `disk-timeout`. If it lasts, the machine has lost its storage without a sign.
    name: 'storage-paused',
    rate: 4,
    longestMs: 25_000,
    lane: 'probes',
    restMs: PROBE_PAUSE_MS,
    begin: ({ cluster, machine }) => cluster.san.pause(machine.name),
  },
  {
    // One or two in a row, each refused or silent.
    name: 'probes-missed',
    rate: 4,
    longestMs: 12_000,
    lane: 'probes',
    restMs: PROBE_PAUSE_MS,
    begin: (target) => {
      const { amount } = target;
      const misses = [amount & 1, amount & 2].map((bit) => (bit === 0 ? 'refused' : 'silent'));
      return setProbes(target, { misses: misses.slice(amount % 3 === 0 ? 1 : 0) });
    },
  },
  {
    // The application serves its clients. It is busy, or its probe is not let in or cannot run.
    name: 'application-degraded',
    rate: 2,
    longestMs: 60_000,
    lane: 'probes',
    restMs: PROBE_PAUSE_MS,
    begin: (target) =>
      setProbes(target, {
        degraded: DEGRADED_ANSWERS[target.amount % DEGRADED_ANSWERS.length] ?? null,
      }),
  },
  {
    name: 'gateway-gone',
    rate: 1,
    longestMs: 60_000,
    lane: 'gateway',
    restMs: 40_000,
    begin: (target) =>
      everywhere(target, (machine) => ill(machine, { gatewayGone: true }, { gatewayGone: false })),
  },
  {
    // Shorter than `link-grace`.
    name: 'network-restarted',
    rate: 3,
    longestMs: 4_500,
    lane: 'link',
    restMs: 15_000,
    begin: ({ machine }) => takeLinkDown(machine),
  },
  {
    name: 'switch-rebooted',
    rate: 1,
    longestMs: 60_000,
    lane: 'link',
    restMs: 15_000,
    begin: (target) => everywhere(target, takeLinkDown),
  },
  {
    name: 'stop-slow',
    rate: 2,
    longestMs: 60_000,
    lane: 'others',
    restMs: 0,
    begin: ({ machine, amount }) =>
      ill(machine, { stopShare: (0.98 * amount) / 1_000 }, { stopShare: 0 }),
  },
  {
    name: 'disk-full',
    rate: 1,
    longestMs: 60_000,
    lane: 'others',
    restMs: 0,
    begin: (target) =>
      everywhere(target, (machine) => ill(machine, { isFull: true }, { isFull: false })),
  },
  filterFlushed,
  {
    // A switch stack converges. Its ports return all at once, or one after the other.
    name: 'blackout',
    rate: 1,
    longestMs: 60_000,
    lane: 'interconnects',
    restMs: SPREAD_MS + 8_000,
    needsPlainDisks: true,
    begin: (target) => cutAll(target, target.amount % 2 === 0 ? 1 : SPREAD_MS / 2),
  },
];

/** These look like hiccups at first, but do not pass by themselves. */
export const lastingFaults: readonly Fault[] = [
  {
    // The process refuses clients and probes. A restart in place fixes it.
    name: 'application-wedged',
    rate: 2,
    longestMs: 1,
    begin: (target) => void setProbes(target, { isWedged: true }),
  },
  {
    // On this machine, each application ignores clients, probes and its stop, also after a restart.
    name: 'applications-hang',
    rate: 2,
    longestMs: 60_000,
    begin: ({ machine }) => ill(machine, { hangs: true }, { hangs: false }),
  },
];
