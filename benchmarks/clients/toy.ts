/** The yardstick: the application of `bench failover`, which starts in 20 ms, with its client that never waits. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Machine } from '../../test/tools/lab/lab.ts';
import { holdOpenFiles } from '../../test/tools/lab/open-files.ts';
import { openLab } from '../../test/tools/lab/open-lab.ts';
import { Campaign, TOY } from '../failover/campaign.ts';
import { type Fault, faultNamed } from '../failover/faults.ts';
import type { ToyRuns } from './summary.ts';

const OPEN_FILES = 50_000;
/** A standby has checked its disk three times by then, so it is in its steady state. */
const STEADY_AFTER_MS = 6_000;

const powerLoss = faultNamed('power-loss');
const besideOpenFiles: Fault = {
  ...powerLoss,
  name: 'open-files',
  async repair(all, owner) {
    await powerLoss.repair(all, owner);
    await all.cluster.settled();
    await openFilesOn([all.lab.guest(owner.id)]);
  },
};

async function openFilesOn(nodes: readonly Machine[]): Promise<void> {
  for (const node of nodes) await holdOpenFiles(node, OPEN_FILES);
  await pause(STEADY_AFTER_MS);
}

export async function measureToy(runs: number, say: (line: string) => void): Promise<ToyRuns> {
  const lab = await openLab('native', { nodes: 3, luns: 1, say });
  const outagesMs: Record<string, readonly number[]> = {};
  let campaign: Campaign | undefined;
  try {
    campaign = await Campaign.start({ ...TOY, lab, say: (line) => say(`toy: ${line}`) });
    for (const fault of [powerLoss, faultNamed('move'), besideOpenFiles]) {
      if (fault === besideOpenFiles) await openFilesOn(lab.nodes);
      const seen = await campaign.run(fault, runs);
      outagesMs[fault.name] = seen.runs.map(({ outageMs }) => outageMs);
      const failed = seen.failed ?? (seen.lost > 0 ? `${seen.lost} writes are lost` : null);
      if (failed !== null) return { outagesMs, failed };
    }
    return { outagesMs, failed: null };
  } catch (error) {
    say(`toy: ${error}`);
    return { outagesMs, failed: String(error).split('\n')[0] ?? '' };
  } finally {
    campaign?.stop();
    await lab.down();
  }
}
