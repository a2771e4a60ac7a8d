/** The groups of a recording, as an operator of that release would write them. */
import { isSince, type Release } from './releases.ts';

type Resource = Readonly<Record<string, unknown>> & {
  readonly name: string;
  readonly type: string;
};
type Group = Readonly<Record<string, unknown>> & {
  readonly name: string;
  readonly resources: readonly Resource[];
};

const worker: Resource = { name: 'worker', type: 'application', command: ['sleep', '100000'] };

/** The only group that runs. */
export const jobs = (priority: number): Group => ({
  name: 'jobs',
  preferred: ['node1', 'node2'],
  priority,
  restarts: { count: 5, within: '90s' },
  resources: [{ ...worker, environment: { QUEUE: 'night' }, 'stop-timeout': '7s' }],
});

/** Defined while node3 is down, so its log lacks this group. */
export const late: Group = { name: 'late', resources: [worker] };
/** Defined, and deleted again. */
export const gone: Group = { name: 'gone', resources: [worker] };

function storage(name: string, lun: number): readonly Resource[] {
  return [
    { name: 'disk', type: 'disk', identity: `naa.600140500000000000000000000000a${lun}` },
    { name: 'data', type: 'filesystem', disk: 'disk', directory: `/srv/${name}` },
  ];
}

/** These name devices that no machine has. They are stopped before they can start. */
export function stoppedGroups(release: Release): readonly Group[] {
  const address = { name: 'address', type: 'floating-ip', device: 'public0' };
  const shop: Group = {
    name: 'shop',
    uses: { memory: 2 },
    failback: '02:00-04:00',
    resources: [
      ...storage('shop', 1),
      { ...address, address: '192.0.2.10/24' },
      { name: 'web', type: 'systemd', unit: 'shop.service', needs: ['data', 'address'] },
    ],
  };
  const module = { name: 'queue', type: 'module', module: 'queue', parameters: { workers: 4 } };
  if (!isSince(release, 'febdd923')) return [shop, { name: 'queue', resources: [module] }];
  const database = { name: 'database', type: 'postgresql', directory: '/srv/db/data' };
  // Only 0.2.0 accepts an optional database.
  const optional = release === 'febdd923' && { critical: false };
  const resources = [
    ...storage('db', 2),
    { ...address, address: '192.0.2.11/24' },
    { ...database, ...optional },
  ];
  return [shop, { name: 'db', resources }];
}

/** The two oldest releases want the parameters of a resource in a map of their own. */
export function written(release: Release, groups: readonly Group[]): readonly object[] {
  if (isSince(release, '2363c02e')) return groups;
  const nested = ({ name, type, needs, 'stop-timeout': stopTimeout, ...rest }: Resource) => {
    const parameters = type === 'filesystem' ? { ...rest, type: 'ext4' } : rest;
    return { name, type, needs, 'stop-timeout': stopTimeout, parameters };
  };
  return groups.map((group) => ({ ...group, resources: group.resources.map(nested) }));
}
