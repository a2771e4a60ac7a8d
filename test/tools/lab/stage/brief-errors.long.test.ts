/** One write meets a brief I/O error, and its program would go on from the page cache. */
import { beforeAll, expect, it } from 'vitest';
import { POSTGRESQL } from '../../sandbox/needs.ts';
import { localPsql } from '../psql.ts';
import { SOON } from './runbook.ts';
import { Stage } from './stage.ts';

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({ luns: 2, needs: POSTGRESQL, release: 'previous' });
  return () => stage.close();
});

const ownerOf = async (group: string) => Number((await stage.served(group)).owner?.at(-1));
const sql = async (statement: string) =>
  await stage.ok(await ownerOf('db'), `cd /; ${localPsql('db')} -c "${statement}"`);

/** The failure may also be noticed on the disk, or by the journal. In each case the group gets a new mount. */
async function expectNewMount(group: string, write: string): Promise<void> {
  const { epoch } = await stage.served(group);
  const failing = `sync -f /srv/${group}; touch $LAB_NEXUS/no-path; ! ${write}; failed=$?; rm $LAB_NEXUS/no-path`;
  await stage.ok(await ownerOf(group), `cd /; ${failing}; test $failed = 0`);
  await stage.waitForGroup(group, 'is mounted again', (now) => now.served && now.epoch > epoch);
}

it('a PostgreSQL that the previous release has started no longer restarts itself', async () => {
  const group = await stage.serviceGroup('db', 0, { type: 'postgresql' });
  expect(await stage.apply([group])).toMatchObject({ status: 0 });
  await sql('create table orders (id int)');
  const before = await sql('select pg_postmaster_start_time()');
  expect(await sql('show restart_after_crash')).toBe('on');
  for (const { id } of stage.lab.nodes) await stage.restartDaemon(id);
  await expect.poll(() => sql('show restart_after_crash'), SOON).toBe('off');
  expect(await sql('select pg_postmaster_start_time()')).toBe(before);
});

it('a failed commit ends the mount, and the next server has the option from Holdfast', async () => {
  await expectNewMount('db', `${localPsql('db')} -c 'insert into orders values (1)'`);
  expect(await sql("select source from pg_settings where name = 'restart_after_crash'")).toBe(
    'command line',
  );
});

it('a failed write ends the mount although no resource exits', async () => {
  const resources = [
    await stage.disk(1),
    { type: 'filesystem', directory: '/srv/web' },
    { type: 'application', command: ['sleep', 'infinity'] },
  ];
  expect(await stage.apply([{ name: 'web', resources }])).toMatchObject({ status: 0 });
  const write = 'dd if=/dev/urandom of=/srv/web/log bs=4k count=1 conv=notrunc,fdatasync';
  await stage.ok(await ownerOf('web'), write);
  await expectNewMount('web', write);
  expect(await stage.ok(1, 'holdfast history')).toContain('WRITES_LOST');
});
