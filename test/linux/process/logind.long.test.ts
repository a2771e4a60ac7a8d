/**
 * `su` under a real logind. systemd boots in namespaces of its own, with a read-only view of this machine, and runs
 * one script as a service.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { cgroupBase, createCgroup, killCgroup } from '../../../src/linux/process/cgroup.ts';
import { startLongLived } from '../../../src/linux/process/long-lived.ts';
import { commandEnvironment, run } from '../../../src/linux/process/run.ts';
import { assignments } from '../../../src/linux/process/variables.ts';
import { LOGIND, SYSTEMD } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { scratch } from '../../tools/scratch.ts';
import { requireKernel } from '../support/kernel.ts';

await requireKernel('namespaces', 'control groups v2');
provide({ ...SYSTEMD, ...LOGIND });

const TIMEOUT_MS = 60_000;
const COMMANDS = ['su', 'su -', 'runuser -l'];
const DOES_NOTHING = '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true';

const unitsIn = (directory: string) => ({
  'dbus.socket': '[Socket]\nListenStream=/run/dbus/system_bus_socket',
  'dbus.service': `Requires=dbus.socket
    [Service]
    ExecStart=/usr/bin/dbus-daemon --system --address=systemd: --nofork --nopidfile`,
  'systemd-logind.service': `After=dbus.service
    [Service]
    Type=notify
    ExecStart=/lib/systemd/systemd-logind`,
  'user@.service': DOES_NOTHING,
  'user-runtime-dir@.service': DOES_NOTHING,
  'agent.service': `Wants=dbus.service systemd-logind.service
    After=systemd-logind.service
    SuccessAction=exit-force
    FailureAction=exit-force
    [Service]
    Type=oneshot
    ExecStart=/bin/sh ${directory}/script
    StandardOutput=file:${directory}/output
    StandardError=append:${directory}/log`,
});

/** `$0` is the only directory that stays writable. */
const BOOT = `mount --bind $0 $0; mount -o remount,bind,ro /
  mount -t tmpfs none /run; mount -t tmpfs none /var/lib/systemd; mount -t tmpfs none /var/log
  mkdir /run/dev; mount -t tmpfs none /run/dev
  cp -a /dev/null /dev/zero /dev/random /dev/urandom /run/dev; mount --move /run/dev /dev
  mount --bind -o ro /proc/sys /proc/sys
  mount -t sysfs -o ro none /sys; mount -t cgroup2 none /sys/fs/cgroup
  exec env -i container=other SYSTEMD_UNIT_PATH=$0/units SYSTEMD_GENERATOR_PATH=/nonexistent \\
    /lib/systemd/systemd --system --unit=agent.service`;

/** The last part of the cgroup in which each of `COMMANDS` runs its program. */
async function cgroupsWith(environment: Record<string, unknown>): Promise<readonly string[]> {
  const directory = scratch('holdfast-logind-');
  mkdirSync(join(directory, 'units'));
  for (const [name, text] of Object.entries(unitsIn(directory)))
    writeFileSync(join(directory, 'units', name), `[Unit]\nDefaultDependencies=no\n${text}\n`);
  const variables = assignments(environment).map((word) => `'${word.replaceAll("'", "'\\''")}'`);
  const ask = (command: string) =>
    `env -i ${variables.join(' ')} ${command} nobody -s /bin/sh -c 'grep ^0:: /proc/self/cgroup'`;
  writeFileSync(join(directory, 'script'), COMMANDS.map(ask).join('\n'), { mode: 0o600 });

  const cgroup = join(String(await cgroupBase()), basename(directory));
  createCgroup(cgroup);
  onTestFinished(async () => {
    await killCgroup(cgroup, { clock, timeoutMs: TIMEOUT_MS });
    // systemd has made groups inside it.
    await run(['find', cgroup, '-type', 'd', '-delete'], { timeoutMs: TIMEOUT_MS });
  });
  const namespaces = ['--mount', '--pid', '--net', '--uts', '--ipc', '--cgroup', '--mount-proc'];
  const systemd = await startLongLived({
    argv: ['unshare', ...namespaces, '--kill-child', 'sh', '-ec', BOOT, directory],
    cgroup,
    output: { kind: 'file', path: join(directory, 'log') },
  });
  const { status } = await systemd.ended;
  expect(status, readFileSync(join(directory, 'log'), 'utf8')).toBe(0);
  const lines = readFileSync(join(directory, 'output'), 'utf8').trim().split('\n');
  return lines.map((line) => basename(line));
}

it('a program that calls su stays in its control group', { timeout: TIMEOUT_MS }, async () => {
  expect(await cgroupsWith(commandEnvironment())).toEqual(COMMANDS.map(() => 'agent.service'));
});

it('with another environment, logind moves it (negative control)', {
  timeout: TIMEOUT_MS,
}, async () => {
  const { PATH } = commandEnvironment();
  const inSession = expect.stringMatching(/^session-.*\.scope$/);
  expect(await cgroupsWith({ PATH })).toEqual(COMMANDS.map(() => inSession));
});
