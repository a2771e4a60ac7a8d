/** The contract of the services, held against the builds that Debian 12 lacks. */
import { expect, it } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { postgresqlSorting } from '../../resources/services/postgresql-sorting.ts';
import { postgresqlStart } from '../../resources/services/postgresql-start.ts';
import { stoppedService } from '../../resources/support/service-run.ts';
import { provideBuild } from '../sandbox/builds.ts';
import { serviceContract } from './service.ts';
import { start } from './service-steps.ts';
import { OTHER_BUILDS } from './services/index.ts';

await requireKernel('XFS');

for (const [name, fixture] of Object.entries(OTHER_BUILDS)) serviceContract(name, fixture);
postgresqlStart('postgresql-18');
postgresqlSorting('postgresql-18');

it('Redis 6 does not start empty on a log that a failed start of Redis 7 has converted', async () => {
  const { act, definition, records } = await stoppedService('redis');
  records.change('redis', { version: '6.0' });
  const program = `${provideBuild('redis-6')}/bin/redis-server`;
  expect(await act('start', { parameters: { ...definition.parameters, program } })).toMatchObject({
    code: 'SERVICE_VERSION_UNFIT',
    detail: expect.stringContaining('appendonlydir needs version 7.0'),
  });
});

it('Valkey keeps the zeros that end a snapshot', async () => {
  const service = await stoppedService('valkey');
  await service.shell('echo rdbchecksum no >> $data/redis.conf');
  await start(service);
  await service.act('stop');
  await start(service);
  await service.act('kill');
  await service.shell('cd $data; rm -r appendonlydir; mv dump.rdb appendonly.aof');
  await start(service);
  expect(await service.read()).toEqual(['first']);
});
