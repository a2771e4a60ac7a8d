/** Adds a read replica and a proxy to a database, by docs/configure/postgresql.md and docs/configure/recipes.md. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { NGINX, POSTGRESQL } from '../../sandbox/needs.ts';
import { blockUnder, commandsUnder } from '../first-hour/manual.ts';
import { floatingAddress } from '../lab-config.ts';
import { follow, loseOwner, SOON, serveDatabase, sqlOn } from './runbook.ts';
import { Stage } from './stage.ts';

const HEADING = 'Add a read replica';

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({ luns: 2, needs: { ...POSTGRESQL, ...NGINX } });
  await serveDatabase(stage);
  return () => stage.close();
});

const check = async () => (await stage.run(3, 'holdfast status --check')).output;
const onReplica = (sql: string) =>
  stage.client(`PGPASSWORD=secret psql -XAtq -h ${floatingAddress(1)} -U postgres -c "${sql}"`);

it('a proxy beside the database neither restarts it nor gives it the option `sync`', async () => {
  const group = await stage.serviceGroup('db', 0, { type: 'postgresql' });
  const resources = [...group.resources, { type: 'nginx', directory: '/srv/db/nginx' }];
  const { epoch } = await stage.served('db');
  expect(await stage.apply([{ ...group, resources }])).toMatchObject({ status: 0 });
  await expect.poll(check, SOON).toContain('HOLDFAST OK');
  expect(await stage.served('db')).toMatchObject({ epoch });
  expect(await stage.ok(1, 'findmnt -no OPTIONS /srv/db')).not.toContain('sync');
});

it('a reload that adds uploads adds the option', async () => {
  await stage.ok(1, "echo 'location /uploads/ { dav_methods PUT; }' > /srv/db/nginx/server.conf");
  await stage.ok(2, 'holdfast reload db nginx');
  expect(await stage.ok(1, 'findmnt -no OPTIONS /srv/db')).toContain('sync');
  await expect.poll(() => stage.log(1), SOON).toContain('which dav_methods needs');
});

it('a healthy replica raises no alert', async () => {
  const file = parse(blockUnder(HEADING, 'yaml'));
  file.groups[0].resources[0] = await stage.disk(1);
  writeFileSync(join(stage.lab.guest(3).share, 'reports.yaml'), stringify(file));
  await follow(stage, HEADING, (text) => `cd /lab; ${text}`);
  await sqlOn(stage, 'create table words as select 1');
  await expect.poll(() => onReplica('table words'), SOON).toBe('1');
  await expect.poll(check, SOON).toContain('HOLDFAST OK');
});

it('a broken stream is a warning with its cause, and restarts nothing', async () => {
  const started = () => onReplica('select pg_postmaster_start_time()');
  const before = await started();
  await sqlOn(stage, "alter user reports password 'other'");
  await sqlOn(stage, 'select pg_terminate_backend(pid) from pg_stat_replication');
  await expect.poll(check, SOON).toMatch(/WARNING.*SERVICE_REPLICA_BEHIND.*password/s);
  await expect
    .poll(() => stage.ok(2, 'holdfast why reports'), SOON)
    .toMatch(/password.*catches\s+up/s);
  await sqlOn(stage, "alter user reports password 'example'");
  await expect.poll(check, SOON).toContain('HOLDFAST OK');
  expect(await started()).toBe(before);
});

it('a promoted replica is reported, and can be copied again', async () => {
  const copy = commandsUnder(HEADING).find(({ text }) => text.includes('pg_basebackup'))?.text;
  await onReplica('select pg_promote()');
  await expect.poll(check, SOON).toContain('SERVICE_REPLICA_PROMOTED');
  await stage.ok(
    3,
    `set -e; holdfast maintenance --group reports --up-to filesystem
    find /srv/reports/data -mindepth 1 -delete; ${copy?.replace(' -C', '')}
    holdfast data accept reports; holdfast start reports`,
  );
  await expect.poll(check, SOON).toContain('HOLDFAST OK');
});

it('the replica makes way for the database, and returns when a node is free', async () => {
  await stage.ok(3, 'holdfast standby node2');
  await expect.poll(() => stage.ok(3, 'holdfast why db'), SOON).toContain('first stops reports');
  expect(await stage.ok(3, 'holdfast cluster plan --if "node1 dies"')).toMatch(
    /reports is stopped on node3.*makes way for db.*db: node3/s,
  );
  expect(await loseOwner(stage)).toBe(3);
  await sqlOn(stage, 'insert into words values (2)');
  expect(await stage.group('reports')).toMatchObject({ owner: null });
  expect((await stage.run(3, 'holdfast why reports')).output).toContain('must not run beside db');
  await stage.ok(3, 'holdfast online node2');
  await stage.served('reports', 2);
  await expect.poll(() => onReplica('select count(*) from words'), SOON).toBe('2');
});
