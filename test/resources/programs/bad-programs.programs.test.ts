/**
 * Programs as operators really have them: they talk without end, leave children behind, go into the
 * background, or have a log that nobody can write. None of it may cost a service that runs.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, it } from 'vitest';
import type { Parameter } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { isAlive } from '../../linux/support/alive.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { reportsOf } from '../support/namespaced.ts';

const HUNG = fileURLToPath(new URL('../../tools/contract/hung-place-runner.ts', import.meta.url));
const FULL = fileURLToPath(new URL('../../tools/contract/full-log-runner.ts', import.meta.url));
const TIMEOUT_MS = 60_000;

await requireKernel('namespaces', 'nf_tables', 'FUSE');
const directory = suiteScratch('holdfast-bad-');
const agent = new ApplicationAgent({ clock, logDirectory: directory });
const context = contextOf();
const hung = await reportsOf(HUNG, [directory], TIMEOUT_MS);
const full = await reportsOf(FULL, [directory], TIMEOUT_MS);

const app = (parameters: Readonly<Record<string, Parameter>>) =>
  resource('application', { command: ['sleep', '600'], directory, ...parameters });
const log = join(directory, 'db', 'application-1.log');

afterEach(async () => {
  await agent.kill(app({}), context);
});

describe('a monitor', () => {
  const asks = (script: string) => app({ monitor: ['command', 'sh', '-c', script] });

  it('that prints megabytes is judged by its status, and its last words are in the log', async () => {
    const megabytes = 'head -c 6000000 /dev/zero';
    const well = asks(megabytes);
    await agent.start(well, context);
    expect(await agent.monitor(well, context)).toMatchObject({ status: 0 });
    const ill = asks(`${megabytes} >&2; echo no replica >&2; exit 1`);
    const outcome = await agent.monitor(ill, context);
    expect(outcome.code).toBe('APPLICATION_NOT_ANSWERING');
    expect(outcome.detail).toBe('status 1 (see `holdfast logs db --node node1`)');
    await until(() => readFileSync(log, 'utf8').endsWith('no replica\n'));
  });

  it('that prints without end is silent, and holds nobody else up', async () => {
    const definition = { ...asks('yes'), monitorTimeoutMs: 1_000 };
    await agent.start(definition, context);
    let turns = 0;
    const turning = setInterval(() => {
      turns += 1;
    }, 10);
    expect(await agent.monitor(definition, context)).toMatchObject({ code: 'MONITOR_TIMED_OUT' });
    clearInterval(turning);
    expect(turns).toBeGreaterThan(10);
  });

  it('that leaves a child behind each time leaves none', async () => {
    const definition = asks('sleep 600 & echo $! > child');
    await agent.start(definition, context);
    expect(await agent.monitor(definition, context)).toMatchObject({ status: 0 });
    const pid = Number(readFileSync(join(directory, 'child'), 'utf8'));
    await until(() => !isAlive(pid), { what: 'the child has ended' });
  });
});

describe('a monitor that is not there', () => {
  it('says nothing about the application, and so why', async () => {
    const definition = app({ monitor: ['command', '/usr/bin/holdfast-replaced-just-now'] });
    await agent.start(app({}), context);
    const outcome = await agent.monitor(definition, context);
    expect(outcome).toMatchObject({ status: 190, code: 'PROBE_CANNOT_RUN' });
  });
});

describe('a program', () => {
  it('is ready when its probe says so, however long that takes to ask on a slow host', async () => {
    const definition = app({ readiness: ['command', 'sh', '-c', 'sleep 2.2'] });
    expect(await agent.start(definition, context)).toMatchObject({ status: 0 });
  });

  it('that fails is quoted with its last words, and with no older ones', async () => {
    const context = contextOf({ epoch: 8 }); // It follows no crash.
    const readiness = ['command', 'false'];
    const command = ['sh', '-c', 'echo reading; echo no such table >&2; exit 3'];
    const speaks = app({ command, readiness });
    const { code, detail } = await agent.start(speaks, context);
    expect(code).toBe('APPLICATION_EXITED');
    expect(detail).toBe(`the process ended with status 3, its last output: no such table (${log})`);
    const silent = await agent.start(app({ command: ['false'], readiness }), context);
    expect(silent.detail).toBe('the process ended with status 1');
    const recovers = app({ recover: ['sh', '-c', 'echo torn page >&2; exit 1'] });
    expect(await agent.start(recovers, context)).toMatchObject({
      code: 'RECOVERY_FAILED',
      detail: `sh ended with status 1, its last output: torn page (${log})`,
    });
  });

  it('runs although nobody can write its log, and says so', async () => {
    const mute = new ApplicationAgent({ clock, logDirectory: '/dev/null/log' });
    const outcome = await mute.start(app({}), context);
    expect(outcome).toMatchObject({ status: 0 });
    expect(outcome.detail).toMatch(/its output is lost: .*ENOTDIR/);
    await mute.kill(app({}), context);
  });
});

describe('programs on a file server that has gone', () => {
  it('were tried', () => {
    expect(hung.length).toBeGreaterThan(2);
  });

  it.each(hung)('$name', ({ error }) => {
    expect(error).toBeNull();
  });
});

describe('a log on a full disk', () => {
  it('was tried', () => expect(full).toHaveLength(1));

  it.each(full)('$name', ({ error }) => {
    expect(error).toBeNull();
  });
});
