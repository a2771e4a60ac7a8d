/** A user's program gets the environment that systemd would give it. */
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { StepsAgent } from '../../../src/resources/programs/steps/agent.ts';
import { scratch } from '../../tools/scratch.ts';
import { contextOf, resource } from '../support/definitions.ts';

it.each(['application', 'steps'] as const)('each command of the type %s', async (type) => {
  const home = scratch('holdfast-environment-');
  chmodSync(home, 0o777);
  vi.stubEnv('STATE_DIRECTORY', '/var/lib/holdfast').stubEnv('LC_TIME', 'C.UTF-8');
  onTestFinished(() => void vi.unstubAllEnvs());
  const tell = (name: string) => [
    'sh',
    '-c',
    `CHARSET=$(locale charmap) env > ${join(home, name)}`,
  ];
  const own =
    type === 'steps'
      ? { start: tell('start') }
      : { recover: tell('start'), command: ['sleep', 'infinity'] };
  const parameters = {
    ...own,
    monitor: ['command', ...tell('monitor')],
    user: 'daemon',
    environment: ['LANG=C.UTF-8'],
  };
  const options = { clock, logDirectory: home, cgroups: false };
  const agent = type === 'steps' ? new StepsAgent(options) : new ApplicationAgent(options);
  const call = [resource(type, parameters), contextOf({})] as const;
  onTestFinished(async () => void (await agent.kill(...call)));
  expect(await agent.start(...call)).toMatchObject({ status: 0 });
  expect(await agent.monitor(...call)).toMatchObject({ status: 0 });
  for (const name of ['start', 'monitor']) {
    const seen = parseEnv(readFileSync(join(home, name), 'utf8'));
    expect(seen).toMatchObject({
      HOME: '/usr/sbin',
      USER: 'daemon',
      LOGNAME: 'daemon',
      LC_TIME: 'C.UTF-8',
      CHARSET: 'UTF-8',
    });
    expect(Object.keys(seen).filter((key) => /^(LC_ALL|STATE_DIRECTORY|NODE_)/.test(key))).toEqual(
      [],
    );
  }
});
