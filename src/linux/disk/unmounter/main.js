/**
 * The program that unmounts, also in other mount namespaces. `client.ts` starts it, and defines its input and output.
 *
 * umount(8) is unsafe for this: it follows links, and it writes files in /run of the namespace that it has entered.
 * This program opens no file there. It walks to a mount point without following a link, and checks the mount's ID.
 *
 * It is a process of its own, because setns(2) changes the caller's root directory, and because an unmount may never
 * return. It is JavaScript and imports nothing of Holdfast, so that it also starts quickly from a checkout.
 */
import { closeSync, constants, openSync, readFileSync, readlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname } from 'node:path';
import { getSystemErrorName } from 'node:util';

const O_PATH = 0o10_000_000;
const CLONE_FS = 0x200;
const CLONE_NEWNS = 0x2_0000;
const MS_REC = 0x4000;
const MS_PRIVATE = 0x4_0000;
const MNT_DETACH = 2;
const UMOUNT_NOFOLLOW = 8;

const koffi = createRequire(import.meta.url)('koffi');
const libc = koffi.load('libc.so.6');
const unshare = checked('int unshare(int flags)');
const setns = checked('int setns(int fd, int type)');
const fchdir = checked('int fchdir(int fd)');
const mount = checked('int mount(str from, str to, str type, unsigned long flags, str data)');
const umount2 = checked('int umount2(str target, int flags)');

const jobs = JSON.parse(readFileSync(0, 'utf8'));
const proc = openSync('/proc', O_PATH);
const home = openSync('/proc/self/ns/mnt', 'r');
// The kernel refuses setns(2) while this thread shares its root directory with Node's other threads.
unshare(CLONE_FS);
// Each relative path below lies in the machine's own /proc.
fchdir(proc);
process.stdout.write(JSON.stringify(jobs.map(perform)));

function perform({ namespace, steps }) {
  try {
    if (namespace !== null) enter(openNamespace(namespace));
  } catch (error) {
    return { table: null, errors: [`${namespace.file}: ${error.code ?? error.message}`] };
  }
  const table = steps.length === 0 ? readFileSync('thread-self/mountinfo', 'utf8') : null;
  const errors = steps.flatMap(attempt);
  if (namespace !== null) enter(home);
  return { table, errors };
}

/** The process may have moved into another namespace since the scan, or have put another file in this place. */
function openNamespace({ file, name }) {
  const pinned = `self/fd/${openSync(file, O_PATH)}`;
  if (file.startsWith('/proc/') && readlinkSync(pinned) !== name) throw new Error('it is gone');
  return openSync(pinned, constants.O_RDONLY | constants.O_NONBLOCK);
}

function enter(namespace) {
  setns(namespace, CLONE_NEWNS);
  fchdir(proc);
}

function attempt(step) {
  try {
    if (step.how === 'unmount') unmount(step);
    else detach(step);
    return [];
  } catch (error) {
    return [`failed to unmount ${step.directory}: ${error.code ?? error.message}`];
  }
}

/** A descriptor of the mount itself would keep it busy, so this goes through its parent directory. */
function unmount({ id, directory }) {
  // The kernel would make the whole file system read-only instead.
  if (directory === '/') throw new Error('it is a root directory');
  withDirectory(dirname(directory), (parent) => {
    const path = `self/fd/${parent}/${basename(directory)}`;
    withPinned(path, (fd) => requireMount(fd, id));
    umount2(path, UMOUNT_NOFOLLOW);
  });
}

function detach({ id, directory, how }) {
  withDirectory(directory, (fd) => {
    requireMount(fd, id);
    if (how === 'detach-privately') mount(null, `self/fd/${fd}`, null, MS_REC | MS_PRIVATE, null);
    umount2(`self/fd/${fd}`, MNT_DETACH);
  });
}

function requireMount(fd, id) {
  if (!readFileSync(`self/fdinfo/${fd}`, 'utf8').includes(`\nmnt_id:\t${id}\n`))
    throw new Error('another mount is in its place');
}

/** Opens one name at a time. A link on the way ends the walk with ENOTDIR. */
function withDirectory(path, work) {
  if (path === '/') withPinned(path, work);
  else withDirectory(dirname(path), (fd) => withPinned(`self/fd/${fd}/${basename(path)}`, work));
}

function withPinned(path, work) {
  const fd = openSync(path, O_PATH | constants.O_NOFOLLOW);
  try {
    work(fd);
  } finally {
    closeSync(fd);
  }
}

function checked(prototype) {
  const call = libc.func(prototype);
  return (...values) => {
    if (call(...values) !== 0) throw new Error(getSystemErrorName(-koffi.errno()));
  };
}
