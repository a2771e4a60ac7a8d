/** The ledger on the emulated disk: read again as it was written, in few blocks, and told when the disk is full. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { DEFAULT_TARGET } from '../../../src/demo/disk/commands.ts';
import { EmulatedDisk } from '../../../src/demo/disk/disk.ts';
import { DiskServer } from '../../../src/demo/disk/server.ts';
import { BlockStore } from '../../../src/demo/ledger/block-store.ts';
import type { LedgerRecord } from '../../../src/demo/ledger/record-store.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';

const TIMEOUT_MS = 10_000;
const BLOCKS = 4;

let server: DiskServer;
let address: string;
const stores: BlockStore[] = [];

beforeEach(async () => {
  server = new DiskServer({
    address: '127.0.0.1:0',
    disks: { '0': { ...DEFAULT_TARGET, identity: 'naa.1' } },
    file: null,
    blocks: BLOCKS,
    writeDelayMs: 0,
    clock,
  });
  address = await server.start();
});

afterEach(async () => {
  for (const store of stores.splice(0)) await store.close();
  await server.stop();
});

function open(): BlockStore {
  const options = { address, lun: '0', initiator: 'node1', timeoutMs: TIMEOUT_MS };
  const store = new BlockStore(new EmulatedDisk(options), TIMEOUT_MS);
  stores.push(store);
  return store;
}

function record(seq: number, payload = 'x'): LedgerRecord {
  return { client: 'c', seq, payload, node: 'node1', epoch: 1 };
}

it('is read again in order, whoever wrote which part of it, and wastes no blocks', async () => {
  const records = Array.from({ length: 60 }, (_, at) => record(at));
  const first = open();
  expect(await first.readAll()).toEqual([]);
  for (const ledgerRecord of records.slice(0, 30)) await first.append([ledgerRecord]);
  const second = open();
  expect(await second.readAll()).toEqual(records.slice(0, 30));
  await second.append(records.slice(30, 59));
  await second.append(records.slice(59));
  expect(await open().readAll()).toEqual(records);
});

it('says where the disk ends', async () => {
  const store = open();
  const large = 'x'.repeat(3_000);
  for (let at = 1; at < BLOCKS; at += 1) await store.append([record(at, large)]);
  await expect(store.append([record(BLOCKS, large)])).rejects.toThrow(/has no block 4/);
  expect(await open().readAll()).toHaveLength(BLOCKS - 1);
});
