/** The negative controls of `shared-answers.test.ts`. */
import { expect, it, vi } from 'vitest';
import { callWithMutant } from '../../tools/mutants/call.ts';
import { modesAroundAWrite, readsOnALaggingNode, whoSeesThePassword } from './sharing.ts';

vi.setConfig({ testTimeout: 120_000 });

const FILE = 'test/operator/status/sharing.ts';

it('control: a client that joins an answer that is built misses the write before its request', async () => {
  const { modes } = await callWithMutant('joins-a-built-answer', FILE, modesAroundAWrite);
  expect(modes.at(-1)).toBe('online');
});

it('control: an answer that is built before its ReadIndex round is old, and is labelled current', async () => {
  const { current } = await callWithMutant('builds-before-read-index', FILE, readsOnALaggingNode);
  expect(current).toContainEqual({ stale: false, mode: 'online' });
});

it('control: with one set of bytes for all users, a reader sees a password', async () => {
  const { reader } = await callWithMutant('bytes-of-an-admin', FILE, whoSeesThePassword);
  expect(reader).toBe(true);
});
