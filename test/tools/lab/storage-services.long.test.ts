/** Debian's NFS server, multipathd and LVM under a cluster, with negative controls. */
import { expect, it } from 'vitest';
import { failuresIn, play } from './play.ts';
import type { Scenario } from './scenario.ts';
import { ineligibleNodes } from './scenarios/ineligible-nodes.ts';
import { multipathd } from './scenarios/multipathd.ts';
import { nfsLocks } from './scenarios/nfs-locks.ts';

const LIMIT = { timeout: 900_000 };

async function failedChecks(scenario: Scenario, sabotage?: string): Promise<string> {
  return failuresIn(await play(scenario, { sabotage }));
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
