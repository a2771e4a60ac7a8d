/**
 * LevelDB changes to a new log, moves the old one into a table, and deletes it. A node that ends at any
 * moment of this must start again; a log that lost what was acknowledged must be refused at any moment.
 */
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { STRACE } from '../../../tools/sandbox/needs.ts';
import { provide } from '../../../tools/sandbox/packages.ts';
import { suiteScratch } from '../../../tools/scratch.ts';
import { type Files, momentsOf, termFound } from './file-operations.ts';

const WRITER = fileURLToPath(new URL('./switching-writer.ts', import.meta.url));
const LIMIT_MS = 120_000;

provide(STRACE);

const place = realpathSync(suiteScratch('holdfast-log-change-'));

const traced = join(place, 'traced');
const moments = await momentsOf([process.execPath, WRITER, traced], traced, join(place, 'trace'));

const termOn = (files: Files): Promise<number | string> => termFound(files, join(place, 'found'));

describe('while LevelDB changes its log', () => {
  test('a process that ends after any operation on a file starts again, and knows what it said', {
    timeout: LIMIT_MS,
  }, async () => {
    const logs = new Set(moments.flatMap(({ files }) => logsIn(files)));
    expect(logs.size, 'logs in all').toBeGreaterThan(2);
    for (const [at, { files, said, changed }] of moments.entries()) {
      if (changed === 'LOG') continue; // LevelDB only notes there what it does
      const term = await termOn(files);
      expect(term, `after operation ${at}, on ${changed}`).toBeTypeOf('number');
      expect(term, `after operation ${at}, on ${changed}`).toBeGreaterThanOrEqual(said);
    }
  });

  test('a log that is lost or empty is refused, or held nothing that is needed', {
    timeout: LIMIT_MS,
  }, async () => {
    const idle = moments.filter(({ changed }) => changed === 'DURABLE');
    let refused = 0;
    for (const { files, said } of idle) {
      for (const log of logsIn(files)) {
        const without = new Map(files);
        without.delete(log);
        for (const damaged of [without, new Map(files).set(log, Buffer.alloc(0))]) {
          const term = await termOn(damaged);
          if (term === 'DATABASE_CORRUPT') refused += 1;
          else expect(term, `${log} of ${logsIn(files)}`).toBeGreaterThanOrEqual(said);
        }
      }
    }
    expect(refused).toBeGreaterThan(idle.length);
  });
});

function logsIn(files: Files): readonly string[] {
  return [...files.keys()].filter((name) => name.endsWith('.log'));
}
