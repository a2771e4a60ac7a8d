/**
 * Whether the floating address would open Redis to clients without a password (`services/opening.ts`).
 *
 * Protected mode turns remote clients away while the default user has no password. Before Redis 7, any `bind` ends that
 * protection, also the one on Holdfast's command line. Reference: `clientAcceptHandler` in Redis's networking.c.
 */
import { resolve } from 'node:path';
import { compareVersions } from '../installation.ts';
import { addedAddress } from '../opening.ts';
import type { Opening, Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { nextAclFile } from './acl-file.ts';
import { boundHosts, type RedisFiles, tlsOnlyPort } from './files.ts';
import { redisTool } from './installed.ts';
import { type User, usersOf } from './users.ts';

export async function opening(
  site: Site,
  files: RedisFiles,
  setup: Setup,
): Promise<Opening | null> {
  const { settings } = files;
  const isTlsOnly = tlsOnlyPort(site, files) !== null;
  // A client's certificate is a login.
  if (isTlsOnly && isOn('tls-auth-clients', files)) return null;

  const users = await usersIn(site, files, setup);
  if (isProtected(files, users) && protectsDespiteBind(site)) return null;
  const user = users.find((user) => user.isEnabled && user.hasRights && !user.needsPassword);
  const wasLocal =
    (isProtected(files, users) && !settings.has('bind')) ||
    (settings.get('port') === '0' && !isTlsOnly);
  // For Redis, the asterisk stands only for IPv4.
  const hosts = boundHosts(files).map((host) => (host === '*' ? '0.0.0.0' : host));
  const address = addedAddress(wasLocal ? [] : hosts, site.ips);
  if (user === undefined || address === undefined) return null;

  const isPlain = user.name === 'default' && !files.lines.some(isAboutUsers);
  const remedy = isPlain ? 'set "requirepass"' : `give the user ${user.name} a password`;
  return {
    cause: `Redis admits anyone at ${address}; ${remedy} and restart it, or consent by adding that address to "bind"`,
    isInEffect: () => admitsNow(user, site, setup),
  };
}

const isOn = (name: string, { settings }: RedisFiles) =>
  !/^(no|optional)$/i.test(settings.get(name) ?? 'yes');

export function isProtected(files: RedisFiles, users: readonly User[]): boolean {
  const hasLock = users.some(({ name, needsPassword }) => name === 'default' && !needsPassword);
  return isOn('protected-mode', files) && hasLock;
}

export const protectsDespiteBind = ({ server }: Site) =>
  compareVersions(server.version, '7.0') >= 0;
const isAboutUsers = ([name]: readonly string[]) => name === 'user' || name === 'aclfile';

/** A file of users overrides `requirepass`, even if it does not declare the default user. */
export async function usersIn({ directory }: Site, { settings, lines }: RedisFiles, setup: Setup) {
  const file = settings.get('aclfile');
  if (file) {
    const text = await nextAclFile(resolve(directory, file), setup);
    return usersOf(text.match(/(?<=^[ \t]*user[ \t]).*/gm) ?? [], '');
  }
  const declarations = lines.filter(([name]) => name === 'user').map(([, rules]) => rules);
  return usersOf(declarations, settings.get('requirepass') ?? '');
}

/** Whether the running server lets this user in without a password, and not only from its own machine. */
async function admitsNow({ name }: User, site: Site, setup: Setup): Promise<boolean> {
  const ask = async (...command: readonly string[]) =>
    (await setup.ask(redisTool(site, 'cli'), '-s', `${site.run}/socket`, ...command)).stdout;
  if (!(await ask('auth', name, '')).startsWith('OK')) return false;
  if (!protectsDespiteBind(site)) return true;
  // Without CONFIG, nobody can have turned the protection off.
  return !/^(protected-mode\syes$|ERR )/m.test(await ask('config', 'get', 'protected-mode'));
}
