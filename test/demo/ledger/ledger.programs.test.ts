/**
 * The ledger judged as everything else is judged by it: by what survives, and by what is noticed
 * when it does not.
 */

import { beforeEach, describe, expect, it, vi } from 'vitest';
import { Ledger } from '../../../src/demo/ledger/ledger.ts';
import { LedgerServer } from '../../../src/demo/ledger/ledger-server.ts';
import { LineConnection } from '../../../src/demo/ledger/line-connection.ts';
import { LoadGenerator } from '../../../src/demo/ledger/load-generator.ts';
import { Prober } from '../../../src/demo/ledger/prober.ts';
import { decode, encode } from '../../../src/demo/ledger/record-lines.ts';
import type { LedgerRecord, RecordStore } from '../../../src/demo/ledger/record-store.ts';
import { until } from '../../tools/until.ts';

const record = (seq: number, client = 'c'): LedgerRecord => ({
  client,
  seq,
  payload: `${client}-${seq}`,
  node: 'node1',
  epoch: 1,
});

/** What all stores of one test share. */
let disk: LedgerRecord[];
beforeEach(() => {
  disk = [];
});

const memoryStore = (): RecordStore => ({
  readAll: async () => [...disk],
  append: async (records) => void disk.push(...records),
  close: async () => {},
});

const owner = (node: string, epoch: number) => ({
  group: 'g',
  node,
  epoch,
  reason: 'boot',
  previousOwner: '',
});

async function serve(
  store: RecordStore,
  { port = 0, node = 'node1', epoch = 1, onFailure = (_: unknown): void => {} } = {},
): Promise<{ readonly server: LedgerServer; readonly port: number }> {
  const ledger = new Ledger(store);
  await ledger.start();
  const server = new LedgerServer({
    ledger,
    owner: owner(node, epoch),
    host: '127.0.0.1',
    port,
    onFailure,
  });
  return { server, port: await server.start() };
}

describe('the lines of records', () => {
  it('end before a torn last line', () => {
    const bytes = Buffer.concat([encode(record(1)), encode(record(2))]).subarray(0, -3);
    expect(decode(bytes)).toEqual({ records: [record(1)], goodBytes: encode(record(1)).length });
  });

  it('end before a whole line whose checksum does not fit', () => {
    const bytes = Buffer.concat([encode(record(1)), encode(record(2))]);
    bytes.write('X', bytes.length - 5);
    expect(decode(bytes).records).toEqual([record(1)]);
    expect(decode(Buffer.concat([encode(record(1)), Buffer.alloc(4096)])).records).toHaveLength(1);
  });
});

describe('the ledger', () => {
  it('acknowledges nothing before the store said that it is durable', async () => {
    const gate = Promise.withResolvers<void>();
    const batches: number[] = [];
    const ledger = new Ledger({
      readAll: async () => [],
      append: async (records) => {
        batches.push(records.length);
        await gate.promise;
      },
      close: async () => {},
    });
    await ledger.start();
    const done = vi.fn();
    const appended = [1, 2, 3].map((seq) => ledger.append(record(seq)).then(done));
    await until(() => batches.length === 1);
    expect(done).not.toHaveBeenCalled();
    expect(ledger.count).toBe(0);
    gate.resolve();
    await Promise.all(appended);
    expect(batches).toEqual([1, 2]); // What came while the disk was busy went down together.
    expect(ledger.count).toBe(3);
  });

  it('stores a record that is asked for twice once, also while it is on its way', async () => {
    const store = memoryStore();
    const ledger = new Ledger(store);
    await ledger.start();
    await Promise.all([ledger.append(record(1)), ledger.append(record(1))]);
    await ledger.append(record(1));
    expect(ledger.count).toBe(1);
    expect(disk).toHaveLength(1);
  });

  it('answers nobody after a failed write, and says so once and for all', async () => {
    const failing: RecordStore = {
      readAll: async () => [],
      append: () => Promise.reject(new Error('EIO')),
      close: async () => {},
    };
    const onFailure = vi.fn();
    const { server, port } = await serve(failing, { onFailure });
    const connection = await LineConnection.open({ host: '127.0.0.1', port }, 1_000);
    const asked = connection.ask({ op: 'append', client: 'c', seq: 1, payload: 'p' }, 5_000);
    await expect(asked).rejects.toMatchObject({ name: 'NoAnswer' });
    expect(onFailure).toHaveBeenCalled();
    await server.stop();
  });
});

describe('the load generator', () => {
  it('finds every acknowledged record after the server died and came back as another node', async () => {
    const first = await serve(memoryStore());
    const load = new LoadGenerator({ host: '127.0.0.1', port: first.port, client: 'c' });
    load.start();
    await until(() => load.acknowledged > 20);
    await first.server.stop();
    const second = await serve(memoryStore(), {
      port: first.port,
      node: 'node2',
      epoch: 2,
    });
    await until(() => load.outages.length === 1);
    await load.stop();
    expect(load.outages[0]).toMatchObject({ before: 'node1#1', after: 'node2#2' });
    expect(await load.verify()).toMatchObject({ ok: true, lost: 0, phantom: 0 });
    await second.server.stop();
  });

  it('reports a lost record: an acknowledged record is taken off the disk', async () => {
    const first = await serve(memoryStore());
    const load = new LoadGenerator({ host: '127.0.0.1', port: first.port, client: 'c' });
    load.start();
    await until(() => load.acknowledged >= 5);
    await load.stop();
    await first.server.stop();
    disk = disk.filter(({ seq }) => seq !== 3);
    const second = await serve(memoryStore(), { port: first.port });
    expect(await load.verify()).toMatchObject({
      ok: false,
      lost: 1,
      phantom: 0,
      examples: ['lost c/3'],
    });
    await second.server.stop();
  });

  it('reports a phantom: a record that nobody sent, or that is there twice', async () => {
    const first = await serve(memoryStore());
    const load = new LoadGenerator({ host: '127.0.0.1', port: first.port, client: 'c' });
    load.start();
    await until(() => load.acknowledged >= 5);
    await load.stop();
    await first.server.stop();
    disk.push(record(1), record(9e9));
    const second = await serve(memoryStore(), { port: first.port });
    expect(await load.verify()).toMatchObject({ ok: false, lost: 0, phantom: 2 });
    await second.server.stop();
  });

  it('measures an outage even when the server accepts and never answers', async () => {
    let silent = false;
    const store = memoryStore();
    const { server, port } = await serve({
      readAll: () => store.readAll(),
      append: (records) => (silent ? new Promise(() => {}) : store.append(records)),
      close: () => store.close(),
    });
    const load = new LoadGenerator({ host: '127.0.0.1', port, client: 'c', answerTimeoutMs: 50 });
    load.start();
    await until(() => load.acknowledged > 3);
    silent = true;
    await until(() => 'ANSWER_TIMEOUT' in load.failures);
    await server.stop();
    const second = await serve(memoryStore(), { port });
    await until(() => load.outages.length > 0);
    expect(load.outages[0]?.failures).toHaveProperty('ANSWER_TIMEOUT');
    await load.stop();
    expect(await load.verify()).toMatchObject({ ok: true });
    await second.server.stop();
  });
});

describe('the prober', () => {
  it('tells which node answers, over a takeover', async () => {
    const first = await serve(memoryStore(), { node: 'node1', epoch: 4 });
    const prober = new Prober({ host: '127.0.0.1', port: first.port, intervalMs: 1 });
    prober.start();
    await until(() => prober.answers.count > 2);
    await first.server.stop();
    const second = await serve(memoryStore(), {
      port: first.port,
      node: 'node2',
      epoch: 5,
    });
    await until(() => prober.answers.owners.length === 2);
    await prober.stop();
    expect(prober.answers.owners.map((a) => a.node)).toEqual(['node1', 'node2']);
    expect(prober.answers.violations).toEqual([]);
    await second.server.stop();
  });
});
