/** Waits, their ends, and the bound. `differential.test.ts` covers the ranges. */
import { beforeEach, expect, it } from 'vitest';
import { lockOf } from '../../../src/cluster/file-locks/ranges.ts';
import { fileLocksSchema, LOCK_LIMIT } from '../../../src/cluster/file-locks/schema.ts';
import { withRequest } from '../../../src/cluster/file-locks/table.ts';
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

it('a full table refuses locks, waits and splits, but lets a lock go', () => {
  const held = Array.from({ length: LOCK_LIMIT }, (_, file) =>
    lockOf({ epoch: 1, number: 1, request: aRequest({ verb: 'try', file }, 0) }),
  );
  table.locks = { ...table.locks, held };
  expect(table.ask(2, { verb: 'try', file: LOCK_LIMIT })).toBe('ENOLCK');
  expect(table.ask(2, { verb: 'wait' })).toBe('ENOLCK');
  expect(table.ask(1, { verb: 'unlock', start: 1, end: 2 })).toBe('ENOLCK');
  expect(fileLocksSchema.safeParse(table.locks).success).toBe(true);
  expect(table.ask(1, { verb: 'unlock' })).toBe('ok');
  expect(table.ask(2, { verb: 'try' })).toBe('ok');
});
