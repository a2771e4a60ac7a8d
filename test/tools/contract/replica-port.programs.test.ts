import { expect, it } from 'vitest';
import { PSQL } from '../../resources/services/postgresql-start.ts';
import { runService } from '../../resources/support/service-run.ts';
import { POSTGRESQL, POSTGRESQL_BIN } from '../sandbox/needs.ts';
import { provide } from '../sandbox/packages.ts';
import { replicaContract } from './replica-port.ts';

provide(POSTGRESQL);

const version = Number(/\d+/.exec(POSTGRESQL_BIN));
replicaContract({ version, bin: POSTGRESQL_BIN, user: 'postgres', parameters: {} });

it('drops the slot of a former leg on a shared disk', { timeout: 180_000 }, async () => {
  const { act, shell } = await runService('postgresql');
  const slotsAfterMonitor = async () => {
    expect(await act('monitor')).toMatchObject({ status: 0 });
    return await shell(`${PSQL} -c 'select slot_name from pg_replication_slots'`);
  };
  await shell(`${PSQL} -c "select pg_create_physical_replication_slot('holdfast', true)"`);
  expect(await slotsAfterMonitor()).toBe('holdfast\n');
  await shell('touch $data/holdfast.generation');
  expect(await slotsAfterMonitor()).toBe('');
});
