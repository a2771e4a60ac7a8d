/** However a configuration ties an application to its storage, the application's group has that storage or a blank. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { adviceOn, imported, outline } from './imported.ts';

const MOUNT = 'primitive data Filesystem params directory=/srv/data';
const APP = 'primitive app systemd:shop';

/** Each defines the primitive `data`, and gives the id that a constraint uses for it. */
const STORAGES = [
  [`${MOUNT} device=/dev/sdb fstype=ext4`, 'data'],
  [`${MOUNT} device=/dev/drbd0 fstype=xfs`, 'data'],
  [`${MOUNT} device=/dev/md0 fstype=ext4`, 'data'],
  [`${MOUNT} device=/dev/sdb fstype=reiserfs`, 'data'],
  [`${MOUNT} device=filer:/shop fstype=nfs`, 'data'],
  [`${MOUNT} device=/dev/sdb fstype=gfs2\nclone everywhere data`, 'everywhere'],
  [
    `${MOUNT} device=/dev/sdb fstype=ext4\nprimitive ip IPaddr2 params ip=192.0.2.1\ngroup base data ip`,
    'base',
  ],
  [`${MOUNT} device=/dev/sdb fstype=ext4\ntag marked data`, 'marked'],
  ['primitive data ZFS params pool=tank', 'data'],
  ['primitive data systemd:srv-data.mount', 'data'],
  ['primitive data ocf:own:array params volume=/dev/array0', 'data'],
  ['primitive data ocf:own:copier\nms copies data', 'copies:Master'],
] as const;

/** What may stand between the two, as the primitive `ID` and the id for a constraint. */
const BETWEEN = [
  ['primitive ID IPaddr2 params ip=192.0.2.1NUMBER', 'ID'],
  ['primitive ID MailTo', 'ID'],
  ['primitive ID docker params image=shop', 'ID'],
  ['primitive ID Dummy\nclone ID-clone ID', 'ID-clone'],
  ['primitive ID Dummy\nbundle ID-bundle docker image=shop primitive ID', 'ID-bundle'],
] as const;

const bare = (id: string) => id.replace(/:.*/, '');
const TIES: readonly ((user: string, provider: string) => string)[] = [
  (user, provider) => `colocation ID inf: ${user} ${provider}`,
  (user, provider) => `colocation ID 500: ${user} ${provider}`,
  (user, provider) => `colocation ID inf: ( ${user} ) ( ${provider} )`,
  (user, provider) => `colocation ID inf: ${user} ${provider} node-attribute=rack`,
  (user, provider) => `order ID Mandatory: ${bare(provider)} ${user}`,
  (user, provider) => `order ID Optional: ${bare(provider)} ${user}`,
  (user, provider) => `order ID Serialize: ${bare(provider)} ${user}`,
  (user, provider) => `order ID Mandatory: [ ${bare(provider)} ] ${user}`,
  (user, provider) => `order ID Mandatory: ${user}:stop ${bare(provider)}:stop symmetrical=false`,
];

it('every chain of ties leads the storage into the group of the application, ahead of it', async () => {
  const step = fc.tuple(fc.constantFrom(...BETWEEN), fc.constantFrom(...TIES));
  const chain = fc.tuple(
    fc.constantFrom(...STORAGES),
    fc.array(step, { maxLength: 3 }),
    fc.constantFrom(...TIES),
  );
  const property = fc.property(chain, ([[storage, first], steps, lastTie]) => {
    const statements = [APP, storage];
    let provider: string = first;
    steps.forEach(([[definition, id], tie], at) => {
      const user = id.replace('ID', `step${at}`);
      statements.push(definition.replaceAll('ID', `step${at}`).replace('NUMBER', `${at}`));
      statements.push(tie(user, provider).replace('ID', `tie${at}`));
      provider = user;
    });
    const { groups } = imported(...statements, lastTie('app', provider).replace('ID', 'last'));
    const own = groups.find(({ resources }) => resources.some(({ name }) => name === 'app'));
    const names = own?.resources.map(({ name }) => name) ?? [];
    expect(names.slice(0, names.indexOf('app'))).toContain('data');
  });
  await fc.assert(property, { numRuns: 60 });
});

it.each(['Master', 'Promoted'])(
  'a set whose last member has the role %s keeps all its members together',
  (role) => {
    const { groups, notes } = imported(
      'primitive replica ocf:linbit:drbd params drbd_resource=shop\nms replicas replica',
      `${MOUNT} device=/dev/drbd0 fstype=ext4`,
      APP,
      'primitive ip IPaddr2 params ip=192.0.2.10',
      `colocation together inf: ip app data replicas:${role}`,
      'order first Mandatory: replicas:promote data:start app:start ip:start',
    );
    expect(outline(groups)).toEqual([
      'mirror-drbd0:mirror data:filesystem app:systemd ip:floating-ip',
    ]);
    expect(notes.map(({ id }) => id)).toEqual(['two nodes']);
  },
);

it('a path in a parameter is a tie too, and the import says what it has joined', () => {
  const app =
    'primitive app anything params binfile=/bin/shop cmdline_options="--root=/srv/data/shop"';
  const result = imported(app, `${MOUNT} device=/dev/sdb fstype=ext4`);
  expect(outline(result.groups)).toEqual(['disk-sdb:disk data:filesystem app:ocf']);
  expect(adviceOn(result, 'app')).toContain('seems to use data');
});

it('a chain of orders leads the storage through another application', () => {
  const { groups } = imported(
    `${MOUNT} device=/dev/sdb fstype=ext4`,
    'primitive cache Dummy',
    APP,
    'order a inf: data cache',
    'order b inf: cache app',
  );
  expect(outline(groups)).toEqual(['disk-sdb:disk data:filesystem cache:ocf app:systemd']);
});

it('an order after a service with its own storage is pointed out, and a clone that both use joins nothing', () => {
  const result = imported(
    `${MOUNT} device=/dev/sdb fstype=ext4\nprimitive sql systemd:sql\ngroup db data sql`,
    `${APP}\norder o inf: db app`,
    'primitive ping ocf:pacemaker:ping\nclone pings ping',
    'colocation a inf: app pings\ncolocation b inf: db pings',
  );
  expect(adviceOn(result, 'app')).toContain('may run on another node');
  expect(outline(result.groups).toSorted()).toEqual([
    'app:systemd',
    'disk-sdb:disk data:filesystem sql:systemd',
  ]);
});

it.each(['colocation c -inf: app data', 'location a app -inf: alpha\nlocation b data -inf: beta'])(
  'storage that `%s` keeps away leaves a blank',
  (constraint) => {
    const { groups } = imported(
      `${MOUNT} device=/dev/sdb fstype=ext4`,
      APP,
      'order o inf: data app',
      constraint,
    );
    expect(outline(groups)).toEqual(['disk-sdb:disk data:filesystem', 'data:? app:systemd']);
  },
);

it('an order holds across a resource that is left out', () => {
  const { groups } = imported(
    'primitive first Dummy',
    'primitive mail MailTo',
    APP,
    'order o inf: first mail app',
  );
  expect(groups[1]).toMatchObject({ name: 'app', after: ['first'] });
});
