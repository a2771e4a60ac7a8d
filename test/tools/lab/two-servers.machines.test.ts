/** The scenario `two-servers`, with each of its faults once. */
import { expect, it, onTestFinished } from 'vitest';
import { openLab } from './open-lab.ts';
import { Report } from './scenario.ts';
import { twoServers } from './scenarios/two-servers.ts';

it('two servers and a disk witness lose nothing, and never both serve', async () => {
  const options = { nodes: 2, luns: 2 };
  const lab = await openLab('kernel', options);
  onTestFinished(() => lab.down());
  const report = new Report((line) => void process.stderr.write(`${line}\n`));
  const { checks, summary } = await twoServers.run({
    lab,
    options,
    report,
    sabotage: undefined,
    runs: 5,
  });
  expect(checks.filter(({ ok }) => !ok)).toEqual([]);
  expect(summary).toMatchObject({ rounds: 5, lost: 0, twoServed: 0, stuck: 0 });
});
