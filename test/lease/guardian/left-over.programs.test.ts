/** What a guardian leaves when it is killed together with its daemon, and who takes it down then. */

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { isDeepStrictEqual, promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { guardianArgv } from '../../../src/lease/guardian/argv.ts';
import {
  type LeftOver,
  leftOverPath,
  undoLeftOver,
  writeLeftOver,
} from '../../../src/lease/guardian/left-over.ts';
import type { LongLived } from '../../../src/linux/process/long-lived.ts';
import { signalIfRunning } from '../../../src/linux/process/process.ts';
import { isAlive } from '../../linux/support/alive.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { scratch } from '../../tools/scratch.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';
import { until } from '../../tools/until.ts';
import { destroy, GuardianProcess, killing, startVictim } from './support/guardian-process.ts';

const IMPOSSIBLE = { kind: 'delete-address', device: 'lo', address: 'nowhere' } as const;

let directory = '';
let path = '';
let victim: LongLived;
let guardian: GuardianProcess;

beforeEach(async () => {
  directory = scratch('holdfast-left-over-');
  path = leftOverPath({ RUNTIME_DIRECTORY: directory }) ?? '';
  victim = await startVictim();
  guardian = await GuardianProcess.start({ environment: { RUNTIME_DIRECTORY: directory } });
});

afterEach(async () => {
  await guardian.destroy();
  await destroy(victim);
});

const groups = (): LeftOver['groups'] =>
  (JSON.parse(readFileSync(path, 'utf8')) as LeftOver).groups;

/** As the service manager starts it; resolves with its status and what it said. */
async function undone(): Promise<{ readonly status: unknown; readonly words: string }> {
  const [node = '', ...args] = guardianArgv({ clusterId: '--undo' });
  const child = spawn(node, [...args, path], { stdio: ['ignore', 'ignore', 'pipe'] });
  let output = '';
  child.stderr.on('data', (chunk: Buffer) => {
    output += chunk.toString();
  });
  const [status] = await once(child, 'close');
  return { status, words: output };
}

it('is written before the acknowledgement, and gone with the unregistering', async () => {
  guardian.grant({ teardown: [killing(victim)] });
  await guardian.registered(1);
  expect(groups()).toEqual([{ group: 'db', epoch: 7, teardown: [killing(victim)] }]);
  guardian.send({ kind: 'unregister', group: 'db', epoch: 7 });
  await until(() => isDeepStrictEqual(groups(), []), { what: 'it is unregistered' });
});

it('is taken down when the guardian was killed as well', async () => {
  guardian.grant({ teardown: [killing(victim)] });
  await guardian.registered(1);
  process.kill(guardian.pid, 'SIGKILL');
  await guardian.ended;
  expect(isAlive(victim.mark.pid)).toBe(true);
  const { status, words } = await undone();
  expect(words).toContain('left over of db epoch 7: kill-process-group');
  expect(status).toBe(0);
  await until(() => !isAlive(victim.mark.pid), { what: 'the victim is down' });
  expect(existsSync(path)).toBe(false);
});

describe('of a guardian that was killed and replaced', () => {
  beforeEach(async () => {
    guardian.grant({ teardown: [killing(victim)] });
    await guardian.registered(1);
    await guardian.destroy();
    guardian = await GuardianProcess.start({ environment: { RUNTIME_DIRECTORY: directory } });
  });

  it('is taken down if the daemon ends before it has registered the group again', async () => {
    guardian.closePipe();
    await guardian.ended;
    expect((await undone()).words).toContain('left over of db epoch 7: kill-process-group');
    await until(() => !isAlive(victim.mark.pid), { what: 'the victim is down' });
  });

  it('gives way to the list that the daemon sends again', async () => {
    guardian.grant({ teardown: [] });
    await guardian.registered(1);
    expect(groups()).toEqual([{ group: 'db', epoch: 7, teardown: [] }]);
  });

  it('is dropped at the first ping if the daemon has not named the group', async () => {
    guardian.send({ kind: 'ping' });
    await until(() => isDeepStrictEqual(groups(), []), { what: 'the list is dropped' });
    expect(isAlive(victim.mark.pid)).toBe(true);
  });
});

it('is left to a guardian that is still at work', async () => {
  guardian.grant({ teardown: [killing(victim)] });
  await guardian.registered(1);
  const done = undone();
  guardian.closePipe();
  const { status, words } = await done;
  expect(isAlive(guardian.pid)).toBe(false);
  expect(isAlive(victim.mark.pid)).toBe(false);
  expect({ status, words }).toEqual({ status: 0, words: '' });
});

it('is left to a guardian that was stopped, which continues', async () => {
  guardian.grant({ teardown: [killing(victim)] });
  await guardian.registered(1);
  process.kill(guardian.pid, 'SIGSTOP');
  guardian.closePipe();
  expect(await undone()).toEqual({ status: 0, words: '' });
  expect([isAlive(guardian.pid), isAlive(victim.mark.pid)]).toEqual([false, false]);
});

it.each([
  [true, false],
  [false, true],
])('a guardian that does not end, with hasDaemon %s, lives on: %s', async (hasDaemon, livesOn) => {
  writeLeftOver(path, { clusterId: 'c', guardian: victim.mark, groups: [], hasDaemon });
  const clock = new VirtualClock();
  const done = undoLeftOver({ path, clock, log: () => {}, undo: async () => {} });
  await clock.advance(21_000);
  await done;
  // A process that was killed before does not end by this signal.
  signalIfRunning(victim.mark, 'SIGTERM');
  expect((await victim.ended).signal).toBe(livesOn ? 'SIGTERM' : 'SIGKILL');
});

it('stays, and is said, while something cannot be undone', async () => {
  guardian.grant({ teardown: [IMPOSSIBLE, killing(victim)] });
  await guardian.registered(1);
  process.kill(guardian.pid, 'SIGKILL');
  await guardian.ended;
  const { status, words } = await undone();
  expect(status).toBe(70);
  expect(words).toContain('db: delete-address: HoldfastError');
  // The rest goes down all the same.
  await until(() => !isAlive(victim.mark.pid), { what: 'the victim is down' });
  expect(existsSync(path)).toBe(true);
});

it('is nothing where no guardian was ever registered; what cannot be read is said', async () => {
  expect(await undone()).toEqual({ status: 0, words: '' });
  writeFileSync(path, '{');
  const { status, words } = await undone();
  expect(status).toBe(70);
  expect(words).toContain(path);
});

it('is kept only where the service manager gave a directory', () => {
  expect(leftOverPath({})).toBeNull();
  expect(leftOverPath({ RUNTIME_DIRECTORY: '/run/holdfast:/run/other' })).toBe(
    '/run/holdfast/left-over.json',
  );
});

it('leaves a staying guardian alone; if that one is killed, the next guardian ends its groups', async () => {
  guardian.grant({ teardown: [killing(victim)] });
  await until(() => existsSync(path), { what: 'the list is written' });
  writeLeftOver(path, { ...JSON.parse(readFileSync(path, 'utf8')), isStaying: true });
  expect((await undone()).status).toBe(0);
  await guardian.destroy();
  expect(isAlive(victim.mark.pid)).toBe(true);
  guardian = await GuardianProcess.start({ environment: { RUNTIME_DIRECTORY: directory } });
  await until(() => !isAlive(victim.mark.pid), { what: 'the application has ended' });
});

it.each([
  ['stays while a guardian keeps a frozen group', true],
  ['goes when the guardian has ended', false],
])('a packet filter with a suspended address %s', async (_, isRunning) => {
  await requireKernel('namespaces', 'nf_tables');
  writeLeftOver(path, { clusterId: 'c', guardian: victim.mark, groups: [], isStaying: true });
  if (!isRunning) await destroy(victim);
  const program = `${import.meta.dirname}/support/undo-beside-a-table.ts`;
  const { stdout } = await promisify(execFile)('unshare', ['-n', process.execPath, program, path]);
  expect(stdout.includes('holdfast_')).toBe(isRunning);
});
