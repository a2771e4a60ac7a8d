import { expect, it, vi } from 'vitest';
import { OK, type Outcome } from '../../../src/resources/agent.ts';
import { failed } from '../../../src/resources/outcome.ts';
import { Audits } from '../../../src/resources/services/audits.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';

const LOCAL = failed('SERVICE_DATA_LOCAL', 'a tablespace');

/** Each check takes `takesMs`, and each monitor waits for a second. */
function slowAudits(takesMs: number) {
  const clock = new VirtualClock();
  const audits = new Audits(clock);
  const check = vi.fn((signal: AbortSignal) => clock.after(takesMs, signal).then(() => LOCAL));
  const monitor = async (): Promise<Outcome | undefined> => {
    let finding: Outcome | undefined;
    void audits.finding('db', check, { timeoutMs: 1_000 }).then((found) => (finding = found));
    await clock.until(() => finding !== undefined, 2_000);
    return finding;
  };
  return { audits, check, monitor };
}

it('a check that outlasts its monitor counts later, and while the next one runs', async () => {
  const { check, monitor } = slowAudits(1_500);
  expect([await monitor(), await monitor(), await monitor()]).toEqual([OK, LOCAL, LOCAL]);
  expect(check).toHaveBeenCalledTimes(2);
});

it('a check that never ends is reported', async () => {
  const { monitor } = slowAudits(1e9);
  for (let second = 1; second < 300; second++) expect(await monitor()).toBe(OK);
  await monitor();
  expect(await monitor()).toMatchObject({ detail: expect.stringContaining('takes too long') });
});

it('the end of a service aborts its check, and a new start has no finding', async () => {
  const { audits, check, monitor } = slowAudits(1_500);
  for (let count = 0; count < 3; count++) await monitor();
  audits.end('db');
  expect(check.mock.lastCall?.[0].aborted).toBe(true);
  expect(await monitor()).toBe(OK);
});
