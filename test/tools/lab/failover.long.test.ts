/** The faults of a campaign that `failover.machines.test.ts` leaves out. */
import { expect, it, onTestFinished } from 'vitest';
import { LUNS } from './campaign/takeovers.ts';
import { FailoverLab } from './failover-lab.ts';
import { openLab } from './open-lab.ts';
import { Report } from './scenario.ts';
import { verdict } from './scenarios/story.ts';
import { campaign } from './scenarios/takeovers.ts';

it('two attackers and a lost SAN cost no record, and no write is late', async () => {
  const say = (line: string): void => void process.stderr.write(`${line}\n`);
  const lab = await openLab('kernel', { nodes: 3, luns: LUNS, say });
  onTestFinished(() => lab.down());
  const all = await FailoverLab.start({ lab, say, filesystem: 'xfs', stamps: true });
  const report = new Report(say);
  const faults = ['two-attackers', 'san-cut'];
  await campaign(all, report, { runs: faults.length, faults });
  const { checks } = await verdict(all, report);
  expect(checks.filter(({ ok }) => !ok)).toEqual([]);
});
