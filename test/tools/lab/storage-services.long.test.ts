/** Debian's NFS server, multipathd and LVM under a cluster, with negative controls. */
import { expect, it, onTestFinished } from 'vitest';
import { KernelLab } from './kernel/index.ts';
import { Report, type Scenario } from './scenario.ts';
import { ineligibleNodes } from './scenarios/ineligible-nodes.ts';
import { multipathd } from './scenarios/multipathd.ts';
import { nfsLocks } from './scenarios/nfs-locks.ts';

const LIMIT = { timeout: 900_000 };

async function failedChecks(scenario: Scenario, sabotage?: string): Promise<string> {
  const lab = new KernelLab();
  onTestFinished(() => lab.down());
  const options = { nodes: 3, luns: 1, ...scenario.lab };
  const report = new Report((line) => void process.stderr.write(`${line}\n`));
  await lab.up(options);
  const { checks } = await scenario.run({ lab, options, report, sabotage, runs: 1 });
  return checks.flatMap(({ ok, what }) => (ok ? [] : [what])).join('\n');
}

it.each([nfsLocks, multipathd, ineligibleNodes])('$name: $about', LIMIT, async (scenario) => {
  expect(await failedChecks(scenario)).toBe('');
});

it('an NFS server without its memory loses both locks (negative control)', LIMIT, async () => {
  expect(await failedChecks(nfsLocks, 'memory')).toMatch(/lock of v3.*lock of v4/s);
});

it('without the udev rule, a new path ends the ownership (negative control)', LIMIT, async () => {
  expect(await failedChecks(multipathd, 'rule')).toContain('in the same epoch');
});
