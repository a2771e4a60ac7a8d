/**
 * The Debian package on a machine with a running systemd (a container whose first process it is):
 * installed, skipped without a configuration, started, watched, ended hard and in order, removed,
 * purged. Then dpkg and rpm upgrade the packages of the previous release, and take that back.
 * One node alone: what the others would do is told elsewhere.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { buildDeb, buildWitnessDeb } from '../../../config/package/deb.ts';
import { buildRpm, buildWitnessRpm } from '../../../config/package/rpm.ts';
import type { LeftOver } from '../../../src/lease/guardian/left-over.ts';
import { KNOCK } from '../../resources/support/network-stage.ts';
import { until } from '../../tools/lab/kernel/index.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { packPrevious } from '../support/releases.ts';

const BASE = 'node:26-bookworm-slim';
const NAME = `holdfast-systemd-${process.pid}`;
const PATIENCE_MS = 300_000;
const TIDY = '&& rm -rf /var/lib/apt/lists/*';
const APPLICATION = 'sleep 86399';
const LEFT_OVER = '/run/holdfast/left-over.json';
const ADDRESS = '198.51.100.9';

vi.setConfig({ testTimeout: 480_000, hookTimeout: 600_000 });

const docker = (...argv: readonly string[]): string =>
  execFileSync('docker', [...argv], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
const inside = (script: string): string => docker('exec', NAME, 'sh', '-c', script).trim();
const property = (name: string): string => inside(`systemctl show holdfast -p ${name} --value`);
const mainPid = (): number => Number(property('MainPID'));
const leftOver = (): LeftOver => JSON.parse(inside(`cat ${LEFT_OVER}`)) as LeftOver;
/** How many of the application there are, by the command line of every process. */
const COUNT = [
  'for one in /proc/[0-9]*',
  "do tr '\\0' ' ' <$one/cmdline 2>/dev/null",
  `echo; done | grep -c '^${APPLICATION}' || true`,
].join('; ');
const applications = (): number => Number(inside(COUNT));
const journal = (): string => inside('journalctl -u holdfast --no-pager -o cat -n 400');

async function waitFor(what: string, look: () => boolean): Promise<void> {
  await until(look, { what, limitMs: PATIENCE_MS, intervalMs: 300 }, journal);
}

const serving = async (): Promise<void> =>
  await waitFor('the group is served', () => property('StatusText').endsWith('serves web'));

function createCluster(): void {
  const addresses = '--address lan-a=127.0.0.1:7400 --address lan-b=127.0.0.2:7400';
  inside(`holdfast init --cluster alone --node node1 --start ${addresses}`);
  const groups = `
groups:
  - name: web
    resources:
      - { name: service, type: application, command: [${APPLICATION.replace(' ', ', "')}"] }
      - { name: address, type: floating-ip, address: ${ADDRESS}/24, device: eth0 }
`;
  inside(`cat >/root/groups.yaml <<'END'\n${groups}END`);
  inside('holdfast apply -f /root/groups.yaml');
}

const adoptions = () => inside("journalctl -u holdfast | grep -c 'was adopted' || true");

/** Runs a command that ends the daemon, and checks that the next one goes on with the same application. */
async function expectAdoptionAfter(command: string): Promise<void> {
  const [before, adopted] = [leftOver(), adoptions()];
  inside(command);
  await waitFor(
    'the group is adopted',
    () => adoptions() !== adopted && property('SubState') === 'running',
  );
  inside('holdfast cluster arm');
  expect(leftOver().guardian).not.toEqual(before.guardian);
  // The list names the epoch, and the application by its pid and its start time.
  expect(leftOver().groups).toEqual(before.groups);
  expect(applications()).toBe(1);
  inside(`bash -c '${KNOCK}' ${ADDRESS}`);
}

const WITNESS = 'holdfast-witness';

/** Runs a command that starts the witness, and returns the address that it prints, which includes its key. */
function addressAfter(command: string): Promise<string> {
  const output = () => inside(`journalctl -u ${WITNESS} --no-pager -o cat`);
  const addresses = () => output().match(/:\d+\/\S{43}/g) ?? [];
  const earlier = addresses().length;
  inside(command);
  const wait = { what: 'the witness listens', limitMs: 90_000, intervalMs: 500 };
  return until(() => addresses()[earlier], wait, output);
}

const UNIT_DIRECTORY = '/run/systemd/system/holdfast.service.d';

beforeAll(async () => {
  const context = mkdtempSync(join(tmpdir(), 'holdfast-systemd-'));
  try {
    const options = { version: '9.9.9', outDirectory: context, compression: 1 };
    const deb = await buildDeb(options);
    const packages = 'systemd nftables iproute2 rpm';
    const lines = [
      `FROM ${BASE}`,
      `RUN apt-get update -q && apt-get install -y -q --no-install-recommends ${packages} ${TIDY}`,
      // Of images that are not made to run services.
      'RUN rm -f /usr/sbin/policy-rc.d',
      'CMD ["/lib/systemd/systemd"]',
    ];
    writeFileSync(join(context, '.dockerignore'), '*\n');
    writeFileSync(join(context, 'Dockerfile'), `${lines.join('\n')}\n`);
    docker('build', '--quiet', '--tag', 'holdfast-systemd', context);
    const rights = ['SYS_ADMIN', 'NET_ADMIN', 'NET_RAW', 'SYS_NICE'];
    docker(
      'run',
      '--detach',
      '--name',
      NAME,
      '--env',
      'container=docker',
      ...rights.flatMap((right) => ['--cap-add', right]),
      '--security-opt',
      'apparmor=unconfined',
      '--security-opt',
      'seccomp=unconfined',
      '--sysctl',
      'net.ipv4.conf.all.promote_secondaries=1',
      '--tmpfs',
      '/run',
      '--tmpfs',
      '/run/lock',
      '--tmpfs',
      '/tmp',
      '--volume',
      '/sys/fs/cgroup:/sys/fs/cgroup:rw',
      'holdfast-systemd',
    );
    await waitFor('systemd has started the machine', () =>
      ['running', 'degraded'].includes(inside('systemctl is-system-running || true')),
    );
    docker('cp', deb, `${NAME}:/root/holdfast.deb`);
    docker('cp', await buildWitnessDeb(options), `${NAME}:/root/witness.deb`);
  } finally {
    rmSync(context, { recursive: true, force: true });
  }
});

afterAll(() => {
  docker('rm', '--force', '--volumes', NAME);
});

test('installed, it is enabled, and waits for its configuration', () => {
  inside('dpkg --install /root/holdfast.deb');
  expect(inside('systemctl is-enabled holdfast')).toBe('enabled');
  expect(property('ActiveState')).toBe('inactive');
  expect(property('ConditionResult')).toBe('no');
});

test('begun with the first command of the manual, it starts, says what it does, and is watched', async () => {
  // The machine has never seen Holdfast, and has no directory for its configuration.
  createCluster();
  expect(property('ActiveState')).toBe('active');
  await serving();
  expect(property('WatchdogUSec')).toBe('10s');
  expect(inside('holdfast status')).toMatch(/web +serving +node1/);
  expect(applications()).toBe(1);
  expect(leftOver().groups).toMatchObject([{ group: 'web' }]);
  // The application speaks to systemd in nobody's name.
  const { pid } = leftOver().guardian;
  expect(inside(`tr '\\0' '\\n' </proc/${pid}/environ`)).not.toContain('NOTIFY_SOCKET');
});

test('a daemon that stands still is found by the watchdog, ended, and started anew', async () => {
  await serving();
  const before = mainPid();
  inside(`kill -STOP ${before}`);
  await waitFor('another daemon runs', () => ![0, before].includes(mainPid()));
  expect(journal()).toContain('Watchdog timeout');
  await serving();
  expect(applications()).toBe(1);
});

test('what outlives daemon and guardian is ended after them', async () => {
  await serving();
  // Not started again: the next life would clean up as well.
  inside(
    `mkdir -p ${UNIT_DIRECTORY} && printf '[Service]\\nRestart=no\\n' >${UNIT_DIRECTORY}/once.conf`,
  );
  inside('systemctl daemon-reload');
  inside(`kill -KILL ${leftOver().guardian.pid} ${mainPid()}`);
  await waitFor('the service has failed', () => property('ActiveState') === 'failed');
  expect(journal()).toContain('left over of web');
  expect(applications()).toBe(0);
  inside(`rm -r ${UNIT_DIRECTORY} && systemctl daemon-reload && systemctl start holdfast`);
  await serving();
});

test.each([
  'systemctl restart holdfast',
  'dpkg --install /root/holdfast.deb',
  // The long lease gives the next daemon enough time, even on a busy machine.
  'holdfast cluster disarm && systemctl kill --kill-who=main --signal=KILL holdfast',
])('after `%s`, a new daemon and a new guardian keep the same processes', expectAdoptionAfter);

test('stopped, it stops its groups in order', () => {
  inside('systemctl stop holdfast');
  expect(property('Result')).toBe('success');
  expect(applications()).toBe(0);
  expect(inside('ls -d /run/holdfast 2>/dev/null || true')).toBe('');
  expect(inside('nft list ruleset')).toBe('');
});

test('a configuration that is wrong is not tried again and again', async () => {
  inside(
    "cp /etc/holdfast/holdfast.yaml /root/ && echo 'nonsense: 1' >>/etc/holdfast/holdfast.yaml",
  );
  inside('systemctl start holdfast || true');
  await waitFor('it has given up', () => property('ActiveState') === 'failed');
  expect(property('ExecMainStatus')).toBe('5');
  expect(property('NRestarts')).toBe('0');
  inside('cp /root/holdfast.yaml /etc/holdfast/ && systemctl start holdfast');
  await serving();
});

test('removed and installed again, it is enabled and serves', async () => {
  inside('dpkg --remove holdfast');
  expect(applications()).toBe(0);
  inside('dpkg --install /root/holdfast.deb');
  expect(inside('systemctl is-enabled holdfast')).toBe('enabled');
  await serving();
});

test('disabled by an administrator, it stays so over an upgrade', async () => {
  inside('systemctl disable holdfast && dpkg --install /root/holdfast.deb');
  expect(inside('systemctl is-enabled holdfast || true')).toBe('disabled');
  await serving();
});

test('removed, it is stopped and leaves its data; purged, it leaves nothing', () => {
  inside('dpkg --remove holdfast');
  expect(applications()).toBe(0);
  expect(inside('ls -d /usr/lib*/holdfast /usr/bin/holdfast 2>/dev/null || true')).toBe('');
  expect(inside('ls /var/lib/holdfast')).toContain('identity.key');
  inside('dpkg --purge holdfast');
  const places = '/var/lib/holdfast /etc/holdfast /var/cache/holdfast /run/holdfast';
  expect(inside(`ls -d ${places} 2>/dev/null || true`)).toBe('');
  expect(inside('systemctl list-unit-files holdfast.service --no-legend || true')).toBe('');
  expect(inside('nft list ruleset')).toBe('');
  // Another use of the address that was the group's.
  inside(`ip address add ${ADDRESS}/24 dev eth0`);
  expect(inside(`bash -c '${KNOCK}' ${ADDRESS} && echo answers`)).toBe('answers');
});

test('the witness runs without rights, and keeps its key until it is purged', async () => {
  const unit = WITNESS;
  const ask = (question: string) => inside(`systemctl ${question} ${unit} || true`);
  const install = 'dpkg --install /root/witness.deb';
  const address = await addressAfter(install);
  expect(ask('is-enabled')).toBe('enabled');
  expect(inside(`stat -L -c %u /var/lib/${unit}/witness.key`)).not.toBe('0');
  expect(await addressAfter(`systemctl kill --signal=KILL ${unit}`)).toBe(address);
  inside(`dpkg --remove ${unit}`);
  expect(ask('is-active')).toBe('inactive');
  expect(await addressAfter(install)).toBe(address);

  inside(`echo 'OPTIONS=--listen 7402' >/etc/default/${unit} && systemctl disable ${unit}`);
  expect(await addressAfter(install)).toBe(address.replace(':7401', ':7402'));
  expect(ask('is-enabled')).toBe('disabled');
  inside(`dpkg --purge ${unit}`);
  expect(inside(`find /etc/systemd /usr /var/lib -name '${unit}*'`)).toBe('');
});

describe('an upgrade from the previous release', () => {
  const place = suiteScratch('holdfast-upgrade-');
  const programOf = (pid: number | string) => inside(`readlink /proc/${pid}/exe`);
  const DPKG = {
    tool: 'dpkg',
    install: (name: string, version: string) => `dpkg --install /root/all/${name}_${version}_*.deb`,
    erase: (name: string) => `dpkg --purge ${name}`,
    remove: 'dpkg --remove holdfast',
    /** apt may unpack many other packages before it configures this one. */
    unpack: 'dpkg --unpack /root/all/holdfast_9.9.9_*.deb',
    finish: 'dpkg --configure holdfast',
  };
  const RPM = {
    tool: 'rpm',
    install: (name: string, version: string) =>
      `rpm -U --oldpackage --nodeps /root/all/${name}-${version}-*.rpm`,
    erase: (name: string) => `rpm --erase ${name} && rm -rf /etc/${name} /var/lib/${name}`,
    remove: 'rpm --erase holdfast',
    unpack: 'rpm -U --nodeps --nopost /root/all/holdfast-9.9.9-*.rpm',
    /** Without a reload, so systemd runs the `ExecStopPost` of the old unit. */
    finish: 'systemctl restart holdfast',
  };

  beforeAll(async () => {
    provide({ rpmbuild: 'rpm' });
    const options = { outDirectory: join(place, 'all'), compression: 1 };
    packPrevious(join(place, 'source'), { ...options, version: '1.0.0' });
    for (const build of [buildDeb, buildWitnessDeb, buildRpm, buildWitnessRpm])
      await build({ ...options, version: '9.9.9' });
    docker('cp', options.outDirectory, `${NAME}:/root/all`);
    inside(`rm -f /etc/default/${WITNESS}; ip address flush dev eth0 to ${ADDRESS}`);
  });

  describe.each([DPKG, RPM])('by $tool', ({ install, erase, remove, unpack, finish }) => {
    async function servePrevious(): Promise<void> {
      inside(install('holdfast', '1.0.0'));
      onTestFinished(() => {
        inside(erase('holdfast'));
        expect(inside("find /usr -name 'holdfast*'")).toBe('');
      });
      createCluster();
      await serving();
      expect(programOf(mainPid())).toBe('/usr/lib/holdfast/bin/node');
    }

    function expectUpgraded(): void {
      for (const pid of [mainPid(), leftOver().guardian.pid])
        expect(programOf(pid)).toBe('/usr/libexec/holdfast/node');
      // systemd says so about a program of the unit that is missing.
      expect(inside('journalctl -u holdfast')).not.toContain('Failed at step EXEC');
    }

    test('keeps the application running', async () => {
      await servePrevious();
      await expectAdoptionAfter(install('holdfast', '9.9.9'));
      expectUpgraded();
    });

    test('leaves the old daemon, unit and udev rule their programs until the restart', async () => {
      await servePrevious();
      const gate = inside("grep -o '/usr/[^ ]*path-gate' /usr/lib/udev/rules.d/10-holdfast.rules");
      const [daemon, before] = [mainPid(), leftOver()];
      inside(unpack);
      inside(`${gate} sdzz`);
      inside(`kill -KILL ${before.guardian.pid}`);
      await waitFor('the old daemon has told a new guardian its group', () => {
        const { guardian, groups } = leftOver();
        return guardian.pid !== before.guardian.pid && groups.length > 0;
      });
      expect(mainPid()).toBe(daemon);
      await expectAdoptionAfter(finish);
      expect(leftOver().groups).toEqual(before.groups);
      expectUpgraded();
    });

    /** node2 is admitted and never starts, so the feature level stays. The new release starts the application. */
    async function tryUpgrade(): Promise<void> {
      await servePrevious();
      const [token] = /\bhf\d+\.[\w-]+/.exec(inside('holdfast invite --node node2')) ?? [];
      const addresses = '--address lan-a=127.0.0.1:7401 --address lan-b=127.0.0.2:7401';
      inside(`echo ${token} | holdfast join ${addresses} --data-directory $(mktemp -d -p /root)`);
      await expectAdoptionAfter(install('holdfast', '9.9.9'));
      inside('holdfast restart web');
      expectUpgraded();
    }

    async function expectTakenBack(): Promise<void> {
      await serving();
      expect(programOf(mainPid())).toBe('/usr/lib/holdfast/bin/node');
      expect(applications()).toBe(1);
      inside(`bash -c '${KNOCK}' ${ADDRESS}`);
      inside('holdfast stop web');
      expect(applications()).toBe(0);
    }

    test('is taken back as the manual says, until the last member has it', async () => {
      await tryUpgrade();
      inside('holdfast stop web');
      inside(remove);
      inside(install('holdfast', '1.0.0'));
      inside('systemctl enable --now holdfast');
      await waitFor('the group can be started', () =>
        inside('holdfast start web >/dev/null 2>&1 && echo yes || true').endsWith('yes'),
      );
      await expectTakenBack();
    });

    test('leaves one application if it is taken back while the node serves', async () => {
      await tryUpgrade();
      // The old daemon adopts the application if that is in the unit's cgroup, and starts it again otherwise.
      inside(install('holdfast', '1.0.0'));
      await waitFor('the old daemon runs', () => property('SubState') === 'running');
      await expectTakenBack();
    });

    test('restarts the witness with its key', async () => {
      const address = await addressAfter(install(WITNESS, '1.0.0'));
      expect(await addressAfter(install(WITNESS, '9.9.9'))).toBe(address);
      const pid = inside(`systemctl show ${WITNESS} -p MainPID --value`);
      expect(inside(`cat /proc/${pid}/cmdline`)).toMatch(`/usr/libexec/${WITNESS}/node`);
      inside(erase(WITNESS));
      expect(inside(`find /usr -name '${WITNESS}*'`)).toBe('');
    });
  });
});
