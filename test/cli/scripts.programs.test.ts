/** What a script gets from the real command: JSON for each failure, and the truth about its output. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { EXIT } from '../../src/cli/exit-codes.ts';
import { Client } from '../../src/operator/api/client.ts';
import { freeEndpoints } from '../tools/demo/loopback.ts';
import { until } from '../tools/lab/kernel/index.ts';
import { scratch } from '../tools/scratch.ts';
import { holdfast, LAUNCHER } from './holdfast.ts';

const START_MS = 120_000;

const noDaemon = () => ({ HOLDFAST_SOCKET: join(scratch('holdfast-scripts-'), 'nobody.sock') });

it.each([
  ['--json', 'expected the name of a command', EXIT.usage],
  ['member --json', 'expected the name of a command', EXIT.usage],
  ['--json statsu', "unknown command 'statsu' (Did you mean status?)", EXIT.usage],
  ['edit db --json', 'holdfast show GROUP', EXIT.usage],
  ['move --json', "missing required argument 'group'", EXIT.usage],
  ['history --limit all --json', 'expected a number', EXIT.usage],
  ['history --limit 1 --limit 2 --json', 'takes one value', EXIT.usage],
  ['status --check --fast --json', "unknown option '--fast'", 3],
])('`holdfast %s` fails in JSON alone', async (typed, detail, status) => {
  const { code, stdout, stderr } = await holdfast(typed.split(' '), noDaemon());
  expect({ code, stderr }).toEqual({ code: status, stderr: '' });
  expect(JSON.parse(stdout)).toMatchObject({
    ok: false,
    problem: { code: 'USAGE', context: { detail: expect.stringContaining(detail) } },
  });
});

it.each([
  ['problems no_quorum', { data: [{ code: 'NO_QUORUM', exitStatus: EXIT.tryAgain }] }],
  ['completion bash', { text: expect.stringContaining('_holdfast') }],
])('`holdfast %s --json` is an object with `ok`', async (typed, result) => {
  const { stdout } = await holdfast([...typed.split(' '), '--json'], noDaemon());
  expect(JSON.parse(stdout)).toMatchObject({ ok: true, ...result });
});

it('a daemon gives an invitation as soon as it has a socket', {
  timeout: 2 * START_MS,
}, async () => {
  const directory = scratch('holdfast-early-');
  const socket = join(directory, 'socket');
  const environment = { HOLDFAST_SOCKET: socket, HOLDFAST_SELF_FENCE: 'exit' };
  const [address] = freeEndpoints(1);
  const init = `init --cluster early-${process.pid} --node n1 --address lan=${address}`;
  await holdfast([...init.split(' '), '--data-directory', directory], environment);
  const argv = [LAUNCHER, 'run', '--config', join(directory, 'holdfast.yaml')];
  const env = { ...process.env, ...environment };
  const daemon = spawn(process.execPath, argv, { env, stdio: 'ignore' });
  const ended = once(daemon, 'exit');
  onTestFinished(async () => {
    daemon.kill('SIGTERM');
    await ended;
  });
  await until(() => existsSync(socket), { what: 'the socket', limitMs: START_MS, intervalMs: 2 });
  const request = { node: 'n2', role: 'voter', lifetimeMs: 60_000 } as const;
  const { data } = await new Client(socket).call('invite', request);
  expect(data.token).toMatch(/^hf1\./);
});

function inShell(line: string) {
  const script = `set -o pipefail; holdfast() { "${process.execPath}" "${LAUNCHER}" "$@"; }; ${line}`;
  const env = { ...process.env, ...noDaemon() };
  const cwd = scratch('holdfast-output-');
  return spawnSync('bash', ['-c', script], { cwd, env, encoding: 'utf8' });
}

it.each([
  ['holdfast problems > /dev/full', 'ENOSPC', EXIT.outputLost],
  ['holdfast problems --json > /dev/full', 'ENOSPC', EXIT.outputLost],
  ['holdfast --help > /dev/full', 'ENOSPC', EXIT.outputLost],
  ['holdfast status --check > /dev/full', 'ENOSPC', 3],
  // Only the first part of the output fits.
  ['trap "" XFSZ; ulimit -f 1; NODE_DISABLE_COMPILE_CACHE=1 holdfast problems > file', 'EFBIG', 74],
])('`%s` says that the output is lost', (line, cause, wanted) => {
  const { status, stderr } = inShell(line);
  expect(stderr).toMatch(new RegExp(`^OUTPUT_LOST: .*${cause}`, 's'));
  expect(status).toBe(wanted);
});

it.each([
  ['holdfast problems | true', EXIT.ok],
  ['holdfast status --json | true', EXIT.unreachable],
  ['holdfast status 2> /dev/full', EXIT.unreachable],
])('`%s` is quiet, and keeps its status', (line, wanted) => {
  expect(inShell(line)).toMatchObject({ status: wanted, stderr: '' });
});
