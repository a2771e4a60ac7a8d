/** Whether the floating address would open PostgreSQL to clients without a login (`services/opening.ts`). */
import { dirname, resolve } from 'node:path';
import { includedFrom } from '../includes.ts';
import { addedAddress } from '../opening.ts';
import type { Opening, Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { methodWithoutLogin, rulesIn } from './login-rules.ts';
import { itemsOf } from './psql.ts';
import { settingOf } from './settings.ts';

/** Prints the file $0, or the files that count in the directory $0. */
const PRINT = 'if [ -d "$0" ]; then sed -s "" "$0"/*.conf; else cat "$0"; fi';
/** PostgreSQL's own limit. */
const DEEPEST_INCLUDE = 10;

export async function opening(site: Site, setup: Setup): Promise<Opening | null> {
  const hosts = itemsOf(await settingOf('listen_addresses', site, setup));
  const address = addedAddress(hosts, site.ips);
  if (address === undefined) return null;
  const rules = await allRules(await settingOf('hba_file', site, setup), setup);
  const method = rules.map(methodWithoutLogin).find((found) => found !== null);
  if (method === undefined) return null;
  return {
    cause:
      `"${method}" in pg_hba.conf admits other machines at ${address}; ` +
      'ask them for a password, or consent by adding that address to listen_addresses',
  };
}

/** The server itself complains of a file that it cannot read. */
export async function allRules(first: string, setup: Setup) {
  const all: (readonly string[])[] = [];
  const directories = new Set<string>();
  const includesOf = async (file: string) => {
    const rules = rulesIn((await setup.ask('sh', '-c', PRINT, file)).stdout);
    all.push(...rules);
    return rules.flatMap(([directive = '', name]) => {
      if (!directive.startsWith('include') || name === undefined) return [];
      const path = resolve(directories.has(file) ? file : dirname(file), name);
      if (directive === 'include_dir') directories.add(path);
      return { path };
    });
  };
  const readLevel = async (files: readonly string[]) =>
    (await Array.fromAsync(files, includesOf)).flat();
  await includedFrom(first, readLevel, DEEPEST_INCLUDE + 1);
  return all;
}
