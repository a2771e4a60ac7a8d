/**
 * The calls of `node:fs/promises`, for files that may never answer. Each call keeps to its share of the thread pool.
 *
 * Equal questions about one path take turns. So a monitor that asks a dead file system each second holds one thread.
 * No call has a deadline: the caller sets one with `withDeadline`.
 */
import * as fs from 'node:fs/promises';
import { KeyedMutex } from './keyed-mutex.ts';
import { inShare, shareOf } from './thread-pool.ts';

export { constants, type FileHandle } from 'node:fs/promises';

type Call = (path: string, ...rest: never[]) => Promise<unknown>;

export const access = inTurn(fs.access);
export const lstat = inTurn(fs.lstat);
export const readdir = inTurn(fs.readdir);
export const readFile = inTurn(fs.readFile);
export const readlink = inTurn(fs.readlink);
export const realpath = inTurn(fs.realpath);
export const stat = inTurn(fs.stat);
export const statfs = inTurn(fs.statfs);

export const appendFile = shared(fs.appendFile);
export const lchown = shared(fs.lchown);
export const mkdir = shared(fs.mkdir);
export const rename = shared(fs.rename);
export const rm = shared(fs.rm);
export const rmdir = shared(fs.rmdir);
export const truncate = shared(fs.truncate);
export const writeFile = shared(fs.writeFile);
export const symlink = (target: string, path: string) =>
  inShare(shareOf(path), () => fs.symlink(target, path));

export const open = withMethods(fs.open, ['read', 'readFile', 'write', 'stat', 'sync', 'close']);
export const opendir = withMethods(fs.opendir, ['read', 'close']);

function shared<F extends Call>(call: F): F {
  return ((path, ...rest) => inShare(shareOf(path), () => call(path, ...rest))) as Call as F;
}

function inTurn<F extends Call>(call: F): F {
  const [turns, ask] = [new KeyedMutex(), shared(call)];
  return ((path: string, ...rest: never[]) => turns.run(path, () => ask(path, ...rest))) as F;
}

/** These methods of the opened handle keep to the share too. */
function withMethods<F extends Call>(call: F, methods: readonly string[]): F {
  const opening = shared(call);
  return (async (path: string, ...rest: never[]) => {
    const handle = (await opening(path, ...rest)) as Record<string, () => Promise<unknown>>;
    for (const name of methods) {
      const method = handle[name] as () => Promise<unknown>;
      handle[name] = (...values) => inShare(shareOf(path), () => method.apply(handle, values));
    }
    return handle;
  }) as Call as F;
}
