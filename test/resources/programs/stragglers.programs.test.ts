/** A shell wrapper ends at SIGTERM, while its child still has work to do. */

import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { textOf } from '../../../src/linux/kernel-files.ts';
import { OK } from '../../../src/resources/agent.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { untilFrozen } from '../../linux/support/alive.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { scratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';
import { contextOf, resource } from '../support/definitions.ts';

await requireKernel('control groups v2');

async function stop(onSignal: string, stopTimeoutMs: number) {
  const directory = scratch('holdfast-stragglers-');
  const command = [
    'sh',
    '-c',
    `(trap '${onSignal}' TERM; : > ready; while :; do sleep 0.1; done) & wait`,
  ];
  const readiness = ['command', 'test', '-e', 'ready'];
  const definition = resource('application', { command, directory, readiness }, { stopTimeoutMs });
  const agent = new ApplicationAgent({ clock, logDirectory: directory });
  expect((await agent.start(definition, contextOf())).status).toBe(0);
  return {
    ...(await agent.stop(definition, contextOf())),
    saved: existsSync(join(directory, 'saved')),
  };
}

describe('the stop of a wrapper', () => {
  it('lets the child save its data', async () => {
    expect(await stop('sleep 0.3; : > saved; exit', 20_000)).toEqual({ ...OK, saved: true });
  });

  it('is not clean if the child must be killed', async () => {
    expect(await stop('', 300)).toMatchObject({ status: 0, byForce: true });
  });
});

it('the child of a dead main process is frozen with the lease, and thawed', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-stragglers-'));
  const definition = resource('application', {
    command: ['sh', '-c', 'sleep 600 & echo $$ > pid; wait'],
    directory,
    readiness: ['command', 'test', '-s', 'pid'],
  });
  const agent = new ApplicationAgent({ clock, logDirectory: directory });
  const context = contextOf();
  onTestFinished(() =>
    agent.kill(definition, context).then(() => rmSync(directory, { recursive: true })),
  );
  await agent.start(definition, context);
  process.kill(Number(textOf(join(directory, 'pid'))), 'SIGKILL');
  await until(async () => (await agent.monitor(definition, context)).status === 7, {
    what: 'it has ended',
  });
  const step = agent
    .teardown(definition, context)
    .find((teardown) => teardown.kind === 'kill-cgroup');
  const events = () => textOf(`${step?.path}/cgroup.events`);
  expect(await agent.suspend(definition, context)).toEqual(OK);
  await untilFrozen(`${step?.path}`);
  expect(await agent.resume(definition, context)).toEqual(OK);
  expect(events()).toMatch(/populated 1\s+frozen 0/);
});
