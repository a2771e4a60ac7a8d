/**
 * Redis, with an append-only file (its *log*) that is synced at each write. In this mode Redis ignores a snapshot,
 * and overwrites it at the next stop. So it must never start without a current log.
 */

import { compareVersions, versionOf } from '../../service/installation.ts';
import { essentials, filesIn } from '../../service/places.ts';
import type { Place, Service, Site } from '../../service/port.ts';
import { randomPassword, type Setup } from '../../service/setup.ts';
import { copyAclFile, prepareAclFile } from './acl-file.ts';
import {
  currentLog,
  existingLog,
  filesOf,
  type RedisFiles,
  settingsPlaces,
  tlsOnlyPort,
} from './files.ts';
import {
  checkOpenLog,
  describeLoss,
  keepNewerSnapshot,
  reportNewerSnapshot,
  turnLogOn,
} from './log-off.ts';
import { fillCopiedLog, repairLog } from './log-repair.ts';
import { probe } from './probe.ts';
import { convertSnapshot, keepForeignSnapshot, reportKeptSnapshot } from './snapshot.ts';
import { vet, vetSettings } from './vet.ts';

/** Redis syncs each write before it answers, so an unfinished command at the end of its log was not acknowledged. */
const DURABLE = [
  '--appendonly',
  'yes',
  '--appendfsync',
  'always',
  '--no-appendfsync-on-rewrite',
  'no',
  '--aof-load-truncated',
  'yes',
];
/** The settings of a distribution ask for the opposite. */
const FOREGROUND = ['--daemonize', 'no', '--supervised', 'no'];
/** Redis then prints to the application's log, where Holdfast finds the reason for a failed start. */
const LOG_TO_OUTPUT = ['--logfile', ''];

export const service: Service = {
  user: 'redis',
  accounts: ['redis'],
  programs: async () => ['redis-server', 'redis-cli'],
  installedVersions: async () => [await versionOf(['redis-server'], /v=(\d+\.\d+)/)],
  readsOlderData: true,

  application: ({ directory, run, ips }) => ({
    command: [
      'redis-server',
      `${directory}/redis.conf`,
      '--dir',
      directory,
      ...DURABLE,
      ...FOREGROUND,
      ...LOG_TO_OUTPUT,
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
  byHand: { server: 'redis-server', lacksLock: true },

  async controlFiles(site, setup) {
    const files = await filesOf(site, setup);
    return [`${site.directory}/${files.manifest}`, await currentLog(site, files, setup)];
  },

  saving: { check: checkOpenLog, describeLoss },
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
      async prepareLaunch([version = ''], launch) {
        await setup.asRoot.generate(overridesOf(site.run), overrides(site, files, version));
        await prepareAclFile(site, files, setup);
        await keepForeignSnapshot(site, files, setup);
        await repairLog(await currentLog(site, files, setup), site, setup);
        await keepNewerSnapshot(site, files, setup, launch);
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

function overrides(site: Site, files: RedisFiles, version: string): string {
  const lines = [
    `port ${tlsOnlyPort(site, files) === null ? site.port : 0}`,
    // Otherwise Redis ignores a stop while it cannot save a snapshot, as on a full disk. Its log has all writes.
    ...(compareVersions(version, '7.0') >= 0 ? ['shutdown-on-sigterm force'] : []),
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
  ];
}

function prepareRun({ run }: Site, setup: Setup): Promise<void> {
  return setup.asRoot.run('install', '-dm700', '-o', 'redis', run);
}

async function beginLog({ directory }: Site, files: RedisFiles, setup: Setup): Promise<void> {
  const snapshot = `${directory}/${files.snapshot}`;
  const log = `${directory}/${files.singleLog}`;
  if (await setup.exists(snapshot)) await convertSnapshot({ snapshot, log }, setup);
  else await setup.addFile(log, '');
}
