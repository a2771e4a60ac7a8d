/** What clients send reaches no outcome and no progress, because the cluster records and publishes both. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Parameter } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { ProgramLog } from '../../../src/linux/process/program-log.ts';
import { readLog } from '../../../src/linux/process/read-output.ts';
import type { ActionContext, ResourceAgent } from '../../../src/resources/agent.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { OcfAgent } from '../../../src/resources/programs/ocf/agent.ts';
import { StepsAgent } from '../../../src/resources/programs/steps/agent.ts';
import { scratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { processLab } from '../support/process-lab.ts';

const CARD = '4111-CANARY';
const POINTER = '`holdfast logs db --node node1`';
const NEVER_READY = ['command', 'false'];
/** The definition must not have the card, because a message may name the command. */
const PRINT = 'cat "$DATA/card" >&2';
const sh = (script: string) => ['sh', '-c', script];

let resources = 0;

function stage(
  type: 'application' | 'steps' | 'ocf',
  parameters: (directory: string) => Record<string, Parameter>,
  fields: Partial<ActionContext> = {},
) {
  const directory = scratch('holdfast-quoting-');
  writeFileSync(join(directory, 'card'), `${CARD}\n`);
  const places = { root: directory, agentsDirectory: directory };
  const Agent = { application: ApplicationAgent, steps: StepsAgent, ocf: OcfAgent }[type];
  const agent: ResourceAgent = new Agent({ clock, logDirectory: directory, places });
  const environment = type === 'ocf' ? {} : { environment: [`DATA=${directory}`] };
  const name = `quoting-${resources++}`;
  const definition = resource(type, { ...environment, ...parameters(directory) }, { name });
  const heard: unknown[] = [];
  const context = contextOf({ progress: ({ detail }) => heard.push(detail), ...fields });
  const act = async (verb: 'start' | 'monitor' | 'reload' | 'stop' | 'kill', times = {}) =>
    JSON.stringify([await agent[verb]?.({ ...definition, ...times }, context), heard]);
  onTestFinished(async () => void (await act('kill')));
  const touch = (file: string) => writeFileSync(join(directory, file), '');
  /** The control of each test: the card was printed, and an administrator can read it. */
  const expectOnlyInLog = async (told: string) => {
    expect(told).not.toContain(CARD);
    expect(told).toContain(POINTER);
    const log = async () =>
      (await readLog(ProgramLog.at(join(directory, 'db', `${name}.log`)), '')).text;
    await until(async () => (await log()).includes(CARD), { what: 'the log has the card' });
  };
  return { agent, definition, context, act, touch, expectOnlyInLog };
}

describe('an application', () => {
  it.each([
    ['with a probe', { readiness: NEVER_READY }],
    ['without one', {}],
  ])('that fails to start is quoted, also the second time: %s', async (_, probe) => {
    const { act } = stage('application', () => ({ command: sh('echo typo; exit 1'), ...probe }));
    for (const _try of [1, 2]) {
      let told = await act('start');
      while (!told.includes('APPLICATION_EXITED')) told = await act('monitor');
      expect(told).toContain('typo');
      await act('kill');
    }
  });

  it('that has served is not quoted, and neither is its recovery', async () => {
    const { act, touch, expectOnlyInLog } = stage('application', (directory) => ({
      command: sh(`until [ -e $DATA/crash ]; do sleep 0.02; done; ${PRINT}; exit 1`),
      readiness: ['command', 'test', '!', '-e', `${directory}/crash`],
      monitor: ['command', 'true'],
    }));
    await act('start');
    touch('crash');
    await until(async () => (await act('monitor')).includes('APPLICATION_EXITED'));
    await expectOnlyInLog(await act('monitor'));
    for (const _try of [1, 2]) {
      await act('stop');
      await expectOnlyInLog(await act('start'));
    }
  });

  it('is quoted again after a graceful stop, without the lines of the run before', async () => {
    const { act, touch } = stage('application', (directory) => ({
      command: sh(
        `[ -e $DATA/typo ] && echo typo && exit 1; echo ERROR $(cat $DATA/card); sleep 600`,
      ),
      readiness: [
        'command',
        'sh',
        '-c',
        `[ ! -e $DATA/typo ] && grep -q ERROR ${directory}/db/*.log`,
      ],
    }));
    await act('start');
    await act('stop');
    touch('typo');
    expect(await act('start')).toMatch(/its last output: typo \(/);
  });

  it.each([
    ['TCP', `require('net').createServer().listen(0, '127.0.0.1')`],
    ['UDP', `require('dgram').createSocket('udp4').bind(0, '127.0.0.1')`],
    ['a Unix socket', `require('net').createServer().listen(process.env.DATA + '/socket')`],
  ])('that has listened on %s is not quoted, although its start fails', async (_, listen) => {
    const crash = `console.log(fs.readFileSync(process.env.DATA + '/card', 'utf8')); process.exit(1)`;
    const { act, expectOnlyInLog } = stage('application', () => ({
      command: [process.execPath, '-e', `${listen}; setTimeout(() => { ${crash} }, 1000)`],
      readiness: NEVER_READY,
    }));
    await expectOnlyInLog(await act('start'));
  });

  it.each([
    ['its output', { progress: 'output', readiness: NEVER_READY }],
    ['a probe that says "busy"', { readiness: ['command', ...sh(`${PRINT}; exit 75`)] }],
    ['a probe that fails', { readiness: ['command', ...sh(`${PRINT}; exit 1`)] }],
  ])('that hangs in its recovery after a failover does not tell by %s', async (_, more) => {
    const command = sh(`${PRINT}; exec sleep 600`);
    const { act, expectOnlyInLog } = stage('application', () => ({ command, ...more }), {
      clean: false,
    });
    await expectOnlyInLog(await act('start', { startTimeoutMs: 1_000 }));
  });

  it.each([1, 127, 190])('whose monitor ends with %i points to the log', async (status) => {
    const monitor = ['command', ...sh(`${PRINT}; exit ${status}`)];
    const { act, expectOnlyInLog } = stage('application', () => ({
      command: ['sleep', '600'],
      monitor,
    }));
    await act('start');
    await expectOnlyInLog(await act('monitor'));
  });

  it('that is busy shows only how far it has come', async () => {
    const monitor = ['command', ...sh('echo $(cat $DATA/card), 62 %; exit 75')];
    const { act } = stage('application', () => ({ command: ['sleep', '600'], monitor }));
    await act('start');
    expect(await act('monitor')).toContain('"code":"RESOURCE_BUSY","detail":"62 %"}');
  });

  it.each(['reload', 'stop'] as const)('whose %s command fails points to the log', async (verb) => {
    const { act, expectOnlyInLog } = stage('application', () => ({
      command: ['sleep', '600'],
      [verb]: sh(`${PRINT}; exit 1`),
    }));
    await act('start');
    await expectOnlyInLog(await act(verb));
  });
});

describe('steps', () => {
  const failing = sh(`${PRINT}; exit 2`);
  const parameters = () => ({ start: ['true'], stop: failing, monitor: ['command', ...failing] });

  it.each(['monitor', 'stop'] as const)('whose %s fails point to the log', async (verb) => {
    const { act, expectOnlyInLog } = stage('steps', parameters);
    await act('start');
    await expectOnlyInLog(await act(verb));
  });

  it('are not quoted by the guardian', async () => {
    const { agent, definition, context, act } = stage('steps', parameters);
    await act('start');
    const stop = agent.teardown(definition, context).find(({ kind }) => kind === 'run-command');
    const { undo } = processLab(agent, () => agent, definition);
    const error = String(stop && (await undo(stop).catch(String)));
    expect(error).toContain('status=2');
    expect(error).not.toContain(CARD);
  });
});

describe('an OCF agent', () => {
  const install = (directory: string) => {
    const script = `#!/bin/sh
      [ $1 = meta-data ] &&
        exec echo '<resource-agent name="shop"><actions><action name="reload"/></actions></resource-agent>'
      [ -e ${directory}/ill ] || exit 0
      echo "ocf-exit-reason:$(cat ${directory}/card)" >&2
      [ -e ${directory}/hang ] && [ $1 = monitor ] && sleep 600; exit 1`;
    writeFileSync(join(directory, 'shop'), script, { mode: 0o755 });
    return { agent: 'shop' };
  };

  it.each(['monitor', 'reload', 'stop', 'start'] as const)(
    'that has served, and whose %s fails, points to the log',
    async (verb) => {
      const { act, touch, expectOnlyInLog } = stage('ocf', install);
      await act('start');
      touch('ill');
      await expectOnlyInLog(await act(verb));
    },
  );

  it('whose monitor hangs is not quoted', async () => {
    const { act, touch } = stage('ocf', install);
    await act('start');
    for (const file of ['ill', 'hang']) touch(file);
    const told = await act('monitor', { monitorTimeoutMs: 500 });
    expect(told).toContain('MONITOR_TIMED_OUT');
    expect(told).not.toContain(CARD);
  });
});
