/**
 * An application whose scripts lie on a file server that has gone: `node hung-place-runner.ts DIRECTORY`, a
 * line of JSON for each scenario. To be started in a mount namespace of its own. What must not happen is that
 * the daemon, whose place the agent has here, stalls with them.
 */
import { equal, match, ok } from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { contextOf, resource } from '../../resources/support/definitions.ts';
import { hungPlace } from '../../resources/support/hung-place.ts';
import { reporting } from './report-line.ts';

const [directory] = process.argv.slice(2);
if (directory === undefined) throw new Error('usage: hung-place-runner.ts DIRECTORY');
const report = reporting();
const scripts = join(directory, 'scripts');
mkdirSync(scripts);

const agent = new ApplicationAgent({ clock, logDirectory: directory });
const context = contextOf();
const command = ['sleep', '600'];
const there = [join(scripts, 'check')];

/** The longest time in which nothing else had its turn. */
async function stillDuring(act: () => Promise<void>): Promise<number> {
  let [last, longest] = [clock.now(), 0];
  const look = () => {
    const now = clock.now();
    longest = Math.max(longest, now - last);
    last = now;
  };
  const looking = setInterval(look, 5);
  await act();
  look();
  clearInterval(looking);
  return longest;
}

const place = await hungPlace(scripts);
try {
  await report('a monitor there is silent, again and again, and the daemon goes on', async () => {
    const monitor = ['command', ...there];
    const definition = { ...resource('application', { command, monitor }), monitorTimeoutMs: 600 };
    equal((await agent.start(definition, context)).status, 0);
    const stillMs = await stillDuring(async () => {
      for (let i = 0; i < 6; i += 1) {
        equal((await agent.monitor(definition, context)).code, 'MONITOR_TIMED_OUT');
      }
    });
    ok(stillMs < 3_000, `stood still for ${stillMs} ms`);
    equal((await agent.kill(definition, context)).status, 0);
  });

  await report('a stop command there is given up, and the application ends in time', async () => {
    const parameters = { command, stop: there };
    const definition = resource('application', parameters, { stopTimeoutMs: 1_000 });
    equal((await agent.start(definition, context)).status, 0);
    const beganMs = clock.now();
    const outcome = await agent.stop(definition, context);
    equal(outcome.status, 0);
    match(outcome.detail, /took longer than 1000 ms/);
    ok(clock.now() - beganMs < 2_000);
  });

  await report('a recovery command there keeps it from starting, and says so', async () => {
    const parameters = { command, recover: there };
    const definition = resource('application', parameters, { startTimeoutMs: 1_000 });
    const outcome = await agent.start(definition, context);
    equal(outcome.code, 'START_TIMED_OUT');
    equal((await agent.kill(definition, context)).status, 0);
  });
} finally {
  await place.end();
}
process.exit(0);
