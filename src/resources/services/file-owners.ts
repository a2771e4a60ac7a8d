/**
 * The files of a Samba user or a mail recipient belong to that person's account. On a node with other numbers, the
 * person is locked out, and somebody else may own the files. So the serving node records these accounts, and each
 * standby compares them with its own.
 *
 * Only accounts in /etc/passwd and /etc/group count. A directory server gives the same numbers to all nodes, and a
 * question to it could hang.
 */
import { localGroups, localUsers } from '../../linux/host/accounts.ts';
import { OK, type Outcome } from '../agent.ts';
import { unfitAccount } from './installation.ts';
import type { FileOwners, Place, Service } from './port.ts';
import type { Setup } from './setup.ts';

/** A record has space for no more. */
const MOST_OWNERS = 4_096;

/** A group's `spelling` is `@NAME=GID`, and a user's is `NAME=UID:GID`. */
type Account = {
  readonly name: string;
  readonly id: string;
  readonly spelling: string;
  readonly members: readonly string[];
};

async function localAccounts() {
  const users = (await localUsers()).map(
    ({ name, uid, gid }): Account => ({
      name,
      id: uid,
      spelling: `${name}=${uid}:${gid}`,
      members: [],
    }),
  );
  const groups = (await localGroups()).map(
    ({ name, gid, members }): Account => ({ name, id: gid, spelling: `@${name}=${gid}`, members }),
  );
  return { users, groups };
}

const membership = (user: string, group: Account) => `${user} in @${group.name}`;

/** The local accounts among `owners`, and which of these users are in which of these groups. Sorted. */
export async function localOwners(owners: FileOwners): Promise<readonly string[]> {
  const among = (accounts: readonly Account[], wanted: ReadonlySet<string>) =>
    accounts.filter(({ name, id }) => id !== '0' && (wanted.has(name) || wanted.has(id)));
  const local = await localAccounts();
  const users = among(local.users, new Set(owners.users));
  const groups = among(local.groups, new Set(owners.groups));
  const names = new Set(users.map(({ name }) => name));
  const memberships = groups.flatMap((group) =>
    group.members.filter((user) => names.has(user)).map((user) => membership(user, group)),
  );
  const spellings = [...users, ...groups].map(({ spelling }) => spelling);
  return [...spellings.sort(), ...memberships.sort()].slice(0, MOST_OWNERS);
}

/**
 * A node is unfit if it gives a recorded name or number another meaning, because files would then belong to the wrong
 * person. What it merely lacks locks only that person out, so that is a warning, and the others get their failover.
 *
 * A stranger can send mail to a login that exists on one node alone. So for such a service, only the names count.
 */
export async function judgeOwners(
  recorded: readonly string[],
  { strangersAddFileOwners }: Pick<Service, 'strangersAddFileOwners'>,
): Promise<Outcome> {
  if (recorded.length === 0) return OK;
  const { users, groups } = await localAccounts();
  const present = new Set([
    ...[...users, ...groups].map(({ spelling }) => spelling),
    ...groups.flatMap((group) => group.members.map((user) => membership(user, group))),
  ]);
  const lacking = recorded.filter((wanted) => !present.has(wanted));
  for (const wanted of lacking) {
    const [, isGroup, wantedName, wantedId] = /^(@?)(.+)=(\d+)/.exec(wanted) ?? [];
    const rival = (isGroup ? groups : users).find(
      ({ name, id }) => name === wantedName || (id === wantedId && !strangersAddFileOwners),
    );
    if (rival !== undefined) return unfitAccount(wanted, [rival.spelling]);
  }
  return lacking[0] === undefined ? OK : { ...unfitAccount(lacking[0], []), status: 0 };
}

/** A test of find(1) for the numbers that useradd(8) and groupadd(8) give to accounts that are no system accounts. */
export const isRegularId = (id: '-uid' | '-gid'): string => `${id} +999 ${id} -60001`;

/** The uids (`%U`) or gids (`%G`) of the places and of their entries that pass these tests of find(1). */
export async function idsIn(
  places: readonly Place[],
  setup: Setup,
  { id, tests }: { readonly id: '%U' | '%G'; readonly tests: string },
): Promise<readonly string[]> {
  if (places.length === 0) return [];
  const search = ['-maxdepth', '1', ...tests.split(' '), '-printf', `${id}\\n`];
  // A place may not exist yet, which is an error for find.
  const { stdout } = await setup.ask('find', '-H', ...places.map(({ path }) => path), ...search);
  return [...new Set(stdout.match(/\d+/g))];
}
