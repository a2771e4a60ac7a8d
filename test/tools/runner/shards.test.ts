/** The shards of the real tiers, and the verdict on them. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ROOT } from '../tiers.ts';
import type { Result } from './result.ts';
import { parseShard, RELEASE_SHARDS, releaseShardOf, unitsInShard } from './shards.ts';
import { isGreen, type Row, shardLines } from './summary.ts';
import { type Unit, unitsOf } from './units.ts';

const [core, long, release] = [
  await unitsOf('core'),
  await unitsOf('long'),
  await unitsOf('release'),
];
const idsOf = (units: readonly Unit[]) => units.map(({ id }) => id).sort();

it('the numbered shards have each unit once', () => {
  const shards = [1, 2, 3, 4].map((number) =>
    unitsInShard(long, { kind: 'numbered', number, count: 4 }),
  );
  expect(idsOf(shards.flat())).toEqual(idsOf(long));
});

it('the named shards have each unit of release once, and none is empty', () => {
  const shards = RELEASE_SHARDS.map((name) => unitsInShard(release, { kind: 'named', name }));
  expect(idsOf(shards.flat())).toEqual(idsOf(release));
  expect(shards.filter(({ length }) => length === 0)).toEqual([]);
});

it('test/README.md names each shard of release', () => {
  const page = readFileSync(`${ROOT}/test/README.md`, 'utf8');
  expect(RELEASE_SHARDS.filter((name) => !page.includes(`| \`${name}\` |`))).toEqual([]);
});

it.each(['0/4', '5/4', '1/0', '1', '1/4/2', '-1/4', 'volume', ''])('"%s" is no shard', (text) => {
  expect(parseShard(text)).toBeNull();
});

it('a file opens guests only in release, except for the contracts of fencing and of the mirror', () => {
  const opensGuests = /new KernelLab|openLab\('kernel'|\bplay\((\w+)[,)]|resultOf\(/;
  const files = [...core, ...long].flatMap((unit) => (unit.kind === 'file' ? unit.file : []));
  const inLab = files.filter((file) => !file.includes('.programs.'));
  expect(inLab.filter((file) => opensGuests.test(readFileSync(`${ROOT}/${file}`, 'utf8')))).toEqual(
    ['test/fencing/real-disk.long.test.ts', 'test/mirror/kernel/kernel-mirror.long.test.ts'],
  );
});

function rowsWithFailuresIn(shard: string): readonly Row[] {
  return release.map((unit) => {
    const verdict = releaseShardOf(unit) === shard ? 'failed' : 'passed';
    const run = { begunAt: '', commit: null, code: '' };
    const result: Result = { ...run, unit: unit.id, verdict, durationMs: 0, tests: [] };
    return { unit, isChosen: true, result, standing: { kind: verdict, failure: result } };
  });
}

it.each(RELEASE_SHARDS)('only volumes may fail in a release that passes: %s', (shard) => {
  expect(isGreen(rowsWithFailuresIn(shard))).toBe(shard === 'volumes');
});

it('a failure fails its run, although another run has passed that unit meanwhile', () => {
  const rows = rowsWithFailuresIn('docker').map(
    (row): Row => ({ ...row, standing: { kind: 'passed' } }),
  );
  expect(isGreen(rows)).toBe(false);
});

it('the volumes report their result', () => {
  expect(shardLines(rowsWithFailuresIn('volumes'))).toContainEqual(
    expect.stringMatching(/^shard volumes: 0 of \d+ passed, .* does not decide the verdict/),
  );
});
