/** A switch that carries both the interconnects and the storage. `amount` says for how long it fails. */
import type { Millis } from '../../../../src/lib/ids.ts';
import type { Fault, Target } from '../faults.ts';
import { both, cut, cutAll } from './networks.ts';
import { ill } from './resources.ts';

/** From shorter than a teardown to longer than three leases. */
const OUTAGES_MS = [300, 1_200, 3_000, 7_000, 20_000] as const;
const LOOK_EVERY_MS: Millis = 100;

/** Returns the repairs. */
type Outage = (target: Target) => readonly (() => void)[];

const ofAllPorts: Outage = (target) => {
  const { machines, san } = target.cluster;
  return [cutAll(target, 1), ...machines.map(({ name }) => san.pause(name))];
};

const ofOnePort: Outage = ({ cluster, machine: { name } }) => {
  const others = cluster.machines.filter((other) => other.name !== name);
  const paths = others.flatMap((other) => both(name, other.name, cluster.interconnects));
  return [cut(cluster, paths), cluster.san.pause(name)];
};

function fail(outage: Outage, target: Target): void {
  const { cluster, amount } = target;
  // A group on a volume is killed after two leases.
  const mostMs = cluster.options.volumes?.length ? cluster.timeouts.leaseMs : Infinity;
  const forMs = Math.min(mostMs, OUTAGES_MS[amount % OUTAGES_MS.length] ?? 0);
  for (const mend of outage(target)) cluster.clock.schedule(forMs, mend);
}

/** The application needs a restart. The outage meets its slow stop, or with an odd `amount` its slow start. */
function failInRestart(outage: Outage, target: Target): () => void {
  const { cluster, machine, group, amount } = target;
  const awaited = amount % 2 === 0 ? 'stopping' : 'starting';
  const application = machine.kernel?.applications.get(`${group}/app`);
  if (application !== undefined) application.probes.isWedged = true;
  const heal = ill(
    machine,
    { stopShare: 0.5, startDelayMs: 900 },
    { stopShare: 0, startDelayMs: 4 },
  );
  let isOver = false;
  const look = () => {
    if (isOver) return;
    const slot = machine.daemon?.driver.groups.owned(group)?.run.situation.slots.find('app');
    if (slot?.action.is(awaited)) fail(outage, target);
    else cluster.clock.schedule(LOOK_EVERY_MS, look);
  };
  look();
  return () => {
    isOver = true;
    heal();
  };
}

const rare = { rate: 1, longestMs: 60_000 } as const;

export const switchFaults: readonly Fault[] = [
  { ...rare, name: 'switch-outage', begin: (target) => void fail(ofAllPorts, target) },
  {
    ...rare,
    name: 'switch-outage-in-restart',
    begin: (target) => failInRestart(ofAllPorts, target),
  },
  { ...rare, name: 'port-outage-in-restart', begin: (target) => failInRestart(ofOnePort, target) },
];
