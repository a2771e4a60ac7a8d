/** What stays of the text that a server quotes from a mistyped line. */
import { expect, it } from 'vitest';
import { hideValues } from '../../src/lib/secrets.ts';

it.each([
  [">>> 'masterauth=Hunter2'", ">>> 'masterauth ...'"],
  [">>> 'requirpass 'Hunter 2''", ">>> 'requirpass ...'"],
  [">>> 'correct-horse'", ">>> '...'"],
  [
    "Error in user declaration 'my_s3cret': Syntax error",
    "Error in user declaration '...': Syntax error",
  ],
  [
    "[ERROR] unknown variable 'report_pasword=Hunter2'",
    "[ERROR] unknown variable 'report_pasword ...'",
  ],
  [
    "unknown variable 'report_pasword=Hunter2\nAborting",
    "unknown variable 'report_pasword ...'\nAborting",
  ],
  ["unknown option '--report_password: Hunter2'", "unknown option '--report_password ...'"],
  ["unknown option '--skip-grant-tabels'", "unknown option '--skip-grant-tabels'"],
  ['line 9, near token "hunter"', 'line 9, near token "..."'],
  ["Can't open the log, and won't start", "Can't open the log, and won't start"],
])('%s', (complaint, told) => {
  expect(hideValues(complaint, {})).toBe(told);
});
