/**
 * Redis, with an append-only file (its *log*) that is synced at each write. In this mode Redis ignores a snapshot,
 * and overwrites it at the next stop. So it must never start without a current log.
 */
import { HoldfastError } from '../../../lib/error.ts';
import { MARKER } from '../../service/identity.ts';
import { versionOf } from '../../service/installation.ts';
import { essentials, filesIn } from '../../service/places.ts';
import type { Place, Service } from '../../service/port.ts';
import { randomPassword, unsuitable } from '../../service/setup.ts';
import { existingLog, filesOf } from './files.ts';
import { repairLog } from './log-repair.ts';
import { probe } from './probe.ts';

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

  create: (draft, _site, setup) =>
    setup.addFile(`${draft}/redis.conf`, `requirepass ${randomPassword()}\n`),

  async vet(site, setup, { entries, mayBeEmpty }) {
    const { directory } = site;
    if (!entries.includes('redis.conf')) {
      throw unsuitable(`${directory} has no redis.conf; copy it there, on Debian from /etc/redis`);
    }
    const files = await filesOf(site, setup);
    const { snapshot, singleLog } = files;
    const log = await existingLog(site, files, setup);
    if (log !== null) {
      const isForeign = mayBeEmpty && !entries.includes(MARKER);
      if (!isForeign || files.isLogEnabled || !entries.includes(snapshot)) return;
      throw unsuitable(
        `${directory} has both ${snapshot} and ${log.split('/')[0]}, but redis.conf lacks "appendonly yes"; ` +
          'move the outdated one away',
      );
    }
    if (entries.includes(snapshot)) {
      throw unsuitable(
        `Redis would ignore the snapshot; turn it into a log: cd ${directory} && mv ${snapshot} ${singleLog}`,
      );
    }
    const unknown = entries.find((name) => !SETTINGS.test(name));
    if (unknown !== undefined) {
      throw unsuitable(
        `Redis would ignore ${directory}/${unknown} and start empty; name the data in redis.conf, or move it away`,
      );
    }
    if (mayBeEmpty) return;
    throw new HoldfastError('SERVICE_DATA_MISSING', { detail: `${directory} holds only settings` });
  },

  async adopt(site, setup) {
    const files = await filesOf(site, setup);
    const snapshot = `${site.directory}/${files.snapshot}`;
    if ((await existingLog(site, files, setup)) === null) {
      await setup.addFile(`${site.directory}/${files.singleLog}`, '');
    } else if (await setup.exists(snapshot)) {
      // The operator may have meant to restore this snapshot, and Redis would overwrite it.
      await setup.run('mv', '-fT', snapshot, `${snapshot}.not-loaded`);
    }
  },

  configure: ({ run }, setup) => setup.asRoot.run('install', '-dm700', '-o', 'redis', run),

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

  recover: repairLog,
  probe,
};
