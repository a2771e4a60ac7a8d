/** Clients share the work for an answer, but get neither an old answer nor that of a user with more rights. */
import { expect, it } from 'vitest';
import { bytesOf } from '../../../src/operator/server/disclosure.ts';
import { SharedAnswers } from '../../../src/operator/status/shared-answers.ts';
import { modesAroundAWrite, readsOnALaggingNode, whoSeesThePassword } from './sharing.ts';

it('a client that asks while others get their answer gets a new one', async () => {
  expect(await modesAroundAWrite()).toEqual({
    modes: ['online', 'online', 'online', 'maintenance'],
    built: 2,
  });
});

it('a current read on a node that lags sees the write before it', async () => {
  const current = Array(2).fill({ stale: false, mode: 'maintenance' });
  expect(await readsOnALaggingNode()).toEqual({ own: 'online', current });
});

it('an admin and a reader who share an answer get bytes of their own', async () => {
  expect(await whoSeesThePassword()).toEqual({ admin: true, reader: false });
});

it('clients with the same rights share the bytes of an answer', () => {
  const answer = { data: 1 };
  expect(bytesOf(answer, 'read-only')).toBe(bytesOf(answer, 'read-only'));
});

it('clients with different questions share nothing', async () => {
  const shared = new SharedAnswers();
  const answers = [shared.get('a', () => 1), shared.get('b', () => 2), shared.get('a', () => 3)];
  expect(await Promise.all(answers)).toEqual([1, 2, 1]);
});

it('an answer that cannot be built fails only the client that has tried', async () => {
  const shared = new SharedAnswers();
  const failed = shared.get('a', () => JSON.parse('{'));
  const next = shared.get('a', () => 1);
  await expect(failed).rejects.toThrow(SyntaxError);
  expect(await next).toBe(1);
});
