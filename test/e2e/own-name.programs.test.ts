/** Debian maps each machine's own name to 127.0.1.1. Each command gets such an /etc/hosts in a mount namespace. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { EXIT } from '../../src/cli/exit-codes.ts';
import { run } from '../../src/system/process/run.ts';
import { LAUNCHER } from '../cli/holdfast.ts';
import type { EmbeddedCluster } from '../demo/embedded-cluster.ts';
import { changed } from './support/spoiled.ts';
import { LIMIT_MS, workspace } from './support/workspace.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const CAUSE = 'node1 is 127.0.1.1 on this machine';
let place: EmbeddedCluster;
let config: string;

beforeAll(async () => {
  place = await workspace();
  writeFileSync(join(place.directory, 'hosts'), '127.0.1.1 node1\n192.0.2.12 node2\n');
  const named = (at: number) =>
    [['members', at, 'addresses', 'lan-a'], `node${at + 1}:7400`] as const;
  config = changed(place, named(0), named(1));
});
afterAll(() => place.down());

function holdfast(...words: readonly string[]) {
  const script = [
    'sh',
    '-c',
    'mount --bind "$0" /etc/hosts && exec "$@"',
    join(place.directory, 'hosts'),
  ];
  return run(['unshare', '--mount', ...script, process.execPath, LAUNCHER, ...words], {
    timeoutMs: LIMIT_MS,
    environment: { HOLDFAST_SELF_FENCE: 'exit' },
  });
}

test('the daemon does not start, and names the cause', async () => {
  const { status, stderr } = await holdfast(...place.runArguments('node1'), '--config', config);
  expect(status).toBe(EXIT.notStarted);
  expect(stderr).toContain('NAME_IS_LOOPBACK');
  expect(stderr).toContain(CAUSE);
});

test.each([['init', '--cluster', 'c'], ['join']])('%s is refused', async (...command) => {
  const { status, stderr } = await holdfast(
    ...[...command, '--node', 'node1', '--data-directory', join(place.directory, 'new')],
    ...['--address', 'lan-a=node1:7400', '--address', 'lan-b=127.0.0.1:7400'],
  );
  expect(status).toBe(EXIT.refused);
  expect(stderr).toContain(CAUSE);
});

test('doctor names this cause, and no other about the network', async () => {
  const { stdout } = await holdfast('doctor', '--config', config, '--node', 'node1', '--json');
  const findings: readonly { readonly check: string }[] = JSON.parse(stdout).findings;
  expect(
    findings.filter(({ check }) => check === 'interconnects' || check === 'ports'),
  ).toMatchObject([{ level: 'failure', text: expect.stringContaining(CAUSE) }]);
});
