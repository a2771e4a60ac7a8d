/** A sandbox inside the tier's own sandbox. So "the machine" is the outer one here, and a failure harms nothing. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { inSandbox } from './sandbox.ts';

const PACKAGES = join(import.meta.dirname, 'packages.ts');
const SETTING = '/proc/sys/kernel/sched_rr_timeslice_ms';

let place: string;
beforeEach(() => {
  place = mkdtempSync(join(tmpdir(), 'holdfast sandbox,'));
  return () => rmSync(place, { recursive: true });
});

function words(command: readonly string[]): [string, string[]] {
  const [file = '', ...rest] = inSandbox(command, { images: join(place, 'images') });
  return [file, rest];
}

const inside = (script: string): string =>
  execFileSync(...words(['sh', '-c', script]), { encoding: 'utf8' });

const providing = (needs: object): string[] => [
  process.execPath,
  '--input-type=module',
  '--eval',
  `(await import(${JSON.stringify(PACKAGES)})).provide(${JSON.stringify(needs)})`,
];

/** Provides a made-up package, whose script runs `postinst`. */
function provided(postinst: string) {
  const tree = join(place, 'tree');
  for (const folder of ['DEBIAN', 'usr/bin']) mkdirSync(join(tree, folder), { recursive: true });
  const control =
    'Package: made-up\nVersion: 1\nArchitecture: all\nMaintainer: x\nDescription: x\n';
  writeFileSync(join(tree, 'DEBIAN/control'), control);
  writeFileSync(join(tree, 'DEBIAN/postinst'), `#!/bin/sh\n${postinst}\n`, { mode: 0o755 });
  writeFileSync(join(tree, 'usr/bin/made-up'), '');
  execFileSync('dpkg-deb', ['--build', tree, join(place, 'made-up.deb')]);
  // The mark keeps apt off the network.
  const offline = ['sh', '-c', ': >/run/holdfast-lists; exec "$@"', 'sh'];
  const command = [...offline, ...providing({ 'made-up': './made-up.deb' })];
  return spawnSync(...words(command), { cwd: place, encoding: 'utf8' });
}

it('keeps a change for the next command, and from the machine', () => {
  inside('echo kept >/etc/made-up; rm /usr/bin/tac');
  expect(inside('cat /etc/made-up')).toBe('kept\n');
  expect([existsSync('/etc/made-up'), existsSync('/usr/bin/tac')]).toEqual([false, true]);
});

it('shares the temporary folder, and hides the sockets of services', () => {
  writeFileSync('/run/made-up.socket', '');
  onTestFinished(() => rmSync('/run/made-up.socket'));
  inside(`ls /run >'${place}/seen'`);
  expect(readFileSync(join(place, 'seen'), 'utf8')).not.toContain('made-up');
});

it('starts afresh when the packages of the machine have changed', () => {
  inside(': >/etc/made-up');
  const changed = `: >'${place}/status'; mount --bind '${place}/status' /var/lib/dpkg/status; exec "$@"`;
  const [file, rest] = words(['test', '!', '-e', '/etc/made-up']);
  const { status } = spawnSync('unshare', ['--mount', 'sh', '-c', changed, 'sh', file, ...rest]);
  expect(status).toBe(0);
});

it('gives a command that runs at the same time a view of its own', async () => {
  const first = spawn(...words(['sh', '-c', ': >/etc/made-up; echo; exec cat']));
  onTestFinished(() => void first.kill('SIGKILL'));
  await once(first.stdout, 'data');
  expect(inside('ls /etc')).not.toContain('made-up');
  first.stdin.end();
  await once(first, 'exit');
  expect(inside('ls /etc')).toContain('made-up');
});

it('installs with one line of output, and a package reaches nothing of the machine', () => {
  const { status, stdout, stderr } = provided(`exec >/var/tried 2>/dev/null
    kill -0 ${process.pid} && echo a process
    value=$(cat ${SETTING}); echo $value >${SETTING} && echo a setting
    [ -w /sys/kernel/mm/transparent_hugepage/enabled ] && echo sysfs
    find /dev -type b
    /usr/sbin/policy-rc.d made-up start; echo policy $?`);
  expect({ status, stdout, stderr }).toEqual({
    status: 0,
    stdout: '',
    stderr: 'installing into a private view of this machine, once: ./made-up.deb\n',
  });
  expect(inside('cat /var/tried; ls /usr/bin/made-up')).toBe('policy 101\n/usr/bin/made-up\n');
  expect(existsSync('/usr/bin/made-up')).toBe(false);
});

it("tells apt's last words and a remedy when an installation fails", () => {
  const { status, stderr } = provided('exit 1');
  expect(stderr).toMatch(/PACKAGES_MISSING: this needs .*made-up.deb, but apt failed:\n/);
  expect(stderr).toMatch(/dpkg returned an error[\s\S]*To start afresh/);
  expect(status).toBe(1);
});

it('installs nothing outside the sandbox', () => {
  const outside = [
    '--mount',
    'sh',
    '-c',
    'mount -t tmpfs tmpfs /run; exec unshare --map-user=1000 "$@"',
  ];
  const command = [...outside, 'sh', ...providing({ 'made-up': 'made-up' })];
  const { status, stderr } = spawnSync('unshare', command, { encoding: 'utf8' });
  expect(stderr).toContain('PACKAGES_MISSING: this needs made-up, but you are not root');
  expect(status).toBe(1);
});
