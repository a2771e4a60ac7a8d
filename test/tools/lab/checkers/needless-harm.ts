/**
 * Slow is not dead (src/README.md): a group gets a new epoch, and its application a new process, only for a cause.
 *
 * A *hiccup* is a fault that ends before Holdfast may act on it. Any other fault is *severe*. A severe fault is a cause
 * if it hits the group, its owner or all nodes. One on another node is a cause only beside a fault on a third machine,
 * because the two may take the majority away.
 */
import { deriveTimeouts } from '../../../../src/cluster/timing.ts';
import type { Observation } from '../recording/observer.ts';
import {
  assignmentsOf,
  type InjectedFault,
  type RoundRecord,
  type WatchedGroup,
} from '../recording/record.ts';
import { type Checker, moment, overlap } from './checker.ts';

type Harm = { readonly what: string; readonly owner: number; readonly at: number };

export const needlessHarm: Checker = {
  name: 'needless-harm',
  // An owner has lost a voter when no ping of one `detection` is answered. Half of that may be gone before a stall.
  excusedByStallMs: ({ timeouts }) => timeouts.detectionMs / 2,
  check: (record) =>
    record.groups.flatMap((group) => {
      const [first] = assignmentsOf(record, group.name);
      if (first === undefined) return `deaf: no log names the owner of ${group.name}`;
      if (group.program !== null && processOf(record.first, group, first.node) === undefined)
        return `deaf: the application of ${group.name} was not seen on node${first.node}`;
      return harmsOf(record, group)
        .filter((harm) => !record.faults.some((fault) => isCause(record, fault, group, harm)))
        .map(({ what }) => `${what}, and no fault called for that`);
    }),
};

function harmsOf(record: RoundRecord, group: WatchedGroup): readonly Harm[] {
  const assignments = assignmentsOf(record, group.name);
  const newEpochs = assignments.flatMap((previous, index) => {
    const next = assignments[index + 1];
    if (next === undefined) return [];
    const way = `from node${previous.node} to node${next.node}`;
    const what = `${group.name} went ${way} in epoch ${next.epoch} at ${moment(record, next.at)}`;
    return { what, owner: previous.node, at: next.at };
  });
  const owner = assignments[0]?.node;
  if (newEpochs.length > 0 || record.last === null || owner === undefined) return newEpochs;
  if (processOf(record.first, group, owner) === processOf(record.last, group, owner)) return [];
  return [
    {
      what: `the application of ${group.name} was restarted on node${owner}`,
      owner,
      at: record.toAt,
    },
  ];
}

/** The id of the application's first process. */
function processOf(
  { guests }: Observation,
  { program }: WatchedGroup,
  node: number,
): number | undefined {
  const processes = guests.find(({ guest }) => guest === node)?.processes ?? [];
  const own = processes.filter(
    ({ command }) => program !== null && new RegExp(program).test(command),
  );
  return own.find(({ parent }) => !own.some(({ pid }) => pid === parent))?.pid;
}

function isCause(
  record: RoundRecord,
  fault: InjectedFault,
  group: WatchedGroup,
  harm: Harm,
): boolean {
  if (fault.fromAt > harm.at) return false;
  if (!isSevere(record, fault)) return false;
  if (fault.reach === 'group') return fault.group === group.name;
  if (fault.reach === 'cluster' || fault.node === harm.owner) return true;
  if (fault.followsGroup && fault.group === group.name) return true;
  // A node that has returned may need a lease until it votes again.
  return record.faults.some(
    (other) =>
      mayCostAVote(other) &&
      (other.reach === 'cluster' || other.node !== fault.node) &&
      other.fromAt <= harm.at &&
      overlap(fault, other, record.timeouts.leaseMs),
  );
}

function mayCostAVote({ reach, bearableMs, isBearableOnlyAlone }: InjectedFault): boolean {
  return reach !== 'group' && (bearableMs !== Number.POSITIVE_INFINITY || isBearableOnlyAlone);
}

function isSevere({ faults, timeouts }: RoundRecord, fault: InjectedFault): boolean {
  const { bearableMs, isBearableOnlyAlone } = fault;
  if (bearableMs === null) return true;
  const { heartbeatMs, leaseMs } = deriveTimeouts(timeouts);
  const others = faults.filter((other) => other !== fault);
  if (isBearableOnlyAlone && others.some((other) => overlap(fault, other, leaseMs))) return true;
  // Hiccups that eat into the lease add up, unless a renewal fits between them.
  const eatsLease = (other: InjectedFault) =>
    other.bearableMs !== null && other.bearableMs < leaseMs;
  const company = eatsLease(fault)
    ? others.filter((other) => eatsLease(other) && overlap(fault, other, heartbeatMs))
    : [];
  const together = [fault, ...company];
  const fromAt = Math.min(...together.map((hiccup) => hiccup.fromAt));
  return Math.max(...together.map((hiccup) => hiccup.untilAt)) - fromAt > bearableMs;
}
