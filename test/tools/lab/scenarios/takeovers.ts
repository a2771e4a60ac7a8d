/**
 * Takeovers under a writing owner, many in a row on one cluster: no write of an older epoch lands after
 * the newer owner's takeover returned, no acknowledged record is lost, no disk has two writers, and
 * two disks of one group have one owner.
 */
import { withOperator } from '../campaign/allow-start.ts';
import { FAULTS } from '../campaign/faults.ts';
import { Landings } from '../campaign/landings.ts';
import { LUNS, Takeovers, type Tally } from '../campaign/takeovers.ts';
import type { FailoverLab } from '../failover-lab.ts';
import type { Report, Scenario } from '../scenario.ts';
import { startOrReport, verdict } from './story.ts';

type CampaignOptions = {
  readonly runs: number;
  readonly faults: readonly string[];
  readonly endAfterMs?: number;
  readonly isNvme?: boolean;
};

/** As many rounds as asked for or as there is time for, of these faults in turn, each as often. */
export async function campaign(
  all: FailoverLab,
  report: Report,
  { runs, faults, endAfterMs = Infinity, isNvme }: CampaignOptions,
): Promise<Tally> {
  const landings = new Landings(all.lab, LUNS);
  landings.start();
  const takeovers = new Takeovers(all, landings, report);
  const { tally } = takeovers;
  const allowed = () => {
    tally.allowedStarts += 1;
    report.say('   no node can rule out a late write, so the operator allows one start');
  };
  let begun = 0;
  /** Of one sequence of all faults: none is begun that would not end in time. */
  let longestMs = 0;
  let lastMs = 0;
  try {
    for (let run = 0; run < runs; run += 1) {
      if (run % faults.length === 0) {
        const now = performance.now();
        if (run > 0) longestMs = Math.max(longestMs, now - lastMs);
        if (now + longestMs > endAfterMs) break;
        lastMs = now;
      }
      begun += 1;
      const name = faults[run % faults.length] ?? '';
      const inflict = FAULTS.get(name);
      if (inflict === undefined) throw new RangeError(`there is no fault ${name}`);
      const mayNeedOperator = isNvme && name === 'two-attackers';
      await takeovers.round(name, mayNeedOperator ? withOperator(inflict, allowed) : inflict);
      // Further rounds would bury the damage. A wrong holder alone has done none yet.
      if (tally.lateWrites + tally.doubleMounts > 0) break;
    }
  } catch (error) {
    report.check('every round came to its end', false, String(error).slice(0, 6000));
  } finally {
    await landings.stop();
  }
  report.check('every fault was answered by a takeover', tally.runs === begun, `${tally.runs}`);
  for (const counter of ['lateWrites', 'doubleMounts', 'splitOwnership'] as const) {
    report.check(`${counter}: 0`, tally[counter] === 0, `${tally[counter]}`);
  }
  report.measure('servedMedianMs', median(tally.servedMs));
  report.measure('servedWorstMs', Math.max(...tally.servedMs));
  report.measure('roundMedianMs', median(tally.roundMs));
  report.measure('unasked', tally.unasked);
  return tally;
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;
}

export const takeovers: Scenario = {
  name: 'takeovers',
  about: 'N takeovers in a row under a writing owner, on two disks',
  lab: { nodes: 3, luns: LUNS },
  sabotages: ['fence', 'fsync'],
  faults: [...FAULTS.keys()],
  repeatsItself: true,
  run: async (context) => {
    const { report } = context;
    const all = await startOrReport(context, { stamps: true });
    const chosen = context.fault === undefined ? [...FAULTS.keys()] : [context.fault];
    const tally = await campaign(all, report, {
      runs: context.runs,
      faults: chosen,
      endAfterMs: context.endAfterMs ?? Infinity,
      isNvme: context.options.transport === 'nvme',
    });
    const done = await verdict(all, report);
    const { servedMs: _, roundMs: __, ...counts } = tally;
    const lost = report.measures['lost'] ?? Number.NaN;
    return {
      ...done,
      summary: { ...counts, lost },
    };
  },
};
