import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { as, UNPRIVILEGED } from '../../../src/resources/services/port.ts';
import { service as postgresql } from '../../../src/resources/services/postgresql/program.ts';
import { warmCache } from '../../../src/resources/services/warm-cache.ts';
import { scratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';
import { LoopDisk } from '../support/loop-disk.ts';
import { prepareService, stoppedService } from '../support/service-run.ts';

const MIB = 1_024 * 1_024;
const LIMIT = { timeout: 120_000 };
const RELATIONS = ['data/base/5/16384', 'data/base/5/16384.1', 'data/global/1260', 'space/5/16390'];
const OTHERS = ['data/pg_wal/000000010000000000000001', 'data/base/pgsql_tmp/pgsql_tmp7.0'];

/** A data directory with a tablespace, on a disk that was just mounted. Each file has 1 MiB. */
function coldData() {
  const home = scratch('warm-');
  const mountPoint = `${home}/a disk`;
  chmodSync(home, 0o755);
  mkdirSync(mountPoint);
  const image = `${home}/image`;
  const disk = new LoopDisk({ image, mountPoint, fstype: 'ext4', mountOption: undefined });
  onTestFinished(() => disk.remove());
  disk.format();
  const pathOf = (name: string) => `${mountPoint}/${name}`;
  for (const path of [...RELATIONS, ...OTHERS].map(pathOf)) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, Buffer.alloc(MIB, 1), { flush: true });
    execFileSync('dd', [`if=${path}`, 'iflag=nocache', 'count=0', 'status=none']);
  }
  mkdirSync(pathOf('data/pg_tblspc'));
  symlinkSync(pathOf('space'), pathOf('data/pg_tblspc/16389'));
  const isCached = (name: string) =>
    Number(execFileSync('fincore', ['-bno', 'RES', pathOf(name)])) === MIB;
  const cached = () => [...RELATIONS, ...OTHERS].filter(isCached);
  return { directory: pathOf('data'), pathOf, cached };
}

const options = { prefix: as(UNPRIVILEGED), signal: new AbortController().signal };

it('reads the relations, also those of a tablespace, and no log or temporary file', async () => {
  const { directory, cached } = coldData();
  expect(cached()).toEqual([]);
  expect(await warmCache(directory, options)).toBe('complete');
  expect(cached()).toEqual(RELATIONS);
});

it('reads nothing of a database that needs more than half of the memory', async () => {
  const { directory, cached } = coldData();
  expect(await warmCache(directory, { ...options, memoryBytes: 9 * MIB })).toBe('too-large');
  expect(cached()).toEqual([]);
});

it('leaves out a file that the owner of the data may not read', async () => {
  const { directory, pathOf, cached } = coldData();
  chmodSync(pathOf('data/base/5/16384'), 0o600);
  expect(await warmCache(directory, options)).toBe('incomplete');
  expect(cached()).toEqual(RELATIONS.slice(1));
});

it('reads nothing once a stop has begun', async () => {
  const { directory, cached } = coldData();
  const signal = AbortSignal.abort();
  expect(await warmCache(directory, { ...options, signal })).toBe('incomplete');
  expect(cached()).toEqual([]);
});

it('reads a table after a start on a disk that was just mounted', LIMIT, async () => {
  const { act, disk, shell, data } = await stoppedService('postgresql');
  // The database template0 admits no client, so its server reads none of these tables.
  const cachedPages = async () => Number(await shell(`fincore -no PAGES ${data}/base/4/1255`));
  disk.remount();
  expect(await cachedPages()).toBe(0);
  expect(await act('start')).toMatchObject({ status: 0 });
  await until(async () => (await cachedPages()) > 0);
});

it('lets neither a start, a stop nor a kill wait for the reader', LIMIT, async () => {
  const signals: AbortSignal[] = [];
  const { act } = await prepareService('postgresql', {
    service: {
      ...postgresql,
      warmCache(_, { signal }) {
        signals.push(signal);
        return new Promise(() => {});
      },
    },
  });
  for (const verb of ['stop', 'kill'] as const) {
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(signals.at(-1)?.aborted).toBe(false);
    expect(await act(verb)).toMatchObject({ status: 0 });
    expect(signals.at(-1)?.aborted).toBe(true);
  }
});
