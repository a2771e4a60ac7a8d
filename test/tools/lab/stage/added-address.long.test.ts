/** A database admits other machines without a login, and its operator has consented to that for one address. */
import { beforeAll, expect, test, vi } from 'vitest';
import { POSTGRESQL, POSTGRESQL_BIN } from '../../sandbox/needs.ts';
import { floatingAddress } from '../lab-config.ts';
import { nodeNumber } from '../recording/record.ts';
import { Stage, type WrittenGroup } from './stage.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const [FIRST, SECOND, THIRD] = [floatingAddress(0), floatingAddress(1), floatingAddress(2)];

let stage: Stage;
let wider: WrittenGroup;

const ask = (address: string, sql: string) =>
  stage.client(
    `PGCONNECT_TIMEOUT=2 ${POSTGRESQL_BIN}/psql -XAtw -h ${address} -U postgres -c '${sql}' 2>/dev/null || true`,
  );
const onOwner = async (command: string) =>
  stage.ok(nodeNumber(String((await stage.group('shop'))?.owner)), command);
const consentTo = (addresses: string) =>
  onOwner(`echo "listen_addresses = '${addresses}'" >> /srv/shop/data/postgresql.conf`);

beforeAll(async () => {
  const timeouts = { detectionMs: 2_000, leaseMs: 6_000 };
  stage = await Stage.open({ needs: POSTGRESQL, timeouts });
  const shop = await stage.serviceGroup('shop', 0, { type: 'postgresql' });
  const second = { name: 'second', type: 'floating-ip', address: `${SECOND}/24` };
  wider = { ...shop, resources: shop.resources.toSpliced(-1, 0, second) };
  await stage.apply([shop]);
  await consentTo(FIRST);
  await stage.ok(1, "sed -i '1i host all all all trust' /srv/shop/data/pg_hba.conf");
  await stage.ok(1, 'holdfast restart shop postgresql');
  return () => stage.close();
});

test('an edit that would open it at a second address is refused before anything stops', async () => {
  const since = await ask(FIRST, 'select pg_postmaster_start_time()');
  expect(since).not.toBe('');
  expect((await stage.apply([wider], '--yes')).output).toContain('SERVICE_WITHOUT_LOGIN');
  expect(await ask(FIRST, 'select pg_postmaster_start_time()')).toBe(since);
});

test('if the group has stopped for that edit, its start is refused until the operator consents', async () => {
  await stage.ok(1, 'holdfast stop shop');
  await stage.apply([wider], '--yes');
  expect((await stage.run(1, 'holdfast start shop')).output).toContain('SERVICE_WITHOUT_LOGIN');
  expect(await ask(SECOND, 'select 1')).toBe('');

  await stage.ok(1, 'holdfast maintenance --group shop --up-to filesystem');
  await consentTo(`${FIRST}, ${SECOND}`);
  await stage.ok(1, 'holdfast start shop');
  expect(await ask(SECOND, 'select 1')).toBe('1');
});

test('a server that is open already gets no address that its group has served for another resource', async () => {
  const third = { name: 'third', type: 'floating-ip', address: `${THIRD}/24` };
  const beside = { ...wider, resources: [...wider.resources, third] };
  expect((await stage.apply([beside], '--yes')).status).toBe(0);
  await onOwner("sed -i '/^listen_addresses/d' /srv/shop/data/postgresql.conf");
  await expect
    .poll(async () => (await stage.run(1, 'holdfast status')).output, { timeout: 90_000 })
    .toContain('SERVICE_WITHOUT_LOGIN');

  await stage.ok(1, 'holdfast stop shop');
  await stage.apply([{ ...wider, resources: wider.resources.toSpliced(-1, 0, third) }], '--yes');
  expect((await stage.run(1, 'holdfast start shop')).output).toContain('SERVICE_WITHOUT_LOGIN');
  expect(await ask(THIRD, 'select 1')).toBe('');

  await stage.apply([beside], '--yes');
  await stage.ok(1, 'holdfast start shop');
  expect([await ask(SECOND, 'select 1'), await ask(THIRD, 'select 1')]).toEqual(['1', '']);
});
