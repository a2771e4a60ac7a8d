/** A service under its real agent. A small tmpfs stands for the shared disk. */
import { spawn } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import type { Outcome } from '../../../src/resources/agent.ts';
import { MANIFESTS } from '../../../src/resources/manifests.ts';
import { serviceSchema } from '../../../src/resources/service/manifest.ts';
import type { Service } from '../../../src/resources/service/port.ts';
import { ServiceAgent } from '../../../src/resources/service/service-agent.ts';
import { until } from '../../tools/until.ts';
import { contextOf, resource } from './definitions.ts';
import { must } from './shell.ts';

export async function runService(type: string, service: Service) {
  const home = mkdtempSync(join(tmpdir(), 'holdfast-busy-'));
  const group = basename(home);
  const [directory, run] = [join(home, 'disk'), `/run/holdfast.${group}/${type}`];
  chmodSync(home, 0o755);
  mkdirSync(directory);
  must('mount', '-t', 'tmpfs', '-o', 'size=200m,mode=755', 'none', directory);
  // The services listen on their usual ports, so each process of the tests has its own address.
  const ip = `127.77.${(process.pid >> 7) % 256}.${(process.pid % 128) + 1}`;
  const { schema, timeouts } = assertDefined(MANIFESTS.get(type), type);
  const parameters = serviceSchema.parse(schema.parse({ directory: `${directory}/data` }));
  const address = resource('floating-ip', { address: `${ip}/8` }, { name: 'address' });
  const definition = resource(type, parameters, { ...timeouts, name: type, needs: ['address'] });
  const agent = new ServiceAgent({ clock, logDirectory: home }, service);
  const context = contextOf({
    group,
    resources: [resource('filesystem', { directory }), address, definition],
  });
  const act = (verb: 'start' | 'monitor' | 'stop' | 'kill', times?: Partial<ResourceDefinition>) =>
    agent[verb]({ ...definition, ...times }, context);
  onTestFinished(async () => {
    await act('kill');
    must('umount', '--lazy', directory);
    for (const one of [home, dirname(run)]) rmSync(one, { recursive: true, force: true });
  });
  expect(await act('start')).toMatchObject({ status: 0, detail: '' });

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
