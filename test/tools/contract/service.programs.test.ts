import { describe, expect, it } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { MANIFESTS } from '../../../src/resources/manifests.ts';
import type { Service } from '../../../src/resources/services/port.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { prepareService } from '../../resources/support/service-run.ts';
import { interruptedFirstStarts, ioErrors, serviceContract } from './service.ts';
import { stopBesideOutsider } from './service-on-node.ts';
import { OTHER_BUILDS, SERVICE_FIXTURES } from './services/index.ts';
import { nginx } from './services/nginx.ts';
import { redis } from './services/redis.ts';

await requireKernel('XFS');

it('has a fixture for every type of service', () => {
  const types = [...MANIFESTS].filter(([, { service }]) => service).map(([type]) => type);
  const fixtures = Object.entries({ ...SERVICE_FIXTURES, ...OTHER_BUILDS });
  expect(new Set(fixtures.map(([name, { type = name }]) => type))).toEqual(new Set(types));
});

for (const [type, fixture] of Object.entries(SERVICE_FIXTURES)) serviceContract(type, fixture);

describe('the contract notices', { timeout: 120_000 }, () => {
  /** A Redis that runs this script in its directory before each start. */
  const redisAfter = (script: string) => {
    const service: Service = {
      ...redis.service,
      async inspect(site, setup) {
        const inspection = await redis.service.inspect(site, setup);
        return {
          ...inspection,
          async prepareLaunch(launch) {
            await inspection.prepareLaunch?.(launch);
            await setup.run('sh', '-ec', `cd ${site.directory}; ${script}`);
          },
        };
      },
    };
    return prepareService('redis', { service });
  };

  it('a step that does not sync its file', async () => {
    const careless = await redisAfter('[ -e key ] || echo secret > key; grep secret key');
    await expect(interruptedFirstStarts(careless)).rejects.toThrow('echo secret');
  });

  it('a stop that waits for a download', async () => {
    const patient = await prepareService('nginx', {
      service: { ...nginx.service, endWaits: async () => null },
    });
    const [download] = Object.values(nginx.outsiders);
    await expect(
      stopBesideOutsider(patient, assertDefined(download, 'a download')),
    ).rejects.toThrow('killed');
  });

  it('a repair that drops acknowledged data', async () => {
    const careless = await redisAfter('truncate -cs0 appendonlydir/*.incr.aof');
    await expect(ioErrors(careless, 1)).rejects.toThrow('acknowledged words');
  });
});
