/** A cluster of 0.1.0 may still have a resource of the type `module`. */
import { expect, it } from 'vitest';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { writtenGroup } from '../../src/config/written.ts';
import { agentOfRemovedType } from '../../src/resources/removed-types.ts';
import { definition, resource } from '../cluster/a-cluster.ts';

const queue = { ...resource('queue', 'module'), parameters: { module: 'lamp' } };

it('an upgraded node refuses the resource with advice, and is never blocked by its stop', async () => {
  const agent = agentOfRemovedType('module');
  const context = {} as never;
  for (const verb of ['preflight', 'start', 'monitor'] as const) {
    expect(await agent[verb](queue, context)).toMatchObject({
      code: 'RESOURCE_TYPE_REMOVED',
      detail: expect.stringContaining('type: ocf'),
    });
  }
  expect(await agent.kill(queue, context)).toMatchObject({ status: 0 });
});

it('`show` still prints its parameters, and a file with it says what to use instead', () => {
  const written = writtenGroup({ ...definition('web'), resources: [queue] });
  expect(written).toMatchObject({ resources: [{ type: 'module', module: 'lamp' }] });
  const { faults } = checkGroupsFile('web.yaml', JSON.stringify({ groups: [written] }), null);
  expect(faults).toContainEqual(expect.objectContaining({ code: 'RESOURCE_TYPE_REMOVED' }));
});
