/**
 * What the hostile user plants on a node. Pure.
 *
 * The service's account could simply destroy its data or stop its server, so it does nothing that amounts to that.
 * For example, it leaves no link in its data directory, because Holdfast rightly refuses data that lead off the disk.
 */
import { MARKER } from '../../../../src/resources/services/identity.ts';
import { DRAFT } from '../../../../src/resources/services/setup.ts';
import type { SiteGroup } from '../loop/site.ts';

/** The account, a function of `plant.sh`, and its arguments. */
export type Plant = readonly [user: string, kind: string, ...argv: string[]];
export type Victim = Pick<SiteGroup, 'name' | 'directories' | 'definition'>;
/** `owned` are those of the groups that the node serves. */
export type PlantsOf = (groups: readonly Victim[], owned: readonly Victim[]) => readonly Plant[];

/** Every user may write here, and in the directory `PUBLIC` of each group's file system. */
export const HOME = '/tmp/hostile-user';
export const PUBLIC = 'public';

type Account = {
  readonly user: string;
  /** The server, and the tools that start it. */
  readonly programs: readonly [string, ...string[]];
  readonly ownsData?: true;
  /** Two names in its runtime directory that do not keep the server itself from starting. */
  readonly leftovers?: readonly [link: string, pipe: string];
};

/** By the type of the resource. */
const ACCOUNTS: Readonly<Record<string, Account>> = {
  postgresql: {
    user: 'postgres',
    programs: ['postgres', 'pg_ctl'],
    ownsData: true,
    leftovers: ['.s.PGSQL.5432.lock', '.s.PGSQL.5432'],
  },
  mariadb: { user: 'mysql', programs: ['mariadbd'], ownsData: true },
  redis: { user: 'redis', programs: ['redis-server'], ownsData: true },
  nginx: { user: 'www-data', programs: ['nginx'] },
  samba: { user: 'daemon', programs: ['smbd'] },
  opensmtpd: { user: 'opensmtpq', programs: ['smtpd'] },
};

export const everyPlant: PlantsOf = (groups, owned) => [
  ['nobody', 'files', '/tmp'],
  ['nobody', 'locks', '/run/mount', '/run/lock', '/run/holdfast*', '/etc/holdfast', '/etc/passwd'],
  ['nobody', 'fuse', `${HOME}/fuse`],
  ...groups.flatMap((group) => {
    const isOwner = owned.includes(group);
    return group.directories
      .slice(0, 1)
      .flatMap((mountPoint): readonly Plant[] => [
        ...againstService(group, mountPoint, isOwner),
        ...(isOwner ? againstFilesystem(mountPoint) : []),
        ['nobody', 'ambush', mountPoint],
      ]);
  }),
];

function againstFilesystem(mountPoint: string): readonly Plant[] {
  const shared = `${mountPoint}/${PUBLIC}`;
  return [
    ['nobody', 'files', shared],
    ['nobody', 'locks', mountPoint, shared],
    ['nobody', 'namespace', mountPoint, 'secret'],
    ['nobody', 'namespace', mountPoint, 'pipe'],
    ['nobody', 'namespace', mountPoint, 'fuse'],
    ['nobody', 'fuse', `${shared}/fuse`],
    ['nobody', 'fuse', `${HOME}/holds${mountPoint}`, shared],
  ];
}

function againstService(group: Victim, mountPoint: string, isOwner: boolean): readonly Plant[] {
  return group.definition.resources.flatMap(({ type, directory }): readonly Plant[] => {
    const account = ACCOUNTS[type];
    if (account === undefined) return [];
    const { user, programs, ownsData, leftovers = [] } = account;
    const data = String(directory ?? mountPoint);
    const run = `/run/holdfast.${group.name}/${type}`;
    const everywhere: readonly Plant[] = [
      ...['nobody', user].flatMap((forger) =>
        programs.map((program): Plant => [forger, 'false_server', program, mountPoint, data]),
      ),
      [user, 'fuse', `${HOME}/fuse-${group.name}`, '/', programs[0]],
    ];
    if (!isOwner) return [...everywhere, [user, 'leftovers', run, ...leftovers]];
    const inData: readonly Plant[] = [
      [user, 'files', run],
      [user, 'pipe', `${data}/${MARKER}${DRAFT}`],
      [user, 'locks', `${data}/${MARKER}`],
    ];
    return [
      ...everywhere,
      [user, 'files', `${mountPoint}/${PUBLIC}`],
      [user, 'namespace', mountPoint, 'missing'],
      ...(ownsData ? inData : []),
    ];
  });
}
