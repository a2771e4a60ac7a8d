/** Debian maps each machine's own name to 127.0.1.1. Each command gets such an /etc/hosts in a mount namespace. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { EXIT } from '../../src/cli/exit-codes.ts';
import { run } from '../../src/linux/process/run.ts';
import { LAUNCHER } from '../cli/holdfast.ts';
import type { EmbeddedCluster } from '../tools/demo/embedded-cluster.ts';
import { until } from '../tools/until.ts';
import { changed } from './support/spoiled.ts';
import { LIMIT_MS, workspace } from './support/workspace.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const CAUSE = 'node1 is 127.0.1.1 on this machine';
let place: EmbeddedCluster;

beforeAll(async () => {
  place = await workspace();
  writeFileSync(join(place.directory, 'hosts'), '127.0.1.1 node1\n192.0.2.12 node2\n');
});
afterAll(() => place.down());

/** A configuration that names the first two nodes on these interconnects. */
function naming(...interconnects: readonly string[]): string {
  const names = interconnects.flatMap((over, port) =>
    [0, 1].map(
      (at) => [['members', at, 'addresses', over], `node${at + 1}:${7400 + port}`] as const,
    ),
  );
  return changed(place, ...names);
}

function holdfast(argv: readonly string[], signal?: AbortSignal) {
  const script = [
    'sh',
    '-c',
    'mount --bind "$0" /etc/hosts && exec "$@"',
    join(place.directory, 'hosts'),
  ];
  return run(['unshare', '--mount', ...script, process.execPath, LAUNCHER, ...argv], {
    signal,
    timeoutMs: LIMIT_MS,
    environment: { HOLDFAST_SELF_FENCE: 'exit' },
  });
}

test('with such a name on each interconnect, the daemon does not start, and names the cause', async () => {
  const { status, stderr } = await holdfast([
    ...place.runArguments('node1'),
    '--config',
    naming('lan-a', 'lan-b'),
  ]);
  expect(status).toBe(EXIT.notStarted);
  expect(stderr).toContain('NAME_IS_LOOPBACK');
  expect(stderr).toContain(CAUSE);
});

test('with one good interconnect, the daemon runs, and its status names the other', async () => {
  const over = new AbortController();
  const running = holdfast(
    [...place.runArguments('node1'), '--config', naming('lan-a')],
    over.signal,
  );
  const ended = running.catch(() => undefined); // The test ends it.
  const status = await until(() => place.status('node1'), {
    what: 'it answers',
    limitMs: LIMIT_MS / 2,
  }).finally(() => over.abort());
  await ended;
  expect(status.listenProblems).toEqual([{ interconnect: 'lan-a', code: 'NAME_IS_LOOPBACK' }]);
});

test.each([['init', '--cluster', 'c'], ['join']])('%s is refused', async (...command) => {
  const { status, stderr } = await holdfast([
    ...command,
    '--node',
    'node1',
    '--data-directory',
    join(place.directory, 'new'),
    '--address',
    'lan-a=node1:7400',
    '--address',
    'lan-b=127.0.0.1:7400',
  ]);
  expect(status).toBe(EXIT.refused);
  expect(stderr).toContain(CAUSE);
});

test('doctor names this cause, and no other about the network', async () => {
  const { stdout } = await holdfast([
    'doctor',
    '--config',
    naming('lan-a'),
    '--node',
    'node1',
    '--json',
  ]);
  const findings: readonly { readonly check: string }[] = JSON.parse(stdout).findings;
  expect(
    findings.filter(({ check }) => check === 'interconnects' || check === 'ports'),
  ).toMatchObject([{ level: 'failure', text: expect.stringContaining(CAUSE) }]);
});
