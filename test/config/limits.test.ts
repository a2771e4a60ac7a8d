/** Input at and past each limit of a file. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { checkConfig } from '../../src/config/load.ts';
import { bytesOf } from '../../src/config/size.ts';
import { readConfigText } from '../../src/config/source.ts';
import { amountOf, LIMITS, type Limit, limitText } from '../../src/lib/limits.ts';
import { scratch } from '../tools/scratch.ts';
import { edited } from './fixture.ts';

const times = (count: number, line: (at: number) => string) =>
  Array.from({ length: count }, (_, at) => line(at));
const check = (text: string) => checkGroupsFile('f', text, null);
const groups = (count: number, resources: readonly string[]) =>
  `groups:\n${times(count, (at) => `  - { name: g${at}, resources: [${resources}] }\n`).join('')}`;
const application = (at: number, argument = 'a') =>
  `{ name: r${at}, type: application, command: [app, ${argument}] }`;
const bomb = (first: string) =>
  [
    `a0: &a0 ${first}`,
    ...times(12, (at) => `a${at + 1}: &a${at + 1} [${times(9, () => `*a${at}`)}]`),
  ].join('\n');

it('the manual has the same table', () => {
  const page = readFileSync(new URL('../../docs/reference/sizes.md', import.meta.url), 'utf8');
  const table = /^\| Limit for .*\n.*\n((?:\|.*\n)+)/m.exec(page)?.[1] ?? '';
  const rows = table
    .trim()
    .split('\n')
    .map((row) => row.split(' | ').slice(0, 2).join(' | '));
  expect(rows).toEqual(Object.values(LIMITS).map((limit) => `| ${limit.of} | ${amountOf(limit)}`));
});

describe('the refusal names the limit', () => {
  const large = `x-large: &large ${'x'.repeat(45_000)}\n`;

  it.each<readonly [string, string, Limit]>([
    ['too many groups', groups(1_001, []), LIMITS.groups],
    ['a long value', groups(1, [application(0, 'x'.repeat(60_000))]), LIMITS.definitionBytes],
    ['2,000 resources in one group', groups(1, times(2_000, application)), LIMITS.definitionBytes],
    ['many large groups', large + groups(100, [application(0, '*large')]), LIMITS.applyBytes],
    ['volumes', `volumes: [${times(65, () => '{}')}]`, LIMITS.volumes],
    ['interconnects', `interconnects: [${times(65, (at) => `n${at}`)}]`, LIMITS.interconnects],
    ['aliases that multiply values', bomb('[]'), LIMITS.expandedValues],
    ['aliases that multiply a long text', bomb('x'.repeat(10_000)), LIMITS.expandedBytes],
    ['brackets without end', '['.repeat(100_000), LIMITS.nesting],
    ['one level too many', `x-a: ${'['.repeat(64)}a${']'.repeat(64)}`, LIMITS.nesting],
    [
      'thousands of mistakes',
      groups(
        1,
        times(5_000, () => 'a'),
      ),
      LIMITS.errors,
    ],
  ])('%s', (_situation, text, limit) => {
    const { wanted, faults } = check(text);
    expect(wanted).toBeNull();
    expect(faults).toHaveLength(limit === LIMITS.errors ? limit.most : 1);
    expect(faults.at(-1)?.detail).toContain(limitText(limit));
  });

  it('a file that is too large', async () => {
    const path = join(scratch('holdfast-config-'), 'large.yaml');
    writeFileSync(path, '#'.repeat(LIMITS.fileBytes.most + 1));
    await expect(readConfigText(path)).rejects.toMatchObject({
      code: 'CONFIG_TOO_LARGE',
      context: { detail: expect.stringContaining('4 MiB') },
    });
  });
});

describe('within the limits', () => {
  it('a thousand groups share one anchor three times', () => {
    const text = `x-a: &a word\n${groups(
      1_000,
      times(3, (at) => application(at, '*a')),
    )}`;
    expect(check(text).wanted?.groups).toHaveLength(1_000);
  });

  it('the deepest nesting', () => {
    expect(check(`x-a: ${'['.repeat(63)}a${']'.repeat(63)}`).faults).toEqual([]);
  });

  it('a group may have exactly the bytes that the cluster takes', () => {
    const ofLength = (length: number) => check(groups(1, [application(0, 'x'.repeat(length))]));
    const most = LIMITS.definitionBytes.most - bytesOf(ofLength(1).wanted?.groups[0] ?? {}) + 1;
    expect(ofLength(most).wanted).not.toBeNull();
    expect(ofLength(most + 1).wanted).toBeNull();
  });

  it('a node that has run with a larger group still starts', () => {
    const text = edited('PORT: 7000', `PORT: ${'x'.repeat(60_000)}`);
    expect(checkConfig('f', text).config).toBeNull();
    expect(checkConfig('f', text, {}, 'warning').config?.groups).toHaveLength(1);
  });
});
