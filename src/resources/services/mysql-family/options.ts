/** The user's `my.cnf`, and the options that Holdfast puts on the command line. */

import { isAbsolute } from 'node:path';
import { HoldfastError } from '../../../lib/error.ts';
import type { LocalAccess, Site } from '../port.ts';
import { overridden } from '../remarks.ts';
import { MALFORMED } from '../setting-paths.ts';
import type { Setup } from '../setup.ts';
import type { Dialect } from './dialect.ts';

/** The name is in lower case, with dashes. The value of an option without one is empty. */
export type Option = { readonly name: string; readonly value: string };

/** These are options themselves, and not the beginning of a longer name. */
const WHOLE_OPTIONS = ['log-bin', 'relay-log', 'file-key-management'];

export const DURABLE = { 'innodb-flush-log-at-trx-commit': '1', 'sync-binlog': '1' };

/** Asks the server's own parser, which follows includes and knows its option groups. */
export async function optionsOf(
  { server, directory }: Site,
  setup: Setup,
): Promise<readonly Option[]> {
  const file = `${directory}/my.cnf`;
  if (!(await setup.exists(file))) {
    throw new HoldfastError('SERVICE_DATA_MISSING', { detail: `${file} is missing` });
  }
  const printed = await setup.output(server.path, `--defaults-file=${file}`, '--print-defaults');
  const [_heading, ...options] = printed.split(/\s--/);
  return options.map((option) => {
    const match = /^(?:loose[-_])?([\w.-]+)(?:=(.*))?$/.exec(option);
    const [, name = MALFORMED, value = match === null ? option : ''] = match ?? [];
    return { name: name.replaceAll('_', '-').toLowerCase(), value };
  });
}

export function lastValue(options: readonly Option[], wanted: string): string | undefined {
  return options.findLast(({ name }) => name === wanted)?.value;
}

/** MariaDB also takes the beginning of an option's name, unless that is an option itself. The last value wins. */
export function optionValue(options: readonly Option[], wanted: string): string | undefined {
  return options.findLast(({ name }) => standsFor(name, wanted))?.value;
}

/** For an option that is off by default. A prefix such as `skip-` can switch it too. */
export function isOn(options: readonly Option[], wanted: string): boolean {
  const values = options.flatMap(({ name, value }) => {
    const isTrue = /^(1|on|true|)$/i.test(value);
    if (standsFor(name.replace(/^enable-/, ''), wanted)) return isTrue;
    return standsFor(name.replace(/^(skip|disable)-/, ''), wanted) ? !isTrue : [];
  });
  return values.at(-1) ?? false;
}

const standsFor = (name: string, option: string) =>
  name === option ||
  (!WHOLE_OPTIONS.includes(name) && name.includes('-') && option.startsWith(name));

export function enforcedOn({ directory, run, port }: Site, dialect: Dialect) {
  const own = { datadir: directory, 'pid-file': `${run}/pid`, port: `${port}` };
  return { ...DURABLE, ...own, ...dialect.enforced };
}

export function commandOf(site: Site, dialect: Dialect): readonly string[] {
  return [
    site.server.path,
    `--defaults-file=${site.directory}/my.cnf`,
    ...Object.entries(enforcedOn(site, dialect)).map(([name, value]) => `--${name}=${value}`),
    // The server then prints to the application's log, where Holdfast finds the reason for a failed start.
    '--skip-log-error',
    `--socket=${site.run}/socket`,
    `--bind-address=${site.ips.join()}`,
  ];
}

export function overrides(
  site: Site,
  dialect: Dialect,
  options: readonly Option[],
): readonly string[] {
  const enforced = { ...enforcedOn(site, dialect), 'log-error': 'off' };
  const remarks = overridden(enforced, (name) => lastValue(options, name));
  if (dialect.takesAddressList(site.server.version)) return remarks;
  return [
    ...remarks,
    `version ${site.server.version} takes only one address, so it does not listen on localhost`,
  ];
}

export function localAccessOf(dialect: Dialect): LocalAccess {
  return {
    async wanted(site, setup) {
      const options = await optionsOf(site, setup);
      const [bind, socket = await usualSocket(setup)] = ['bind-address', 'socket'].map((name) =>
        lastValue(options, name),
      );
      const hosts = dialect.takesAddressList(site.server.version) ? (bind ?? '*').split(',') : [];
      return { hosts, isDefault: bind === undefined, sockets: isAbsolute(socket) ? [socket] : [] };
    },
    listenOn: (ips) => [`--bind-address=${ips.join()}`],
    packageDirectories: ['/run/mysqld', '/run/mariadb'],
    socket: ({ run }) => `${run}/socket`,
  };
}

/** Where the client programs of Debian, of Red Hat and of the makers' own archives look. */
async function usualSocket(setup: Setup): Promise<string> {
  if ((await setup.metadata('/etc/mysql')) !== null) return '/run/mysqld/mysqld.sock';
  return (await setup.metadata('/etc/my.cnf')) === null
    ? '/tmp/mysql.sock'
    : '/var/lib/mysql/mysql.sock';
}
