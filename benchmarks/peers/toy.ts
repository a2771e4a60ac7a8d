/**
 * A power loss of the owner of an address, with the small application and the client of `bench failover`.
 *
 * The tuning `disk` is Pacemaker with what Holdfast does: the disk is taken away with `fence_scsi`, and the file system
 * is mounted. The others have no disk to take over; `fenced` is Pacemaker with a power switch that answers at once.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { DEFAULT_TIMEOUTS } from '../../src/cluster/timing.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import type { Lab } from '../../test/tools/lab/lab.ts';
import { FLOATING_IP, LEDGER_PORT } from '../../test/tools/lab/lab-config.ts';
import { longestSilenceMs } from '../failover/answers.ts';
import { Campaign } from '../failover/campaign.ts';
import { faultNamed } from '../failover/faults.ts';
import { Prober } from '../failover/prober.ts';
import { runScript } from './scripts.ts';
import type { Measurement, RowName } from './summary.ts';

const SOURCES = join(import.meta.dirname, '../failover');
const SERVE_LIMIT_MS = 180_000;

/** With everything that Holdfast does: the disk is fenced and mounted as well. */
export async function toyUnderHoldfast(
  lab: Lab,
  say: (line: string) => void,
): Promise<Measurement> {
  const never = new AbortController().signal;
  const campaign = await Campaign.start({
    lab,
    say,
    timeouts: DEFAULT_TIMEOUTS,
    startMs: 20,
    prestart: false,
    slowMs: Infinity,
    end: never,
    now: never,
  });
  const { runs } = await campaign.run(faultNamed('power-loss'), 1).finally(() => campaign.stop());
  return { outageMs: assertDefined(runs[0], 'a run').outageMs };
}

export async function toyUnderPeer(lab: Lab, { peer, tuning }: RowName): Promise<Measurement> {
  const program = join(lab.directory, 'prober');
  execFileSync('gcc', ['-O2', '-o', program, join(SOURCES, 'prober.c')]);
  for (const { share } of lab.nodes) {
    const answerer = join(share, 'answerer');
    execFileSync('gcc', ['-O2', '-static', '-o', answerer, join(SOURCES, 'answerer.c')]);
  }
  // With the small journal that Holdfast has as well.
  const format = 'mkfs.ext4 -q -F -J size=4 /dev/lab/lun0 && blockdev --flushbufs /dev/lab/lun0';
  if (tuning.startsWith('disk')) await lab.guest(1).ok(format);
  await Promise.all(
    lab.nodes.map((node) => runScript(node, 'node.sh', `${peer} ${tuning} ${node.id}`)),
  );
  if (peer === 'pacemaker') await runScript(lab.guest(1), 'resources.sh', tuning);
  const prober = new Prober(lab, program, FLOATING_IP, LEDGER_PORT);
  await prober.waitFor(() => true, 400, `${peer} serves`, SERVE_LIMIT_MS);
  prober.forget();
  const owner = assertDefined(prober.answers.at(-1), 'an answer').node;
  await lab.guest(Number(owner.replace('node', ''))).powerOff();
  await prober.waitFor(({ node }) => node !== owner, 200, 'another serves', SERVE_LIMIT_MS);
  return { outageMs: longestSilenceMs(prober.answers) };
}
