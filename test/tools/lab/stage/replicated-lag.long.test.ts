/** Planned moves of a replicated database whose standby receives the WAL, but does not replay it. */
import { beforeAll, expect, it } from 'vitest';
import { POSTGRESQL } from '../../sandbox/needs.ts';
import { floatingAddress } from '../lab-config.ts';
import { ownerOf, sqlOn } from './runbook.ts';
import { Stage } from './stage.ts';

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({ nodes: 2, needs: POSTGRESQL });
  return () => stage.close();
});

/** Holdfast would end a `pg_wal_replay_pause()` within a second. */
function signalReplay(id: number, signal: 'STOP' | 'CONT'): Promise<string> {
  const server = '$(head -1 /srv/db/data/postmaster.pid)';
  return stage.ok(id, `kill -${signal} $(pgrep -P ${server} -f startup)`);
}

async function buildBacklog() {
  await stage.waitForGroup('db', 'can move', ({ candidates }) =>
    candidates.some(({ code }) => code === null),
  );
  const owner = await ownerOf(stage);
  const standby = 3 - owner;
  await signalReplay(standby, 'STOP');
  await sqlOn(stage, 'insert into orders select generate_series(1, 500000)');
  await stage.waitForGroup('db', 'lags', ({ mirrors }) => (mirrors?.[0]?.lagBytes ?? 0) > 25e6);
  return { owner, standby };
}

/** The primary takes commits for some seconds, and then the standby replays. */
async function expectServiceUntilReplay(owner: number, standby: number): Promise<void> {
  await sqlOn(stage, 'insert into orders select 0 from pg_sleep(4)');
  expect(await ownerOf(stage)).toBe(owner);
  await signalReplay(standby, 'CONT');
}

it('mirror create reports no problem of a directory that it makes itself', async () => {
  const recipe = `--group db --address ${floatingAddress(0)}/24 --replicated node1,node2`;
  await stage.ok(1, `holdfast recipe postgresql ${recipe} > /lab/db.yaml`);
  await stage.ok(1, 'holdfast apply -f /lab/db.yaml');
  expect(await stage.ok(1, 'holdfast mirror create db 2>&1')).not.toMatch(/[A-Z]+_[A-Z]+/);
  const psql = "su - postgres -c 'psql -h /run/holdfast.db/postgresql'";
  await stage.ok(await ownerOf(stage), `echo "alter user postgres password 'secret'" | ${psql}`);
  await sqlOn(stage, 'create table orders (id int)');
});

it('move leaves the primary running until the standby has replayed', async () => {
  const { owner, standby } = await buildBacklog();
  for (const id of [owner, standby]) {
    const { output } = await stage.run(id, 'holdfast move db --timeout 1s 2>&1');
    expect(output).toMatch(/REPLICA_LAGS.*\(lag [\d.]+ MiB\)/s);
  }
  const [output] = await Promise.all([
    stage.ok(owner, 'holdfast move db 2>&1'),
    expectServiceUntilReplay(owner, standby),
  ]);
  expect(output).toContain(`db is served on node${standby}`);
});

it('so does the standby of its node', async () => {
  const { owner, standby } = await buildBacklog();
  await Promise.all([
    stage.ok(owner, `holdfast standby node${owner}`),
    expectServiceUntilReplay(owner, standby),
  ]);
  expect(await ownerOf(stage)).toBe(standby);
  expect(await sqlOn(stage, 'select count(*) from orders')).toBe('1000002');
});
