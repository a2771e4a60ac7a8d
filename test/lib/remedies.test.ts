/** A remedy names the manual's way out, and the danger of that way. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { isProblemCode } from '../../src/lib/error.ts';
import { PROBLEMS } from '../../src/lib/problems.ts';

/** For each command that can cost data or a member: the words of which a remedy must have one. */
const DANGERS: readonly (readonly [command: RegExp, danger: RegExp])[] = [
  [/cluster recover`/, /split-brain|discards|takes the disks/],
  [/disk release/, /lets every machine write/],
  [/confirm-off/, /two nodes may/],
  [/member inherit/, /no fence/],
  [/--accept-late-writes/, /corrupt/],
  [/mirror (trust|delete)|--repair/, /discards|overwrites/],
  [/data accept/, /miss|none of their data/],
  [/`--force`/, /destroys|split-brain|lets every machine write/],
  [/`dd |\bzero the|\bempty the/, /destroys/],
  [/fsck/, /discard/],
  [/reboot -ff/, /kills/],
  [/delete files|what you can spare/, /Never delete a server's own files/],
];

it.each(DANGERS)('each remedy with %s names its danger', (command, danger) => {
  const naming = Object.entries(PROBLEMS).filter(([, { remedy }]) => command.test(remedy));
  expect(naming).not.toEqual([]);
  expect(naming.flatMap(([code, { remedy }]) => (danger.test(remedy) ? [] : code))).toEqual([]);
});

it.each([
  ['NO_QUORUM', 'holdfast cluster recover'],
  ['IDENTITY_MISSING', 'holdfast invite --replace'],
  ['IDENTITY_UNREADABLE', 'holdfast invite --replace'],
  ['MEMBER_EXISTS', 'holdfast invite --replace'],
  ['CORRUPT_ENTRY', 'holdfast invite --replace'],
] as const)('the remedy of %s names `%s`', (code, command) => {
  expect(PROBLEMS[code].remedy).toContain(command);
});

it('a remedy has each order that the table of common problems has for its code', () => {
  const page = readFileSync(new URL('../../docs/operate/troubleshoot.md', import.meta.url), 'utf8');
  const rows = [...page.matchAll(/^\| `([A-Z_]+)` \|[^|]+\|(.+)\|$/gm)];
  const missing = rows.flatMap(([, code = '', advice = '']) => {
    const orders = advice.match(/(?<=`)holdfast (?!why|doctor|status)[a-z -]*[a-z]/g) ?? [];
    const { remedy } = isProblemCode(code) ? PROBLEMS[code] : { remedy: '' };
    return orders.filter((order) => !remedy.includes(order)).map((order) => `${code}: ${order}`);
  });
  expect(rows.length).toBeGreaterThan(20);
  expect(missing).toEqual([]);
});
