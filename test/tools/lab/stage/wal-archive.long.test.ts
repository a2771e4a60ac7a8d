/**
 * PostgreSQL with an archive, replicas and a subscriber, through moves and failovers. It types
 * docs/configure/postgresql.md.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { PGBACKREST, POSTGRESQL, POSTGRESQL_BIN } from '../../sandbox/needs.ts';
import { ROOT } from '../../tiers.ts';
import { floatingAddress } from '../lab-config.ts';
import {
  follow,
  LOGIN,
  loseOwner,
  MOST_DELAY_MS,
  ownerOf,
  SOON,
  serveDatabase,
  sqlOn,
  timeMove,
} from './runbook.ts';
import { Stage } from './stage.ts';

const AS_POSTGRES = 'cd /; setpriv --reuid=postgres --regid=postgres --init-groups env HOME=/tmp';
const SOURCE = `host=${floatingAddress(0)} user=postgres password=secret`;
/** The ports of a streaming replica and of a logical subscriber, which run on the storage host. */
const COPIES = [5441, 5442];
/** It comes before the real program in PATH. */
const HANGING = `cd /usr/local/bin
  printf '#!/bin/sh\\n[ ! -e /run/archive-down ] || sleep 900\\nexec /usr/bin/pgbackrest "$@"\\n' > pgbackrest
  chmod 755 pgbackrest`;

let stage: Stage;
let mountRepository: (id: number) => Promise<unknown>;
let plainMoveMs: number;
let rows = 0;

beforeAll(async () => {
  // All machines see this folder, so it stands for the NFS export.
  const cache = join(ROOT, 'node_modules/.cache');
  mkdirSync(cache, { recursive: true });
  const repository = mkdtempSync(join(cache, 'holdfast-archive-'));
  mountRepository = (id) =>
    stage.ok(
      id,
      `mkdir -p /mnt/backup; chmod 755 ${repository}; mount --bind ${repository} /mnt/backup; ${HANGING}`,
    );
  stage = await Stage.open({ lunSizeMb: 900, needs: { ...POSTGRESQL, ...PGBACKREST } });
  return () => stage.close().finally(() => rmSync(repository, { recursive: true }));
});

const sql = (statements: string) => sqlOn(stage, statements);
const onCopy = (port: number, statement: string) =>
  stage.ok(0, `${AS_POSTGRES} psql -XAtq -h /tmp -p ${port} -c "${statement}"`);

async function addRows(): Promise<void> {
  await sql('insert into orders select generate_series(1, 1000)');
  rows += 1000;
}

async function expectCopiesToFollow(): Promise<void> {
  await addRows();
  for (const port of COPIES)
    await expect.poll(() => onCopy(port, 'select count(*) from orders'), SOON).toBe(`${rows}`);
}

async function restore(options: string): Promise<void> {
  const target = /--type=time .* --target-action=promote/;
  await follow(stage, 'Restore to a point in time', (text) => text.replace(target, options));
  await expect.poll(() => sql('select pg_is_in_recovery()'), SOON).toBe('f');
  await stage.ok(await ownerOf(stage), 'rm -r /srv/db/data.before-restore');
}

it('the database archives its WAL, and has a replica and a subscriber', async () => {
  for (const { id } of stage.lab.nodes) await mountRepository(id);
  await serveDatabase(stage, 'wal_level = logical');
  await follow(stage, 'Archive the WAL');
  await sql('create table orders (n int); create publication shop for table orders');
  const start = (name: string, port: number) =>
    `${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_ctl -s -D /tmp/${name} -l /tmp/${name}.log -o '-k /tmp -p ${port}' start`;
  await stage.ok(
    0,
    `set -e; ${AS_POSTGRES} pg_basebackup -d '${SOURCE}' -c fast -R -C -S replica -D /tmp/replica
    ${start('replica', 5441)}
    ${AS_POSTGRES} ${POSTGRESQL_BIN}/initdb -N -A trust /tmp/subscriber; ${start('subscriber', 5442)}`,
  );
  await onCopy(5442, 'create table orders (n int)');
  await onCopy(
    5442,
    `create subscription shop connection '${SOURCE} dbname=postgres' publication shop`,
  );
  await expectCopiesToFollow();
});

it('both copies follow a move', async () => {
  plainMoveMs = await timeMove(stage, 'db', 2);
  await expectCopiesToFollow();
});

it('stalled copies do not hold a move up, and catch up afterwards', async () => {
  const signal = (name: string) =>
    stage.ok(
      0,
      `for copy in replica subscriber; do pkill -${name} -P $(head -1 /tmp/$copy/postmaster.pid); done`,
    );
  await signal('STOP');
  await addRows();
  const tookMs = await timeMove(stage, 'db', 1);
  await signal('CONT');
  console.log(
    `a move took ${plainMoveMs.toFixed()} ms, and ${tookMs.toFixed()} ms with stalled copies`,
  );
  expect(tookMs).toBeLessThan(plainMoveMs + MOST_DELAY_MS);
  await expectCopiesToFollow();
});

it('a hung archive does not hold a move up', async () => {
  await stage.ok(1, 'touch /run/archive-down');
  for (let segments = 0; segments < 2; segments += 1) {
    await addRows();
    await sql('select pg_switch_wal()');
  }
  await addRows();
  const tookMs = await timeMove(stage, 'db', 2);
  await stage.ok(1, 'rm /run/archive-down');
  console.log(
    `a move took ${plainMoveMs.toFixed()} ms, and ${tookMs.toFixed()} ms with a hung archive`,
  );
  expect(tookMs).toBeLessThan(plainMoveMs + MOST_DELAY_MS);
  expect(await stage.ok(3, 'holdfast why db')).not.toContain('by force');
});

it('both copies follow a power loss', async () => {
  await addRows();
  await loseOwner(stage);
  await expectCopiesToFollow();
  for (const copy of ['replica', 'subscriber'])
    await stage.ok(0, `${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_ctl -s -D /tmp/${copy} stop`);
});

it('the archive brings back the moment before a mistake, with the rows of all owners', async () => {
  const before = await sql('select now()');
  await sql('drop table orders');
  await restore(`--type=time --target="${before}" --target-action=promote`);
  expect(await sql('select count(*) from orders')).toBe(`${rows}`);
});

it('the whole archive has every committed row', async () => {
  await addRows();
  await restore('');
  expect(await sql('select count(*) from orders')).toBe(`${rows}`);
  expect(await stage.client(`pg_isready ${LOGIN}`)).toContain('accepting');
});
