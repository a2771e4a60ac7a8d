/** What root does with a path, while the user nobody controls a part of it. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, readdirSync, readFileSync, statSync, writeFileSync, writeSync } from 'node:fs';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { readSecretBytes } from '../../../src/linux/host/secret-file.ts';
import {
  createFile,
  exposedPart,
  openLog,
  pin,
  pinDirectory,
  pinMountPoint,
  readRegular,
  writeOutput,
} from '../../../src/linux/host/trusted-path.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { scratch } from '../../tools/scratch.ts';
import { requireKernel } from '../support/kernel.ts';

provide({ setfacl: 'acl' });

const REFUSED = { code: 'PATH_NOT_TRUSTED' };
const AS_NOBODY = 'setpriv --reuid=65534 --regid=65534 --clear-groups';
const MODULE = `${import.meta.dirname}/../../../src/linux/host/trusted-path.ts`;

/** It has `etc/secret` of root, and the directory `home` of nobody. */
let top = '';
let unharmed = '';

const shell = (script: string) =>
  execFileSync('sh', ['-ec', script], { cwd: top, encoding: 'utf8' });
const asNobody = (script: string) => shell(`${AS_NOBODY} sh -ec '${script}'`);
const filesOfRoot = () => shell("find etc -printf '%p %m %U\\n'; cat etc/secret");

/** Runs until the test ends. Resolves at its first output, with its PID. */
async function inBackground(command: string): Promise<number | undefined> {
  const child = spawn('sh', ['-c', `exec ${command}`], { cwd: top });
  const ended = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await ended;
  });
  await once(child.stdout, 'data');
  return child.pid;
}

/** What `pin` says in a new mount namespace, after this script. */
function pinAfter(script: string, path: string): string {
  const program = `import { pin } from '${MODULE}';
    console.log(await pin('${path}').then(() => 'pinned', (error) => error.message));`;
  writeFileSync(`${top}/pin.mjs`, program);
  return shell(
    `timeout -sKILL 60 unshare --mount sh -ec '${script}; exec ${process.execPath} pin.mjs'`,
  );
}

async function endOf(pinning: ReturnType<typeof pin>): Promise<string> {
  await using pinned = await pinning;
  return pinned.path.slice(top.length + 1);
}

beforeEach(() => {
  top = scratch('holdfast-paths-');
  shell('chmod 755 .; install -d etc; install -d -o nobody home; umask 077; echo key > etc/secret');
  unharmed = filesOfRoot();
});

afterEach(() => {
  expect(filesOfRoot()).toBe(unharmed);
  // The pipes of this very command may close meanwhile, which `ls` only reports.
  const descriptors = shell(`ls -l /proc/${process.pid}/fd/ 2>&1 || true`);
  expect(descriptors).toContain(' 0 -> ');
  expect(descriptors).not.toContain(top);
});

it('a handle leads to its directory after a link has taken the name', async () => {
  await using pinned = await pinDirectory(`${top}/home/a/b`, { createMode: 0o755 });
  asNobody('mv home/a home/moved; mkdir home/a; ln -s ../../etc home/a/b');
  shell(`touch ${pinned.handle}/new`);
  expect(readdirSync(`${top}/home/moved/b`)).toEqual(['new']);
});

it.each(['mkdir home/a', 'mkdir real; ln -s ../real home/a'])(
  'after "%s", a user who keeps swapping it with a link never leads root there',
  async (prepare) => {
    shell(prepare);
    asNobody('ln -s ../etc home/b');
    const swap =
      'for (qw(a b)) { rename $_, "x"; select undef, undef, undef, 1e-4; rename "x", $_ }';
    await inBackground(
      `${AS_NOBODY} perl -e '$| = 1; chdir "home"; print 1; while (1) { ${swap} }'`,
    );
    const seen = { pinned: 0, refused: 0 };
    while (seen.pinned < 200 || seen.refused < 200) {
      const end = await endOf(pinDirectory(`${top}/home/x`)).catch((error) => error.code);
      expect(end).toBeOneOf(['home/x', 'real', 'ENOENT', REFUSED.code]);
      if (end !== 'ENOENT') seen[end === REFUSED.code ? 'refused' : 'pinned'] += 1;
    }
  },
);

it("no directory is made behind a user's link", async () => {
  asNobody('ln -s ../etc home/a; ln -s ../etc/new home/dangling');
  for (const followsUsersLinks of [false, true]) {
    for (const path of ['a/new', 'dangling']) {
      const options = { createMode: 0o755, followsUsersLinks };
      await expect(pinDirectory(`${top}/home/${path}`, options)).rejects.toMatchObject(REFUSED);
    }
  }
});

it('a path through /proc does not lead into another mount namespace', async () => {
  const pid = await inBackground(
    "unshare --mount sh -ec 'mount --bind etc home; echo; exec sleep 600'",
  );
  await using pinned = await pin(`/proc/${pid}/root${top}/home`);
  expect(readdirSync(pinned.handle)).toEqual([]);
});

it("a user's FUSE server is not asked", async () => {
  await requireKernel('FUSE');
  const options = 'fd=3,rootmode=40000,user_id=65534,group_id=65534,allow_other';
  const mount = `exec 3<>/dev/fuse; mount -i -t fuse -o ${options} silent home`;
  expect(pinAfter(mount, 'home/file')).toMatch(/mount of another user/);
});

it("a second name of root's file is refused only where a user can have made it", () => {
  shell('ln etc/secret home/env; echo 0 > off; echo 1 > on');
  const protection = (state: string) => `mount --bind ${state} /proc/sys/fs/protected_hardlinks`;
  expect(pinAfter(protection('off'), 'home/env')).toMatch(/hard link/);
  expect(pinAfter(protection('off'), 'etc/secret')).toBe('pinned\n');
  expect(pinAfter(protection('on'), 'home/env')).toBe('pinned\n');
});

it("a mount hides no files behind root's link that a user has renamed", async () => {
  shell('ln -s ../etc home/conf; ln -s ../empty home/disk; ln -s etc fixed');
  asNobody('mv home/conf home/data');
  await expect(pinMountPoint(`${top}/home/data`)).rejects.toMatchObject(REFUSED);
  expect(await endOf(pinMountPoint(`${top}/home/disk`))).toBe('empty');
  expect(await endOf(pinMountPoint(`${top}/fixed`))).toBe('etc');
});

it("a link of a container's root does not lead out of its volume", async () => {
  shell('mkdir -p volume/v2; ln -s v2 volume/inside; ln -s ../etc volume/outside');
  const options = { containerVolumes: [`${top}/volume`] };
  expect(await endOf(pin(`${top}/volume/inside`, options))).toBe('volume/v2');
  await expect(pin(`${top}/volume/outside`, options)).rejects.toMatchObject(REFUSED);
});

it('a link that is not UTF-8 does not pass for one to a harmless twin', async () => {
  shell(`mkdir home/\ufffd; ln -s "$(printf '\\377')" home/a`);
  await expect(pin(`${top}/home/a`)).rejects.toMatchObject(REFUSED);
});

it('a circle of links is refused', async () => {
  shell('ln -s a a');
  await expect(pin(`${top}/a`)).rejects.toMatchObject(REFUSED);
});

it('an error names the path, and not a descriptor', async () => {
  await expect(pin(`${top}/home/none`)).rejects.toThrow(`'${top}/home/none'`);
});

it.each(['mkfifo home/file', 'mknod home/file c 1 5', 'mkdir home/file'])(
  'after "%s", it is neither read nor used as a log',
  async (plant) => {
    shell(plant);
    await expect(readRegular(`${top}/home/file`, 10)).rejects.toMatchObject(REFUSED);
    await expect(openLog(`${top}/home/file`, 0o600)).rejects.toMatchObject(REFUSED);
  },
);

it('a read takes only the beginning of a huge file, and waits for no lease', async () => {
  asNobody('echo 12345 > home/file; truncate -s 100G home/file');
  expect(await readRegular(`${top}/home/file`, 3)).toBe('123');
  const lease = '$SIG{IO} = "IGNORE"; open F, "+<home/file"; fcntl F, 1024, 1 or die';
  await inBackground(`${AS_NOBODY} perl -e '${lease}; $| = 1; print 1; sleep'`);
  await expect(readRegular(`${top}/home/file`, 3)).rejects.toMatchObject({ code: 'EAGAIN' });
});

it("a secret is read through a deployment's link, but not through a link to another secret", async () => {
  asNobody('mkdir home/v2; ln -s v2 home/current; ln -s ../etc home/a; ln -s ../etc/secret home/b');
  shell('umask 077; echo own > home/v2/secret; ln -s ../etc/secret home/granted');
  expect(await readSecretBytes(`${top}/home/current/secret`)).toEqual(Buffer.from('own\n'));
  expect(await readSecretBytes(`${top}/home/granted`)).toEqual(Buffer.from('key\n'));
  for (const path of ['a/secret', 'b'])
    await expect(readSecretBytes(`${top}/home/${path}`)).rejects.toMatchObject(REFUSED);
});

it.each(['ln -s ../etc/secret home/out', 'touch home/out', 'mkfifo home/out'])(
  'after "%s", output goes into a new file of root',
  async (plant) => {
    asNobody(plant);
    const path = `${top}/home/out`;
    await expect(createFile(path, 'new', 0o600)).rejects.toMatchObject({ code: 'EEXIST' });
    expect(readdirSync(`${top}/home`)).toEqual(['out']);
    await writeOutput(path, 'new', 0o600);
    expect(statSync(path)).toMatchObject({ uid: 0, mode: 0o100600, size: 3 });
    expect(readdirSync(`${top}/home`)).toEqual(['out']);
  },
);

it('output may go to a device in a protected directory', async () => {
  shell('ln -s /dev/null out');
  await writeOutput(`${top}/out`, 'new', 0o600);
  expect(statSync(`${top}/out`).isCharacterDevice()).toBe(true);
});

it("a log in a user's directory is made and continued, but not behind a link", async () => {
  const path = `${top}/home/log`;
  for (const line of ['a', 'b']) {
    const fd = await openLog(path, 0o600);
    writeSync(fd, line);
    closeSync(fd);
  }
  expect(readFileSync(path, 'utf8')).toBe('ab');
  asNobody('ln -sf ../etc/secret home/log');
  await expect(openLog(path, 0o600)).rejects.toMatchObject(REFUSED);
});

it.each([
  ['true', 'etc/secret', null],
  ['true', 'etc/none/none', null],
  ['mkdir -m775 a', 'a/b', null],
  ['mkdir -m1777 a; touch a/b', 'a/b', null],
  ['mkdir -m1777 a', 'a/b', 'a'],
  ['mkdir -m775 a; chgrp 65534 a; touch a/b', 'a/b', 'a'],
  ['mkdir a; setfacl -m u:nobody:rwx a; touch a/b', 'a/b', 'a'],
  ['ln -s ../etc home/b; ln -s home/b a', 'a/secret', 'home'],
  ['mkdir home/a', 'home/a/../../etc', 'home'],
])('after "%s", the exposed part of %s is %s', async (prepare, path, exposed) => {
  shell(prepare);
  expect(await exposedPart(`${top}/${path}`)).toBe(exposed && `${top}/${exposed}`);
});
