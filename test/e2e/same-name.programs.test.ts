/**
 * Production and staging have the same name, and see the same disk. Each is one real daemon, with member number 1.
 * Somebody applies production's group to staging. Both clusters have had an epoch 1, so only the identity or the record
 * of keys tells their keys apart.
 */

import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { stringify } from 'yaml';
import { EPOCH_MARGIN } from '../../src/cli/setup/epoch-jump.ts';
import { GROUP, IDENTITY } from '../../src/demo/cluster/embedded-config.ts';
import { type EmbeddedCluster, HOLDFAST } from '../tools/demo/embedded-cluster.ts';
import { layPrevious } from './support/releases.ts';
import { endOf, holdfast, LIMIT_MS, on, workspace } from './support/workspace.ts';

vi.setConfig({ testTimeout: LIMIT_MS });

const [PRODUCTION, STAGING] = ['node4', 'node5'];

/** A release of feature level 3, which gives a cluster no identity. */
const WITHOUT_IDENTITY = '924a8414';

async function start(place: EmbeddedCluster, node: string, program = HOLDFAST): Promise<void> {
  place.startDaemon(node, program);
  await place.seen(node, 'it leads', ({ members, leader }) => !!leader && members.length > 0);
}

async function found(place: EmbeddedCluster, node: string, program: string): Promise<void> {
  const { clusterId } = place.config;
  const argv = ['init', '--cluster', clusterId, ...place.which(node), ...place.addressWords(node)];
  const { status, stderr } = await holdfast(place, [...argv, '--detection', '1s'], { program });
  expect(status, stderr).toBe(0);
  await start(place, node, program);
}

async function upgrade(place: EmbeddedCluster, node: string): Promise<void> {
  place.daemon(node).kill('SIGTERM');
  await endOf(place.daemon(node));
  await start(place, node);
}

async function run(place: EmbeddedCluster, node: string, ...argv: readonly string[]) {
  const { status, stdout, stderr } = await on(place, node, ...argv);
  expect(status, stdout + stderr).toBe(0);
}

function applyArgv({ directory }: EmbeddedCluster, name: string): readonly string[] {
  const device = `emulated:${join(directory, 'disk.sock')}#0`;
  const disk = { name: 'disk', type: 'disk', identity: IDENTITY, device };
  const file = join(directory, 'groups.yaml');
  writeFileSync(file, stringify({ groups: [{ name, resources: name === GROUP ? [disk] : [] }] }));
  return ['apply', '-f', file];
}

test.each([
  ['this release', false],
  ['a release without identities', true],
])('staging leaves the disk alone if %s has founded both', async (_, isOlder) => {
  const place = await workspace();
  onTestFinished(() => place.remove());
  const program = isOlder
    ? layPrevious(join(place.directory, 'older'), WITHOUT_IDENTITY)
    : HOLDFAST;
  await place.startSan();
  await Promise.all([PRODUCTION, STAGING].map((node) => found(place, node, program)));
  await run(place, PRODUCTION, ...applyArgv(place, GROUP));
  await run(place, STAGING, ...applyArgv(place, 'trial'));
  await run(place, STAGING, 'restart', 'trial');
  if (isOlder) await upgrade(place, STAGING);

  await on(place, STAGING, ...applyArgv(place, GROUP), '--timeout', '1s');
  const isRefused = async () => (await place.group(STAGING))?.why;
  await expect.poll(isRefused, { timeout: LIMIT_MS / 4 }).toContain('FOREIGN_RESERVATION');
  expect(await place.group(STAGING)).toMatchObject({ owner: null, epoch: 0 });

  expect(await place.group(PRODUCTION)).toMatchObject({ phase: 'serving', epoch: 1 });

  if (isOlder) {
    await upgrade(place, PRODUCTION);
    await place.served({ after: 1 });
  }

  // Production gets its disk back from a key that its backup does not know.
  const backup = join(place.directory, 'backup');
  await run(place, PRODUCTION, 'cluster', 'backup', backup, '--config', place.fileOf(PRODUCTION));
  await run(place, PRODUCTION, 'restart', GROUP);
  place.powerOff(PRODUCTION);
  for (const lost of [place.fileOf(PRODUCTION), place.config.dataOf(PRODUCTION)])
    rmSync(lost, { recursive: true, maxRetries: 5 });
  const restore = ['cluster', 'restore', backup, '--force', ...place.which(PRODUCTION)];
  await run(place, PRODUCTION, ...restore);
  await start(place, PRODUCTION);
  await run(place, PRODUCTION, 'online', '--cluster');
  expect((await place.served({ after: EPOCH_MARGIN })).node).toBe(PRODUCTION);
});
