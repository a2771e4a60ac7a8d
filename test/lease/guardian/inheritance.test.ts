/** How long a guardian keeps a group between two daemons. `succession.ts` only carries the messages. */
import { expect, it } from 'vitest';
import { LONGEST_STAY_MS } from '../../../src/lease/guardian/messages.ts';
import { untilUnregistered } from '../../../src/lease/guardian/succession.ts';
import { type Register, registeredStage, Stage } from './support/stage.ts';

const EXTENDED = { serveUntilMs: 11_000, downByMs: 11_050, handover: 'text' };
const DISARMED = { ...EXTENDED, serveUntilMs: 3_600_000, downByMs: 3_600_050 };

/** Its daemon ends at 1000 ms. */
async function withoutDaemon(fields: Partial<Register>): Promise<Stage> {
  const stage = new Stage();
  await stage.register(fields);
  expect(stage.guardian.keepForNextDaemon()).toBe(true);
  return stage;
}

function successorOf({ guardian }: Stage): Stage {
  const next = new Stage();
  for (const register of guardian.groups) next.guardian.inherit(register);
  return next;
}

/** Any message makes the guardian look at its deadlines. */
async function keptAt(stage: Stage, nowMs: number): Promise<readonly string[]> {
  stage.nowMs = nowMs;
  await stage.guardian.receive({ kind: 'tear-down', group: 'another', epoch: 1 });
  return stage.guardian.groups.map(({ group }) => group);
}

it('a guardian without any handover waits for no daemon', async () => {
  const stage = await registeredStage();
  expect(stage.guardian.keepForNextDaemon()).toBe(false);
});

it('a group without a daemon is torn down at its soft expiry, because no agent can freeze it', async () => {
  const stage = await withoutDaemon(EXTENDED);
  expect(await keptAt(stage, 10_999)).toEqual(['db']);
  expect(await keptAt(stage, 11_000)).toEqual([]);
});

it('a disarmed group does not stay for hours without a daemon', async () => {
  const stage = await withoutDaemon(DISARMED);
  expect(await keptAt(stage, 999 + LONGEST_STAY_MS)).toEqual(['db']);
  expect(await keptAt(stage, 1_000 + LONGEST_STAY_MS)).toEqual([]);
});

it('daemons that crash before they adopt the group do not prolong its stay', async () => {
  const next = successorOf(await withoutDaemon(DISARMED));
  next.nowMs = 20_000;
  next.guardian.keepForNextDaemon();
  expect(await keptAt(next, 1_000 + LONGEST_STAY_MS)).toEqual([]);
});

it('a group that the new daemon has registered stays for its whole lease', async () => {
  const next = successorOf(await withoutDaemon(DISARMED));
  await next.register(DISARMED);
  expect(await keptAt(next, DISARMED.serveUntilMs)).toEqual(['db']);
});

it('the old guardian confirms no group that it has begun to tear down', async () => {
  const stage = await withoutDaemon(EXTENDED);
  await keptAt(stage, 11_000);
  expect(stage.guardian.release()).toEqual([]);
});

it('the old guardian harms no group that it has handed over', async () => {
  const stage = await withoutDaemon(EXTENDED);
  stage.done.length = 0;
  expect(stage.guardian.release()).toEqual(['db']);
  await stage.guardian.tearDownAll();
  expect(stage.done).toEqual([]);
});

it('a guardian keeps its group until it is overtaken, and no longer', async () => {
  const { guardian, clock } = await withoutDaemon(DISARMED);
  const kept: number[] = [];
  const after = async () => {
    if (kept.push(guardian.groups.length) > 2) throw new Error('it still waits');
  };
  await untilUnregistered(guardian, { ...clock, after }, () => kept.length === 2);
  expect(kept).toEqual([1, 1]);
  expect(guardian.groups).toEqual([]);
});
