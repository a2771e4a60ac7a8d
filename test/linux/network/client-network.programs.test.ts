/** The frames on the clients' network, between real kernels' stacks and through Linux' bridge. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const RUNNER = fileURLToPath(new URL('client-network-runner.ts', import.meta.url));

it.each(['hellos', 'clients', 'floods', 'suppression'])('%s', async (scenario) => {
  const argv = ['--net', process.execPath, RUNNER, scenario];
  const { stdout } = await promisify(execFile)('unshare', argv);
  expect(stdout).toBe('passed\n');
});
