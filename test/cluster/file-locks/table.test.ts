/** Waits, their ends, and the bounds. `differential.programs.test.ts` covers the ranges. */
import { beforeEach, describe, expect, it } from 'vitest';
import { fileLocksSchema, LOCK_LIMIT } from '../../../src/cluster/file-locks/schema.ts';
import { sessionOf, withExtraPass, withRequest } from '../../../src/cluster/file-locks/table.ts';
import { aRequest } from '../../volume/lock-kernel.ts';
import { ATable } from './a-table.ts';

let table: ATable;
beforeEach(() => {
  table = new ATable();
  table.ask(1, { verb: 'try', end: 10 });
});

it('the oldest waiter gets the lock, and readers get it together', () => {
  expect(table.ask(2, { verb: 'wait' })).toBe('');
  for (const epoch of [3, 4]) table.ask(epoch, { verb: 'wait', isExclusive: false });
  table.ask(1, { verb: 'unlock' });
  expect(table.holders).toEqual([2]);
  table.ask(2, { verb: 'close' });
  expect(table.holders).toEqual([3, 4]);
});

it('a grant that makes a lock shared frees an older waiter', () => {
  table.ask(2, { verb: 'try', start: 10, end: 20 });
  table.ask(3, { verb: 'wait', start: 10, end: 20, isExclusive: false });
  table.ask(2, { verb: 'wait', end: 20, isExclusive: false });
  table.ask(1, { verb: 'unlock', end: 10 });
  expect(table.holders).toEqual([2, 3]);
});

it.each([
  ['close', 'EINTR'],
  ['cancel', 'ok'],
] as const)('a %s ends only the wait of its owner', (verb, result) => {
  for (const epoch of [2, 3]) table.ask(epoch, { verb: 'wait' });
  expect(table.ask(2, { verb })).toBe(result);
  table.ask(1, { verb: 'unlock' });
  expect(table.holders).toEqual([3]);
});

it('a cancel that comes after the grant fails, and the lock stays', () => {
  table.ask(2, { verb: 'wait' });
  table.ask(1, { verb: 'unlock' });
  expect(table.ask(2, { verb: 'cancel' })).toBe('ok,ENOENT');
  expect(table.holders).toEqual([2]);
});

it('a late copy of a request changes nothing', () => {
  table.ask(1, { verb: 'unlock' });
  const request = aRequest({ verb: 'try' }, 1);
  expect(withRequest(table.locks, { epoch: 1, number: 1, request })).toBe(table.locks);
});

describe('the room of the table', () => {
  const reads = (at: number) =>
    ({
      verb: 'try',
      file: 100 + (at >> 6),
      start: 2 * at,
      end: 2 * at + 1,
      isExclusive: false,
    }) as const;
  beforeEach(() => void table.ask(1, { verb: 'close' }));

  it('one owner gets half, then no lock, wait or split, but it can let a lock go', () => {
    table.ask(1, { verb: 'try' });
    table.ask(2, { verb: 'try', file: 2 });
    expect(table.fill((at) => [1, reads(at)])).toBe(LOCK_LIMIT / 2 - 2);
    expect(table.ask(1, { verb: 'wait', file: 2 })).toBe('ENOLCK');
    expect(table.ask(1, { verb: 'unlock', start: 1, end: 2 })).toBe('ENOLCK');
    expect(table.ask(1, { verb: 'try', owner: 2, file: 3 })).toBe('ok');
    expect(table.ask(1, { verb: 'unlock' })).toBe('ok');
    expect(fileLocksSchema.safeParse(table.locks).success).toBe(true);
  });

  it('a user with many processes on all members leaves a quarter to other users', () => {
    const taken = table.fill((at) => [1 + (at % 3), { ...reads(at), owner: at, user: 1_000 }]);
    expect(taken).toBe((LOCK_LIMIT * 3) / 4);
    expect(table.ask(1, { verb: 'try', user: 1_001 })).toBe('ok');
  });

  it('many users of one member leave an eighth to other members', () => {
    expect(table.fill((at) => [1, { ...reads(at), owner: at, user: at }])).toBe(
      (LOCK_LIMIT * 7) / 8,
    );
    expect(table.ask(2, { verb: 'try' })).toBe('ok');
  });
});

describe('more waiters than one entry may examine', () => {
  const READERS = 400;
  const waitAll = (epoch: number, file: number) => {
    for (let owner = 1; owner <= READERS; owner += 1)
      table.ask(epoch, { verb: 'wait', owner, file, isExclusive: false });
  };
  const granted = (epoch: number) =>
    sessionOf(table.locks, epoch).grants.map(({ request }) => request.pid);
  beforeEach(() => {
    waitAll(2, 1);
    table.ask(1, { verb: 'unlock' });
  });

  it('get their locks in order, over several entries', () => {
    expect(granted(2).length).toBeLessThan(READERS);
    expect(table.finish()).toBeGreaterThan(1);
    expect(granted(2)).toEqual(Array.from({ length: READERS }, (_, at) => at + 1));
  });

  it('get one pass for all the members that ask for it', () => {
    const once = withExtraPass(table.locks, 0);
    expect(once).not.toBe(table.locks);
    expect(withExtraPass(once, 0)).toBe(once);
  });

  it.each([
    ['close', 'EINTR'],
    ['cancel', 'ok'],
  ] as const)('can still end with a %s', (verb, result) => {
    expect(table.ask(2, { verb, owner: READERS, isExclusive: false }).split(',').at(-1)).toBe(
      result,
    );
    table.finish();
    expect(table.holders).toHaveLength(READERS - 1);
  });

  it('take turns with the waiters of another file', () => {
    table.ask(1, { verb: 'try', file: 2 });
    waitAll(3, 2);
    table.ask(1, { verb: 'unlock', file: 2 });
    const before = [granted(2).length, granted(3).length];
    table.locks = withExtraPass(withExtraPass(table.locks, 0), 1);
    expect([2, 3].map((epoch, at) => granted(epoch).length > (before[at] ?? 0))).toEqual([
      true,
      true,
    ]);
  });
});
