/** SIGUSR1 must open no debugger in any process of Holdfast. `e2e/supervisor.programs.test.ts` has the daemon. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { witnessArgv } from '../../../src/daemon/witness/io/network/argv.ts';
import { guardianArgv } from '../../../src/lease/guardian/argv.ts';
import { NO_DEBUGGER } from '../../../src/linux/host/signals.ts';
import { HOLDFAST } from '../../tools/demo/embedded-cluster.ts';

test.each([
  ['guardian', guardianArgv({ clusterId: 'lab' })],
  ['witness', witnessArgv()],
])('the %s starts without the debugger', (_, [, option]) => {
  expect(option).toBe(NO_DEBUGGER);
});

test('each command takes the signal away from the debugger', () => {
  const count = `process.on('exit', () => console.error(process.listenerCount('SIGUSR1')))`;
  const words = ['--import', `data:text/javascript,${count}`, HOLDFAST, '--version'];
  expect(spawnSync(process.execPath, words, { encoding: 'utf8' }).stderr).toBe('1\n');
});
