import { once } from 'node:events';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Guardian } from '../../../src/lease/guardian/guardian.ts';
import { undoLeftOver, writeLeftOver } from '../../../src/lease/guardian/left-over.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import type { Teardown } from '../../../src/linux/teardown.ts';
import { scratch } from '../../tools/scratch.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';
import { Stage } from './support/stage.ts';

const GRACE_MS = 2_000;
const command = (name: string): Teardown => ({
  kind: 'run-command',
  argv: [name],
  environment: [],
  timeoutMs: 90_000,
});
const PROCESS = { kind: 'kill-cgroup', path: 'process' } as const;

/** `takesMs`: how long each step needs, by its name. The steps in `failsOnce` need a second attempt. */
async function tearingDown(
  teardown: readonly Teardown[],
  takesMs: Record<string, number>,
  failsOnce: readonly string[] = [],
) {
  const failing = new Set(failsOnce);
  const clock = new VirtualClock();
  const done: string[] = [];
  const nothing = async () => {};
  const open = async () => true;
  const guardian = new Guardian({
    clusterId: 'c',
    clock,
    tell: () => {},
    log: () => {},
    hasAddress: async () => false,
    filter: { open, block: nothing, suspend: nothing, forget: nothing },
    publish: async () => void done.push('publish'),
    undo: async (item) => {
      const name = item.kind === 'run-command' ? item.argv.join() : 'process';
      await clock.after(takesMs[name] ?? 1);
      if (failing.delete(name)) throw new HoldfastError('PROCESS_NOT_KILLED');
      done.push(name);
    },
  });
  const register = new Stage().message({ teardown, downByMs: clock.now() + 1 });
  await guardian.receive(register);
  guardian.tearDown(register);
  return { clock, done, trouble: () => guardian.trouble(GRACE_MS) };
}

it('a slow command delays no other step, and the watchdog is fed until its time is over', async () => {
  const steps = [command('slow'), PROCESS, command('quick')];
  const { clock, done, trouble } = await tearingDown(steps, { slow: 95_000 });
  await clock.advance(90_000);
  expect([done, trouble()]).toEqual([['process', 'quick'], null]);
  await clock.advance(3_000);
  expect(trouble()).toMatch(/had to be down: run-command$/);
  await clock.advance(3_000);
  expect([done.at(-1), trouble()]).toEqual(['publish', null]);
});

it('neither the proof nor the watchdog waits for an optional application', async () => {
  const steps = [{ ...command('slow'), isOptional: true }, PROCESS];
  const { clock, done, trouble } = await tearingDown(steps, { slow: 200_000 });
  await clock.advance(10);
  expect(done).toEqual(['process', 'publish']);
  await clock.advance(199_000);
  expect(trouble()).toBeNull();
});

it('a step that has failed is tried again while a slow command runs', async () => {
  const steps = [PROCESS, command('slow')];
  const { clock, done, trouble } = await tearingDown(steps, { slow: 60_000 }, ['process']);
  await clock.advance(3_000);
  expect([done, trouble()]).toEqual([['process'], null]);
});

it('after the death of the guardian, a slow command delays no step of another group', async () => {
  const directory = scratch('holdfast-slow-steps-');
  const path = join(directory, 'left-over.json');
  const groups = [
    { group: 'mail', epoch: 1, teardown: [command('slow')] },
    { group: 'db', epoch: 2, teardown: [PROCESS] },
  ];
  writeLeftOver(path, { clusterId: 'c', guardian: { pid: process.pid, startTicks: -1 }, groups });
  const clock = new VirtualClock();
  const done: string[] = [];
  const undo = async (_: string, item: Teardown) => {
    await clock.after(item.kind === 'run-command' ? 60_000 : 1);
    done.push(item.kind);
  };
  const whole = undoLeftOver({ path, clock, log: () => {}, undo });
  await clock.advance(100);
  expect(done).toEqual(['kill-cgroup']);
  await clock.advance(60_000);
  expect([await whole, done]).toEqual([true, ['kill-cgroup', 'run-command']]);
});

it.each([
  ['a quick teardown releases no mirror', 1_000, ['undone']],
  ['a slow teardown releases the mirrors until its end', 9_000, ['c n1', 'undone', 'killed']],
])('after the service, %s', async (_, lastsMs, expected) => {
  const path = join(scratch('holdfast-slow-steps-'), 'left-over.json');
  const guardian = { pid: process.pid, startTicks: -1 };
  const groups = [{ group: 'db', epoch: 2, teardown: [PROCESS] }];
  writeLeftOver(path, { clusterId: 'c', node: 'n1', guardian, groups });
  const clock = new VirtualClock();
  const seen: string[] = [];
  const atEnd = undoLeftOver({
    path,
    clock,
    log: (line) => expect(line).toContain('left over'),
    async undo() {
      await clock.after(lastsMs);
      seen.push('undone');
    },
    async releaseMirrors(cluster, node, signal) {
      seen.push(`${cluster} ${node}`);
      await once(signal, 'abort');
      await clock.after(10);
      seen.push('killed');
    },
  }).then(() => [...seen]);
  await clock.advance(20_000);
  expect(await atEnd).toEqual(expected);
});

it.each([
  [false, 'group db epoch 7 had to be down: kill-cgroup'],
  [true, null],
])('a process that hangs withholds the proof; its disk is fenced: %s', async (isFenced, words) => {
  const steps = [{ ...PROCESS, isFenced }, command('slow')];
  const { clock, done, trouble } = await tearingDown(steps, { process: 60_000 });
  await clock.advance(3_000);
  expect([done, trouble()]).toEqual([[], words]);
});
