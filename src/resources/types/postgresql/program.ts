/** PostgreSQL, from the programs of the distribution. The distribution's own instance is not used. */
import { HoldfastError } from '../../../lib/error.ts';
import { readdir } from '../../../linux/files.ts';
import { isInstalled } from '../../../linux/process/run.ts';
import { as, type Service, type Site } from '../../service/port.ts';
import type { Setup } from '../../service/setup.ts';
import { probe } from './probe.ts';

const DURABLE = ['--fsync=on', '--full-page-writes=on', '--synchronous-commit=on'];
const NEW_DATABASE = ['--no-sync', '--locale=C.UTF-8', '--data-checksums'];
const LOGINS = ['--auth-local=peer', '--auth-host=scram-sha-256'];

export const service: Service = {
  programs: async () => ((await programsOf('')) === null ? ['postgres'] : []),

  application: (site) => ({
    command: [
      ...program(site, 'postgres'),
      '-D',
      site.directory,
      '-k',
      site.run,
      '-h',
      site.ips.join(),
      `-p${site.port}`,
      ...DURABLE,
    ],
    'pid-file': `${site.directory}/postmaster.pid`,
    // SIGTERM would wait until the clients end their sessions.
    'stop-signal': 'SIGINT',
    progress: 'postgresql',
  }),

  async setUp(site, setup) {
    const { directory, run } = site;
    const [version = ''] =
      /^[\d.]+$/.exec(await setup.read('head', '-c8', `${directory}/PG_VERSION`)) ?? [];
    const programs = await programsOf(version);
    if (programs === null) {
      throw new HoldfastError('COMMAND_NOT_FOUND', { program: `postgres ${version}`.trim() });
    }
    await setup.run('install', '-d', '-o', 'postgres', run);
    await setup.run('ln', '-sfT', programs, `${run}+bin`);
    await setup.firstStart(directory, async (draft) => {
      await setup.giveTo('postgres:postgres', draft);
      await setup.run(...program(site, 'initdb'), ...NEW_DATABASE, ...LOGINS, draft);
      const append = '$a host all all samenet scram-sha-256';
      await setup.run(...as('postgres', 'sed', '-i', append, `${draft}/pg_hba.conf`));
    });
    await setup.giveTo('postgres:postgres', directory);
    await removeStaleLocks(site, setup);
  },

  probe,
};

/** The link outlives a restart of the daemon. No name of a resource has a plus. */
const program = ({ run }: Site, name: string) => as('postgres', `${run}+bin/${name}`);

/** A database stays with its major version. A new one, whose `version` is empty, gets the newest. */
async function programsOf(version: string): Promise<string | null> {
  const names = await Promise.all(
    ['/usr/lib/postgresql', '/usr'].map((one) => readdir(one).catch(() => [])),
  );
  const installed = names.flat().flatMap((name) => /^(?:pgsql-)?([\d.]+)$/.exec(name)?.[1] ?? []);
  const versions = version === '' ? installed.toSorted((a, b) => Number(b) - Number(a)) : [version];
  const places = versions.flatMap((one) => [
    `/usr/lib/postgresql/${one}/bin`,
    `/usr/pgsql-${one}/bin`,
  ]);
  for (const place of [...places, '/usr/bin'])
    if (await isInstalled(`${place}/postgres`)) return place;
  return null;
}

/** The lock file of a dead node may name an unrelated process of this node. */
async function removeStaleLocks({ directory, run, port }: Site, setup: Setup): Promise<void> {
  const lock = `${directory}/postmaster.pid`;
  // A server for a single user writes its number with a minus.
  const pid = Math.abs(Number(await setup.read('head', '-n1', lock)));
  if (await setup.succeeds('test', directory, '-ef', `/proc/${pid}/cwd`)) return;
  await setup.run('rm', '-f', lock, `${run}/.s.PGSQL.${port}.lock`);
}
