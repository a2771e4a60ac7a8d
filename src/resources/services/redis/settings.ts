/** What Holdfast enforces in Redis, and what the user's settings ask of the node. */
import { isAbsolute } from 'node:path';
import { compareVersions } from '../installation.ts';
import type { LocalAccess, Site, Usage } from '../port.ts';
import { overridden } from '../remarks.ts';
import { pathsOfSettings } from '../setting-paths.ts';
import { boundHosts, filesOf, type RedisFiles, tlsOnlyPort } from './files.ts';

export const ENFORCED: Readonly<Record<string, string>> = {
  // Redis syncs each write before it answers, so an unfinished command at the end of its log was not acknowledged.
  appendonly: 'yes',
  appendfsync: 'always',
  'no-appendfsync-on-rewrite': 'no',
  'aof-load-truncated': 'yes',
  // The settings of a distribution ask for the opposite.
  daemonize: 'no',
  supervised: 'no',
  // Redis then prints to the application's log, where Holdfast finds the reason for a failed start.
  logfile: '',
};

/** The harmless exceptions: Holdfast's command line overrides these paths, and `rename-command` names no program. */
const HARMLESS = ['rename-command', 'dir', 'pidfile', 'unixsocket', ...Object.keys(ENFORCED)];

export function overrides(site: Site, files: RedisFiles): readonly string[] {
  const port = tlsOnlyPort(site, files) === null && { port: `${site.port}` };
  const own = {
    dir: site.directory,
    pidfile: `${site.run}/pid`,
    'shutdown-on-sigterm': 'force now',
  };
  return overridden({ ...ENFORCED, ...port, ...own }, (name) => files.settings.get(name));
}

/**
 * Redis obeys two settings as it reads them, before it comes to the command line: it changes into each `dir`, and it
 * tries its `logfile`. Since version 7.0, it does the latter only at the end of an included file.
 */
export function usage(
  { directory, server }: Site,
  { lines, settings, includes }: RedisFiles,
): Usage {
  const triesLog = compareVersions(server.version, '7.0') < 0 || includes.length > 0;
  const pathsOf = (wanted: string) =>
    pathsOfSettings(
      lines.filter(([name]) => name === wanted),
      directory,
    );
  const inEffect = lines.filter(
    ([name, value]) =>
      !HARMLESS.includes(name) && (name === 'loadmodule' || settings.get(name) === value),
  );
  return {
    paths: [
      ...pathsOfSettings(inEffect, directory),
      ...(triesLog ? pathsOf('logfile').map((log) => ({ ...log, isCreated: true }) as const) : []),
      ...pathsOf('dir').map((path) => ({ ...path, isOnlyEntered: true }) as const),
    ],
  };
}

export const localAccess: LocalAccess = {
  async wanted(site, setup) {
    const files = await filesOf(site, setup);
    const socket = files.settings.get('unixsocket') ?? '';
    return {
      hosts: boundHosts(files),
      isDefault: !files.settings.has('bind'),
      sockets: isAbsolute(socket) ? [socket] : [],
    };
  },

  listenOn: (ips) => ['--bind', ...ips],
  packageDirectories: ['/run/redis', '/run/valkey'],
  socket: ({ run }) => `${run}/socket`,
};
