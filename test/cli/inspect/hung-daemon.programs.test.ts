/** `holdfast status --check` gives a monitoring system its answer in time, wherever the daemon hangs. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { CHECK_LIMIT_MS } from '../../../src/cli/inspect/check.ts';
import { holdfast, LIMIT_MS } from '../../e2e/support/workspace.ts';
import { scratch } from '../../tools/scratch.ts';

vi.setConfig({ testTimeout: LIMIT_MS });

const STOP = `process.kill(process.pid, 'SIGSTOP');`;
const HALF = String.raw`client.write('HTTP/1.1 200 OK\r\ncontent-length: 99999\r\n\r\n{"data":');`;

/** Starts a process that listens, and runs `onClient` for each connection. Without that, it is stopped at once. */
async function aHungDaemon(onClient?: string): Promise<string> {
  const path = join(scratch('holdfast-hung-'), 'socket');
  const program = `require('node:net')
    .createServer((client) => { client.on('error', () => {}); ${onClient ?? ''} })
    .listen({ path: process.argv[1], backlog: 1 }, () => { console.log(); ${onClient ? '' : STOP} });`;
  const daemon = spawn(process.execPath, ['-e', program, path]);
  onTestFinished(() => void daemon.kill('SIGKILL'));
  await once(daemon.stdout, 'data');
  return path;
}

const check = (socket: string, ...more: readonly string[]) =>
  holdfast({ environment: process.env }, ['--socket', socket, 'status', '--check', ...more]);

const timedOut = (limitMs: number) => ({
  status: 3,
  stdout: `HOLDFAST UNKNOWN - REQUEST_TIMED_OUT: the daemon did not answer in time (limitMs=${limitMs})\n`,
});

it('a daemon that is stopped before it accepts is unknown after the default limit', async () => {
  expect(await check(await aHungDaemon())).toMatchObject(timedOut(CHECK_LIMIT_MS));
});

it.each([
  ['is stopped after it has accepted', STOP],
  ['is stopped after half of its answer', HALF + STOP],
  ['sends its answer byte by byte', `${HALF} setInterval(() => client.write(' '), 50);`],
])('so is one that %s', async (_, onClient) => {
  expect(await check(await aHungDaemon(onClient), '--timeout', '500ms')).toMatchObject(
    timedOut(500),
  );
});

it('so is one whose backlog is full', async () => {
  const socket = await aHungDaemon();
  const waiting = Array.from({ length: 8 }, () => connect(socket).on('error', () => undefined));
  onTestFinished(() => {
    for (const client of waiting) client.destroy();
  });
  expect(await check(socket)).toMatchObject({
    status: 3,
    stdout: expect.stringMatching(/^HOLDFAST UNKNOWN - DAEMON_UNREACHABLE.*EAGAIN.*\n$/),
  });
});
