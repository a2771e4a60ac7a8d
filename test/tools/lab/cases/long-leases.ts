/** The two uses of a long lease: every daemon restarts, and all interconnects are cut under a disarm. */
import { availableParallelism } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import type { HistoryEntry } from '../../../../src/cluster/state.ts';
import { Background } from '../background.ts';
import { ALWAYS } from '../faults/fault.ts';
import { isolate, partition } from '../faults/network.ts';
import { disarm, restart, stop } from '../faults/operator.ts';
import type { Round } from '../loop/round.ts';
import type { Case } from './case.ts';
import { type Interruptions, watchInterruptions } from './interruptions.ts';
import { NATIVE } from './sites.ts';
import { answered, groupWhen, hiccup, said, servedElsewhere, statusWhen } from './steps.ts';

const CUT_MS = 300_000;
const LOOPS_PER_CPU = 10;

function checkUnnoticed(round: Round, seen: Interruptions, epoch: number): void {
  round.check(
    'no answer is missing',
    Object.values(seen).every((count) => count === 0),
    JSON.stringify(seen),
  );
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
}

async function restartAll(round: Round): Promise<void> {
  const { site } = round;
  const { owner, epoch } = round.roles();
  const interruptions = await watchInterruptions(round);
  for (const node of [...site.lab.nodes, owner]) {
    const isDone = await round.inject(restart, node);
    await isDone();
    await site.all.whole();
    await groupWhen(
      round,
      owner,
      'the lease is an ordinary one',
      ({ extension }) => extension === undefined,
    );
  }
  checkUnnoticed(round, await interruptions.count(), epoch);
  await interruptions.stop();

  await round.inject(stop, owner);
  const next = await servedElsewhere(round, owner, epoch);
  const history = await site.all.ask<readonly HistoryEntry[]>(next.id, '/v1/history');
  round.check(
    'the adopted group has stopped gracefully',
    history?.some((entry) => entry.epoch === epoch && entry.clean) === true,
  );
}

async function cutUnderDisarm(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const arm = await round.inject(disarm, owner);
  await groupWhen(
    round,
    owner,
    'the lease is a long one',
    ({ extension }) => extension !== undefined,
  );
  const interruptions = await watchInterruptions(round);
  const reconnect = await round.inject({ ...partition, bearableMs: ALWAYS }, owner);
  const { verdict } = await statusWhen(round, owner, 'is alone', ({ quorate }) => !quorate);
  round.check('status warns of the disarm', verdict.line.includes('disarmed'), verdict.line);
  await pause(CUT_MS);
  await reconnect();
  await round.site.all.whole();
  checkUnnoticed(round, await interruptions.count(), epoch);

  await arm();
  await round.inject(isolate, owner);
  await servedElsewhere(round, owner, epoch);
  const seen = await interruptions.count();
  round.check(
    'each count shows that failover (negative control)',
    Object.values(seen).every((count) => count > 0),
    JSON.stringify(seen),
  );
  await interruptions.stop();
}

const busyLoops = hiccup('busy-loops', async ({ node }) => {
  const length = LOOPS_PER_CPU * availableParallelism();
  const loops = Array.from({ length }, (_, index) => new Background(node, `busy-${index}`));
  await Promise.all(loops.map((loop) => loop.start(`sh -c 'while :; do :; done'`)));
  return async () => {
    await Promise.all(loops.map((loop) => loop.kill()));
  };
});

async function restartUnderLoad(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  await round.inject(busyLoops, owner);
  await (await round.inject(restart, owner))();
  await said(round, owner, /adopted/);
  await answered(round);
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
}

export const LONG_LEASE_CASES: readonly Case[] = [
  {
    name: 'restart',
    about: 'every daemon restarts, and no client notices',
    site: NATIVE,
    play: restartAll,
  },
  {
    name: 'restart-under-load',
    about: "the owner's daemon restarts on a machine whose CPUs are overloaded",
    site: NATIVE,
    play: restartUnderLoad,
  },
  {
    name: 'disarm',
    about: 'under a disarm, all interconnects are cut for five minutes, and no client notices',
    site: NATIVE,
    play: cutUnderDisarm,
  },
];
