/** The last resort resets the machine, unless the nodes of a demonstration share it. */
import { writeFileSync } from 'node:fs';
import { afterEach, expect, it, vi } from 'vitest';
import { selfFence } from '../../../../src/daemon/lease/io/self-fence.ts';
import { exitAtOnce } from '../../../../src/linux/host/exit.ts';
import type { Logger } from '../../../../src/linux/logger/logger.ts';

vi.mock('../../../../src/linux/host/exit.ts', () => ({ exitAtOnce: vi.fn() }));
vi.mock('node:fs', () => ({ writeFileSync: vi.fn() }));
vi.mock('../../../../src/linux/host/kernel-log.ts', () => ({ tellKernel: vi.fn() }));

afterEach(() => {
  vi.unstubAllEnvs();
  vi.clearAllMocks();
});

it.each([
  [undefined, ['/proc/sysrq-trigger', 'b']],
  ['exit', undefined],
])('with HOLDFAST_SELF_FENCE=%s the last write is %j, and the daemon ends', async (mode, write) => {
  // Without the mock, this test would reset the machine.
  expect(vi.isMockFunction(writeFileSync)).toBe(true);
  vi.stubEnv('HOLDFAST_SELF_FENCE', mode);
  await selfFence('a test', { error: vi.fn(), flush: vi.fn() } as unknown as Logger);
  expect(vi.mocked(writeFileSync).mock.lastCall).toEqual(write);
  expect(exitAtOnce).toHaveBeenCalledWith(1);
});
