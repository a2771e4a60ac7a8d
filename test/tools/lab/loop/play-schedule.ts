/** Plays the steps of a schedule in a round. */
import { setTimeout as pause } from 'node:timers/promises';
import { isAt, type Moment } from '../faults/fault.ts';
import type { Machine } from '../lab.ts';
import { isReplayed } from '../recording/log-tail.ts';
import { nodeNumber } from '../recording/record.ts';
import type { Round } from './round.ts';
import type { Schedule } from './schedule.ts';

export async function playSchedule(round: Round, schedule: Schedule): Promise<void> {
  const { site } = round;
  const firstLeader = (await site.currentStatus())?.leader;
  const leader = () => {
    const elected = site.recorder.log.findLast(
      ({ event, facts }) => event === 'leader' && facts['leader'] !== null,
    );
    return site.lab.guest(nodeNumber(String(elected?.facts['leader'] ?? firstLeader ?? 'node1')));
  };
  let it = round.roles().owner;
  for (const step of schedule) {
    if (step.at !== undefined) it = (await nodeAt(round, step.at)) ?? it;
    if (step.afterMs > 0) await pause(step.afterMs);
    const group = site.groups.find(({ name }) => name === step.group);
    const roles: Readonly<Record<string, Machine | number>> = {
      ...round.roles(group),
      leader: leader(),
      it,
    };
    const named = roles[step.whom];
    it = typeof named === 'object' ? named : site.lab.guest(nodeNumber(step.whom));
    await round.inject(step.fault, it, { group, lasts: step.lasts });
  }
}

/** Waits for a moment, and returns the node that it is about. Null: it did not come within a lease. */
async function nodeAt(round: Round, moment: Moment): Promise<Machine | null> {
  const { lab, all } = round.site;
  const entry = await round.nextEntry(
    (next) => isAt(moment, next) && !isReplayed(next),
    all.timeouts.leaseMs,
  );
  if (entry === null) {
    round.say(`the moment "${moment}" did not come`);
    return null;
  }
  const named = entry.facts['leader'] ?? entry.facts['node'];
  return lab.guest(typeof named === 'string' ? nodeNumber(named) : entry.node);
}
