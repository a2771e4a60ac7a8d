/**
 * Redis's part in `services/changed-settings.ts`.
 *
 * Redis has no option that checks its settings. So a second server starts with them, without a TCP port. It reads its
 * users, modules and TLS files before its data, and then exits, because its snapshot is a file of text.
 */
import { hideUnparsed } from '../../../lib/secrets.ts';
import { findKeyFault, moveWithData } from '../certificate.ts';
import { plainValue } from '../changed-settings.ts';
import { portsIn } from '../own-port.ts';
import type { OwnPort, Settings, Site } from '../port.ts';
import type { RestartVerdict } from '../restart-finding.ts';
import { type Setup, setupFailure } from '../setup.ts';
import { runTrial } from '../trial.ts';
import { type RedisFiles, tlsOnlyPort } from './files.ts';
import { redisTool } from './installed.ts';
import { ENFORCED } from './settings.ts';

const NO_SNAPSHOT = 'holdfast-trial';
const HAS_REACHED_DATA = /Wrong signature|error loading the DB/i;
/** `1234:M 01 Jan 2026 12:00:00.000 # ` */
const PID_AND_TIME = /^\d+:\w .*? [#*.-] /;
const UNITS = { b: 1, k: 1e3, kb: 2 ** 10, m: 1e6, mb: 2 ** 20, g: 1e9, gb: 2 ** 30 };
/** The command line overrides these. The lines of an included file count by themselves. */
const WITHOUT_EFFECT = [
  ...Object.keys(ENFORCED),
  'dir',
  'pidfile',
  'port',
  'shutdown-on-sigterm',
  'include',
];

/** CONFIG REWRITE changes the spelling of names and values, but not their meaning. */
const modern = (text: string) =>
  text.replaceAll('ziplist', 'listpack').replaceAll('slave', 'replica');
const plain = (value: string) => modern(plainValue(value, UNITS));

export function settingsOf(site: Site, files: RedisFiles, setup: Setup): Settings {
  return {
    lines: async () => files.lines.map(([name, value]) => [modern(name), value]),
    check: () => askSecondServer(site, files, setup),
    untaken: (changed, current) => untaken(changed, site, files, current),
    port: portOf(site, files),
  };
}

export function portOf(site: Site, files: RedisFiles): OwnPort {
  const isPlain = tlsOnlyPort(site, files) === null;
  return {
    setting: 'port',
    values: async () => (isPlain ? portsIn(files.settings.get('port')) : []),
  };
}

/** The running server keeps its old key, but a start fails. */
export async function checkKey(
  site: Site,
  files: RedisFiles,
  setup: Setup,
): Promise<RestartVerdict> {
  const [key, certificate] = ['tls-key-file', 'tls-cert-file'].map((name) =>
    files.settings.get(name),
  );
  const own = usesTls(files) && key && certificate && { key, certificate };
  const fault = own && moveWithData(own, site) ? await findKeyFault(site, setup, own) : null;
  return fault === null ? { kind: 'safe' } : { kind: 'unsafe', error: setupFailure(fault) };
}

const usesTls = ({ settings }: RedisFiles) => portsIn(settings.get('tls-port')).length > 0;

const needsNoAuthority = ({ settings }: RedisFiles) =>
  settings.get('tls-auth-clients')?.toLowerCase() === 'no';

async function askSecondServer(site: Site, files: RedisFiles, setup: Setup) {
  const optionsIn = (directory: string) => ({
    ...ENFORCED,
    dir: directory,
    appendonly: 'no',
    dbfilename: NO_SNAPSHOT,
    port: '0',
    unixsocket: `${NO_SNAPSHOT}.socket`,
    pidfile: `${NO_SNAPSHOT}.pid`,
    loglevel: 'warning',
    'syslog-enabled': 'no',
    'cluster-enabled': 'no',
    // With the second setting, Redis reads its TLS files although it has no port for TLS.
    ...(usesTls(files) && { 'tls-port': '0', 'tls-replication': 'yes' }),
    // That setting would demand an authority, even where the real server needs none.
    ...(usesTls(files) && needsNoAuthority(files) && { 'tls-ca-cert-dir': directory }),
  });
  const answer = await runTrial(site, setup, {
    leftOut: [files.snapshot, files.singleLog, files.logDirectory, `${NO_SNAPSHOT}*`],
    prepare: `echo 'This is no snapshot.' > ${NO_SNAPSHOT}`,
    argv: (directory) => [
      site.server.path,
      `${site.directory}/redis.conf`,
      ...Object.entries(optionsIn(directory)).flatMap(([name, value]) => [`--${name}`, value]),
    ],
  });
  return answer === null ? [] : complaintsIn(`${answer.stdout}\n${answer.stderr}`);
}

export function complaintsIn(output: string): readonly string[] {
  if (HAS_REACHED_DATA.test(output)) return [];
  const lines = hideUnparsed(output)
    .split('\n')
    .map((line) => line.replace(PID_AND_TIME, '').trim())
    .filter(
      (line) =>
        line !== '' &&
        !/^WARNING|^Server initialized|^Configuration loaded|version=|oO0/i.test(line),
    );
  const fatalAt = lines.findIndex((line) => line.includes('FATAL CONFIG FILE ERROR'));
  const words = fatalAt < 0 ? lines.slice(-2) : lines.slice(fatalAt + 1);
  const complaint = words
    .join(' ')
    .replace('Reading the configuration file, at line', 'settings, line');
  return complaint === '' ? [] : [complaint];
}

/** Redis does not read its settings again, but CONFIG SET or ACL SETUSER may have given it the same value. */
async function untaken(changed: readonly string[], site: Site, files: RedisFiles, setup: Setup) {
  const effective = changed.filter((name) => !WITHOUT_EFFECT.includes(name));
  if (effective.length === 0) return [];
  const password = files.settings.get('requirepass');
  const commands = [
    ...(password ? [`auth ${JSON.stringify(password)}`] : []),
    ...effective.map((name) => (name === 'user' ? 'acl list' : `config get ${name}`)),
  ];
  const cli = [redisTool(site, 'cli'), '-s', `${site.run}/socket`];
  const answer = (await setup.askWith(`${commands.join('\n')}\n`, ...cli)).stdout.split('\n');
  return effective.filter((name) => {
    const wanted = files.lines.flatMap(([own, value]) =>
      modern(own) === name ? plain(value) : [],
    );
    if (wanted.length === 0) return true;
    if (name === 'user') return wanted.some((user) => !answer.map(plain).includes(`user ${user}`));
    if (!answer.includes(name)) return true;
    const live = plain(answer[answer.indexOf(name) + 1] ?? '');
    // Several lines of a setting such as `save` add up.
    const isPart = (value: string) => value.includes(' ') && ` ${live} `.includes(` ${value} `);
    return live !== wanted.at(-1) && !wanted.every(isPart);
  });
}
