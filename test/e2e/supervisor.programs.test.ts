/**
 * A daemon under a service manager: it says when it is ready, that it lives, what it does, and that it
 * is stopping. (That it falls silent when its loop stalls: test/daemon/systemd-watchdog.test.ts.)
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { PATIENCE_MS } from '../../src/demo/cluster/local-cluster.ts';
import { marked } from '../../src/demo/cluster/processes.ts';
import { NotifySocket } from '../linux/support/notify-socket.ts';
import { type EmbeddedCluster, HOLDFAST } from '../tools/demo/embedded-cluster.ts';
import { until } from '../tools/lab/kernel/index.ts';
import { endOf, LIMIT_MS, workspace } from './support/workspace.ts';

const WATCHDOG_USEC = '600000';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

let cluster: EmbeddedCluster;
let socket: NotifySocket;
let daemon: ChildProcess;
const logFile = () => join(cluster.directory, 'daemon.log');

beforeAll(async () => {
  cluster = await workspace();
  await cluster.startSan();
  socket = new NotifySocket(join(cluster.directory, 'notify'));
  const words = [HOLDFAST, ...cluster.runArguments('node1'), '--log-file', logFile()];
  daemon = spawn(process.execPath, words, {
    stdio: 'ignore',
    env: { ...cluster.environment, NOTIFY_SOCKET: socket.name, WATCHDOG_USEC },
  });
});

afterAll(() => {
  daemon.kill('SIGKILL');
  socket.close();
  cluster.down();
});

const heard = async (what: string, wanted: (argv: readonly string[]) => boolean): Promise<void> => {
  const bound = { what, limitMs: PATIENCE_MS };
  await until(
    () => wanted(socket.heard()),
    bound,
    () => socket.heard().join('\n'),
  );
};
const SIGN_OF_LIFE = /^WATCHDOG=1\nWATCHDOG_USEC=\d{7,}$/;
const signs = (): number => socket.heard().filter((word) => SIGN_OF_LIFE.test(word)).length;

test('it says that it is ready, and in one line what it does', async () => {
  await heard('it is ready', (words) => words.some((word) => word.startsWith('READY=1\nSTATUS=')));
  expect(socket.heard().join('\n')).toMatch(/STATUS=(follower|(pre-)?candidate).*; serves nothing/);
});

test('it gives signs of life, and its guardian speaks in nobody’s name', async () => {
  const before = signs();
  await heard('three signs more', () => signs() >= before + 3);
  const all = marked(cluster.directory).filter(({ argv }) =>
    argv.some((word) => /guardian/.test(word)),
  );
  expect(all.length).toBeGreaterThan(0);
  for (const { pid } of all) {
    expect(readFileSync(`/proc/${pid}/environ`, 'utf8')).not.toMatch(/NOTIFY_SOCKET|WATCHDOG/);
  }
});

test.each(['SIGHUP', 'SIGUSR1'] as const)(
  'at %s it opens its log again, and goes on',
  async (signal) => {
    renameSync(logFile(), `${logFile()}.1`);
    daemon.kill(signal);
    const isOpen = () => existsSync(logFile()) && /reopened/.test(readFileSync(logFile(), 'utf8'));
    await until(isOpen, { what: 'a new log file', limitMs: PATIENCE_MS });
    const before = signs();
    await heard('a sign of life', () => signs() > before);
  },
);

test('neither it nor its guardian can open a debugger', () => {
  const ours = marked(cluster.directory).filter(({ argv }) =>
    argv.some((word) => word === HOLDFAST || /guardian/.test(word)),
  );
  expect(ours.map(({ argv }) => argv.includes('--disable-sigusr1'))).toEqual([true, true]);
});

test('asked to end, it says so first, and ends in order', async () => {
  daemon.kill('SIGTERM');
  await heard('it is stopping', (words) => words.includes('STOPPING=1'));
  expect(await endOf(daemon)).toBe(0);
});
