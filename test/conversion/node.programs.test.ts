/** The conversion of one node's files, also when it is interrupted. */
import { once } from 'node:events';
import { chownSync, readFileSync, renameSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { contextOf } from '../../src/cli/command.ts';
import { recover } from '../../src/cli/setup/recover.ts';
import { loadConfig } from '../../src/config/load.ts';
import { convertNode, readEarlyNode, refuseEarlyLog } from '../../src/conversion/index.ts';
import { survey } from '../../src/daemon/raft/io/recovery.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { printOf } from '../e2e/support/directory-print.ts';
import { scratch } from '../tools/scratch.ts';
import { clusterOf, copyStored, factsOf, placeOf } from '../tools/stored/releases.ts';

/** The rename with this number fails. Each step of a conversion ends with one. */
const fault = vi.hoisted(() => ({ renamesLeft: Infinity }));

vi.mock('node:fs/promises', async (original) => {
  const real = await original<typeof import('node:fs/promises')>();
  const rename = async (from: string, to: string): Promise<void> => {
    if (fault.renamesLeft-- === 0) throw new Error('interrupted');
    await real.rename(from, to);
  };
  return { ...real, rename };
});

const RELEASE = '483e3789';

function storedNode(node: string) {
  const { config, dataDirectory } = placeOf(copyStored(RELEASE, scratch('holdfast-early-')), node);
  const place = { dataDirectory, clusterId: clusterOf(RELEASE), node };
  const log = `${dataDirectory}/log`;
  const convert = async (source: string): Promise<void> => {
    const early = assertDefined(await readEarlyNode(config, place), 'an early node');
    await convertNode(early, { source, epochJump: 1_000, by: 'operator' });
  };
  return { config, place, log, convert };
}

describe.each(['node1', 'node3'])('%s, with node1 as the source', (node) => {
  it('starts no daemon after an interruption at any step, and can be converted again', async () => {
    let interruptions = 0;
    for (; ; interruptions += 1) {
      const { config, place, log, convert } = storedNode(node);
      const old = { log: printOf(log), config: readFileSync(config, 'utf8') };
      fault.renamesLeft = interruptions;
      const isDone = await convert('node1').then(
        () => true,
        () => false,
      );
      fault.renamesLeft = Infinity;
      if (!isDone) {
        await expect(refuseEarlyLog(place)).rejects.toThrow('DATA_NEEDS_CONVERSION');
        await convert('node1');
      }
      await refuseEarlyLog(place);
      expect(printOf(`${log}.before-conversion`)).toEqual(old.log);
      expect(readFileSync(`${config}.before-conversion`, 'utf8')).toBe(old.config);
      expect(await loadConfig(config, place)).toMatchObject({
        invited: true,
        members: Object.values(factsOf(RELEASE).peerIds).map((peerId) => ({ peerId })),
        timeouts: { detectionMs: 1_000, leaseMs: 6_000 },
      });
      const found = survey({ ...place, directory: log });
      const lastEpoch = (factsOf(RELEASE).epochs['jobs'] ?? 0) + 1_000;
      if (node === 'node3') await expect(found).rejects.toThrow('RECOVER_NO_DATA');
      else expect((await found).state).toMatchObject({ lastEpoch, mode: 'maintenance' });
      if (isDone) break;
    }
    expect(interruptions).toBeGreaterThanOrEqual(5);
  }, 120_000);

  it('changes nothing for a source that is no member', async () => {
    const { place, convert } = storedNode(node);
    const before = printOf(place.dataDirectory);
    await expect(convert('node9')).rejects.toThrow('UNKNOWN_NODE');
    expect(printOf(place.dataDirectory)).toEqual(before);
  });
});

it('recognizes a directory that 0.2.0 has marked as its own before it failed', async () => {
  const { place, log } = storedNode('node2');
  writeFileSync(`${log}/FORMAT`, JSON.stringify({ store: 1, entry: 2, state: 2 }));
  await expect(refuseEarlyLog(place)).rejects.toThrow('DATA_NEEDS_CONVERSION');
});

it('names a mistake in an early file, instead of advising the conversion again', async () => {
  const { config, place } = storedNode('node2');
  writeFileSync(config, readFileSync(config, 'utf8').replace('number: 2', 'number: 0'));
  await expect(readEarlyNode(config, place)).rejects.toThrow(/CONFIG_INVALID.*number/);
});

it('gives the new files to the owner of the old ones', async () => {
  const { config, log, convert } = storedNode('node1');
  for (const path of [config, log]) chownSync(path, 4_711, 4_712);
  await convert('node1');
  for (const path of [config, log, `${log}/CURRENT`])
    expect(statSync(path)).toMatchObject({ uid: 4_711, gid: 4_712 });
});

it('refuses while something listens at an address of the node', async () => {
  const { config, place } = storedNode('node1');
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = `127.0.0.1:${Object(server.address()).port}`;
  writeFileSync(config, readFileSync(config, 'utf8').replace('127.77.201.1:17400', address));
  const context = { ...contextOf({}), print: () => undefined };
  const options = { config, dataDirectory: place.dataDirectory, from: 'node1', force: true };
  await expect(recover(context, options)).rejects.toThrow('CONVERSION_NODE_RUNS');
});

it('a log behind a link is refused before anything changes', async () => {
  const { config, log, convert } = storedNode('node1');
  renameSync(log, `${log}-elsewhere`);
  symlinkSync(`${log}-elsewhere`, log);
  const before = readFileSync(config, 'utf8');
  await expect(convert('node1')).rejects.toThrow('a link or a mount point');
  expect(readFileSync(config, 'utf8')).toBe(before);
});
