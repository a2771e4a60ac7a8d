/** `environment-syntax.programs.test.ts` compares the same parser with systemd's. */
import { expect, it } from 'vitest';
import { hideValues } from '../../../src/lib/secrets.ts';
import { parseEnvironment } from '../../../src/resources/programs/environment-syntax.ts';

const latin1 = (text: string) => Buffer.from(text, 'latin1');

it.each<[string | Buffer, object]>([
  ['A=0027\nB=1.10\nC=True\nD=$HOME\nE=', { A: '0027', B: '1.10', C: 'True', D: '$HOME', E: '' }],
  ['\uFEFFA=Paßwört\r\nB="b"\r\n', { A: 'Paßwört', B: 'b' }],
  ['A=a\rB=b\r', { A: 'a', B: 'b' }],
  [' A = x  y \t\nA2=1\nA2=2', { A: 'x  y', A2: '2' }],
  ['A=a # b\nB="a" # b', { A: 'a # b', B: 'a# b' }],
  ['# A=1 \\\nB=2\n; C=3\nno assignment', { B: '2' }],
  ['A=one \\\n  two\\ \nB=\\n\\\\\\', { A: 'one   two ', B: 'n\\' }],
  [`A='1\n\\2'\nB="\\"\\$\\n\\\n" 'x'y"z"`, { A: '1\n\\2', B: '"$\\nxy"z"' }],
  [latin1('# für den Shop\nA=a'), { A: 'a' }],
])('%j is read', (file, variables) => {
  expect(parseEnvironment(Buffer.from(file))).toEqual({ variables, fault: null });
});

it.each<[string | Buffer, RegExp]>([
  [latin1('B=Paßwört'), /not encoded in UTF-8/],
  [Buffer.from('B=secret', 'utf16le'), /not UTF-16/],
  ['export B=secret', /`export`/],
  ['2B=secret', /invalid name/],
  ['B.C=secret', /invalid name/],
  ['B\u00a0=secret', /U\+00A0/],
  ['\uFEFFB=secret', /U\+FEFF/],
  ['B="secret', /never closed/],
  ['B=sec\\\r\nret', /before CR LF/],
  ['B="sec\\\r\nret"', /before CR LF/],
])('%j is refused by its line', (line, cause) => {
  const file = Buffer.concat([Buffer.from('A="1\r\n2"\r'), Buffer.from(line)]);
  expect(parseEnvironment(file)).toEqual({
    variables: { A: '1\r\n2' },
    fault: { line: 3, cause: expect.stringMatching(cause) },
  });
});

it('each line of a value is hidden in the output of a program', () => {
  expect(hideValues('bad key: second-line', { KEY: 'first-line\nsecond-line' })).toBe(
    'bad key: (hidden)',
  );
});
