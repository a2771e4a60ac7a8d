/**
 * Redis, with an append-only file (its *log*) that is synced at each write. In this mode Redis ignores a snapshot,
 * and overwrites it at the next stop. So it must never start without a current log.
 */

import { resolve } from 'node:path';
import { HoldfastError } from '../../../lib/error.ts';
import { MARKER } from '../../service/identity.ts';
import { versionOf } from '../../service/installation.ts';
import { essentials, filesIn } from '../../service/places.ts';
import type { Brought, Place, Service, Site } from '../../service/port.ts';
import { randomPassword, type Setup, unsuitable } from '../../service/setup.ts';
import { currentLog, existingLog, filesOf, type RedisFiles } from './files.ts';
import { fillCopiedLog, repairLog } from './log-repair.ts';
import { probe } from './probe.ts';
import {
  convertSnapshot,
  isConverted,
  keepForeignSnapshot,
  reportKeptSnapshot,
  vetSnapshot,
} from './snapshot.ts';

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
/** What a directory may hold, and still be without data. */
const SETTINGS = /\.(conf|d|acl|pem|crt|key|log|id|holdfast-draft)$/;

export const service: Service = {
  user: 'redis',
  accounts: ['redis'],
  programs: async () => ['redis-server', 'redis-cli'],
  installedVersions: async () => [await versionOf(['redis-server'], /v=(\d+\.\d+)/)],
  readsOlderData: true,

  application: ({ directory, run, ips, port }) => ({
    command: [
      'redis-server',
      `${directory}/redis.conf`,
      '--dir',
      directory,
      ...DURABLE,
      ...FOREGROUND,
      '--pidfile',
      `${run}/pid`,
      '--unixsocket',
      `${run}/socket`,
      '--port',
      `${port}`,
      '--bind',
      ...ips,
    ],
  }),

  async controlFiles(site, setup) {
    const files = await filesOf(site, setup);
    return [`${site.directory}/${files.manifest}`, await currentLog(site, files, setup)];
  },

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

  async places(site, setup) {
    const { directory, run } = site;
    const [files, links, pid] = await Promise.all([
      filesOf(site, setup),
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
    ];
  },

  async recover(site, setup) {
    const files = await filesOf(site, setup);
    await keepForeignSnapshot(site, files, setup);
    await repairLog(await currentLog(site, files, setup), site, setup);
  },

  async audit(site, setup) {
    const files = await filesOf(site, setup);
    await reportKeptSnapshot(site, files, setup);
  },

  probe,
};

function prepareRun({ run }: Site, setup: Setup): Promise<void> {
  return setup.asRoot.run('install', '-dm700', '-o', 'redis', run);
}

async function beginLog({ directory }: Site, files: RedisFiles, setup: Setup): Promise<void> {
  const snapshot = `${directory}/${files.snapshot}`;
  const log = `${directory}/${files.singleLog}`;
  if (await setup.exists(snapshot)) await convertSnapshot({ snapshot, log }, setup);
  else await setup.addFile(log, '');
}

async function vet(site: Site, setup: Setup, { entries, mayBeEmpty }: Brought): Promise<void> {
  const { directory } = site;
  if (!entries.includes('redis.conf')) {
    throw unsuitable(`${directory} has no redis.conf; copy it there, on Debian from /etc/redis`);
  }
  const files = await filesOf(site, setup);
  const { snapshot, singleLog, logDirectory } = files;
  const log = await existingLog(site, files, setup);
  const ambiguous = (ignored: string) =>
    unsuitable(
      `${directory} has both ${ignored} and ${log?.split('/')[0]}, and Redis would ignore the first; ` +
        'move the outdated one away',
    );
  if (log === files.manifest && entries.includes(singleLog)) throw ambiguous(singleLog);
  // Outside Holdfast, Redis has kept its log up to date only if its own settings say so.
  const mayBeStale = mayBeEmpty && !entries.includes(MARKER) && !files.isLogEnabled;
  const snapshotPath = `${directory}/${snapshot}`;
  if (entries.includes(snapshot)) {
    if (log === null) return await vetSnapshot(snapshotPath, setup);
    if (mayBeStale && !(await isConverted(snapshotPath, setup))) throw ambiguous(snapshot);
  }
  if (log !== null) return;

  const unknown = entries.find((name) => !SETTINGS.test(name));
  if (unknown !== undefined) {
    throw unsuitable(
      `Redis would ignore ${directory}/${unknown} and start empty; name the data in redis.conf, or move it away`,
    );
  }
  for (const name of [logDirectory, singleLog, snapshot]) {
    const leftBehind = resolve(directory, files.configuredDirectory, name);
    if (!(await setup.exists(leftBehind))) continue;
    throw unsuitable(
      `Redis would ignore ${leftBehind}; copy it into ${directory}, or remove the line "dir" from redis.conf`,
    );
  }
  if (mayBeEmpty) return;
  throw new HoldfastError('SERVICE_DATA_MISSING', { detail: `${directory} holds only settings` });
}
