/** A call whose caller gives up while the call waits for a thread never reaches the kernel. */
import { expect, it, vi } from 'vitest';
import { SgDevice } from '../../src/linux/disk/sg-io.ts';
import { launch } from '../../src/linux/process/launch.ts';
import * as pool from '../../src/linux/thread-pool.ts';

vi.mock('../../src/linux/thread-pool.ts', { spy: true });

/** Fills the share of the storage, and aborts the work when it waits for that share. */
async function abortedInLine<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const disk = Promise.withResolvers<void>();
  for (let thread = 0; thread < pool.SHARES.storage; thread += 1) {
    void pool.inShare('storage', () => disk.promise);
  }
  const asked = vi.mocked(pool.inShare).mockClear();
  const over = new AbortController();
  const working = work(over.signal);
  await expect.poll(() => asked.mock.calls.some(([share]) => share === 'storage')).toBe(true);
  over.abort(new Error('given up'));
  disk.resolve();
  return await working;
}

it('a command is not sent', async () => {
  // The kernel would refuse the command, and that is no timeout.
  const device = new SgDevice('/dev/null');
  const command = { cdb: [0, 0, 0, 0, 0, 0], out: null, inLength: 0 };
  const result = await abortedInLine((signal) => device.execute(command, signal));
  await device.close();
  expect(result).toMatchObject({ kind: 'transport', timedOut: true });
});

it('a program is not started', async () => {
  const program = { argv: ['/bin/true'], environment: {}, directory: '/' };
  const started = abortedInLine((signal) =>
    launch({ ...program, input: 'nothing', output: 'pipes', signal }),
  );
  await expect(started).rejects.toThrow('given up');
});
