/** Executes one teardown step, for the guardian. Each step is idempotent and has a deadline. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { HoldfastError } from '../lib/error.ts';
import type { Bound } from './deadline.ts';
import { Gfs2 } from './disk/gfs2.ts';
import { suspendMount } from './disk/gfs2-suspend.ts';
import { removeMapsLazily } from './disk/maps.ts';
import { stepsFor, unmountAll } from './disk/unmounter/client.ts';
import { rm, rmdir, writeFile } from './files.ts';
import { exposedPart, trustedPath } from './host/trusted-path.ts';
import { isFuseOfUser, isWithin, mountAt, mounts } from './mounts.ts';
import { deleteAddress, deleteLink } from './network/network.ts';
import type { PacketFilter } from './network/packet-filter.ts';
import { deleteRoute } from './network/routes.ts';
import { deleteRule } from './network/rules.ts';
import { askSegment } from './network/segment-client.ts';
import {
  askToFreeze,
  createCgroup,
  inCgroup,
  isPopulated,
  killCgroup,
  sealCgroup,
} from './process/cgroup.ts';
import { killGroup } from './process/process.ts';
import { run } from './process/run.ts';
import { variablesIn } from './process/variables.ts';
import type { Teardown } from './teardown.ts';

export type UndoOptions = Bound & { readonly filter: PacketFilter };

/**
 * @throws HoldfastError with the code of what could not be undone; the signal's reason when it aborts.
 */
export async function undo(item: Teardown, options: UndoOptions): Promise<void> {
  switch (item.kind) {
    case 'block-address':
      return await options.filter.block([item.address]);
    case 'delete-address':
      return await deleteAddress(item.device, item.address);
    case 'delete-link':
      return await deleteLink(item.device);
    case 'delete-route':
      return await deleteRoute(item.route);
    case 'delete-rule':
      return await deleteRule(item);
    case 'kill-cgroup':
      return await killCgroup(item.path, options);
    case 'seal-cgroup':
      return await sealCgroup(item.path, options);
    case 'freeze-cgroup':
      return freeze(item);
    case 'bar-starts':
      return await writeFile(item.path, '');
    case 'kill-process-group':
      return await killGroup(item, options);
    case 'unmount-lazily':
      return await unmountLazily(item.path, options);
    case 'suspend-volume':
      return await suspendMount(new Gfs2(item.table));
    case 'remove-maps':
      return await removeMapsLazily(item, options);
    case 'run-command':
      return await runStopCommand(item, options);
    case 'remove-drop-in':
      if (!existsSync(item.path)) return;
      await removeDropIn(item.path);
      return await runCommand({ argv: item.reload, environment: [] }, options);
    case 'withdraw-port':
      return await withdraw(item, options);
  }
}

/**
 * Detaches every mount on this directory by force. The disk's fence stops later writes. The device may still be held
 * and data may be unwritten, so the caller must not report a graceful stop.
 *
 * @throws HoldfastError UNMOUNT_FAILED, PATH_NOT_TRUSTED; the signal's reason when it aborts.
 */
export async function unmountLazily(path: string, options: Bound): Promise<void> {
  const untilMs = options.clock.now() + options.timeoutMs;
  // The mount table names no links. A look at the mount point itself may wait for a user's FUSE mount on top.
  const directory = mountAt(path) === null ? await trustedPath(path) : path;
  while (mountAt(directory) !== null) {
    const timeoutMs = untilMs - options.clock.now();
    if (timeoutMs <= 0) throw new HoldfastError('UNMOUNT_FAILED', { path, reason: 'too slow' });
    const failure = await detach(directory, { signal: options.signal, timeoutMs }).catch(String);
    options.signal?.throwIfAborted();
    // Only the detachment counts. `umount` may hang afterwards, flushing to a fenced disk.
    if (failure !== null && mountAt(directory) !== null) {
      throw new HoldfastError('UNMOUNT_FAILED', { path, reason: failure });
    }
  }
}

/** Null, or why it has failed. */
async function detach(directory: string, limit: Omit<Bound, 'clock'>): Promise<string | null> {
  const covers = mounts().filter(
    (mount) => isFuseOfUser(mount) && isWithin(directory, mount.directory),
  );
  const parent = dirname(directory);
  // umount(8) needs less time and memory than the unmounter, but it would follow a link that a user has put in the way.
  if (covers.length === 0 && (await exposedPart(parent).catch(() => parent)) === null) {
    const argv = ['umount', '--no-canonicalize', '--force', '--lazy', directory];
    const { status, stderr } = await run(argv, limit);
    return status === 0 ? null : stderr.trim();
  }
  const below = mounts().filter((mount) => mount.directory === directory && !isFuseOfUser(mount));
  const steps = stepsFor('detach', [...below, ...covers].reverse());
  return (await unmountAll([{ namespace: null, steps }], limit)).at(-1) ?? null;
}

/** Also removes the directory if it is empty. systemd keeps the drop-in until the next reload. */
export async function removeDropIn(path: string): Promise<void> {
  await rm(path, { force: true });
  await rmdir(dirname(path)).catch(() => {}); // Not empty, or gone.
}

function freeze({ path, needsProcess }: Extract<Teardown, { kind: 'freeze-cgroup' }>): void {
  if (needsProcess && isPopulated(path) !== true)
    throw new HoldfastError('CGROUP_FAILED', { path, what: 'freeze', reason: 'it has no process' });
  askToFreeze(path);
}

/** A child that has left the command's process group must not outlive the command: it may hold a file system. */
async function runStopCommand(
  { argv, environment, cgroup, timeoutMs }: Extract<Teardown, { kind: 'run-command' }>,
  options: UndoOptions,
): Promise<void> {
  const bound = { ...options, timeoutMs: timeoutMs ?? options.timeoutMs };
  if (cgroup === undefined) return await runCommand({ argv, environment }, bound);
  createCgroup(cgroup);
  try {
    await runCommand({ argv: inCgroup(cgroup, argv), environment }, bound);
  } finally {
    await killCgroup(cgroup, options);
  }
}

/** @throws HoldfastError UNDO_FAILED, COMMAND_*; the signal's reason when it aborts. */
export async function runCommand(
  { argv, environment }: Omit<Extract<Teardown, { kind: 'run-command' }>, 'kind'>,
  { timeoutMs, signal }: Pick<UndoOptions, 'timeoutMs' | 'signal'>,
): Promise<void> {
  const added = variablesIn(environment);
  const { status, stderr } = await run(argv, { timeoutMs, signal, environment: added });
  if (status === 0) return;
  const context = { command: argv.join(' '), status, stderr: stderr.trim().slice(-300) };
  throw new HoldfastError('UNDO_FAILED', context);
}

async function withdraw(
  { segment, address, node }: Extract<Teardown, { kind: 'withdraw-port' }>,
  options: UndoOptions,
): Promise<void> {
  try {
    await askSegment(segment, { kind: 'withdraw', address, node }, options);
  } catch (error) {
    // A segment that is gone forwards nothing.
    const errno = error instanceof HoldfastError ? error.context['errno'] : '';
    if (errno !== 'ENOENT' && errno !== 'ECONNREFUSED') throw error;
  }
}
