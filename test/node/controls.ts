/** The parts of the negative controls that can run in a process with a mutant. */
import { groupNamed, INTERCONNECTS, MemoryCluster } from './memory-cluster.ts';
import { randomRun } from './random-run.ts';

/** A missing mechanism shows within this many seeds. */
const SEEDS = 12;

/** What the first failing random history broke. Empty if none failed. */
export async function firstHarm({ noFence = false } = {}): Promise<string> {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const { broken } = await randomRun({ seed, noFence });
    if (broken.length > 0) return broken.join('\n');
  }
  return '';
}

/** Cuts the owner off from both interconnects and waits for a violation. */
export async function isolateOwner() {
  // The monitors stay out of it: an owner that finds itself fenced falls silent even without a lease.
  const { resources, ...group } = groupNamed('g', ['node1']);
  const unseen = resources.map((resource) => ({ ...resource, monitorIntervalMs: 60_000 }));
  const cluster = new MemoryCluster({ nodes: 3, groups: [{ ...group, resources: unseen }] });
  cluster.start();
  const served = await cluster.clock.until(() => cluster.serving() !== null, 20_000);
  for (const over of INTERCONNECTS) cluster.cut('node1', over, true);
  await cluster.clock.until(() => cluster.stage.violations.length > 0, 20_000);
  cluster.end();
  return { served, crashes: cluster.crashes, violations: cluster.stage.violations };
}
