/**
 * The `setpriv` prefix that sets the user and the capabilities of a program. A daemon that is not root has ambient
 * capabilities. An application must not inherit them, or it could lift the packet filter and bypass the fence.
 *
 * Reference: setpriv(1), id(1), nsswitch.conf(5), capabilities(7) "ambient".
 */
import { readFileSync } from 'node:fs';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import { readFile } from '../files.ts';
import { localGroups, localUsers } from '../host/accounts.ts';
import { type RunOptions, run } from './run.ts';

/** Sources of users on the machine itself; any other asks a server, and may know more users later. */
const LOCAL = ['files', 'systemd', 'db', 'altfiles', 'extrausers'];
const GROUPS_TIMEOUT_MS = 3_000;
const UID_TIMEOUT_MS = 1_000;
const NO_RIGHTS = ['--ambient-caps=-all', '--inh-caps=-all'];

/** For a program that runs as the daemon's own user. Empty where the daemon has no right to hand on. */
export function withoutRights(): readonly string[] {
  return handsRightsOn() ? ['setpriv', ...NO_RIGHTS, '--'] : [];
}

/** @throws HoldfastError as `idsOf` */
export async function asUser(user: string, bound: RunOptions): Promise<readonly string[]> {
  const [uid, gid] = await idsOf(user, bound);
  const identity = [`--reuid=${uid}`, `--regid=${gid}`];
  const rights = handsRightsOn() ? NO_RIGHTS : [];
  return ['setpriv', ...identity, '--init-groups', ...rights, '--'];
}

/** The name of a user, and that of the user's primary group. */
export type UserAndGroup = { readonly name: string; readonly group: string };

/**
 * For the account of a service. The look-up of supplementary groups asks every name service. If one of them hangs, the
 * service gets only its groups of /etc/group, and can still start.
 */
export async function asServiceUser(account: UserAndGroup): Promise<readonly string[]> {
  const { name, group } = account;
  // setpriv looks a number up as a name first, which would ask the name service again.
  const groups = await groupsOf(account);
  const supplementary = groups.join() === group ? '--clear-groups' : `--groups=${groups.join()}`;
  return ['setpriv', `--reuid=${name}`, `--regid=${group}`, supplementary];
}

async function groupsOf({ name: user, group }: UserAndGroup): Promise<readonly string[]> {
  try {
    const { stdout } = await run(['id', '-Gnz', '--', user], { timeoutMs: GROUPS_TIMEOUT_MS });
    if (stdout === '') throw new HoldfastError('USER_UNKNOWN', { user });
    return stdout.split('\0').slice(0, -1);
  } catch (error) {
    if (!hasCode(error, 'COMMAND_TIMED_OUT')) throw error;
  }
  const local = (await localGroups()).filter(({ members }) => members.includes(user));
  return [group, ...local.map(({ name }) => name)];
}

/**
 * The uid and the gid of a user.
 *
 * @throws HoldfastError USER_UNKNOWN when this node does not know the user, USER_OUT_OF_REACH when a
 * server of users may know it; as `run` does.
 */
export async function idsOf(user: string, bound: RunOptions): Promise<readonly [string, string]> {
  const number = async (of: '-u' | '-g'): Promise<string> => {
    const { status, stdout } = await run(['id', of, '--', user], bound);
    if (status === 0) return stdout.trim();
    const nsswitch = await readFile('/etc/nsswitch.conf', 'utf8').catch(() => '');
    throw new HoldfastError(asksServers(nsswitch) ? 'USER_OUT_OF_REACH' : 'USER_UNKNOWN', { user });
  };
  return await Promise.all([number('-u'), number('-g')]);
}

/** Asks a name service only for a user who is not local, and only briefly. Null: the user is not known. */
export async function uidOf(user: string): Promise<number | null> {
  const local = (await localUsers().catch(() => [])).find(({ name }) => name === user);
  if (local !== undefined) return Number(local.uid);
  return await idsOf(user, { timeoutMs: UID_TIMEOUT_MS }).then(
    ([uid]) => Number(uid),
    () => null,
  );
}

function handsRightsOn(): boolean {
  return !/^CapAmb:\s*0+$/m.test(readFileSync('/proc/self/status', 'utf8'));
}

/** Whether users come from a server (LDAP, SSSD, NIS). Then an unknown user may become known later. */
export function asksServers(nsswitch: string): boolean {
  const [, sources = ''] = /^\s*passwd:([^#\n]*)/m.exec(nsswitch) ?? [];
  const names = sources.replace(/\[.*?\]/g, ' ').split(/\s+/);
  return names.some((name) => name !== '' && !LOCAL.includes(name));
}
