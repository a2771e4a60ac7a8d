/**
 * Redis, with an append-only file (its *log*) that is synced at each write. In this mode Redis ignores a snapshot,
 * and overwrites it at the next stop. So it must never start without a current log.
 */

import { basename, dirname, resolve } from 'node:path';
import { HoldfastError } from '../../../lib/error.ts';
import { compareVersions } from '../installation.ts';
import { essentials, filesIn, linksOfNode } from '../places.ts';
import type { Place, Service, Site } from '../port.ts';
import { randomPassword, type Setup } from '../setup.ts';
import { copyAclFile, prepareAclFile } from './acl-file.ts';
import { checkKey, settingsOf } from './changes.ts';
import {
  currentLog,
  existingLog,
  filesOf,
  type RedisFiles,
  settingsPlaces,
  tlsOnlyPort,
} from './files.ts';
import { identify, redisTool, SERVERS } from './installed.ts';
import { lockout } from './lockout.ts';
import {
  checkOpenLog,
  describeLoss,
  keepNewerSnapshot,
  reportNewerSnapshot,
  savedUntilEnd,
  turnLogOn,
} from './log-off.ts';
import { fillCopiedLog, repairLog } from './log-repair.ts';
import { opening } from './opening.ts';
import { probe } from './probe.ts';
import { keepReplacedLog, preloadsSnapshot, replacing } from './replacing.ts';
import { ENFORCED, localAccess, overrides, usage } from './settings.ts';
import { convertSnapshot, keepForeignSnapshot, reportKeptSnapshot } from './snapshot.ts';
import { vet, vetSettings } from './vet.ts';

export const service: Service = {
  needsRoot: false,
  accounts: ['redis', 'valkey'],
  programName: 'redis-server',
  servers: async () => SERVERS,
  tools: (server) => [basename(redisTool({ server: { path: server } }, 'cli'))],
  identify,
  canRead: (installed, written) => compareVersions(installed, written) >= 0,

  application: ({ server, directory, run, ips }) => ({
    command: [
      server.path,
      `${directory}/redis.conf`,
      '--dir',
      directory,
      ...Object.entries(ENFORCED).flatMap(([name, value]) => [`--${name}`, value]),
      '--pidfile',
      `${run}/pid`,
      '--unixsocket',
      `${run}/socket`,
      '--include',
      overridesOf(run),
      '--bind',
      ...ips,
    ],
  }),

  pidFile: ({ run }) => `${run}/pid`,
  byHand: { servers: SERVERS, lacksLock: true },
  localAccess,

  async controlFiles(site, setup) {
    const files = await filesOf(site, setup);
    return [`${site.directory}/${files.manifest}`, await currentLog(site, files, setup)];
  },

  saving: { check: checkOpenLog, describeLoss, savedUntilEnd },
  flush: turnLogOn,

  create: (draft, _site, setup) =>
    setup.addFile(`${draft}/redis.conf`, `requirepass ${randomPassword()}\n`),

  vet,

  async adopt(site, setup) {
    const files = await filesOf(site, setup);
    if ((await existingLog(site, files, setup)) === null) await beginLog(site, files, setup);
    await prepareRun(site, setup);
    await fillCopiedLog(await currentLog(site, files, setup), site, setup);
  },

  configure: prepareRun,

  async inspect(site, setup) {
    const files = await filesOf(site, setup);
    return {
      places: await placesOf(site, files, setup),
      // A pattern may match a new file.
      watched: async () => files.includes.map((path) => dirname(resolve(site.directory, path))),
      settings: settingsOf(site, files, setup),
      lockout: (current) => lockout(site, files, current),
      checkRestart: () => checkKey(site, files, setup),
      replacing: async () => replacing(files),
      openBySettings: () => opening(site, files, setup),
      usage: async () => usage(site, files),
      overrides: async () => overrides(site, files),
      async prepareLaunch(launch) {
        await refuseNewerLog(site, files, setup);
        await setup.asRoot.generate(overridesOf(site.run), lastSettings(site, files));
        // The user's socket is a link to Holdfast's, and `unixsocketperm` decides who may connect.
        if (files.settings.get('unixsocket')) await setup.run('chmod', '711', site.run);
        await prepareAclFile(site, files, setup);
        const isSnapshotWanted = preloadsSnapshot(site, files);
        if (!isSnapshotWanted) await keepForeignSnapshot(site, files, setup);
        await repairLog(await currentLog(site, files, setup), site, setup);
        if (!isSnapshotWanted) await keepNewerSnapshot(site, files, setup, launch);
        await keepReplacedLog(site, files, setup);
      },
      async audit() {
        await copyAclFile(site, files, setup);
        await reportNewerSnapshot(site, files, setup);
        vetSettings(site, files);
        await reportKeptSnapshot(site, files, setup);
      },
    };
  },

  probe,
};

/** It lies outside the directory that Redis's user owns, because root writes it. No name of a resource has a plus. */
const overridesOf = (run: string) => `${run}+overrides.conf`;

const hasLogParts = ({ server }: Site) => compareVersions(server.version, '7.0') >= 0;

/**
 * Redis 7 converts the log before it loads any key, so even a start that has failed may have done that. An older Redis
 * would not find the parts, and would start empty.
 */
async function refuseNewerLog(site: Site, files: RedisFiles, setup: Setup): Promise<void> {
  if (hasLogParts(site) || (await existingLog(site, files, setup)) !== files.manifest) return;
  throw new HoldfastError('SERVICE_VERSION_UNFIT', {
    detail: `${files.logDirectory} needs version 7.0, but this node has ${site.server.version}`,
  });
}

function lastSettings(site: Site, files: RedisFiles): string {
  const lines = [
    `port ${tlsOnlyPort(site, files) === null ? site.port : 0}`,
    // Otherwise a stop waits for a replica that lags, and fails if it cannot save a snapshot. The log has all writes.
    ...(hasLogParts(site) ? ['shutdown-on-sigterm force now'] : []),
  ];
  return `${lines.join('\n')}\n`;
}

async function placesOf(site: Site, files: RedisFiles, setup: Setup): Promise<readonly Place[]> {
  const { directory, run } = site;
  const [links, pid] = await Promise.all([
    filesIn(directory, setup, '-type', 'l'),
    setup.read('head', '-c16', `${run}/pid`),
  ]);
  const log = (await existingLog(site, files, setup)) ?? files.manifest;
  const linkedParts = links.filter((name) => name.split('/')[0] === files.logDirectory);
  const current: Place = {
    path: `/proc/${Number(pid)}/cwd`,
    origin: 'CONFIG SET dir',
    use: 'read',
  };
  const isRunning = pid !== '' && (await setup.succeeds('test', '-e', current.path));
  return [
    ...essentials(directory, 'redis.conf', log, ...linkedParts),
    ...(isRunning ? [current] : []),
    ...settingsPlaces(site, files),
    ...linksOfNode(directory, links),
  ];
}

function prepareRun({ run, account }: Site, setup: Setup): Promise<void> {
  return setup.asRoot.run('install', '-dm700', '-o', account.name, run);
}

async function beginLog({ directory }: Site, files: RedisFiles, setup: Setup): Promise<void> {
  const snapshot = `${directory}/${files.snapshot}`;
  const log = `${directory}/${files.singleLog}`;
  if (await setup.exists(snapshot)) await convertSnapshot({ snapshot, log }, setup);
  else await setup.addFile(log, '');
}
