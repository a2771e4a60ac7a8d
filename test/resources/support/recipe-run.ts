/** The application of a recipe, unchanged, under its real agent. A small tmpfs stands for the shared disk. */
import { spawn } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { checkGroupsFile } from '../../../src/config/groups-file.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { groupsFile, type Recipe } from '../../../src/operator/cli/recipes/recipe.ts';
import type { Outcome } from '../../../src/resources/agent.ts';
import { ApplicationAgent } from '../../../src/resources/types/application/agent.ts';
import { until } from '../../tools/until.ts';
import { contextOf } from './definitions.ts';
import { must } from './shell.ts';

export async function runRecipe(recipe: Recipe) {
  const home = mkdtempSync(join(tmpdir(), 'holdfast-busy-'));
  const [directory, run] = [join(home, 'disk'), join(home, 'run')];
  chmodSync(home, 0o755);
  mkdirSync(directory);
  must('mount', '-t', 'tmpfs', '-o', 'size=200m,mode=755', 'none', directory);
  // The services listen on their usual ports, so each process of the tests has its own address.
  const ip = `127.77.${(process.pid >> 7) % 256}.${(process.pid % 128) + 1}`;
  const text = groupsFile(recipe, {
    ...{ group: 'db', disk: 'naa.600140500000000000000000000000a1', filesystem: 'ext4' },
    ...{ address: '192.0.2.10/24', ip, host: ip, device: 'eth0', virtualMac: false, macReason: '' },
    ...{ directory, run, container: { image: '', engine: '', port: 0, volume: '' } },
  });
  const resources = checkGroupsFile('recipe', text, ['node1']).wanted?.groups[0]?.resources;
  const definition = assertDefined(resources?.at(-1), 'the application');
  const agent = new ApplicationAgent({ clock, logDirectory: home });
  const context = contextOf();
  const act = (verb: 'start' | 'monitor' | 'stop' | 'kill', times?: Partial<ResourceDefinition>) =>
    agent[verb]({ ...definition, ...times }, context);
  onTestFinished(async () => {
    await act('kill');
    must('umount', '--lazy', directory);
    rmSync(home, { recursive: true, force: true });
  });
  expect(await act('start')).toMatchObject({ status: 0 });

  /** Runs a client until the test ends. It comes back if it was refused, because the probe had its place. */
  const client = (script: string): void => {
    const { pid } = spawn('sh', ['-c', `while :; do ${script}; done`], {
      cwd: '/',
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    onTestFinished(() => void process.kill(-assertDefined(pid, 'a client'), 'SIGKILL'));
  };
  /** The monitor's first answer that is not "well". */
  const complaint = async (): Promise<Outcome | undefined> => {
    let answer: Outcome | undefined;
    const complains = async () => {
      answer = await act('monitor');
      return answer.status !== 0;
    };
    await until(complains, { what: 'the monitor complains' });
    return answer;
  };
  return { directory, run, act, client, complaint };
}
