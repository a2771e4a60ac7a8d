/**
 * Releases that meet each other's data: the older one refuses what is newer and touches nothing, the
 * newer one reads what is older and goes on with it.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { decodeEnvelope, encodeEnvelope, encodeState } from '../../../../src/cluster/codec.ts';
import { FEATURE_LEVEL } from '../../../../src/cluster/level.ts';
import { emptyState } from '../../../../src/cluster/state.ts';
import { BASE_LEVEL } from '../../../../src/cluster/upgrade/levels.ts';
import { DATA_FORMATS, type DataFormats } from '../../../../src/daemon/raft/io/data-format.ts';
import { LevelLogStore } from '../../../../src/daemon/raft/io/level-log-store.ts';
import { encode } from '../../../../src/lib/codec.ts';
import { HoldfastError } from '../../../../src/lib/error.ts';
import { printOf } from '../../../e2e/support/directory-print.ts';
import { scratch } from '../../../tools/scratch.ts';
import { AReplica } from '../a-replica.ts';
import { batch, command } from './entries.ts';

let directory: string;
beforeEach(() => {
  directory = scratch('holdfast-format-');
});

const open = (formats: DataFormats = DATA_FORMATS) =>
  LevelLogStore.open({ directory, clusterId: 'lab', node: 'a', formats });

/** A life of a release with these formats: it opens, writes one entry, and closes. */
async function live(index: number, formats?: DataFormats): Promise<void> {
  const store = await open(formats);
  const hardState = { term: 1, votedFor: null, commitIndex: 0 };
  await store.append(batch(index, { hardState, entries: [command(index, 1, `entry ${index}`)] }));
  await store.close();
}

const codeOf = async (work: () => Promise<unknown> | unknown): Promise<string> => {
  try {
    await work();
    return 'no refusal';
  } catch (error) {
    return error instanceof HoldfastError ? error.code : String(error);
  }
};

const BASE: DataFormats = { ...DATA_FORMATS, entry: BASE_LEVEL, state: BASE_LEVEL };
const note = (): unknown => JSON.parse(readFileSync(join(directory, 'FORMAT'), 'utf8'));
const next = (kind: keyof DataFormats): DataFormats => ({
  ...DATA_FORMATS,
  [kind]: DATA_FORMATS[kind] + 1,
});

describe('a directory', () => {
  test('says in which formats it is written, and not which ones its release knows', async () => {
    await live(1);
    expect(note()).toEqual(BASE);
  });

  const meta = { index: 1, term: 1, configuration: { voters: ['a'], outgoing: [], learners: [] } };
  const state = encodeState({ ...emptyState, level: FEATURE_LEVEL });
  const data = encodeEnvelope({
    origin: 'a',
    incarnation: 1,
    requestId: 1,
    command: { kind: 'set-level', level: FEATURE_LEVEL },
  });
  const NEWER: Record<string, (store: LevelLogStore) => Promise<void>> = {
    'entry that raises the level': (store) =>
      store.append(batch(2, { entries: [{ index: 2, term: 1, kind: 'command', data }] })),
    'snapshot of its own': (store) => store.compact(meta, state),
    "snapshot of the leader's": (store) => store.append(batch(2, { snapshot: { meta, state } })),
  };

  test.each(Object.entries(NEWER))(
    'goes back to the older release until the first %s, and then not a byte of it changes',
    async (_, write) => {
      await live(1);
      await (await open(BASE)).close();
      const store = await open();
      await write(store);
      await store.close();
      const before = printOf(directory);
      expect(await codeOf(() => open(BASE))).toBe('DATA_FORMAT_UNKNOWN');
      expect(printOf(directory)).toEqual(before);
      await (await open()).close();
    },
  );

  test('of a newer store is refused by an older release, and not a byte of it changes', async () => {
    await live(1);
    await live(2, next('store'));
    const before = printOf(directory);
    expect(await codeOf(() => open())).toBe('DATA_FORMAT_UNKNOWN');
    expect(printOf(directory)).toEqual(before);
    await live(3, next('store'));
  });

  test('of an older release is read by a newer one, which goes on with it', async () => {
    await live(1);
    await live(2, next('store'));
    expect(note()).toEqual({ ...BASE, store: BASE.store + 1 });
    const store = await open(next('store'));
    expect((await store.load()).entries.map(({ index }) => index)).toEqual([1, 2]);
    await store.close();
  });

  test('without a note gets one with all formats that it may have', async () => {
    await live(1);
    rmSync(join(directory, 'FORMAT'));
    await live(2);
    expect(note()).toEqual(DATA_FORMATS);
  });

  test('whose owner is of a newer format is refused, also without its note', async () => {
    await live(1, next('store'));
    rmSync(join(directory, 'FORMAT'));
    expect(await codeOf(() => open())).toBe('DATA_FORMAT_UNKNOWN');
  });

  test.each(['', '{}', 'no json', '{"store":0,"entry":1,"state":1}', '{"store":1}'])(
    'whose note says %j is damaged',
    async (text) => {
      await live(1);
      writeFileSync(join(directory, 'FORMAT'), text);
      expect(await codeOf(() => open())).toBe('DATABASE_CORRUPT');
    },
  );
});

describe('what a newer leader has sent', () => {
  const newer = encode([DATA_FORMATS.entry + 1, { said: 'in words that came later' }]);

  test('is no damage when it is applied, and says so', async () => {
    const replica = new AReplica();
    const entry = { kind: 'command', index: 1, term: 1, data: newer } as const;
    expect(await codeOf(() => replica.commit([entry]))).toBe('DATA_FORMAT_UNKNOWN');
    const broken = { ...entry, data: encode([1, { said: 'nothing' }]) };
    expect(await codeOf(() => replica.commit([broken]))).toBe('CORRUPT_ENTRY');
  });

  test('a snapshot is no damage either', async () => {
    const replica = new AReplica();
    const configuration = { voters: ['a'], outgoing: [], learners: [] };
    const meta = { index: 1, term: 1, configuration };
    const bytes = encode([DATA_FORMATS.state + 1, {}]);
    expect(await codeOf(() => replica.restore(meta, bytes))).toBe('DATA_FORMAT_UNKNOWN');
    expect(await codeOf(() => replica.restore(meta, encode([1, 7])))).toBe('CORRUPT_SNAPSHOT');
    expect(await codeOf(() => replica.restore(meta, encodeState(emptyState)))).toBe('no refusal');
  });

  test('what is no entry at all is damage', () => {
    expect(decodeEnvelope(encode('nothing'))).toMatchObject({ error: { code: 'CORRUPT_ENTRY' } });
  });
});
