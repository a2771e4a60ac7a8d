/** What stays of the text that a server quotes from a mistyped line. */
import { expect, it } from 'vitest';
import { withoutUnparsed } from '../../../src/resources/services/unparsed.ts';

it.each([
  [">>> 'masterauth=Hunter2'", ">>> 'masterauth ...'"],
  [`>>> 'requirpass 'Hunter 2''`, ">>> 'requirpass ...'"],
  [">>> 'hunter2'", ">>> '...'"],
  [
    "Error in user declaration 'Hunter2': Syntax error",
    "Error in user declaration '...': Syntax error",
  ],
  ["unknown option '--report_password: Hunter2'", "unknown option '--report_password ...'"],
  ["unknown option '--skip-grant-tabels'", "unknown option '--skip-grant-tabels'"],
  ["Can't open the log, and won't start", "Can't open the log, and won't start"],
])('%s', (complaint, told) => {
  expect(withoutUnparsed(complaint)).toBe(told);
});
