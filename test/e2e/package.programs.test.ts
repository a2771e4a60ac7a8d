/**
 * The Debian package in the hands of dpkg, in a root directory of its own: installed, verified, started
 * by the words of its unit, removed, purged, and nothing is left. With a running systemd: the
 * containers (test/e2e/containers).
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { packageVersion, root as repository } from '../../config/package/bundle.ts';
import { buildDeb } from '../../config/package/deb.ts';
import { INSTALLED } from '../../config/package/native.ts';
import { LONG_HELP } from '../../src/cli/help.ts';
import { PATIENCE_MS } from '../../src/demo/cluster/local-cluster.ts';
import { requireKernel } from '../linux/support/kernel.ts';
import { NotifySocket } from '../linux/support/notify-socket.ts';
import type { EmbeddedCluster } from '../tools/demo/embedded-cluster.ts';
import { until } from '../tools/lab/kernel/index.ts';
import { SYSTEMD } from '../tools/sandbox/needs.ts';
import { provide } from '../tools/sandbox/packages.ts';
import { suiteScratch } from '../tools/scratch.ts';
import { expectDemoOf } from './support/installed-demo.ts';
import { PackageMachine } from './support/package-machine.ts';
import { endOf, workspace } from './support/workspace.ts';

const VERSION = '9.9.9';
const UNIT = 'usr/lib/systemd/system/holdfast.service';
const LINK = /(?<=\]\()(?!\w+:)[^)#]+/g;
const ONLY_IN_REPOSITORY = /^(test\/|config\/package\/|LICENSE$)/;
const COME_WITH_LIBC = ['libdl', 'libgcc_s', 'libm', 'libpthread'];

provide(SYSTEMD);
await requireKernel('namespaces', 'nf_tables');

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

const place = suiteScratch('holdfast-package-');
const root = join(place, 'root');
const at = (...parts: readonly string[]): string => join(root, ...parts);
let deb = '';
let cluster: EmbeddedCluster;

beforeAll(async () => {
  for (const name of ['info', 'updates', 'triggers']) {
    mkdirSync(at('var/lib/dpkg', name), { recursive: true });
  }
  for (const name of ['status', 'available']) writeFileSync(at('var/lib/dpkg', name), '');
  deb = await buildDeb({ version: VERSION, outDirectory: place, compression: 1 });
  cluster = await workspace();
});

afterAll(() => {
  cluster.down();
});

/** Its dependencies are another matter: the root directory has nothing else in it. */
function dpkg(...argv: readonly string[]): string {
  const forced = ['--force-depends', '--force-script-chrootless', '--force-not-root'];
  const bare = [`--root=${root}`, '--log=/dev/null', ...forced];
  return execFileSync('dpkg', [...bare, ...argv], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
  });
}

const installed = (): readonly string[] =>
  execFileSync('find', ['.', '-path', './var/lib/dpkg', '-prune', '-o', '-print'], {
    cwd: root,
    encoding: 'utf8',
  })
    .trim()
    .split('\n')
    .toSorted();

/** The words of a line of the unit, as they are in this root directory. */
function words(key: string): readonly string[] {
  const line = new RegExp(`^${key}=(.*)$`, 'm').exec(readFileSync(at(UNIT), 'utf8'))?.[1] ?? '';
  return line.split(' ').map((word, i) => (i === 0 ? at(word) : word));
}

test('it is not even unpacked where its Node would lack a library', () => {
  const before = installed();
  const refused = () => dpkg('--no-force-depends', '--install', deb);
  expect(refused).toThrow(/pre-depends on/);
  expect(installed()).toEqual(before);
});

test('it asks for each library that its Node loads', () => {
  const needs = execFileSync('dpkg-deb', ['--field', deb, 'Pre-Depends'], { encoding: 'utf8' });
  const loaded = execFileSync('ldd', [INSTALLED.node], { encoding: 'utf8' });
  const packages = [...loaded.matchAll(/(lib[\w+]+)\.so\.(\d+) =>/g)]
    .filter(([, name = '']) => !COME_WITH_LIBC.includes(name))
    .map(([, name, version]) => `${name}${version}`);
  expect(needs.match(/lib[\w+]+/g)?.toSorted()).toEqual(packages.toSorted());
});

test('it installs, says its version, and is as it was packed', () => {
  const before = installed();
  dpkg('--install', deb);
  expect(installed().length).toBeGreaterThan(before.length + 10);
  expect(existsSync(at('lib'))).toBe(false);
  const output = execFileSync(at('usr/bin/holdfast'), ['--version'], { encoding: 'utf8' });
  expect(output).toBe(`${VERSION}\n`);
  expect(dpkg('--verify', 'holdfast')).toBe('');
  writeFileSync(at('usr/lib/holdfast/guardian.js'), '// changed', { flag: 'a' });
  expect(dpkg('--verify', 'holdfast')).toContain('usr/lib/holdfast/guardian.js');
  dpkg('--install', deb);
  expect(dpkg('--verify', 'holdfast')).toBe('');
});

test('it runs the demo', async () => {
  chmodSync(place, 0o755);
  await expectDemoOf(at('usr/bin/holdfast'));
});

test('the paths that the previous release uses during an upgrade still lead to the programs', () => {
  const old = 'usr/lib/holdfast/bin';
  for (const name of ['node', 'guardian', 'path-gate']) {
    const program = realpathSync(at('usr/libexec/holdfast', name));
    expect(realpathSync(at(old, name))).toBe(program);
  }
  execFileSync(at(old, 'guardian'), ['--undo', join(place, 'left-over.json')]);
});

test('it has the manual with all that it names, and man pages', () => {
  // Not the installed files: dpkg on a small system leaves documentation out.
  const all = join(place, 'unpacked');
  execFileSync('dpkg-deb', ['--extract', deb, all]);
  const share = (path: string): string => join(all, 'usr/share', path);
  const unzipped = (path: string): string => String(gunzipSync(readFileSync(share(path))));
  const pages = ['README.md', ...globSync('docs/**/*.md', { cwd: repository })];
  const text = (page: string): string => readFileSync(share(`doc/holdfast/${page}`), 'utf8');
  const linked = pages
    .flatMap((page) => (text(page).match(LINK) ?? []).map((to) => join(dirname(page), to)))
    .filter((path) => !ONLY_IN_REPOSITORY.test(path));
  expect(linked).toContain('docs/install/limits.md');
  const units = globSync(join(all, dirname(UNIT), '*')).map((path) => readFileSync(path, 'utf8'));
  const words = [...pages.map(text), ...units, ...Object.values(LONG_HELP)].join('\n');
  const named = [
    ...linked.map((path) => `doc/holdfast/${path}`),
    ...(words.match(/(?<=\/usr\/share\/)(doc\/)?holdfast[\w/.-]*\w/g) ?? []),
    ...['holdfast.schema.json', 'monitoring/alerts.yaml'].map((name) => `holdfast/${name}`),
    'bash-completion/completions/holdfast',
  ];
  expect(named.filter((path) => !existsSync(share(path)))).toEqual([]);
  expect(unzipped('doc/holdfast/changelog.gz')).toContain(`holdfast (${packageVersion()})`);
  expect(unzipped('man/man1/holdfast.1.gz')).toContain('EXIT STATUS');
  expect(unzipped('man/man1/holdfast-disk-verify.1.gz')).toContain('\\-\\-scratch');
  expect(unzipped('man/man7/holdfast-problems.7.gz')).toContain('NO_QUORUM');
});

test('systemd has nothing to say about its unit', () => {
  const unit = readFileSync(at(UNIT), 'utf8').replace(/^(Exec\w+=)(?=\/usr)/gm, `$1${root}`);
  const complaints = (text: string): string => {
    const path = join(place, 'holdfast.service');
    writeFileSync(path, text);
    const { stdout, stderr } = spawnSync('systemd-analyze', ['verify', '--man=no', path], {
      encoding: 'utf8',
    });
    unlinkSync(path);
    return stdout + stderr;
  };
  expect(complaints(unit)).toBe('');
  expect(complaints(unit.replace('WatchdogSec=', 'WatchdogSeconds='))).toContain('WatchdogSeconds');
});

test('the words of its unit start a daemon, stop it, and clean up', async () => {
  await cluster.startSan();
  const socket = new NotifySocket(join(cluster.directory, 'notify'));
  const [program = '', ...rest] = words('ExecStart');
  expect(rest).toEqual(['run', '--config', '/etc/holdfast/holdfast.yaml']);
  let daemon: ChildProcess | null = null;
  try {
    daemon = spawn(program, [...cluster.runArguments('node1')], {
      stdio: 'ignore',
      env: {
        ...cluster.environment,
        NOTIFY_SOCKET: socket.name,
        RUNTIME_DIRECTORY: cluster.directory,
      },
    });
    await until(() => socket.heard().some((word) => word.startsWith('READY=1')), {
      what: 'the daemon is ready',
      limitMs: PATIENCE_MS,
    });
    daemon.kill('SIGTERM');
    expect(await endOf(daemon)).toBe(0);
    expect(socket.heard()).toContain('STOPPING=1');
  } finally {
    daemon?.kill('SIGKILL');
    socket.close();
  }
  const [undo = '', ...file] = words('ExecStopPost');
  expect(file).toEqual(['--undo', '/run/holdfast/left-over.json']);
  execFileSync(undo, ['--undo', join(cluster.directory, 'left-over.json')]);
});

test('removed, it leaves the data; purged, it leaves nothing', () => {
  const key = at('var/lib/holdfast/identity.key');
  mkdirSync(at('var/lib/holdfast'), { recursive: true });
  mkdirSync(at('etc/holdfast'), { recursive: true });
  writeFileSync(key, 'a key');
  writeFileSync(at('etc/holdfast/holdfast.yaml'), '# a configuration');
  const apt = ['--config-file', at('etc/apt/apt.conf.d/90holdfast'), 'dump'];
  expect(String(execFileSync('apt-config', apt))).toContain('Automatic-Reboot "false"');
  const matched =
    'do $ARGV[0]; %rules = %{$nrconf{override_rc}}; print @rules{grep { "holdfast.service" =~ $_ } keys %rules}';
  expect(
    String(execFileSync('perl', ['-e', matched, at('etc/needrestart/conf.d/holdfast.conf')])),
  ).toBe('0');
  dpkg('--remove', 'holdfast');
  expect(globSync(at('usr/{lib,libexec}/holdfast'))).toEqual([]);
  expect(existsSync(key)).toBe(true);
  expect(existsSync(at('etc/holdfast/holdfast.yaml'))).toBe(true);
  dpkg('--purge', 'holdfast');
  // Directories that any Debian machine has.
  const usual = ['.', './etc', './etc/systemd', './etc/systemd/system', './var', './var/lib'];
  expect(installed().filter((path) => ![...usual, './var/lib/systemd'].includes(path))).toEqual([]);
});

describe('the service, as its package comes and goes', () => {
  const INSTALL = 'dpkg --force-depends --install /holdfast.deb';
  const DLM = '/sys/kernel/config/dlm';
  /** Plain directories play configfs. */
  const AFTER_VOLUME = `mkdir -p ${DLM}/cluster/comms/1 ${DLM}/cluster/spaces/v/nodes/1 && cd /run &&
    touch holdfast-lock-request holdfast-recovering-c:v holdfast-suspended-c:v holdfast-users-c:v`;
  let machine: PackageMachine;
  const service = (): string => machine.service();

  beforeAll(async () => {
    mkdirSync(join(place, 'machine'));
    machine = await PackageMachine.start(join(place, 'machine'), deb);
  });
  afterAll(async () => await machine.end());

  test('installed, it is enabled and started; upgraded, it is restarted', () => {
    machine.run(INSTALL);
    expect(service()).toBe('start\nenabled\nactive');
    machine.run(INSTALL);
    expect(service()).toBe('try-restart\nenabled\nactive');
  });

  test('removed and installed again, it is enabled and started again', () => {
    machine.run('dpkg --remove holdfast');
    expect(machine.run('systemctl is-active holdfast.service || echo inactive')).toBe('inactive');
    machine.run(INSTALL);
    expect(service()).toBe('start\nenabled\nactive');
  });

  test('an upgrade starts nothing that an administrator has stopped', () => {
    machine.run('systemctl stop holdfast.service');
    machine.run(INSTALL);
    expect(service()).toBe('enabled\ninactive');
  });

  test('disabled by an administrator, it stays so over an upgrade, and over a removal', () => {
    machine.run('systemctl start holdfast.service && systemctl disable holdfast.service');
    service();
    machine.run(INSTALL);
    expect(service()).toBe('try-restart\ndisabled\nactive');
    machine.run(`dpkg --remove holdfast && ${INSTALL}`);
    expect(service()).toBe('disabled\ninactive');
  });

  test.each(['/sys/kernel/dlm/v', '/sys/fs/gfs2/c:v', '/run/dlm_controld/dlm_controld.pid'])(
    "a purge keeps the lock manager's addresses while %s exists",
    (path) => {
      machine.run(`${AFTER_VOLUME} && mkdir -p ${path}`);
      machine.run('dpkg-deb --info /holdfast.deb postrm | sh -s purge');
      expect(machine.run(`rmdir ${path} && ls ${DLM}/cluster/comms`)).toBe('1');
    },
  );

  test('purged, it leaves nothing in the kernel or in the file system', () => {
    const places = ['/run', '/var/lib', '/var/cache', '/var/log', '/etc'].map(
      (at) => `${at}/holdfast`,
    );
    machine.run(`mkdir -p ${places.join(' ')} && touch /var/log/holdfast.log /run/holdfast/socket`);
    // As a daemon leaves them that was started by hand, and killed.
    machine.run('nft -f -', 'add table inet holdfast_0123abcd\nadd table arp holdfast_0123abcd\n');
    machine.run(`${AFTER_VOLUME} && mkdir -p holdfast.db/postgresql holdfast-paths/disk`);
    const mask = '/run/udev/rules.d/82-gfs2-withdraw.rules';
    machine.run(`mkdir -p /run/udev/rules.d && echo '# Holdfast' > ${mask}`);
    machine.run(
      'mkdir /run/db && cd /run/db && ln -s /run/holdfast.db/postgresql/socket ours && ln -s gone other',
    );
    machine.run('ln -s gone /run/holdfast-nfs-server && dpkg --purge holdfast');
    expect(machine.run(`ls ${DLM}`)).toBe('');
    expect(machine.run('ls /run/db')).toBe('other');
    expect(machine.run(`test -e ${mask} || echo gone`)).toBe('gone');
    expect(machine.run('nft list ruleset')).toBe('');
    const search =
      'find /etc /lib/systemd /run /usr/bin /usr/lib /usr/libexec /usr/share /var/cache /var/lib /var/log';
    expect(machine.run(`${search} -name '*holdfast*'`)).toBe('');
  });
});
