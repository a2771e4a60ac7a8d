/**
 * The files of a Samba user or a mail recipient belong to that person's account. On a node with other numbers, the
 * person is locked out, and somebody else may own the files. So the serving node records these accounts, and each
 * standby compares them with its own.
 *
 * Only accounts in /etc/passwd and /etc/group count. A directory server gives the same numbers to all nodes, and a
 * question to it could hang.
 */
import { readFile } from '../../linux/files.ts';
import { asksServers } from '../../linux/process/user.ts';
import { OK, type Outcome } from '../agent.ts';
import { unfitAccount } from './installation.ts';
import type { FileOwners, Place } from './port.ts';
import type { Setup } from './setup.ts';

/** A record has space for no more. */
const MOST_OWNERS = 4_096;

/** `spelling` is `NAME=UID:GID` or `@GROUP=GID`, as in a record. */
type Account = { readonly name: string; readonly id: string; readonly spelling: string };

async function accountsIn(file: '/etc/passwd' | '/etc/group'): Promise<readonly Account[]> {
  const lines = (await readFile(file, 'utf8')).matchAll(/^([^:\n]+):[^:\n]*:(\d+):(\d*)/gm);
  return [...lines].map(([, name = '', id = '', gid]) => ({
    name,
    id,
    spelling: file === '/etc/passwd' ? `${name}=${id}:${gid}` : `@${name}=${id}`,
  }));
}

/** The local accounts among `owners`, sorted, as a record spells them. */
export async function localOwners(owners: FileOwners): Promise<readonly string[]> {
  const among = (accounts: readonly Account[], wanted: ReadonlySet<string>) =>
    accounts.filter(({ name, id }) => id !== '0' && (wanted.has(name) || wanted.has(id)));
  const found = [
    ...among(await accountsIn('/etc/passwd'), new Set(owners.users)),
    ...among(await accountsIn('/etc/group'), new Set(owners.groups)),
  ];
  return found
    .map(({ spelling }) => spelling)
    .sort()
    .slice(0, MOST_OWNERS);
}

/** Whether this node has each recorded account with the same numbers. */
export async function judgeOwners(recorded: readonly string[] = []): Promise<Outcome> {
  if (recorded.length === 0) return OK;
  const nameOf = (spelling: string) => spelling.slice(0, spelling.lastIndexOf('='));
  const local = [...(await accountsIn('/etc/passwd')), ...(await accountsIn('/etc/group'))];
  // Of two lines with one name, the first counts.
  const byName = new Map(local.toReversed().map(({ spelling }) => [nameOf(spelling), spelling]));
  const hasServers = asksServers(await readFile('/etc/nsswitch.conf', 'utf8').catch(() => ''));
  for (const wanted of recorded) {
    const here = byName.get(nameOf(wanted));
    const fits = here === undefined ? hasServers : here === wanted;
    if (!fits) return unfitAccount(wanted, here === undefined ? [] : [here]);
  }
  return OK;
}

/** The uids (`%U`) or gids (`%G`) of the places and of their entries that pass these tests of find(1). */
export async function idsIn(
  places: readonly Place[],
  setup: Setup,
  { id, tests = [] }: { readonly id: '%U' | '%G'; readonly tests?: readonly string[] },
): Promise<readonly string[]> {
  if (places.length === 0) return [];
  const search = ['-maxdepth', '1', ...tests, '-printf', `${id}\\n`];
  // A place may not exist yet, which is an error for find.
  const { stdout } = await setup.ask('find', '-H', ...places.map(({ path }) => path), ...search);
  return [...new Set(stdout.match(/\d+/g))];
}
