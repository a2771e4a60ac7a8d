import { expect, test } from 'vitest';
import { cleanLine, cleanText } from '../../src/lib/clean-text.ts';
import { hideValues } from '../../src/lib/secrets.ts';

test.each([
  ['a zero byte and a bell', 'bad record: \0\x01\x07', 'bad record: ???'],
  ['line ends', '10 %\r20 %\r\n\tdone\u2028now\n', '10 % 20 % done now'],
  ['colours', '\x1b[1;31mFATAL\x1b(B\x1b[m:  no', 'FATAL:  no'],
  ['a title and a link', '\x1b]0;title\x07\x1b]8;;http://a\x1b\\text', 'text'],
  ['an escape that never ends', 'a\x1b]0;b', 'a]0;b'],
  ['C1 and invisible characters', 'a\x9b2J\u202eb\u2066\u200b\x7f', 'a?2J?b???'],
  ['half of a pair', 'a\ud83d', 'a?'],
  ['other scripts', 'größer 失敗 🙂', 'größer 失敗 🙂'],
])('a quoted line with %s', (_, output, line) => {
  expect(cleanLine(output)).toBe(line);
  expect(cleanLine(line)).toBe(line);
});

test('a long line keeps its beginning and its end', () => {
  const line = cleanLine(`cause ${'\0'.repeat(100_000)} remedy`, 100);
  expect(line).toMatch(/^cause \?+ \[\.\.\.\] \?+ remedy$/);
  expect(line.length).toBeLessThanOrEqual(100);
});

test('the output itself keeps its lines and tabs', () => {
  expect(cleanText('\x1b[31ma\tb\r\nc\rd\0\u202e\n')).toBe('a\tb\nc?d??\n');
});

test.each(['hunter\x1b[1m2secret', 'hunter\x002secret'])(
  'cleaning joins no secret: %j',
  (output) => {
    expect(cleanLine(hideValues(output, { PASSWORD: 'hunter2secret' }))).not.toContain('hunter2');
  },
);
