/** The laboratories' ledger, `server.c`, as its clients and its disk see it. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { LineConnection } from '../../../src/demo/ledger/line-connection.ts';
import { LoadGenerator, listAll } from '../../../src/demo/ledger/load-generator.ts';
import { pageSize } from '../../../src/demo/ledger/protocol.ts';
import { encode } from '../../../src/demo/ledger/record-lines.ts';
import { provide } from '../sandbox/packages.ts';
import { suiteScratch } from '../scratch.ts';
import { buildServer } from './build-server.ts';

const LIMIT_MS = 20_000;
const OWNER = { node: 'node7', epoch: 9 };
const record = (seq: number) => ({ client: 'c', seq, payload: `c-${seq}`, ...OWNER });
const append = (seq: number, payload = `c-${seq}`) =>
  ({ op: 'append', client: 'c', seq, payload }) as const;
const linesOf = (...numbers: readonly number[]) => Buffer.concat(numbers.map(record).map(encode));

const top = suiteScratch('ledger-test-');
let program: string;
let directory: string;
let file: string;

beforeAll(async () => {
  provide({ strace: 'strace' });
  program = await buildServer(top);
});
beforeEach(() => {
  directory = mkdtempSync(join(top, 'disk-'));
  file = join(directory, 'ledger');
});

type Start = {
  readonly port?: number;
  readonly sabotage?: string;
  /** What strace does to each fdatasync, such as `error=EIO`. */
  readonly inject?: string;
};

function start({ port = 0, sabotage = '', inject }: Start = {}) {
  // With -D the server stays our child, and strace ends with it.
  const strace = ['strace', '-Dfo', '/dev/null', '-e', `inject=fdatasync:${inject}`];
  const [command = '', ...args] = [...(inject ? strace : []), program];
  const owner = { HOLDFAST_NODE: OWNER.node, HOLDFAST_EPOCH: String(OWNER.epoch) };
  const child = spawn(command, [...args, `127.0.0.1:${port}`, directory], {
    env: { ...process.env, ...owner, LEDGER_SABOTAGE: sabotage },
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

async function listening(child: ReturnType<typeof start>) {
  for await (const line of createInterface({ input: child.stdout })) {
    return { host: '127.0.0.1', port: Number(JSON.parse(line).listening.split(':')[1]) };
  }
  throw new Error('the ledger ended before it listened');
}

async function connect(endpoint: Awaited<ReturnType<typeof listening>>) {
  const connection = await LineConnection.open(endpoint, LIMIT_MS);
  onTestFinished(() => connection.close());
  return (request: Parameters<LineConnection['ask']>[0]) => connection.ask(request, LIMIT_MS);
}

const statusOf = async (child: ChildProcess): Promise<unknown> => (await once(child, 'exit'))[0];

it.each([
  ['loses nothing', '', false],
  ['loses records with the sabotage', 'no-fsync', true],
])('a server that is killed under load %s', async (_, sabotage, loses) => {
  const child = start({ sabotage });
  const endpoint = await listening(child);
  const load = new LoadGenerator({ ...endpoint, client: 'c' });
  load.start();
  await vi.waitUntil(() => load.acknowledged > 5, { timeout: LIMIT_MS, interval: 5 });
  child.kill('SIGKILL');
  await statusOf(child);
  await load.stop();
  await listening(start(endpoint));
  const { lost, phantom } = await load.verify();
  expect({ loses: lost > 0, phantom }).toEqual({ loses, phantom: 0 });
});

it('a record is stored once, also after a restart, and its payload cannot change', async () => {
  writeFileSync(file, linesOf(1));
  const ask = await connect(await listening(start()));
  for (const seq of [1, 10, 10]) {
    expect(await ask(append(seq))).toEqual({ ok: true, op: 'append', client: 'c', seq, ...OWNER });
  }
  expect(await ask(append(1, 'c-'))).toMatchObject({ ok: false, code: 'PAYLOAD_DIFFERS' });
  expect(await ask(append(2, 'a"b'))).toMatchObject({ ok: false, code: 'BAD_REQUEST' });
  expect(readFileSync(file)).toEqual(linesOf(1, 10));
});

it.each([
  ['half a line', linesOf(2).subarray(0, -3)],
  ['a wrong checksum', Buffer.from(String(linesOf(2, 4)).replace('c-2', 'c-X'))],
  ['zeros', Buffer.alloc(4096)],
])('a torn end is cut off: %s', async (_, end) => {
  writeFileSync(file, Buffer.concat([linesOf(1), end]));
  const endpoint = await listening(start());
  await (await connect(endpoint))(append(3));
  expect(await listAll(endpoint, LIMIT_MS)).toEqual([record(1), record(3)]);
  expect(readFileSync(file)).toEqual(linesOf(1, 3));
});

it('a list of several pages has every record, in order', async () => {
  const numbers = Array.from({ length: 2 * pageSize + 1 }, (_, i) => i);
  writeFileSync(file, linesOf(...numbers));
  expect(await listAll(await listening(start()), LIMIT_MS)).toEqual(numbers.map(record));
});

it('a failed fsync gets no answer, and ends the server with status 1', async () => {
  const child = start({ inject: 'error=EIO' });
  const ended = statusOf(child);
  const ask = await connect(await listening(child));
  await expect(ask(append(1))).rejects.toMatchObject({ name: 'NoAnswer' });
  expect(await ended).toBe(1);
});

it('a server whose disk hangs acknowledges nothing, but still says who it is', async () => {
  const endpoint = await listening(start({ inject: `delay_enter=${LIMIT_MS}ms` }));
  const settled = vi.fn();
  void (await connect(endpoint))(append(1)).then(settled, settled);
  await vi.waitUntil(() => readFileSync(file).length > 0, { timeout: LIMIT_MS, interval: 5 });
  expect(await (await connect(endpoint))({ op: 'who' })).toMatchObject(OWNER);
  expect(settled).not.toHaveBeenCalled();
});

it('a server without its directory ends with status 1', async () => {
  rmSync(directory, { recursive: true });
  expect(await statusOf(start())).toBe(1);
});
