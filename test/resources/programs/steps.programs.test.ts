/** Commands that run once at the start and once at the stop, and leave no process. */
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Parameter } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { StepsAgent } from '../../../src/resources/programs/steps/agent.ts';
import { RESOURCE_AGENT_CONTRACT } from '../../tools/contract/resource-agent.ts';
import { scratch } from '../../tools/scratch.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { processLab } from '../support/process-lab.ts';

const context = contextOf();
let directory = '';
let agent: StepsAgent;

const newAgent = () => new StepsAgent({ clock, logDirectory: directory });
const scenario = () => readFileSync(join(directory, 'story'), 'utf8').trim().split('\n');
/** Like `ip rule add` and `ip rule del`, each command fails the second time. */
const steps = (parameters: Record<string, Parameter> = {}) =>
  resource('steps', {
    directory,
    start: ['sh', '-c', 'echo start $HOLDFAST_EPOCH >> story; mkdir flag'],
    stop: ['sh', '-c', 'echo stop $HOLDFAST_EPOCH >> story; rmdir flag'],
    ...parameters,
  });

beforeEach(() => {
  directory = scratch('holdfast-steps-');
  agent = newAgent();
});
afterEach(() => agent.kill(steps(), context));

describe('steps', () => {
  it.each(RESOURCE_AGENT_CONTRACT)('$name', ({ run }) => run(processLab(agent, newAgent, steps())));

  it('count as started after status 0, and the stop command undoes them once', async () => {
    for (const verb of ['start', 'start', 'monitor', 'stop', 'kill'] as const) {
      expect(await agent[verb](steps(), context)).toMatchObject({ status: 0 });
    }
    expect(scenario()).toEqual(['start 7', 'stop 7']);
  });

  it.each([true, false])(
    'are undone once after the daemon died (guardian: %s)',
    async (guarded) => {
      await agent.prepare(steps(), context);
      const items = guarded ? agent.teardown(steps(), context) : [];
      await agent.start(steps(), context);
      for (const item of items) await processLab(agent, newAgent, steps()).undo(item);
      expect(scenario()).toHaveLength(guarded ? 2 : 1);
      expect(await newAgent().kill(steps(), context)).toMatchObject({ status: 0 });
      expect(scenario()).toEqual(['start 7', 'stop 7']);
    },
  );

  it('are not started after a reboot', async () => {
    mkdirSync(join(directory, 'db'));
    symlinkSync('done another-boot', join(directory, 'db/steps-1.log.started'));
    expect(await agent.preflight(steps(), context)).toMatchObject({ status: 0 });
    await agent.start(steps(), context);
    expect(scenario()).toEqual(['start 7']);
  });

  it('quote a start that failed, and then forgive the stop command', async () => {
    const broken = steps({ start: ['sh', '-c', 'echo no table >&2; exit 2'] });
    const outcome = await agent.start(broken, context);
    expect(outcome).toMatchObject({
      code: 'STEP_FAILED',
      detail: expect.stringMatching(/status 2.*no table/),
    });
    expect(await agent.stop(broken, context)).toMatchObject({ status: 0 });
    expect(scenario()).toEqual(['stop 7']);
  });

  it('stay held if the stop command fails', async () => {
    const stuck = steps({ stop: ['false'] });
    await agent.start(stuck, context);
    expect(await agent.stop(stuck, context)).toMatchObject({ code: 'STEP_FAILED' });
    expect(await agent.preflight(stuck, context)).toMatchObject({ code: 'RESOURCE_HELD' });
  });

  it('run their start command again after a failed stop was made up for by hand', async () => {
    const stuck = steps({ stop: ['false'] });
    await agent.start(stuck, context);
    await agent.stop(stuck, context);
    rmSync(join(directory, 'flag'), { recursive: true });
    for (const verb of ['prepare', 'start'] as const)
      expect(await agent[verb](stuck, context)).toMatchObject({ status: 0 });
    expect(scenario()).toEqual(['start 7', 'start 7']);
  });

  it('are asked again after a refusal, which proves nothing', async () => {
    const watched = steps({ monitor: ['command', 'test', '!', '-e', 'hiccup'] });
    expect((await agent.start(watched, context)).status).toBe(0);
    const hiccup = join(directory, 'hiccup');
    writeFileSync(hiccup, '');
    for (const _ of [1, 2]) expect((await agent.monitor(watched, context)).status).toBe(1);
    rmSync(hiccup);
    expect((await agent.monitor(watched, context)).status).toBe(0);
    expect((await agent.stop(watched, context)).status).toBe(0);
  });

  it.each(['exit 2', 'exit 255', 'kill -9 $$'])(
    'are not stopped if the stop command fails, and the monitor ends with `%s`',
    async (script) => {
      const broken = steps({ stop: ['false'], monitor: ['command', 'sh', '-c', script] });
      await agent.start(broken, context);
      expect(await agent.monitor(broken, context)).toMatchObject({ status: 1 });
      expect(await agent.kill(broken, context)).toMatchObject({ code: 'STEP_FAILED' });
    },
  );

  it('can be restarted when the monitor finds their effect gone', async () => {
    const watched = steps({ monitor: ['command', 'test', '-d', 'flag'] });
    await agent.start(watched, context);
    rmSync(join(directory, 'flag'), { recursive: true });
    expect(await agent.monitor(watched, context)).toMatchObject({ status: 1 });
    for (const verb of ['kill', 'start', 'monitor'] as const) {
      expect(await agent[verb](watched, context)).toMatchObject({ status: 0 });
    }
  });
});
