import { expect, it } from 'vitest';
import { withoutEscapes } from '../../../src/lib/clean-text.ts';
import { figureIn, lastMessage } from '../../../src/resources/programs/own-messages.ts';

it.each([
  ['nothing', '\n', ''],
  ['only the last line of ordinary output', 'one\ntwo\n', 'two'],
  ['an error in the last line once', 'one\nFATAL:  typo\n', 'FATAL:  typo'],
  [
    'the cause before the farewell of PostgreSQL',
    'ERROR:  of a client\nFATAL:  typo\nHINT:  fix it\nLOG:  database system is shut down\n',
    'FATAL:  typo | LOG:  database system is shut down',
  ],
  [
    'the first error of MariaDB',
    "[ERROR] unknown variable 'typo'\n[ERROR] Aborting\n",
    "[ERROR] unknown variable 'typo' | [ERROR] Aborting",
  ],
  [
    'the exception before its stack',
    `Error: no config\n${'    at main (app.js:1:1)\n'.repeat(9)}\nNode.js v24\n`,
    'Error: no config | Node.js v24',
  ],
  ['no error from long before the end', `FATAL:  wrong password\n${'fine\n'.repeat(5)}`, 'fine'],
])('the last message has %s', (_, output, quote) => {
  expect(lastMessage(output)).toBe(quote);
});

it.each([
  ['replaying order 4111 of Ann, 62.5 %', '62.5 %'],
  ['card 4111111111111111%', ''],
  ["redo in progress', '4111')", ''],
  ['syncing data directory (fsync), current path: ./4111', 'syncing data directory'],
  ['InnoDB: To recover: 812 pages', 'InnoDB: To recover: 812 pages'],
  ['InnoDB: record 4111 is corrupt', ''],
])('the figure in %j is %j', (words, figure) => {
  expect(figureIn(words)).toBe(figure);
});

it('a very long line keeps its beginning and its end', () => {
  const quote = lastMessage(`cause ${'x'.repeat(1_000)} remedy`);
  expect(quote).toMatch(/^cause x+ \[\.\.\.\] x+ remedy$/);
  expect(quote.length).toBeLessThanOrEqual(300);
});

it.each([
  ['\x1b[31mFATAL\x1b[39m: pass\x1b[1mword', 'FATAL: password'],
  ['\x1b\x1b[0m[31m', '[31m'],
])('no escape character is left of %j', (output, plain) => {
  expect(withoutEscapes(output)).toBe(plain);
});

it.each([
  ['initdb: error: could not write file "x": No space left on device', 1],
  ['[ERROR] InnoDB: preallocating 100663296 bytes for file ./ib_logfile101 failed', 30],
])('the message of a set-up program has its error: %s', (error, laterLines) => {
  const output = `creating subdirectories ... ok\n${error}\n${'removing contents\n'.repeat(laterLines)}`;
  expect(lastMessage(output, Infinity)).toBe(`${error} | removing contents`);
});
