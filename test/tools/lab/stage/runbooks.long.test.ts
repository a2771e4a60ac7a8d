/**
 * Types the power-down, the backup and the restore of the manual on real daemons with a real PostgreSQL, and checks
 * the data as a client.
 */
import { beforeAll, expect, it } from 'vitest';
import { POSTGRESQL } from '../../sandbox/needs.ts';
import { floatingAddress } from '../lab-config.ts';
import { follow } from './runbook.ts';
import { Stage } from './stage.ts';

const NODES = [1, 2, 3];
const PSQL = `PGPASSWORD=secret psql -XAt -h ${floatingAddress(0)} -U postgres`;

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({ lunSizeMb: 600, needs: POSTGRESQL });
  return () => stage.close();
});

const sql = (statement: string): Promise<string> => stage.client(`${PSQL} -c '${statement}'`);

it('the database serves a table', async () => {
  await stage.apply([await stage.serviceGroup('db', 0, { type: 'postgresql' })]);
  await stage.served('db', 1);
  const psql = 'psql -h /run/holdfast.db/postgresql';
  await stage.ok(1, `echo "alter user postgres password 'secret'" | su - postgres -c '${psql}'`);
  await sql('create table orders as select 42 as id');
  expect(await sql('table orders')).toBe('42');
});

it('a restore brings back the rows of the backup, and no later ones', async () => {
  await follow(stage, 'Back up a database');
  await sql('update orders set id = 43');
  await follow(stage, 'Restore a database');
  expect(await sql('table orders')).toBe('42');
});

it('after a power-down, the group stays stopped until the cluster is set online', async () => {
  await follow(stage, 'Power the cluster down');
  await Promise.all(NODES.map((id) => stage.bootAgain(id)));
  await stage.daemons.whole();
  expect(await stage.group('db')).toMatchObject({ phase: 'unowned' });
  await follow(stage, 'Power the cluster up');
  expect(await sql('table orders')).toBe('42');
});
