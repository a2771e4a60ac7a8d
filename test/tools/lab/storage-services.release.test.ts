/** Debian's NFS server and LVM under a cluster, with negative controls. */
import { expect, it } from 'vitest';
import { failuresIn, play } from './play.ts';
import type { Scenario } from './scenario.ts';
import { ineligibleNodes } from './scripted/ineligible-nodes.ts';
import { nfsLocks } from './scripted/nfs-locks.ts';

const LIMIT = { timeout: 900_000 };

async function failedChecks(scenario: Scenario, sabotage?: string): Promise<string> {
  return failuresIn(await play(scenario, { sabotage }));
}

it.each([nfsLocks, ineligibleNodes])('$name: $about', LIMIT, async (scenario) => {
  expect(await failedChecks(scenario)).toBe('');
});

it('an NFS server without its memory loses both locks (negative control)', LIMIT, async () => {
  expect(await failedChecks(nfsLocks, 'memory')).toMatch(/lock of v3.*lock of v4/s);
});
