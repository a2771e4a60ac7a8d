/**
 * `npm run bench -- volume`: how long clients wait for a group on its own disk, and for the same group on a volume.
 * Client, application and faults are those of `failover`. Each member of a volume needs its own kernel, so both
 * clusters run in the kernel laboratory, one after the other.
 */
import { parseArgs } from 'node:util';
import { VIRTUAL_MACHINE_TIMEOUTS } from '../src/cluster/timing.ts';
import type { Lab } from '../test/tools/lab/lab.ts';
import { VOLUME } from '../test/tools/lab/lab-config.ts';
import { openLab } from '../test/tools/lab/open-lab.ts';
import { Report } from '../test/tools/lab/scenario.ts';
import { powerCycled } from '../test/tools/lab/scripted/story.ts';
import { VolumeLab } from '../test/tools/lab/volume/volume-lab.ts';
import { Campaign } from './failover/campaign.ts';
import { FAULTS, type Fault } from './failover/faults.ts';
import { medians } from './failover/pieces.ts';
import { spread } from './quantile.ts';
import { timeoutOptions, timeoutsFrom } from './timeouts.ts';

const KNOWN = ['move', 'daemon-kill', 'power-loss'];
const { values } = parseArgs({
  options: {
    fault: { type: 'string', default: KNOWN.join() },
    runs: { type: 'string', default: '7' },
    ...timeoutOptions(VIRTUAL_MACHINE_TIMEOUTS),
    json: { type: 'boolean', default: false },
  },
});
const names = values.fault.split(',');
const runs = Number(values.runs);

const say = (line: string): void => void process.stderr.write(`${line}\n`);
const never = new AbortController().signal;
const application = { startMs: 20, prestart: false };
const usual = {
  ...application,
  timeouts: timeoutsFrom(values),
  slowMs: Infinity,
  end: never,
  now: never,
  say,
} as const;

async function onOwnDisk(lab: Lab): Promise<object> {
  return await measure(await Campaign.start({ ...usual, lab }), async () => {});
}

async function onVolume(lab: Lab): Promise<object> {
  const context = { lab, report: new Report(say), sabotage: undefined };
  let room: VolumeLab | undefined;
  const campaign = await Campaign.start({
    ...usual,
    lab,
    directory: `/srv/${VOLUME}`,
    form: async (options) => {
      room = await VolumeLab.start(context, { ...options, names: [VOLUME], groups: undefined });
      return room.all;
    },
  });
  return await measure(campaign, async () => await room?.mountedOn(lab.nodes));
}

async function measure(campaign: Campaign, settled: () => Promise<unknown>): Promise<object> {
  const results: Record<string, object> = {};
  try {
    for (const fault of names.flatMap((name) =>
      FAULTS.filter((candidate) => candidate.name === name),
    )) {
      const repair: Fault['repair'] = async (all, { id }) => {
        // A member without a daemon is expelled. Only a reboot lets it mount again at once.
        if (!fault.orderly) await powerCycled(all, id);
        await settled();
      };
      const { runs: seen, lost, failed } = await campaign.run({ ...fault, repair }, runs);
      if (failed !== null) throw new Error(`${fault.name}: ${failed}`);
      const outageMs = spread(seen.map((run) => run.outageMs));
      results[fault.name] = { outageMs, phasesMs: medians(seen), lost };
    }
    return results;
  } finally {
    campaign.stop();
  }
}

async function inFreshLab(run: (lab: Lab) => Promise<object>): Promise<object> {
  const lab = await openLab('kernel', { nodes: 3, luns: 1, say });
  return await run(lab).finally(() => lab.down());
}

if (!names.every((name) => KNOWN.includes(name)) || !Number.isSafeInteger(runs) || runs < 1) {
  say(
    `usage: npm run bench -- volume [--fault ${KNOWN.join()}] [--runs N] [--detection D] [--json]`,
  );
  process.exit(2);
}
const ownDisk = await inFreshLab(onOwnDisk);
console.log(
  JSON.stringify({ runs, ...usual.timeouts, ownDisk, volume: await inFreshLab(onVolume) }),
);
