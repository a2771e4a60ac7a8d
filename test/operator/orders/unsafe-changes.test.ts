import { expect, it } from 'vitest';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { changesFor } from '../../../src/cluster/wanted/wanted.ts';
import type { Runtime } from '../../../src/daemon/runtime.ts';
import { refuseUnsafeChanges } from '../../../src/operator/orders/unsafe-changes.ts';
import { applyAll, assign, founded } from '../../cluster/a-cluster.ts';
import { resource } from '../../owner/a-run.ts';

type Resources = readonly ResourceDefinition[];

const at = (name: string, type: string, directory: string) => ({
  ...resource(name, type, type === 'filesystem' ? ['lun'] : ['mount']),
  parameters: { directory },
});
const LUN = resource('lun', 'disk', []);
const STORAGE = [LUN, at('mount', 'filesystem', '/srv/shop')];
const DB = at('db', 'postgresql', '/srv/shop/data');
const MISTYPED = at('db', 'postgresql', '/srv/shop/dta');
const guard = { group: 'shop', expectedEpoch: 1, node: 'n1' } as const;
const shop = (resources: Resources) => ({ group: 'shop', preferred: [], resources });

const serving = applyAll(
  { ...founded, level: 2 },
  { kind: 'define-group', definition: shop([...STORAGE, DB]), expectedRevision: 0, by: 't' },
  assign('shop', 0, 'n1'),
  { kind: 'serving', ...guard, timings: [] },
);

const changes = (state: ClusterState, resources: Resources) =>
  changesFor(state, { groups: [shop(resources)], gone: [], capacities: {}, prune: false }, 't');

/** `lacks` has what each node answers that it lacks. */
function check(
  state: ClusterState,
  resources: Resources,
  lacks: Record<string, string> = {},
): Promise<void> {
  const runtime = {
    driver: {
      replica: { state },
      config: { node: 'n1' },
      detection: { view: () => ({ nodes: {} }) },
    },
    world: { clock: { now: () => 0 } },
    questions: { ask: async (node: string) => ({ refusal: null, lack: lacks[node] }) },
  } as unknown as Runtime;
  return refuseUnsafeChanges(runtime, changes(state, resources));
}

it('a group stops for a definition only if some node could start it', async () => {
  const more = [...STORAGE, { ...LUN, name: 'second' }, DB];
  const lacks = { n1: 'no disk', n2: 'no disk' };
  await expect(check(serving, more, lacks)).resolves.toBeUndefined();
  await expect(check(serving, more, { ...lacks, n3: 'no disk' })).rejects.toThrow(
    'n1 could not start shop again (no disk); nor could n2 or n3',
  );
});

it('a resource restarts for an edit only if its owner could start it', async () => {
  const other = [...STORAGE, { ...DB, parameters: { ...DB.parameters, port: 1 } }];
  await expect(check(serving, other, { n1: 'no program' })).rejects.toMatchObject({
    code: 'RESTART_UNSAFE',
  });
});

it.each([
  ['under its name', MISTYPED],
  ['under a new name', { ...MISTYPED, name: 'main' }],
])('a healthy database does not stop for another directory %s', async (_, service) => {
  await expect(check(serving, [...STORAGE, service])).rejects.toMatchObject({
    code: 'SERVICE_RUNNING',
  });
});

it.each<[string, Resources]>([
  ['another port', [...STORAGE, { ...DB, parameters: { ...DB.parameters, port: 1 } }]],
  ['a second one', [...STORAGE, DB, { ...MISTYPED, name: 'second' }]],
  [
    'another mount point',
    [LUN, at('mount', 'filesystem', '/db'), at('db', 'postgresql', '/db/data')],
  ],
])('a healthy database may get %s', async (_, resources) => {
  await expect(check(serving, resources)).resolves.toBeUndefined();
});

it('a database that fails with its new definition may get another directory', async () => {
  const failure = { resource: 'db', code: 'SERVICE_DATA_MISSING', detail: '' };
  const failing = applyAll(
    serving,
    ...changes(serving, [...STORAGE, MISTYPED]).map(({ command }) => command),
    { kind: 'edited', ...guard, revision: 2, failure, hasLeftovers: false },
  );
  await expect(check(failing, [...STORAGE, DB])).resolves.toBeUndefined();
});
