/**
 * Production and staging have the same name, and see the same disk. Each is one real daemon, with member number 1.
 * Somebody applies production's group to staging. Both clusters have had an epoch 1, so only the identity or the record
 * of keys tells their keys apart.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { stringify } from 'yaml';
import { IDENTITY_LEVEL } from '../../src/cluster/level.ts';
import { emptyState } from '../../src/cluster/state.ts';
import { loadConfig } from '../../src/config/load.ts';
import { createLog } from '../../src/daemon/log/recovery.ts';
import { applyAll } from '../cluster/a-cluster.ts';
import type { EmbeddedCluster } from '../tools/demo/embedded-cluster.ts';
import { GROUP } from '../tools/demo/embedded-config.ts';
import { holdfast, LIMIT_MS, on, workspace } from './support/workspace.ts';

vi.setConfig({ testTimeout: LIMIT_MS });

const [PRODUCTION, STAGING] = ['node4', 'node5'];

type Founder = 'this release' | 'an older release';

async function found(place: EmbeddedCluster, node: string, founder: Founder): Promise<void> {
  const { clusterId } = place.config;
  const argv = ['init', '--cluster', clusterId, ...place.which(node), ...place.addressWords(node)];
  const { status, stderr } = await holdfast(place, [...argv, '--detection', '1s']);
  expect(status, stderr).toBe(0);
  if (founder === 'an older release') {
    const state = applyAll(
      emptyState,
      { kind: 'create-cluster', clusterId, firstEpoch: 1 },
      { kind: 'set-level', level: IDENTITY_LEVEL - 1 },
    );
    await createLog(await loadConfig(place.fileOf(node), { node }), state);
  }
  place.startDaemon(node);
  await place.seen(node, 'it is founded', ({ members, leader }) => !!leader && members.length > 0);
}

async function run(place: EmbeddedCluster, node: string, ...argv: readonly string[]) {
  const { status, stdout, stderr } = await on(place, node, ...argv);
  expect(status, stdout + stderr).toBe(0);
}

function applyArgv({ directory, config }: EmbeddedCluster, name: string): readonly string[] {
  const device = `emulated:${join(directory, 'disk.sock')}#0`;
  const disk = { name: 'disk', type: 'disk', identity: config.identity, device };
  const file = join(directory, 'groups.yaml');
  writeFileSync(file, stringify({ groups: [{ name, resources: name === GROUP ? [disk] : [] }] }));
  return ['apply', '-f', file];
}

test.each<Founder>(['this release', 'an older release'])(
  'staging leaves the disk alone if %s has founded both',
  async (founder) => {
    const place = await workspace();
    onTestFinished(() => place.remove());
    await place.startSan();
    await Promise.all([found(place, PRODUCTION, founder), found(place, STAGING, founder)]);
    await run(place, PRODUCTION, ...applyArgv(place, GROUP));
    await run(place, STAGING, ...applyArgv(place, 'trial'));
    await run(place, STAGING, 'restart', 'trial');

    await on(place, STAGING, ...applyArgv(place, GROUP), '--timeout', '1s');
    const isRefused = async () => (await place.group(STAGING))?.why;
    await expect.poll(isRefused, { timeout: LIMIT_MS / 4 }).toContain('FOREIGN_RESERVATION');
    expect(await place.group(STAGING)).toMatchObject({ owner: null, epoch: 0 });

    expect(await place.group(PRODUCTION)).toMatchObject({ phase: 'serving', epoch: 1 });

    // Production gets its disk back from a key that its backup does not know.
    const backup = join(place.directory, 'backup');
    await run(place, PRODUCTION, 'cluster', 'backup', backup, '--config', place.fileOf(PRODUCTION));
    await run(place, PRODUCTION, 'restart', GROUP);
    place.powerOff(PRODUCTION);
    for (const lost of [place.fileOf(PRODUCTION), place.config.dataOf(PRODUCTION)])
      rmSync(lost, { recursive: true, maxRetries: 5 });
    const restore = ['cluster', 'restore', backup, '--force', ...place.which(PRODUCTION)];
    await run(place, PRODUCTION, ...restore);
    place.startDaemon(PRODUCTION);
    await place.seen(PRODUCTION, 'it leads', ({ leader }) => leader !== null);
    await run(place, PRODUCTION, 'online', '--cluster');
    expect((await place.served({ after: 2 })).node).toBe(PRODUCTION);
  },
);
