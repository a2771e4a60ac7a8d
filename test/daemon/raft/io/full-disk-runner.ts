/**
 * The log on a disk that something else fills: `node full-disk-runner.ts DIRECTORY`, a line of JSON for each
 * scenario. To be started in a mount namespace of its own.
 */
import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { appendFileSync, existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { LevelLogStore } from '../../../../src/daemon/raft/io/level-log-store.ts';
import { monotonicClock as clock } from '../../../../src/linux/clock.ts';
import { LogKeeper } from '../../../../src/linux/process/log-keeper.ts';
import { ProgramLog } from '../../../../src/linux/process/program-log.ts';
import type { LogProblem } from '../../../../src/raft/log-store.ts';
import { reporting } from '../../../tools/contract/report-line.ts';
import { until } from '../../../tools/lab/kernel/index.ts';
import { batch, command } from './entries.ts';
import { momentsOf, termFound } from './file-operations.ts';
import { SmallDisk } from './full-disk.ts';

const [place] = process.argv.slice(2);
if (place === undefined) throw new Error('usage: full-disk-runner.ts DIRECTORY');
const report = reporting();

const RESERVE_BYTES = 2 << 20;
const DISK_MEGABYTES = 24;
const LIMIT_MS = 60_000;
const BATCH_BYTES = 50_000;

class Stage {
  readonly disk: SmallDisk;
  readonly told: (LogProblem | null)[] = [];
  /** Marks of the batches that were acknowledged. */
  readonly acknowledged: number[] = [];
  #last = 0;

  constructor(name: string) {
    this.disk = new SmallDisk(join(place ?? '', name), DISK_MEGABYTES);
  }

  get directory(): string {
    return join(this.disk.directory, 'log');
  }

  get output(): string {
    return join(this.disk.directory, 'output');
  }

  get hasReserve(): boolean {
    return existsSync(join(this.directory, 'RESERVE'));
  }

  open(): Promise<LevelLogStore> {
    return LevelLogStore.open({ directory: this.directory, clusterId: 'alpha', node: 'a' });
  }

  async openWithReserve(bytes = RESERVE_BYTES): Promise<LevelLogStore> {
    const store = await this.open();
    const keeper = new LogKeeper({ clock, directory: this.output, isWanted: () => true });
    store.keepReserve({
      bytes,
      freeUpSpace: (freeBytes) => keeper.freeUpSpace(freeBytes),
      changed: (problem) => this.told.push(problem),
    });
    await this.sees('the reserve is laid', () => this.hasReserve);
    return store;
  }

  /** The promise that the next batch is durable. Its term is its number. */
  append(store: LevelLogStore): Promise<void> {
    this.#last += 1;
    const mark = this.#last;
    const hardState = { term: mark, votedFor: 'a', commitIndex: mark - 1 };
    const entries = [command(mark, mark, 'x'.repeat(BATCH_BYTES))];
    const written = store.append(batch(mark, { hardState, entries }));
    return written.then(() => void this.acknowledged.push(mark));
  }

  async sees(what: string, holds: () => boolean): Promise<void> {
    await until(async () => (holds() ? true : undefined), { what, limitMs: LIMIT_MS });
  }

  /** All that was acknowledged is there at the next start. */
  async holds(): Promise<void> {
    const store = await this.open();
    const { entries, hardState } = await store.load();
    await store.close();
    deepEqual(
      this.acknowledged.filter((mark) => entries[mark - 1]?.term !== mark),
      [],
    );
    ok(hardState.term >= (this.acknowledged.at(-1) ?? 0));
  }
}

async function story(name: string, play: (stage: Stage) => Promise<void>): Promise<void> {
  await report(name, async () => {
    const stage = new Stage(name.replaceAll(/\W/g, '-'));
    try {
      await play(stage);
    } finally {
      stage.disk.remove();
    }
  });
}

await story(
  'the log goes on in the room of its reserve, and the reserve comes back',
  async (on) => {
    const store = await on.openWithReserve();
    await on.append(store);
    on.disk.fill();
    while (on.told.at(-1) !== 'DATA_DISK_LOW' || on.hasReserve) await on.append(store);
    await on.append(store);
    deepEqual(on.told, ['DATA_DISK_LOW']);
    on.disk.empty();
    await on.sees('the reserve is back', () => on.hasReserve && on.told.at(-1) === null);
    await store.close();
    await on.holds();
  },
);

await story(
  'without any room nothing is acknowledged, and all of it when there is room',
  async (on) => {
    const store = await on.openWithReserve();
    const relent = on.disk.keepFull();
    const all = Array.from({ length: 100 }, () => on.append(store));
    await on.sees('the log is full', () => on.told.at(-1) === 'DATA_DISK_FULL');
    const before = on.acknowledged.length;
    ok(before < 100);
    // The reserve has been tried again since, and nothing has changed.
    const more = on.append(store);
    await new Promise((resolve) => setImmediate(resolve));
    equal(on.acknowledged.length, before);
    relent();
    on.disk.empty();
    await Promise.all([...all, more]);
    await store.close();
    await on.holds();
    equal(on.acknowledged.length, 101);
  },
);

await story('the operator is told at 80 and at 95 percent', async (on) => {
  const store = await on.openWithReserve(RESERVE_BYTES / 8);
  for (const [before, free] of [0.18, 0.04].entries()) {
    on.disk.fill(Math.round(free * (DISK_MEGABYTES << 20)));
    await on.sees('a warning', () => on.told.length > before);
  }
  on.disk.empty();
  await on.sees('the end of the warnings', () => on.told.at(-1) === null);
  deepEqual(on.told, ['DATA_DISK_FILLING', 'DATA_DISK_LOW', null]);
  await store.close();
});

await story('the output of an application gives way to the log, again and again', async (on) => {
  const store = await on.openWithReserve();
  const file = join(on.output, 'group', 'app.log');
  mkdirSync(join(on.output, 'group'), { recursive: true });
  for (let i = 0; i < 4; i += 1) {
    throws(() => appendFileSync(file, Buffer.alloc(DISK_MEGABYTES << 20, 'y')), { code: 'ENOSPC' });
    const written = on.append(store);
    await on.sees('the batch is durable', () => on.acknowledged.length > i);
    await written;
  }
  ok(!on.told.includes('DATA_DISK_FULL'));
  ok((await ProgramLog.at(file).tail(0, 16_384)) === 'y'.repeat(16_384));
  await store.close();
  await on.holds();
});

await story('a node starts on a full disk while it has its reserve', async (on) => {
  const first = await on.openWithReserve();
  await on.append(first);
  await first.close();
  on.disk.fill();
  const second = await on.open();
  await on.append(second);
  await second.close();
  await on.holds();
});

await story('a node without a reserve refuses to start on a full disk', async (on) => {
  const store = await on.open();
  await on.append(store);
  await store.close();
  on.disk.fill();
  await rejects(on.open(), { code: 'DATA_DIRECTORY_UNUSABLE' });
  on.disk.empty();
  await on.holds();
});

await story('a store that waits for room can be closed, and acknowledges nothing', async (on) => {
  const store = await on.openWithReserve();
  const relent = on.disk.keepFull();
  const all = Array.from({ length: 100 }, () => on.append(store));
  const refused = Promise.allSettled(all);
  await on.sees('the log is full', () => on.told.at(-1) === 'DATA_DISK_FULL');
  await store.close();
  ok((await refused).some(({ status }) => status === 'rejected'));
  relent();
  on.disk.empty();
  await on.holds();
});

await story('control: without a reserve a full disk is an error', async (on) => {
  const store = await on.open();
  on.disk.fill();
  await rejects(Promise.all(Array.from({ length: 100 }, () => on.append(store))), {
    code: 'LOG_WRITE_FAILED',
  });
  on.disk.empty();
  await store.close();
});

await report(
  'a process that ends at any moment of this starts again, and knows what it said',
  async () => {
    const disk = join(place, 'traced');
    const writer = fileURLToPath(new URL('./full-disk-writer.ts', import.meta.url));
    const argv = [process.execPath, writer, disk];
    const moments = await momentsOf(argv, join(disk, 'log'), join(place, 'trace'));
    const logs = new Set(moments.flatMap(({ files }) => [...files.keys()].filter(isLog)));
    ok(logs.size > 6, `only ${logs.size} logs`);
    for (const [at, { files, said, changed }] of moments.entries()) {
      if (changed === 'RESERVE' || changed === 'LOG') continue; // the log is as it was
      const term = await termFound(files, join(place, 'found'));
      ok(typeof term === 'number' && term >= said, `${at}, ${changed}: ${term} after ${said}`);
    }
  },
);

function isLog(name: string): boolean {
  return name.endsWith('.log');
}
