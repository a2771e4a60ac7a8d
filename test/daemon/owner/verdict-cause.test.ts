/** What a standby tells about the cause of its verdict. */
import { expect, it } from 'vitest';
import { causeOf } from '../../../src/daemon/owner/verdict-cause.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import { failed, noProgram, outcomeOfError } from '../../../src/resources/outcome.ts';

it("has the facts of an error without the code's general meaning, or the name of what is missing", () => {
  const error = new HoldfastError('SECRET_FILE_EXPOSED', { path: '/etc/shop.env', mode: '0644' });
  expect(causeOf(outcomeOfError(error))).toBe('path=/etc/shop.env, mode=0644');
  expect(causeOf(noProgram('smbd'))).toBe('smbd');
});

it('is one line that fits a heartbeat, and keeps its end', () => {
  const cause = causeOf(failed('OCF_FAILED', `gr\u00fc\u00dfe\n\x1b${'x'.repeat(900)} in line 7`));
  expect(cause).toMatch(/^gr\u00fc\u00dfe x+ \[\.\.\.\] x+ in line 7$/);
  expect(cause.length).toBeLessThanOrEqual(255);
});
