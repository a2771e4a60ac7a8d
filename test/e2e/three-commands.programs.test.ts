/**
 * Three machines are a cluster in three commands and under two minutes: `init --start --invite`, and on
 * each other machine the line that it printed, with that machine's addresses. A shell runs these lines as they
 * are.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { EXIT } from '../../src/cli/exit-codes.ts';
import { PATIENCE_MS } from '../../src/demo/cluster/local-cluster.ts';
import { MARK, marked, signalAll } from '../../src/demo/cluster/processes.ts';
import type { ClusterStatus } from '../../src/operator/api/operator.ts';
import { ask } from '../operator/server/unix-client.ts';
import { freeEndpoints } from '../tools/demo/loopback.ts';
import { until } from '../tools/lab/kernel/index.ts';
import { installCommands } from './support/installed.ts';
import { type Ended, LIMIT_MS, problemIn } from './support/workspace.ts';

vi.setConfig({ testTimeout: LIMIT_MS * 2, hookTimeout: LIMIT_MS });

const NODES: readonly string[] = ['node1', 'node2', 'node3'];
const ALLOWED_MS = 120_000;

const directory = mkdtempSync(join(tmpdir(), 'holdfast-three-'));
const bin = join(directory, 'bin');
let endpoints: readonly string[] = [];

beforeAll(async () => {
  endpoints = freeEndpoints(2 * NODES.length);
  installCommands(bin);
  for (const node of NODES) mkdirSync(join(directory, node), { mode: 0o700 });
});

afterAll(() => {
  const left = marked(directory).map(({ pid }) => pid);
  signalAll(left, 'SIGKILL');
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
});

const socketOf = (node: string): string => join(directory, node, 'sock');

/** A line that is typed on this machine; `input` is what it is asked for. */
function on(node: string, line: string, { input = '', file = '' } = {}): Ended {
  const first = NODES.indexOf(node) * 2;
  const own = ['lan-a', 'lan-b'].map((over, i) => `--address ${over}=${endpoints[first + i]}`);
  const typed = line.replace(/--address .*/, own.join(' '));
  const { status, stdout, stderr } = spawnSync('sh', ['-c', typed], {
    env: {
      ...process.env,
      [MARK]: directory,
      PLACE: join(directory, node),
      FILE: file,
      PATH: `${bin}:${process.env['PATH'] ?? ''}`,
      NODE_COMPILE_CACHE: join(directory, 'compiled'),
    },
    input,
    encoding: 'utf8',
    timeout: LIMIT_MS,
  });
  return { status, stdout, stderr };
}

const BEGIN = 'holdfast init --cluster shop --node node1 --detection 700ms --start';

test('a service that reads another file is found out before anything is written', () => {
  const ended = on('node1', `${BEGIN} --json --address …`, { file: 'other.yaml' });
  expect(ended.status).toBe(EXIT.usage);
  expect(problemIn(ended.stdout)).toMatchObject({ code: 'USAGE' });
  expect(readdirSync(join(directory, 'node1'))).toEqual([]);
});

test('three commands, and three vote; no process shows a token', async () => {
  const startedMs = performance.now();
  const first = on('node1', `${BEGIN} --invite node2 node3 --address …`);
  expect(first.status, first.stdout + first.stderr).toBe(EXIT.ok);
  const lines = first.stdout.split('\n');
  const commands = lines.filter((line) => line.startsWith('holdfast join'));
  const tokens = lines.filter((line) => line.startsWith('hf1.'));
  expect([commands.length, tokens.length]).toEqual([2, 2]);
  expect(lines.at(-2)).toBe(commands[1]);
  for (const [i, command] of commands.entries()) {
    const node = NODES[i + 1] ?? '';
    const joined = on(node, command, { input: `${tokens[i]}\n` });
    expect(joined.status, joined.stdout + joined.stderr).toBe(EXIT.ok);
    expect(joined.stdout).toContain('it runs');
    expect(joined.stdout).toMatch(/dead after 700 ms.*\n {2}holdfast status\n$/s);
    const seen = readFileSync(join(directory, node, 'seen'), 'utf8');
    expect(seen).toContain(`join --node ${node} --start`);
    expect(seen).not.toContain(tokens[i]);
  }
  await until(
    async () => {
      const reply = await ask(socketOf('node3'), 'GET', '/v1/status').catch(() => undefined);
      if (reply?.status !== 200) return undefined;
      const { members, quorate } = reply.json['data'] as ClusterStatus;
      const voting = members.filter(({ raft, state }) => raft === 'voter' && state === 'alive');
      return quorate && voting.length === NODES.length ? true : undefined;
    },
    { what: 'three vote', limitMs: PATIENCE_MS, intervalMs: 100 },
    () => first.stdout,
  );
  expect(performance.now() - startedMs).toBeLessThan(ALLOWED_MS);
});
