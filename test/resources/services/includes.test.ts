import { expect, it } from 'vitest';
import {
  type Entry,
  expandIncludes,
  includedFrom,
} from '../../../src/resources/services/includes.ts';

/** Each file is a letter, and includes the letters in its text. Digits are content. */
type Files = Readonly<Record<string, string>>;

const includesIn = (files: Files) => async (paths: readonly string[]) =>
  paths.flatMap((file) => [...(files[file] ?? '')].map((path) => ({ path })));

const entriesOf = (files: Files) => async (file: string) =>
  [...(files[file] ?? '')].map(
    (sign): Entry<string> =>
      /\d/.test(sign) ? { kind: 'content', content: sign } : { kind: 'include', path: sign },
  );

/** Like a relative include of the file itself, whose path grows at each level. */
const everLonger = async (paths: readonly string[]) => paths.map((path) => ({ path: `${path}.` }));

it('each included file is found once, also in a cycle', async () => {
  const found = await includedFrom('a', includesIn({ a: 'bc', b: 'dac', d: 'b' }));
  expect(found.map(({ path }) => path)).toEqual(['b', 'c', 'd']);
});

it("includes without end stop at the server's own limit, or are refused", async () => {
  expect(await includedFrom('a', everLonger, 10)).toHaveLength(10);
  await expect(includedFrom('a', everLonger)).rejects.toThrow('do not end');
});

it('an expansion keeps order and repetition, and refuses a cycle', async () => {
  expect((await expandIncludes('a', entriesOf({ a: '1b2b', b: '3c', c: '4' }))).join('')).toBe(
    '134234',
  );
  await expect(expandIncludes('a', entriesOf({ a: 'b', b: 'a' }))).rejects.toThrow('do not end');
});
