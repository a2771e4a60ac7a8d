/**
 * `npm run bench -- mirror`: what a mirrored disk costs. It compares a synced write with DRBD's, a failover with one
 * on a shared disk, and the stall at the standby's death with `detection`. Client, application and faults are those
 * of `failover`. Each cluster has two servers with guest kernels, and a network witness.
 */
import { parseArgs } from 'node:util';
import { VIRTUAL_MACHINE_TIMEOUTS } from '../../src/cluster/timing.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import {
  FailoverLab,
  type FailoverLabOptions,
  networkWitness,
} from '../../test/tools/lab/failover-lab.ts';
import type { Lab } from '../../test/tools/lab/lab.ts';
import { GROUP, ledgerGroup } from '../../test/tools/lab/lab-config.ts';
import { openLab } from '../../test/tools/lab/open-lab.ts';
import { applyCommand, holdfastCommand } from '../../test/tools/lab/program.ts';
import { mirror, mirrorOn } from '../../test/tools/lab/setups/mirror.ts';
import { FORMAT_LIMIT_MS } from '../../test/tools/lab/setups/setup.ts';
import { Campaign, TOY } from '../failover/campaign.ts';
import { type Fault, faultNamed } from '../failover/faults.ts';
import { medians } from '../failover/pieces.ts';
import { spread } from '../quantile.ts';
import { timeoutOptions, timeoutsFrom } from '../timeouts.ts';
import { compareWrites, DISK_MB, DRBD_NEEDS, ratio, type Writes } from './writes.ts';

const { values } = parseArgs({
  options: {
    runs: { type: 'string', default: '3' },
    ...timeoutOptions(VIRTUAL_MACHINE_TIMEOUTS),
    json: { type: 'boolean', default: false },
  },
});
const runs = Number(values.runs);
const timeouts = timeoutsFrom(values);

const say = (line: string): void => void process.stderr.write(`${line}\n`);

/** Both clusters get the same machines, so that only their storage differs. */
async function inFreshLab<T>(run: (lab: Lab) => Promise<T>): Promise<T> {
  const machines = mirror.machines(1, 'kernel');
  const needs = { ...machines.needs, ...DRBD_NEEDS };
  const lab = await openLab('kernel', { ...machines, needs, localDiskMb: DISK_MB, say });
  return await run(lab).finally(() => lab.down());
}

async function onSharedDisk(lab: Lab) {
  const witness = await networkWitness(lab);
  const campaign = await Campaign.start({ ...TOY, lab, timeouts, witness, say });
  return await measure(campaign, asLast(faultNamed('power-loss'))).finally(() => campaign.stop());
}

async function onMirror(lab: Lab) {
  const witness = await networkWitness(lab);
  let write: Writes | undefined;
  // The writes are compared before the campaign's client begins.
  const form = async (options: FailoverLabOptions) => {
    const all = await startMirror(options);
    write = await compareWrites(lab, lab.guest((await all.served()).id));
    say(`synced writes: ${JSON.stringify(write)}`);
    return all;
  };
  const campaign = await Campaign.start({ ...TOY, lab, timeouts, witness, say, form });
  try {
    return {
      write: assertDefined(write, 'the times of the writes'),
      powerLoss: await measure(campaign, withCopy(faultNamed('power-loss'))),
      standbyLoss: await measure(campaign, asLast(withCopy(faultNamed('standby-loss')))),
    };
  } finally {
    campaign.stop();
  }
}

async function startMirror(options: FailoverLabOptions): Promise<FailoverLab> {
  const { lab } = options;
  const variables = Object.entries(mirror.environment ?? {}).map((pair) => pair.join('='));
  const before = `env ${variables.join(' ')}`;
  const all = await FailoverLab.start({
    ...options,
    groups: [],
    afterBoot: mirror.afterBoot,
    before,
  });
  await all.whole();
  const group = ledgerGroup({ ...options, disk: { ...mirrorOn(lab, 0), name: 'lun' } });
  const first = lab.guest(1);
  await first.ok(await applyCommand(first, [group], '--no-wait'));
  await first.ok(await holdfastCommand(`mirror create ${GROUP}`), FORMAT_LIMIT_MS);
  await redundant(all);
  return all;
}

/** The next run begins only when both legs are current again. */
function withCopy(fault: Fault): Fault {
  return {
    ...fault,
    async repair(all, owner) {
      await fault.repair(all, owner);
      await redundant(all);
    },
  };
}

/** A boot takes long, and no run needs the node after the last one. */
function asLast(fault: Fault): Fault {
  let runsLeft = runs;
  return {
    ...fault,
    async repair(all, owner) {
      runsLeft -= 1;
      if (runsLeft > 0) await fault.repair(all, owner);
    },
  };
}

async function redundant(all: FailoverLab): Promise<void> {
  await all.waitForStatus(
    (await all.served()).id,
    ({ groups }) => groups[0]?.mirrors?.[0]?.state === 'redundant',
    'both legs are current',
  );
}

async function measure(campaign: Campaign, fault: Fault) {
  const { runs: seen, lost, failed } = await campaign.run(fault, runs);
  if (failed !== null) throw new Error(`${fault.name}: ${failed}`);
  return { outageMs: spread(seen.map((run) => run.outageMs)), phasesMs: medians(seen), lost };
}

if (!Number.isSafeInteger(runs) || runs < 1) {
  say('usage: npm run bench -- mirror [--runs N] [--detection D] [--lease D] [--json]');
  process.exit(2);
}
const { write, powerLoss, standbyLoss } = await inFreshLab(onMirror);
const sharedDisk = await inFreshLab(onSharedDisk);
const ratios = {
  write: write.fdatasync.ratio,
  failover: ratio(powerLoss.outageMs.p50, sharedDisk.outageMs.p50),
  standbyLoss: ratio(standbyLoss.outageMs.max, timeouts.detectionMs),
};
const failover = { mirror: powerLoss, sharedDisk };
console.log(JSON.stringify({ runs, ...timeouts, ratios, write, failover, standbyLoss }));
