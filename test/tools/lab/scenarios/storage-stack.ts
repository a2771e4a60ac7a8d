/**
 * PostgreSQL on a storage stack, through power loss, freeze and move. One volume group spans two LUNs. The data lie
 * on XFS, and the log on ext4 inside LUKS. The server has its own mount namespace, with the log as a bind mount.
 *
 * The owner also writes stamps to one more volume on each LUN. The host sees in the images when each stamp arrives.
 */
import { randomBytes } from 'node:crypto';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { messageOf } from '../../../../src/lib/error.ts';
import {
  AS_POSTGRES,
  checkBooks,
  Database,
  makeDatabase,
  missingOf,
  POSTGRES,
  type Receipt,
  receiptsIn,
} from '../../../resources/support/database.ts';
import { POSTGRESQL } from '../../sandbox/needs.ts';
import { type Fault, freeze, powerLoss } from '../campaign/faults.ts';
import { Landings } from '../campaign/landings.ts';
import { AREA_MB, SECTOR_BYTES } from '../campaign/stamp.ts';
import { LUNS, Takeovers } from '../campaign/takeovers.ts';
import { daemonFiles } from '../daemon-command.ts';
import { FailoverLab } from '../failover-lab.ts';
import { until } from '../kernel/index.ts';
import type { Lab } from '../lab.ts';
import { FLOATING_IP, FLOATING_MAC, GROUP, stamper } from '../lab-config.ts';
import { bundledProgram } from '../program.ts';
import type { Report, Scenario, ScenarioReport } from '../scenario.ts';

const KEY = `${daemonFiles.state}/log.key`;
const DATA = '/srv/data/pg';
/** More than half of a LUN, so that LVM puts the two volumes on different LUNs. */
const VOLUME_MB = 600;
/** Without udev, a guest loads the modules by hand, and LVM makes the device nodes. */
const WITHOUT_UDEV = 'modprobe -a dm-mod dm-crypt xts ecb; export DM_DISABLE_UDEV=1';
const RECEIPTS_PER_ROUND = 100;
const PATIENCE_MS = 300_000;

const move: Fault = async ({ lab }, owner) => {
  await lab
    .guest(owner.id)
    .ok(`node ${await bundledProgram()} move --no-wait ${GROUP}`, PATIENCE_MS);
  return { silent: [], after: owner.epoch, restore: async () => {} };
};
const FAULTS = Object.entries({ freeze, 'power-loss': powerLoss, move });

export const storageStack: Scenario = {
  name: 'storage-stack',
  about: 'PostgreSQL on LVM, LUKS and a bind mount over two LUNs survives takeovers',
  lab: {
    nodes: 3,
    luns: LUNS,
    lunSizeMb: 1024,
    needs: { ...POSTGRESQL, lvm: 'lvm2', cryptsetup: 'cryptsetup-bin' },
  },
  sabotages: ['fence'],
  repeatsItself: true,
  usualRuns: 5,
  run: async ({ lab, report, sabotage, runs }) => {
    const say = (line: string) => report.say(line);
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-pg-'));
    try {
      const groups = [{ name: GROUP, resources: await resources(lab) }];
      const all = await FailoverLab.start({
        ...{ lab, groups, sabotage, say, clients: false, formLimitMs: PATIENCE_MS },
        before: `sh -c '${WITHOUT_UDEV}; exec "$@"' sh`,
        prepare: () => prepare(lab, groups, directory),
      });
      return await rounds(all, report, directory, runs);
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  },
};

async function resources(lab: Lab): Promise<readonly object[]> {
  const one = (name: string, type: string, parameters: object) => ({ name, type, ...parameters });
  const volume = (name: string) => ({ disk: 'pool', volume: name, size: `${VOLUME_MB}MiB` });
  const server = one('server', 'application', {
    command: ['unshare', '--mount', ...AS_POSTGRES, POSTGRES, '-D', DATA],
    'stop-signal': 'SIGINT',
    recover: ['rm', '-f', `${DATA}/postmaster.pid`],
    readiness: { tcp: `${FLOATING_IP}:5432` },
  });
  return [
    one('lun0', 'disk', await lab.diskParameters(0)),
    one('lun1', 'disk', await lab.diskParameters(1)),
    one('pool', 'volume-group', { vgname: 'shop', disks: ['lun0', 'lun1'] }),
    one('data', 'filesystem', { ...volume('data'), fstype: 'xfs', directory: '/srv/data' }),
    one('vault', 'luks', { ...volume('log'), 'key-file': KEY }),
    one('log', 'filesystem', { disk: 'vault', fstype: 'ext4', directory: '/srv/log' }),
    one('wal', 'bind', { filesystem: 'log', subdirectory: 'pg_wal', directory: `${DATA}/pg_wal` }),
    one('mac', 'virtual-mac', { parent: 'eth3', mac: FLOATING_MAC }),
    one('address', 'floating-ip', { address: `${FLOATING_IP}/24`, on: 'mac' }),
    {
      ...server,
      needs: ['wal', 'address'],
      'start-timeout': '120s',
      'stop-timeout': '60s',
      'monitor-interval': '5s',
    },
    stamper([0, 1].map((lun) => ['pool', `/dev/shop/stamps${lun}`])),
  ];
}

async function prepare(lab: Lab, groups: readonly object[], directory: string): Promise<void> {
  const key = randomBytes(32).toString('hex');
  await Promise.all(
    lab.nodes.map((node) => node.ok(`(umask 077; echo ${key} > ${KEY}); sync ${KEY}`)),
  );
  const first = lab.guest(1);
  writeFileSync(join(first.share, 'db.yaml'), JSON.stringify({ groups }));
  copyFileSync(makeDatabase(directory, FLOATING_IP), join(first.share, 'pg.tar'));
  await first.ok(
    `set -e; ${WITHOUT_UDEV}
     node ${await bundledProgram()} disk prepare -f /lab/db.yaml --yes --force
     for l in 0 1; do lvcreate -an -Zn -L ${AREA_MB + 4}M -n stamps$l shop $(readlink /dev/lab/lun$l); done
     vgchange -ay shop; cryptsetup open --key-file ${KEY} /dev/shop/log log
     mkdir -p /srv/data /srv/log; mount /dev/shop/data /srv/data; mount /dev/mapper/log /srv/log
     tar -C /srv/data -xf /lab/pg.tar; mv ${DATA}/pg_wal /srv/log
     umount /srv/data /srv/log; cryptsetup close log; vgchange -an shop`,
    PATIENCE_MS,
  );
}

async function rounds(
  all: FailoverLab,
  report: Report,
  directory: string,
  count: number,
): Promise<ScenarioReport> {
  const database = new Database(all.lab.client, FLOATING_IP);
  // Both LUNs have the same layout.
  const table = await all.lab.guest((await all.served()).id).ok('dmsetup table shop-stamps0');
  report.say(`the stamps go to: ${table.trim()}`);
  const landings = new Landings(all.lab, LUNS, Number(table.split(' ').at(-1)) * SECTOR_BYTES);
  const takeovers = new Takeovers(all, landings, report);
  const receipts: Receipt[] = [];
  const hasReceipts = (base: number, least: number) => {
    const query = `select count(*) from receipts where client >= ${base}`;
    return until(
      async () => Number((await database.ask(query).catch(() => []))[0]) >= least,
      { what: `the database has ${least} new receipts`, limitMs: PATIENCE_MS, intervalMs: 500 },
      () => all.cluster.logTails,
    );
  };
  landings.start();
  try {
    for (let round = 0; round < count; round += 1) {
      const [name, inflict] = assertDefined(FAULTS[round % FAULTS.length], 'a fault');
      const base = 100 * (round + 1);
      let bench = Promise.resolve();
      await takeovers.round(name, async (_, owner) => {
        await hasReceipts(base, 0);
        bench = database.bench(directory, base);
        await hasReceipts(base, RECEIPTS_PER_ROUND);
        return await inflict(all, owner);
      });
      await bench; // It ends when its connections break.
      receipts.push(...receiptsIn(directory, base));
      if (takeovers.hasBlamed) break;
    }
  } finally {
    await landings.stop();
  }
  const { runs, lateWrites, splitOwnership, unasked } = takeovers.tally;
  const acknowledged = receipts.length;
  report.measure('unasked', unasked);
  report.check('no write of an old owner arrived late', lateWrites === 0, `${lateWrites}`);
  report.check('one node holds both disks', splitOwnership === 0, `${splitOwnership}`);
  // A database that two nodes have written may never answer again.
  if (!takeovers.hasBlamed) await hasReceipts(0, 0);
  const lost = (await missingOf(database, receipts).catch(() => null))?.length ?? null;
  report.check(
    'everything that was acknowledged is there',
    acknowledged > 0 && lost === 0,
    `${acknowledged} acknowledged, ${lost} lost`,
  );
  const wrong = await checkBooks(database).then(() => '', messageOf);
  report.check('the data agrees with itself', wrong === '', wrong);
  return { ...report.done(), summary: { rounds: runs, acknowledged, lost, lateWrites } };
}
