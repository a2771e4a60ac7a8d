/** Application recovery as the old scripts knew it: commands that are told why, and put data right. */
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Parameter } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { killGroup } from '../../../src/linux/process/process.ts';
import type { ActionContext, Outcome } from '../../../src/resources/agent.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { isAlive } from '../../linux/support/alive.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';
import { contextOf, resource } from '../support/definitions.ts';

const calm = new AbortController().signal;
const root = suiteScratch('holdfast-scripts-');
await requireKernel('control groups v2');

let directory = '';
let agent: ApplicationAgent;
let rounds = 0;
const definitions: ReturnType<typeof resource>[] = [];

const path = (name: string) => join(directory, name);
const read = (name: string) => readFileSync(path(name), 'utf8').trim().split('\n');
/** A command that adds a line with what it was told. */
const tells = (what: string) => [
  'sh',
  '-c',
  `echo ${what} $HOLDFAST_REASON $HOLDFAST_CLEAN $HOLDFAST_EPOCH "from $HOLDFAST_PREVIOUS_OWNER" >> story`,
];
const app = (parameters: Readonly<Record<string, Parameter>>, stopTimeoutMs = 20_000) => {
  const name = `scripts-${process.pid}-${rounds}`;
  const definition = resource('application', { directory, ...parameters }, { name, stopTimeoutMs });
  definitions.push(definition);
  return definition;
};
const told = (fields: Partial<ActionContext>) => contextOf({ clean: false, ...fields });

beforeEach(() => {
  rounds += 1;
  directory = mkdtempSync(join(root, 'd-'));
  agent = new ApplicationAgent({ clock, logDirectory: directory });
});
afterEach(async () => {
  for (const definition of definitions.splice(0)) await agent.kill(definition, contextOf());
});

describe('an application with a recovery step', () => {
  it('starts only after it, and both are told why', async () => {
    const definition = app({
      recover: tells('recover'),
      command: ['sh', '-c', `${tells('start')[2]}; exec sleep 600`],
    });
    expect(await agent.start(definition, told({}))).toMatchObject({ status: 0 });
    await until(() => read('story').length === 2, { what: 'it has told' });
    expect(read('story')).toEqual([
      'recover failover no 7 from node2',
      'start failover no 7 from node2',
    ]);
  });

  it('cleans up what a power loss left half-written, and only then', async () => {
    const clean = 'if [ "$HOLDFAST_CLEAN" != yes ]; then rm -f half-*; fi';
    const definition = app({ recover: ['sh', '-c', clean], command: ['sleep', '600'] });
    writeFileSync(path('half-1'), '');
    await agent.start(definition, told({ clean: true }));
    expect(existsSync(path('half-1'))).toBe(true);
    await agent.stop(definition, told({ clean: true }));
    await agent.start(definition, told({ epoch: 8, clean: false }));
    expect(existsSync(path('half-1'))).toBe(false);
  });

  it('is not started when it fails, and says with what status', async () => {
    const definition = app({
      recover: ['sh', '-c', 'echo "index is torn" >&2; exit 4'],
      command: ['touch', path('started')],
    });
    const outcome = await agent.start(definition, told({}));
    expect(outcome).toMatchObject({ status: 1, code: 'RECOVERY_FAILED' });
    expect(outcome.detail).toContain('status 4');
    expect(read(`db/${definition.name}.log`)).toContain('index is torn');
    expect(existsSync(path('started'))).toBe(false);
    expect(await agent.monitor(definition, told({}))).toMatchObject({ status: 7 });
  });

  it('that never returns ends with the start, and leaves no process', async () => {
    const definition = {
      ...app({ recover: ['sh', '-c', 'echo $$ > pid; sleep 600'], command: ['sleep', '600'] }),
      startTimeoutMs: 600,
    };
    const outcome = await agent.start(definition, told({}));
    expect(outcome).toMatchObject({ status: 1, code: 'START_TIMED_OUT' });
    await until(() => !isAlive(Number(read('pid')[0])), { what: 'it is gone' });
  });

  it('is told of a restart when it ended here, and whether it ended in order', async () => {
    const definition = app({ command: ['sh', '-c', `${tells('start')[2]}; exec sleep 600`] });
    const heard: Outcome[] = [];
    await agent.start(definition, told({ reason: 'boot', previousOwner: null, clean: true }));
    await until(() => existsSync(path('story')), { what: 'it has told' });
    agent.watch(definition, told({}), (outcome) => heard.push(outcome));
    for (const item of agent.teardown(definition, told({}))) {
      if (item.kind === 'kill-process-group') {
        await killGroup(item, { clock, timeoutMs: 5_000, signal: calm });
      }
    }
    await until(() => heard.length > 0, { what: 'its end is told' });
    await agent.start(definition, told({ reason: 'boot' }));
    await until(() => read('story').length === 2, { what: 'it has told again' });
    await agent.stop(definition, told({}));
    await agent.start(definition, told({ reason: 'boot' }));
    await until(() => read('story').length === 3, { what: 'and again' });
    expect(read('story')).toEqual([
      'start boot yes 7 from ',
      'start restart no 7 from node2',
      'start restart yes 7 from node2',
    ]);
  });
});

describe('an application with commands of its own', () => {
  const daemon = 'setsid sh -c "echo \\$\\$ > pid; exec sleep 600" > /dev/null 2>&1 < /dev/null &';
  const runs = ['command', 'sh', '-c', 'test -s pid && test -d /proc/$(cat pid)'];
  const background = (parameters: Readonly<Record<string, Parameter>> = {}) =>
    app({ start: ['sh', '-c', daemon], readiness: runs, ...parameters });

  it('runs in the background, is monitored, and its end is told at once', async () => {
    const definition = background();
    expect(await agent.start(definition, told({}))).toMatchObject({ status: 0 });
    expect(await agent.monitor(definition, told({}))).toMatchObject({ status: 0 });
    expect(await agent.preflight(definition, told({}))).toMatchObject({ code: 'RESOURCE_HELD' });
    const heard: Outcome[] = [];
    agent.watch(definition, told({}), (outcome) => heard.push(outcome));
    process.kill(Number(read('pid')[0]), 'SIGKILL');
    await until(() => heard.length > 0, { what: 'its end is told' });
    expect(heard).toMatchObject([{ status: 7, code: 'APPLICATION_EXITED' }]);
    expect(await agent.monitor(definition, told({}))).toMatchObject({ status: 7 });
  });

  it('is ended by its stop command, which is told why as well', async () => {
    const stop = ['sh', '-c', `${tells('stop')[2]}; kill $(cat pid)`];
    const definition = background({ stop });
    await agent.start(definition, told({ reason: 'move' }));
    expect(await agent.stop(definition, told({ reason: 'move' }))).toEqual({
      status: 0,
      code: null,
      detail: '',
    });
    expect(read('story')).toEqual(['stop move no 7 from node2']);
    expect(isAlive(Number(read('pid')[0]))).toBe(false);
  });

  it('is ended all the same when its stop command hangs, and that is told', async () => {
    const definition = { ...background({ stop: ['sleep', '600'] }), stopTimeoutMs: 1_000 };
    await agent.start(definition, told({}));
    const outcome = await agent.stop(definition, told({}));
    expect(outcome.status).toBe(0);
    expect(outcome.detail).toContain('sleep took longer than 1000 ms');
    expect(isAlive(Number(read('pid')[0]))).toBe(false);
  });

  it.each([
    ['fails', 'false'],
    ['is missing', 'holdfast-no-such-program'],
  ])('gets its stop signal and its time if its stop command %s', async (_, stop) => {
    // It needs longer than the last chance that follows a stop command which has used up the timeout.
    const script = `trap 'sleep 2.5 && echo stopped > story; exit' TERM; touch ready; while :; do sleep .05; done`;
    const readiness = ['command', 'test', '-e', 'ready'];
    const definition = app({ command: ['sh', '-c', script], stop: [stop], readiness });
    await agent.start(definition, told({}));
    const { status, byForce } = await agent.stop(definition, told({}));
    expect([status, byForce]).toEqual([0, undefined]);
    expect(read('story')).toEqual(['stopped']);
  });

  it('launches its program only when its start is no longer held', async () => {
    let looks = 0;
    const isHeld = () => {
      looks += 1;
      if (looks === 3) writeFileSync(path('address'), '');
      return looks < 3;
    };
    const definition = app({
      command: ['sh', '-c', 'test -e address && touch ready && exec sleep 100'],
      readiness: ['command', 'test', '-e', 'ready'],
    });
    expect((await agent.start(definition, told({ isHeld }))).status).toBe(0);
  });

  it('whose start command fails did not start', async () => {
    const definition = background({ start: ['sh', '-c', 'exit 9'] });
    const outcome = await agent.start(definition, told({}));
    expect(outcome).toMatchObject({ status: 7, code: 'APPLICATION_EXITED' });
    expect(outcome.detail).toContain('status 9');
  });

  it('that leaves no process is pointed to the type `steps`', async () => {
    const outcome = await agent.start(app({ start: ['true'] }), told({}));
    expect(outcome).toMatchObject({ status: 7, detail: expect.stringContaining('`steps`') });
  });

  it('gets the signal that ends it in order', async () => {
    const script =
      'trap "echo fast >> story; exit 0" INT; trap "" TERM; touch up; while :; do sleep 0.01; done';
    const definition = app({ command: ['sh', '-c', script], 'stop-signal': 'SIGINT' });
    await agent.start(definition, told({}));
    await until(() => existsSync(path('up')), { what: 'it listens' });
    expect(await agent.stop(definition, told({}))).toMatchObject({ status: 0, detail: '' });
    expect(read('story')).toEqual(['fast']);
  });

  it('runs in the name of its user, and an unknown one is refused', async () => {
    const definition = app({ command: ['sh', '-c', 'id -un >&2; exec sleep 600'], user: 'nobody' });
    await agent.start(definition, told({}));
    await until(() => read(`db/${definition.name}.log`).includes('nobody'), {
      what: 'it has told',
    });
    await agent.kill(definition, told({}));
    const unknown = app({ command: ['true'], user: 'nobody-at-all' });
    expect(await agent.start(unknown, told({}))).toMatchObject({ code: 'USER_UNKNOWN' });
  });
});

it('a program that is not there is named, also where a user is', async () => {
  const missing = app({ command: ['/usr/bin/no-such-program'], user: 'nobody' });
  expect(await agent.start(missing, told({}))).toMatchObject({ code: 'COMMAND_NOT_FOUND' });
});

describe('a monitor of an application', () => {
  it('tells a refusal, silence and degradation apart', async () => {
    const says = (script: string) => ({
      ...app({ command: ['sleep', '600'], monitor: ['command', 'sh', '-c', script] }),
      monitorTimeoutMs: 1_000,
    });
    const definition = says('exit 0');
    await agent.start(definition, told({}));
    const asked = async (script: string) => await agent.monitor(says(script), told({}));
    expect(await asked('exit 0')).toMatchObject({ status: 0 });
    expect(await asked('echo no replica; exit 190')).toMatchObject({
      status: 190,
      code: 'APPLICATION_DEGRADED',
      detail: 'status 190 (see `holdfast logs db --node node1`)',
    });
    expect(await asked('exit 1')).toMatchObject({ code: 'APPLICATION_NOT_ANSWERING' });
    expect(await asked('sleep 600')).toMatchObject({ code: 'MONITOR_TIMED_OUT' });
  });
});

describe.each(['command', 'start'])('a `%s` that forks', (key) => {
  /** A main process with one worker. It notes whether the worker outlived the stop signal. */
  const MAIN = `sleep 600 & echo $! > worker; trap 'kill -0 $! && echo in order > story; exit' TERM
    while [ -e /proc/$1 ]; do sleep 0.01; done; echo $$ > pid; wait`;
  const forking = (parameters: Readonly<Record<string, Parameter>>) =>
    app({ [key]: ['sh', '-c', 'setsid sh -c "$0" main $$ &', MAIN], ...parameters });
  const kill = (name: string) => process.kill(Number(read(name)[0]), 'SIGKILL');
  const endOf = (definition: ReturnType<typeof app>) =>
    new Promise((resolve) => agent.watch(definition, told({}), resolve));

  it('runs until its control group is empty', async () => {
    const definition = forking({});
    expect(await agent.start(definition, told({}))).toMatchObject({ status: 0 });
    const end = endOf(definition);
    await until(() => existsSync(path('pid')) && read('pid')[0] !== '', { what: 'it has forked' });
    kill('pid');
    expect(await agent.monitor(definition, told({}))).toMatchObject({ status: 0 });
    kill('worker');
    expect(await end).toMatchObject({ detail: 'none of its processes runs' });
  });

  it('ends with the process in its PID file, although a worker lives', async () => {
    writeFileSync(path('pid'), `${process.pid}`);
    const definition = forking({ 'pid-file': path('pid') });
    expect(await agent.start(definition, told({}))).toMatchObject({ status: 0 });
    expect(read('pid')).not.toEqual([`${process.pid}`]);
    kill('pid');
    expect(await endOf(definition)).toMatchObject({ code: 'APPLICATION_EXITED' });
    expect(isAlive(Number(read('worker')[0]))).toBe(true);
  });

  it('is stopped through the process in its PID file, and leaves no worker', async () => {
    const definition = forking({ 'pid-file': path('pid') });
    await agent.start(definition, told({}));
    expect(await agent.stop(definition, told({}))).toMatchObject({ status: 0, detail: '' });
    expect(read('story')).toEqual(['in order']);
    expect(isAlive(Number(read('worker')[0]))).toBe(false);
  });

  it('does not start if its PID file names a stranger', async () => {
    const lies = ['sh', '-c', `echo ${process.pid} > pid; sleep 600 &`];
    const definition = { ...app({ [key]: lies, 'pid-file': path('pid') }), startTimeoutMs: 3_000 };
    expect(await agent.start(definition, told({}))).toMatchObject({ code: 'PID_FILE_INVALID' });
  });
});

it('the stop after a crash waits for no child, and the next start is told of the crash', async () => {
  const child = '(trap "" TERM; touch deaf; exec sleep 600) &';
  const script = `${tells('start')[2]}; ${child} echo $$ > pid; exec sleep 600`;
  const definition = app({ command: ['sh', '-c', script] }, 600_000);
  await agent.start(definition, told({ clean: true }));
  const isUp = () =>
    ['deaf', 'pid'].every((name) => existsSync(path(name))) && read('pid')[0] !== '';
  await until(isUp, { what: 'it runs' });
  const pid = Number(read('pid')[0]);
  process.kill(pid, 'SIGKILL');
  await until(() => !isAlive(pid), { what: 'it has crashed' });
  expect(await agent.stop(definition, told({}))).toMatchObject({ status: 0, byForce: true });
  await agent.start(definition, told({ clean: true }));
  await until(() => read('story').length === 2, { what: 'it has told' });
  expect(read('story')[1]).toMatch(/^start restart no /);
});
