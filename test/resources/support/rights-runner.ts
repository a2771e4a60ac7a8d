/**
 * The life of an application under a daemon that has its rights as ambient capabilities: `node rights-runner.ts
 * DIRECTORY [USER]`. Each of its programs writes there who it is and what it may do, in a file of its own.
 */
import { join } from 'node:path';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { contextOf, resource } from './definitions.ts';

const [directory = '', user] = process.argv.slice(2);
const agent = new ApplicationAgent({ clock, logDirectory: join(directory, 'output') });
const writes = (program: string, then = 'true') => {
  const file = join(directory, program);
  return ['sh', '-c', `grep -E '^(Uid|Cap)' /proc/self/status >${file}; ${then}`];
};
const context = contextOf();

async function live(life: string): Promise<void> {
  const over = join(directory, `${life}-is-over`);
  const definition = resource('application', {
    command: writes(`${life}-command`, `until [ -e ${over} ]; do sleep 0.05; done`),
    recover: writes(`${life}-recover`),
    readiness: ['command', ...writes(`${life}-readiness`)],
    monitor: ['command', ...writes(`${life}-monitor`)],
    stop: writes(`${life}-stop`, `mkdir ${over}`),
    ...(user === undefined ? {} : { user }),
  });
  for (const verb of ['prepare', 'start', 'monitor', 'stop'] as const) {
    const { status, code, detail } = await agent[verb](definition, context);
    if (status !== 0) throw new Error(`${life}, ${verb}: ${code} ${detail}`);
  }
}

await live('first');
await live('second');
process.exit(0);
