/**
 * An application whose output goes to a full disk: `node full-log-runner.ts DIRECTORY`, a line of JSON. To be
 * started in a mount namespace of its own.
 */
import { equal, match } from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { SmallDisk } from '../../daemon/raft/io/full-disk.ts';
import { contextOf, resource } from '../../resources/support/definitions.ts';
import { until } from '../until.ts';
import { reporting } from './report-line.ts';

const [directory] = process.argv.slice(2);
if (directory === undefined) throw new Error('usage: full-log-runner.ts DIRECTORY');

const disk = new SmallDisk(join(directory, 'full'), 4);
const agent = new ApplicationAgent({ clock, logDirectory: disk.directory });
const context = contextOf();
const printed = join(directory, 'printed');
const program = `echo alive || exit 1; : > ${printed}; exec sleep 600`;
const definition = resource('application', { command: ['sh', '-c', program] });
try {
  await reporting()('a program that ends when it cannot print runs unheard', async () => {
    disk.fill();
    const { status, detail } = await agent.start(definition, context);
    equal(status, 0, detail);
    match(detail, /its output is lost/);
    await until(() => existsSync(printed), { what: 'it goes on after its first line' });
    equal((await agent.monitor(definition, context)).status, 0);
  });
} finally {
  await agent.kill(definition, context);
  disk.remove();
}
