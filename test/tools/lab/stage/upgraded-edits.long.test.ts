/**
 * A cluster of release 0.2.0 is upgraded by way of 0.3.0, while it has optional resources and edits that it could not
 * finish. Each test continues the one before it.
 */
import { beforeAll, expect, test, vi } from 'vitest';
import { FEATURE_LEVEL } from '../../../../src/cluster/level.ts';
import { OCF_AGENTS, POSTGRESQL, POSTGRESQL_BIN } from '../../sandbox/needs.ts';
import { MAIL } from '../cases/edits.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage, type WrittenGroup } from './stage.ts';

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

const POLLING = { timeout: 60_000, interval: 1_000 };
const EXPORTER = {
  name: 'exporter',
  type: 'application',
  critical: false,
  command: ['sleep', '4245'],
};
const BROKEN = {
  name: 'broken',
  type: 'application',
  needs: ['postgresql'],
  command: ['sh', '-c', 'echo oops; exit 3'],
};

let stage: Stage;
let shop: WrittenGroup;

beforeAll(async () => {
  stage = await Stage.open({
    needs: { ...POSTGRESQL, ...OCF_AGENTS },
    release: '0.2.0',
    // A busy test machine must not cause a failover.
    timeouts: { detectionMs: 2_000, leaseMs: 6_000 },
  });
  shop = await stage.serviceGroup('shop', 0, { type: 'postgresql' });
  return () => stage.close();
});

const psql = (sql: string) =>
  stage.client(
    `PGPASSWORD=secret ${POSTGRESQL_BIN}/psql -XAtq -h ${floatingAddress(0)} -U postgres -c "${sql}"`,
  );
const apply = (...more: readonly object[]) =>
  stage.apply([{ ...shop, resources: [...shop.resources, ...more] }], '--yes');
const processes = async () => [
  await psql('select pg_postmaster_start_time()'),
  await stage.ok(1, "pgrep -xf '[^ ]*sleep 4245'"),
];

let before: readonly string[];

test('release 0.2.0 serves beside a broken agent and a failed addition', async () => {
  expect(await apply(EXPORTER)).toMatchObject({ status: 0 });
  const setUp = "alter role postgres password 'secret'; create table orders (id int)";
  await stage.ok(
    1,
    `cd /; setpriv --reuid=postgres ${POSTGRESQL_BIN}/psql -XAtq -h /run/holdfast.shop/postgresql -c "${setUp}"`,
  );
  expect((await apply(EXPORTER, MAIL, BROKEN)).output).toMatch(/still served/);
  before = await processes();
});

test('the upgrade restarts neither the database nor the exporter, and fails no write', async () => {
  let isOver = false;
  const upgrade = async () => {
    for (const release of ['previous', 'current'] as const)
      for (const id of [2, 1, 3]) await stage.restartDaemon(id, release);
    await expect
      .poll(() => stage.ok(1, 'holdfast history --limit 500'), POLLING)
      .toMatch(new RegExp(`level.* ${FEATURE_LEVEL}\\b`));
  };
  const write = async () => {
    while (!isOver) await psql('insert into orders values (1)');
  };
  await Promise.all([
    upgrade().finally(() => {
      isOver = true;
    }),
    write(),
  ]);
  expect(await processes()).toEqual(before);
  await stage.waitForGroup(
    'shop',
    'still reports its edit',
    ({ edit }) => edit?.failure?.resource === 'broken',
  );
  expect(await stage.group('shop')).toMatchObject({ served: true, epoch: 1 });
});

test('the next owner serves without the addition, and an edit removes it and the agent', async () => {
  await stage.ok(1, 'holdfast move shop node2');
  const since = await psql('select pg_postmaster_start_time()');
  const { status, output } = await apply(EXPORTER);
  expect(status, output).toBe(0);
  expect(await psql('select pg_postmaster_start_time()')).toBe(since);
});

test('from now on, the same mistake is rolled back', async () => {
  expect((await apply(EXPORTER, BROKEN)).output).toMatch(/oops.*rolled back.*is served/s);
  await expect
    .poll(() => stage.ok(1, 'holdfast status || true'), POLLING)
    .not.toMatch(/broken|mail/);
});
