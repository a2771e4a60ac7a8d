/** Calls into C libraries. */
import { expect, it } from 'vitest';
import { binder, callInThreadPool, nativeModule } from '../../src/linux/native.ts';

// With too little stack, this test kills its process. libnftables 1.1 did that to daemons on Debian 13.
it('a call in the thread pool may use several hundred KiB of stack', async () => {
  const call = binder(nativeModule().load('libc.so.6'));
  const regcomp = call('int regcomp(void *compiled, str pattern, int flags)');
  const regfree = call('void regfree(void *compiled)');
  const REG_EXTENDED = 1;
  // The parser calls itself for each parenthesis.
  const pattern = `${'('.repeat(1_000)}a${')'.repeat(1_000)}`;
  const compiled = Buffer.alloc(256);
  expect(await callInThreadPool('network', regcomp, compiled, pattern, REG_EXTENDED)).toBe(0);
  regfree(compiled);
});
