/** What many cases wait for and check. */
import type { ClusterStatus, GroupStatus } from '../../../../src/operator/api/operator.ts';
import { ALWAYS, type Fault, type Heal } from '../faults/fault.ts';
import type { Machine } from '../lab.ts';
import type { Round } from '../loop/round.ts';
import type { LogEntry } from '../recording/log-tail.ts';
import type { GuestView } from '../recording/observer.ts';
import { staleWrite } from '../stale-write.ts';

/** A fault of one case. It may cost the group a new epoch. */
export const severe = (name: string, inject: Fault['inject']): Fault => ({
  name,
  reach: 'group',
  inject,
});

/** A fault of one case that must cost no kill and no failover. */
export const hiccup = (name: string, inject: Fault['inject']): Fault => ({
  name,
  reach: 'node',
  bearableMs: ALWAYS,
  inject,
});

/** Waits until a write that begins from now on is acknowledged. */
export async function answered(round: Round): Promise<void> {
  const now = Date.now();
  await round.until('the clients get answers', () => round.group.clients.isAnsweredSince(now));
}

/** Waits until an epoch after this one serves the clients, and returns its owner. */
export async function servedAfter(round: Round, epoch: number): Promise<Machine> {
  const isServing = ({ event, facts }: LogEntry) =>
    event === `group ${round.group.name} is serving here` && Number(facts['epoch']) > epoch;
  const { node } = await round.until(`an epoch after ${epoch} serves`, () =>
    round.site.recorder.log.findLast(isServing),
  );
  await answered(round);
  return round.site.lab.guest(node);
}

/** Waits until another node than this one serves the clients, and returns it. */
export async function servedElsewhere(
  round: Round,
  former: Machine,
  epoch: number,
): Promise<Machine> {
  const next = await servedAfter(round, epoch);
  round.check('another node serves', next !== former, next.name);
  return next;
}

/** Ends the fault of a former owner, and checks that its return moves nothing. */
export async function returnsAsStandby(round: Round, heal: Heal): Promise<void> {
  const { epoch } = round.roles();
  await heal();
  await round.site.all.whole();
  round.check('the former owner takes nothing back', round.roles().epoch === epoch);
}

export function statusWhen(
  round: Round,
  node: Machine,
  what: string,
  holds: (status: ClusterStatus) => boolean,
): Promise<ClusterStatus> {
  return round.until(`${node.name} ${what}`, async () => {
    const status = await round.site.all.status(node.id);
    return status !== undefined && holds(status) && status;
  });
}

export function groupWhen(
  round: Round,
  node: Machine,
  what: string,
  holds: (group: GroupStatus) => boolean,
  limitMs?: number,
): Promise<GroupStatus> {
  const look = async () => {
    const group = (await round.site.all.status(node.id))?.groups.find(
      (status) => status.group === round.group.name,
    );
    return group !== undefined && holds(group) && group;
  };
  return round.until(`${node.name} says that ${what}`, look, limitMs);
}

export function viewWhen(
  round: Round,
  node: Machine,
  what: string,
  holds: (view: GuestView) => boolean,
): Promise<GuestView> {
  return round.until(`${node.name} ${what}`, async () => {
    const { guests } = await round.site.recorder.observe();
    return guests.find((view) => view.guest === node.id && view.state === 'answers' && holds(view));
  });
}

export const hasAddress = ({ group }: Round, view: GuestView): boolean =>
  view.floating.includes(group.address);
export const runsApplication = ({ group }: Round, view: GuestView): boolean =>
  view.processes.some(({ cgroup }) => cgroup.endsWith(`@${group.name}`));

/** Waits for an entry in a node's log, from the entry `from` of this round on. Returns its detail. */
export async function said(round: Round, node: Machine, event: RegExp, from = 0): Promise<string> {
  const look = () =>
    round.site.recorder.log
      .slice(from)
      .find((entry) => entry.node === node.id && event.test(entry.event));
  const { facts } = await round.until(`${node.name} logs ${event}`, look);
  return String(facts['detail'] ?? facts['cause'] ?? '');
}

/** Checks the words with which a node gives up its group. */
export async function letsGo(round: Round, node: Machine, because = /./): Promise<void> {
  const why = await said(round, node, /^group \S+ is (killing|stopping) here$/);
  round.check(`${node.name} says why it lets go`, because.test(why), why);
}

export async function isRefused(round: Round, node: Machine, device?: string): Promise<void> {
  const { verdict, output } = await staleWrite(node, device);
  round.check(
    `the disk refuses a write of ${node.name}`,
    verdict === 'reservation-conflict',
    output,
  );
}

export async function holderOfDisk({ site }: Round): Promise<number | null | undefined> {
  return (await site.recorder.observe()).reservations[0]?.holder;
}
