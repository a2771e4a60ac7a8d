/**
 * `npm run bench -- peers`: how long clients wait when the owner of an address loses its power, with
 * Holdfast, with Pacemaker and Corosync, and with keepalived: in one run, in the same namespaces, with the
 * same client and the same small application. `disk` is Pacemaker with what Holdfast does: the disk is taken
 * away with `fence_scsi`, and the file system mounted. The others have no disk to take over; `fenced` is
 * Pacemaker with a power switch that answers at once.
 *
 * The tunings for PostgreSQL have a loaded database in place of the small application: see `postgresql.ts`.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { DEFAULT_TIMEOUTS } from '../../src/cluster/timing.ts';
import { until } from '../../test/tools/lab/kernel/index.ts';
import type { Lab } from '../../test/tools/lab/lab.ts';
import { FLOATING_IP, LEDGER_PORT } from '../../test/tools/lab/lab-config.ts';
import { isLabKind, openLab } from '../../test/tools/lab/open-lab.ts';
import { provide } from '../../test/tools/sandbox/packages.ts';
import { LOAD_OPTIONS, loadFrom } from '../clients/options.ts';
import type { Run } from '../clients/summary.ts';
import { longestSilenceMs } from '../failover/answers.ts';
import { Campaign } from '../failover/campaign.ts';
import { faultNamed } from '../failover/faults.ts';
import { Prober } from '../failover/prober.ts';
import { spread } from '../quantile.ts';
import { keepResults } from '../results.ts';
import { loadedPowerLoss, maxWalSizeOf, TUNINGS, type Tuning } from './postgresql.ts';
import { runScript } from './scripts.ts';

const PROGRAMS = {
  keepalived: 'keepalived',
  pacemakerd: 'pacemaker corosync resource-agents',
  crm_mon: 'pacemaker-cli-utils',
  fence_scsi: 'fence-agents sg3-utils',
};
const PATRONI = { patroni: 'patroni python3-etcd', etcd: 'etcd-server' };
/** `tuned`: as far as documentation allows (Corosync's times, VRRP's interval). */
const PEERS = {
  holdfast: ['default', ...TUNINGS],
  keepalived: ['default', 'tuned'],
  pacemaker: ['default', 'tuned', 'fenced', 'disk', 'disk-tuned', ...TUNINGS],
  patroni: TUNINGS,
} as const;
const failover = join(import.meta.dirname, '../failover');

const { values } = parseArgs({
  options: {
    runs: { type: 'string', default: '5' },
    peer: { type: 'string' },
    tuning: { type: 'string' },
    ...LOAD_OPTIONS,
    lab: { type: 'string', default: 'native' },
    json: { type: 'boolean', default: false },
  },
});
const kind = values.lab;
if (!isLabKind(kind)) throw new RangeError('--lab native or kernel');
const laboratory = kind;
const pgbench = loadFrom(values);
const say = (line: string): void => void process.stderr.write(`${line}\n`);

function loadAverage(): string {
  return readFileSync('/proc/loadavg', 'utf8').trim();
}

async function startOn(lab: Lab, id: number, peer: string, tuning: string): Promise<void> {
  await runScript(lab.guest(id), 'node.sh', `${peer} ${tuning} ${id}`);
}

async function measure(peer: string, tuning: string, runs: number): Promise<object> {
  const lab = await openLab(laboratory, { nodes: 3, luns: 1, say });
  try {
    const program = join(lab.directory, 'prober');
    execFileSync('gcc', ['-O2', '-o', program, join(failover, 'prober.c')]);
    for (const { share } of lab.nodes) {
      const answerer = join(share, 'answerer');
      execFileSync('gcc', ['-O2', '-static', '-o', answerer, join(failover, 'answerer.c')]);
    }
    // With the small journal that Holdfast has as well.
    const format = 'mkfs.ext4 -q -F -J size=4 /dev/lab/lun0 && blockdev --flushbufs /dev/lab/lun0';
    if (tuning.startsWith('disk')) await lab.guest(1).ok(format);
    await Promise.all(lab.nodes.map(({ id }) => startOn(lab, id, peer, tuning)));
    if (peer === 'pacemaker') await runScript(lab.guest(1), 'resources.sh', tuning);
    const prober = new Prober(lab, program, FLOATING_IP, LEDGER_PORT);
    const before = loadAverage();
    const outages: number[] = [];
    for (let i = 1; i <= runs; i += 1) {
      await prober.waitFor(() => true, 400, `${peer} serves`, 180_000);
      prober.forget();
      const owner = Number(prober.answers.at(-1)?.node.replace('node', ''));
      await lab.guest(owner).powerOff();
      await prober.waitFor((a) => a.node !== `node${owner}`, 200, 'another serves', 180_000);
      outages.push(longestSilenceMs(prober.answers));
      say(`${peer} ${tuning} ${i}/${runs}: ${outages.at(-1)?.toFixed(0)} ms`);
      await lab.boot(owner);
      await startOn(lab, owner, peer, tuning);
      if (peer === 'pacemaker') await whole(lab, owner);
    }
    const load = { before, after: loadAverage() };
    return { peer, tuning, fault: 'power-loss', runs, outageMs: spread(outages), outages, load };
  } finally {
    await lab.down();
  }
}

async function whole(lab: Lab, id: number): Promise<void> {
  const online = `crm_mon -1 2>/dev/null | grep -q 'Online: . node1 node2 node3'`;
  await until(async () => (await lab.guest(id).exec(online)).status === 0, {
    what: 'the node that came back is online',
    limitMs: 120_000,
    intervalMs: 500,
  });
}

/** With everything that it does: the disk is fenced and mounted as well. */
async function holdfast(runs: number): Promise<object> {
  const never = new AbortController().signal;
  const lab = await openLab(laboratory, { nodes: 3, luns: 1, say });
  try {
    const load = { before: loadAverage(), after: '' };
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
    const fault = faultNamed('power-loss');
    const seen = await campaign.run(fault, runs).finally(() => campaign.stop());
    const outages = seen.runs.map(({ outageMs }) => outageMs);
    load.after = loadAverage();
    const what = { peer: 'holdfast', tuning: 'default', fault: fault.name, runs: outages.length };
    return { ...what, outageMs: spread(outages), outages, load };
  } finally {
    await lab.down();
  }
}

async function postgresql(peer: string, tuning: Tuning, runs: number): Promise<object> {
  if (peer === 'patroni') provide(PATRONI, say);
  const before = loadAverage();
  const seen: Run[] = [];
  while (seen.length < runs) {
    seen.push(await loadedPowerLoss(peer, tuning, pgbench, say));
    say(`${peer} ${tuning} ${seen.length}/${runs}: ${seen.at(-1)?.outageMs} ms`);
  }
  const outages = seen.map(({ outageMs }) => outageMs);
  return {
    peer,
    tuning,
    maxWalSize: maxWalSizeOf(tuning),
    fault: 'power-loss',
    runs,
    outageMs: spread(outages),
    outages,
    lost: seen.map(({ lost }) => lost),
    transactionsPerSecond: seen.map(({ transactionsPerSecond }) => transactionsPerSecond),
    pgbench,
    load: { before, after: loadAverage() },
  };
}

/**
 * Timeouts that are too short for a laboratory form no cluster there: said in the table, and the next one is measured.
 */
async function entry(peer: string, tuning: string, runs: number): Promise<object> {
  try {
    const ofDatabase = TUNINGS.find((known) => known === tuning);
    if (ofDatabase !== undefined) return await postgresql(peer, ofDatabase, runs);
    return await (peer === 'holdfast' ? holdfast(runs) : measure(peer, tuning, runs));
  } catch (error) {
    const [failed = ''] = String(error).split('\n');
    say(`${peer} ${tuning}: ${failed}`);
    return { peer, tuning, failed };
  }
}

provide(PROGRAMS, say);
const table: object[] = [];
for (const [peer, tunings] of Object.entries(PEERS)) {
  if (values.peer !== undefined && !values.peer.split(',').includes(peer)) continue;
  for (const tuning of tunings) {
    if (tuning.startsWith('postgresql') && laboratory !== 'native') continue;
    if (values.tuning !== undefined && !values.tuning.split(',').includes(tuning)) continue;
    table.push(await entry(peer, tuning, Number(values.runs)));
  }
}
keepResults(`peers-${laboratory}`, table, ['peer', 'tuning']);
for (const line of table) say(JSON.stringify(line));
console.log(JSON.stringify({ lab: laboratory, fault: 'power-loss', peers: table }));
