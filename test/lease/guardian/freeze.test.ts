/** The guardian freezes a group that its own disk fences, if the daemon does not run at the end of the lease. */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { parseMessage } from '../../../src/lease/guardian/parse.ts';
import { type Register, Stage } from './support/stage.ts';

const DB = { group: 'db', epoch: 7 } as const;
const FOR_MS = 600_000;
const FREEZABLE = {
  handover: 'text',
  freeze: { steps: [{ kind: 'freeze-cgroup', path: '/db' }], forMs: FOR_MS },
} as const;
const FREEZE = ['block-address', 'freeze-cgroup', 'suspend 192.0.2.9'];
const LATER = { requestId: 2, serveUntilMs: 9_000, downByMs: 9_050 };
const FROZEN = { kind: 'frozen', ...DB, downByMs: 2 * FOR_MS, awaitsThaw: true } as const;

async function aStage(fields: Partial<Register> = {}): Promise<Stage> {
  const stage = new Stage();
  await stage.register({ ...FREEZABLE, ...fields });
  return stage;
}

/** Returns what the guardian does at this time. Any message makes it look at its deadlines. */
async function doneAt(stage: Stage, nowMs: number): Promise<readonly string[]> {
  stage.nowMs = nowMs;
  stage.done.length = 0;
  await stage.guardian.receive({ kind: 'tear-down', group: 'another', epoch: 1 });
  await turn();
  return stage.done;
}

async function frozenStage(): Promise<Stage> {
  const stage = await aStage();
  expect(await doneAt(stage, 1_350)).toEqual(FREEZE);
  return stage;
}

it('freezes at the deadline, feeds the watchdog, and proves nothing until the grace is over', async () => {
  const stage = await frozenStage();
  expect(await doneAt(stage, 1_349 + FOR_MS)).toEqual([]);
  expect(stage.guardian.trouble(0)).toBeNull();
  expect(await doneAt(stage, 1_350 + FOR_MS)).toContain('publish');
});

it('the old deadline counts for the watchdog until the freeze is complete', async () => {
  const stage = await aStage();
  stage.nowMs = 5_000;
  void stage.guardian.receive({ kind: 'ping' });
  expect(stage.guardian.trouble(2_000)).not.toBeNull();
});

it.each(['block-address', 'freeze-cgroup'])('tears down if %s fails', async (kind) => {
  const stage = await aStage();
  stage.resisting.set(kind, 1);
  expect(await doneAt(stage, 1_350)).toContain('kill-process-group');
});

it('kills an optional application at the freeze, and keeps the group if that fails', async () => {
  const optional = { kind: 'kill-cgroup', path: '/exporter', isOptional: true } as const;
  const stage = await aStage({ teardown: [...new Stage().message().teardown, optional] });
  stage.resisting.set('kill-cgroup', 1);
  expect((await doneAt(stage, 1_350)).toSorted()).toEqual(
    [...FREEZE, 'kill-cgroup fails'].toSorted(),
  );
  expect(stage.guardian.groups).toMatchObject([{ graceEndMs: 1_350 + FOR_MS }]);
});

it('renews the group only after the daemon has suspended it too', async () => {
  const stage = await frozenStage();
  await stage.guardian.receive(stage.message(FREEZABLE), stage.renewal(LATER));
  expect(stage.told.at(-1)).toMatchObject({ refused: ['db'] });
  expect(stage.done).not.toContain('open 192.0.2.9 until 9000');
  await stage.guardian.receive(FROZEN, stage.renewal(LATER), { kind: 'thawed', ...DB });
  expect(stage.told.at(-1)).toMatchObject({ refused: [] });
  expect(await doneAt(stage, LATER.downByMs)).toEqual(FREEZE);
});

it('a short grace of the daemon replaces its own long one', async () => {
  const stage = await frozenStage();
  await stage.guardian.receive({ kind: 'frozen', ...DB, downByMs: 5_000 }, stage.message());
  expect(await doneAt(stage, 5_000)).toContain('publish');
});

it('tears down a group that the daemon resumes without a renewal', async () => {
  const stage = await frozenStage();
  await stage.guardian.receive({ kind: 'thawed', ...DB });
  expect(stage.guardian.groups).toEqual([]);
});

it('without a daemon, it freezes at the soft expiry', async () => {
  const stage = await aStage();
  stage.guardian.keepForNextDaemon();
  expect(await doneAt(stage, 1_300)).toEqual(FREEZE);
  expect(await doneAt(stage, FOR_MS)).toEqual([]);
});

it('under a disarm, it still tears down, because only its proof frees the group', async () => {
  const stage = await aStage({ serveUntilMs: 3_600_000, downByMs: 3_600_050 });
  stage.guardian.keepForNextDaemon();
  expect(await doneAt(stage, 36_000)).toContain('publish');
});

it('later guardians and daemons do not prolong the grace', async () => {
  const old = await frozenStage();
  old.guardian.keepForNextDaemon();
  const next = new Stage();
  for (const group of old.guardian.groups)
    next.guardian.inherit(parseMessage(JSON.stringify(group)) as Register);
  expect(await doneAt(next, 300_000)).toEqual(FREEZE);
  await next.guardian.receive(next.message(FREEZABLE), { kind: 'freeze', ...DB }, FROZEN);
  await turn();
  expect(await doneAt(next, 1_349 + FOR_MS)).toEqual([]);
  expect(await doneAt(next, 1_350 + FOR_MS)).toContain('publish');
});
