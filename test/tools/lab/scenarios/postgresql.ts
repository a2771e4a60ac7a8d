/**
 * Debian's PostgreSQL under pgbench: every transaction that a client was told is committed is there after
 * the power loss of its machine, and pgbench's books balance. With `fsync = off` in the database some are not.
 */

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  checkBooks,
  Database,
  makeDatabase,
  missingOf,
  POSTGRES,
  receiptsIn,
} from '../../../resources/support/database.ts';
import { must } from '../../../resources/support/shell.ts';
import { POSTGRESQL, POSTGRESQL_BIN } from '../../sandbox/needs.ts';
import type { Lab } from '../lab.ts';
import { FLOATING_IP, MOUNT_POINT } from '../lab-config.ts';
import type { Scenario } from '../scenario.ts';
import { type Customers, receiptsScenario } from './receipts.ts';

const DATA = `${MOUNT_POINT}/pg`;
const APPLICATION = {
  name: 'server',
  type: 'application',
  needs: ['data', 'address'],
  'start-timeout': '120s',
  'stop-timeout': '60s',
  'monitor-interval': '5s',
  'monitor-timeout': '20s',
  user: 'postgres',
  command: [POSTGRES, '-D', DATA],
  'stop-signal': 'SIGINT',
  // Of a postmaster that died with its machine: its pid may be another's here.
  recover: ['sh', '-c', `[ "$HOLDFAST_CLEAN" = yes ] || rm -f ${DATA}/postmaster.pid`],
  readiness: { command: [`${POSTGRESQL_BIN}/pg_isready`, '-q', '-h', FLOATING_IP] },
};
/** Without it the write-ahead log is written each 200 ms, and soon by the kernel as well. */
const LOOSE = 'fsync = off\n';
const COPY_LIMIT_MS = 300_000;
const BENCH = 100;
/** The client whose transactions are made by hand, after the takeover. */
const BY_HAND = 999;

export const postgresql: Scenario = receiptsScenario(
  {
    name: 'postgresql',
    about:
      'the owner of PostgreSQL loses its power under pgbench: no committed transaction is lost',
    lab: { needs: POSTGRESQL },
    sabotages: ['fsync'],
  },
  ({ lab, sabotage }) => {
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-pg-'));
    return {
      application: APPLICATION,
      prepare: () => fill(lab, directory, sabotage === 'fsync' ? LOOSE : ''),
      customers: clientsOf(new Database(lab.client, FLOATING_IP), directory),
      close: () => rmSync(directory, { recursive: true, force: true }),
    };
  },
);

async function fill(lab: Lab, directory: string, settings: string): Promise<void> {
  const first = lab.guest(1);
  must('cp', makeDatabase(directory, FLOATING_IP, settings), join(first.share, 'pg.tar'));
  await first.ok(
    `mount /dev/lab/lun0 /mnt && tar -C /mnt -xf /lab/pg.tar && umount /mnt && rm /lab/pg.tar
     blockdev --flushbufs /dev/lab/lun0; echo 3 > /proc/sys/vm/drop_caches`,
    COPY_LIMIT_MS,
  );
}

function clientsOf(database: Database, directory: string): Customers {
  const logs = join(directory, 'receipts');
  mkdirSync(logs);
  let bench: Promise<void> = Promise.resolve();
  let byHand = 0;
  return {
    begin: () => {
      bench = database.bench(logs, BENCH);
    },
    // Its clients write their receipts down in large pieces: how many there are, the database says.
    receipts: async () => Number((await database.ask('select count(*) from receipts'))[0]),
    isServed: () =>
      database.ask(`insert into receipts values (${BY_HAND}, ${byHand + 1})`).then(
        () => {
          byHand += 1;
          return true;
        },
        () => false,
      ),
    end: () => undefined, // pgbench ended when its connections broke
    missing: async () => {
      await bench;
      const receipts = receiptsIn(logs, BENCH);
      return { of: receipts.length, missing: await missingOf(database, receipts) };
    },
    check: () => checkBooks(database),
  };
}
