/**
 * Mounts a journaled file system from a disk that this node has fenced. The mount replays the journal. The agent never
 * runs fsck.
 *
 * A synced write must survive a failover. So the agent refuses a mount without journal, replay or barriers, and a disk
 * cache that the kernel does not flush. It also refuses a device that is mounted elsewhere on this node. It never adds
 * `nouuid`, because XFS's own check is the last one that sees a second path.
 *
 * A start of a mounted file system checks that no write was lost since the mount. After a lost write, memory differs
 * from the disk until the next mount. The monitor checks that too, because a program may restart by itself.
 *
 * Reference: mount(8), umount(8), ext4(5), xfs(5).
 */

import { isSharedDisk } from '../../../cluster/definition.ts';
import { WITHDRAWN } from '../../../lib/clock.ts';
import { abortable, withDeadline } from '../../../linux/deadline.ts';
import { refreshCapacity } from '../../../linux/disk/capacity.ts';
import { extErrorCount, extLogCounts, WriteRefusal } from '../../../linux/disk/ext-errors.ts';
import type { MountedFilesystem } from '../../../linux/disk/filesystem-holders.ts';
import { LostWriteWatch } from '../../../linux/disk/lost-write-watch.ts';
import { type MountCall, mountDirectly } from '../../../linux/disk/mount-call.ts';
import { MountWrites } from '../../../linux/disk/mount-writes.ts';
import { resetReadAhead, withJournalInMemory } from '../../../linux/disk/read-ahead.ts';
import { deviceNumber } from '../../../linux/disk/superblock.ts';
import { hiddenCache } from '../../../linux/disk/write-cache.ts';
import { opendir, statfs } from '../../../linux/files.ts';
import {
  type Pinned,
  pinMountPoint,
  requireSamePlace,
  trustedPath,
} from '../../../linux/host/trusted-path.ts';
import { isReadOnly, type Mount, mountAt, mounts } from '../../../linux/mounts.ts';
import { run } from '../../../linux/process/run.ts';
import { SingleFlight } from '../../../linux/single-flight.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { unmountLazily } from '../../../linux/undo.ts';
import { OK, type Outcome } from '../../agent.ts';
import { type Action, BaseAgent } from '../../base-agent.ts';
import { besideContainers } from '../../container-volumes.ts';
import { failed, notRunning } from '../../outcome.ts';
import { precautionsFor } from '../../service-mounts.ts';
import { deviceAt, liesOnMirror, resourceNamed, type StackOptions } from '../devices.ts';
import type { Limit } from '../layer.ts';
import { GIVES_UP_BARRIERS } from '../mount-options.ts';
import type { MountPointLocks } from '../mount-point-locks.ts';
import { allowPause } from '../pause-allowance.ts';
import { writeProbe } from '../write-probe.ts';
import {
  checkSuperblock,
  checkVacant,
  checkVisible,
  describe,
  isMountedAlready,
  mountOn,
  numberOf,
} from './checks.ts';
import { FilesystemCopies, rivalsOf } from './copies.ts';
import { FilesystemSpace } from './free-space.ts';
import { largestUse } from './largest-use.ts';
import { filesystemSchema } from './manifest.ts';
import { endRemnant } from './remnant.ts';
import { FilesystemStop } from './stop.ts';

/** `id`: the kernel's number of the mount; null until it was seen in the table. */
type Mounted = MountedFilesystem & {
  readonly id: number | null;
  readonly refusal?: WriteRefusal;
  readonly space?: FilesystemSpace;
};

export type FilesystemOptions = StackOptions & {
  /** Default: `write-cache.ts`. */
  readonly hiddenCache?: typeof hiddenCache;
  readonly mountPoints?: MountPointLocks | undefined;
};

/** The monitor waits for a sync for this share of its timeout. */
const SYNC_SHARE = 0.1;

type FilesystemAction = Action<typeof filesystemSchema>;
type Named = { readonly parameters: { readonly directory?: unknown } };

export class FilesystemAgent extends BaseAgent<typeof filesystemSchema> {
  protected readonly schema = filesystemSchema;
  readonly #options: FilesystemOptions;
  readonly #copies: FilesystemCopies;
  /** The running monitor check of each directory. */
  readonly #asked = new SingleFlight<Outcome>();
  /** By directory as the definition names it, from the mount on. */
  readonly #writes = new Map<string, MountWrites>();
  /** What a start has mounted or began to mount, until the device is free. The agent unmounts nothing else. */
  readonly #mounted = new Map<string, Mounted>();
  /** Mounts of an earlier daemon. This daemon's descriptor may have missed a lost write. */
  readonly #adopted = new WeakSet<MountWrites>();
  readonly #watches = new WeakMap<MountWrites, LostWriteWatch>();
  /** By directory. A start aborts `stopStray`, which must not take the new mount's users for those of the old one. */
  readonly #strayStops = new Map<string, AbortController>();

  constructor(options: FilesystemOptions) {
    super();
    this.#options = options;
    this.#copies = new FilesystemCopies(options.clock);
  }

  protected async onPreflight(action: FilesystemAction): Promise<Outcome> {
    const { directory, uuid } = action.parameters;
    const vacant = await checkVacant(directory);
    if (vacant.status !== 0) return vacant;
    return (await this.#findCopy(action, uuid?.replaceAll('-', '').toLowerCase())) ?? OK;
  }

  /** Ends the processes of users that keep a detached mount alive. The detail names them. */
  readonly stopStray = this.verb(async (action) => {
    const { directory } = action.parameters;
    const start = new AbortController();
    this.#strayStops.set(directory, start);
    const source = await deviceAt(action.parameters, action, this.#options);
    const killed = await endRemnant({
      subject: { source, number: deviceNumber(source), directory },
      clock: this.#options.clock,
      timeoutMs: action.stopTimeoutMs,
      signal: AbortSignal.any([action.signal, start.signal]),
    });
    return { ...OK, detail: killed.join('; ') };
  });

  protected async onStart(action: FilesystemAction): Promise<Outcome> {
    const wanted = action.parameters;
    this.#strayStops.get(wanted.directory)?.abort(WITHDRAWN);
    const limit = { signal: action.signal, timeoutMs: allowPause(action) };
    const device = await deviceAt(wanted, action, this.#options);
    const number = deviceNumber(device);
    // These two checks run in parallel with the next steps.
    const hiding = (this.#options.hiddenCache ?? hiddenCache)(device, action.signal);
    const superblock = checkSuperblock(device, wanted);
    for (const look of [hiding, superblock]) look.catch(() => {});
    const directory = await trustedPath(wanted.directory);
    if (isMountedAlready(number, directory, wanted.fstype)) {
      this.#remember(wanted.directory, mountAt(directory));
      return await this.#proveMounted(
        this.#writesOf(wanted.directory, directory, 'found'),
        directory,
      );
    }
    // A detached mount lives on while it is held open. A new mount would share its pages.
    const detached = this.#writes.get(wanted.directory);
    const proof = detached === undefined ? OK : await this.#prove(detached, directory);
    if (proof.status !== 0) return proof;
    await this.#options.mountPoints?.makeWayFor(directory, action.resources);
    await using mountPoint = await pinMountPoint(wanted.directory, await besideContainers(action));
    requireSamePlace(mountPoint, directory);
    const { replay, uuid, fstype } = await superblock;
    // The file system may have grown on another node. If that is only in its journal, a mount would not notice that
    // this node's disk is too short. A rescan also resets the cache mode, so it follows the check of that.
    if ((await hiding) === null) await abortable(refreshCapacity(device, limit), action.signal);
    if (liesOnMirror(action)) await resetReadAhead(device);
    this.#mounted.set(wanted.directory, { source: device, number, directory, id: null });
    const precautions = precautionsFor(action.resources, action.name, fstype);
    const options = [...(wanted.options ?? []), ...precautions];
    const refusal = await withJournalInMemory(device, replay, this.#options.clock, () =>
      mount({ device, type: fstype, options }, mountPoint, limit),
    );
    if (refusal !== null) {
      return (await this.#findCopy(action, uuid)) ?? failed('MOUNT_FAILED', refusal);
    }
    // Remember it at once: if a kill overtook this mount, the next kill must find it.
    this.#remember(wanted.directory, mountAt(directory));
    const hidden = await hiding;
    if (hidden === null) return await this.#accept(directory, action);
    await this.#undo(directory, action);
    return failed('WRITE_CACHE_HIDDEN', hidden);
  }

  protected override onNote(action: FilesystemAction): unknown {
    const { id, number } = this.#mounted.get(action.parameters.directory) ?? {};
    return `${id} ${number}`;
  }

  /** Accepts only the very mount that the earlier daemon made: the same mount ID on the same device. */
  protected override async onAdopt(action: FilesystemAction, note: unknown): Promise<Outcome> {
    const { directory } = action.parameters;
    const mount = mountAt(await trustedPath(directory));
    if (mount === null || `${mount.id} ${numberOf(mount)}` !== note) {
      return notRunning(`the mount on ${directory} is gone`);
    }
    this.#remember(directory, mount);
    this.#adopted.add(this.#writesOf(directory, mount.directory, 'found'));
    // The lease bounds an adoption, so the first sync is left to the monitor.
    return await this.#examine(action);
  }

  /** The stop reports a lost write, because `MountWrites` remembers it. */
  readonly flush = this.verb(async ({ parameters: { directory }, signal }) => {
    const writes = this.#writes.get(directory);
    if (writes === undefined || (await abortable(writes.allArrived(), signal))) return OK;
    return writesLost(directory);
  });

  protected async onStop(action: FilesystemAction): Promise<Outcome> {
    const { directory } = action.parameters;
    const mounted = this.#mounted.get(directory);
    // A stop kills processes, so it must not touch a mount that this agent did not make.
    if (mounted === undefined) return OK;
    mounted.space?.close();
    // The device may still be held even if the mount is detached.
    const place = await this.#placeOf(action);
    // Btrfs may show another path of its device by now.
    const source = mountOn(place, mounted)?.source ?? mounted.source;
    const subject = { ...mounted, source, directory: place };
    const writes = this.#writes.get(directory) ?? null;
    this.#writes.delete(directory);
    const outcome = await new FilesystemStop({
      subject,
      writes,
      clock: action.storageClock ?? this.#options.clock,
      timeoutMs: action.stopTimeoutMs,
      signal: action.signal,
    }).run();
    if (outcome.status === 0) this.#mounted.delete(directory);
    return outcome;
  }

  protected override async onKill(action: FilesystemAction): Promise<Outcome> {
    const { directory } = action.parameters;
    void this.#letGo(directory);
    const subject = this.#mounted.get(directory);
    subject?.space?.close();
    const place = await this.#placeOf(action);
    if (subject !== undefined && mountOn(place, subject) !== null) {
      await this.#undo(place, action);
    }
    this.#mounted.delete(directory);
    return OK;
  }

  protected async onMonitor(action: FilesystemAction): Promise<Outcome> {
    const { directory } = action.parameters;
    const writes = this.#writes.get(directory);
    const watch = writes && this.#watches.get(writes);
    const [outcome, isLost] = await Promise.all([
      this.#examine(action),
      watch?.isLost(action.monitorTimeoutMs * SYNC_SHARE),
    ]);
    if (isLost && outcome.code !== 'FILESYSTEM_READ_ONLY') return writesLost(directory);
    if (outcome.status !== 0) return outcome;
    return this.#options.mountPoints?.judge([{ ...action, parameters: { directory } }]) ?? OK;
  }

  async #examine(action: FilesystemAction): Promise<Outcome> {
    const place = await this.#placeOf(action);
    const known = this.#mounted.get(action.parameters.directory);
    const mount = (known && mountOn(place, known)) ?? mountAt(place);
    if (mount === null) return notRunning(`nothing is mounted on ${place}`);
    // The checks below go by the path, and would examine the other mount.
    const visible = checkVisible(mount);
    if (visible.status !== 0 && !isReadOnly(mount)) return visible;
    const errors = extErrorCount(mount);
    if (isReadOnly(mount) || known?.refusal?.isProven(place, errors)) {
      return failed('FILESYSTEM_READ_ONLY', describe(mount));
    }
    const outcome = await this.#ask(mount, action);
    if (outcome.status !== 0) return outcome;
    if (errors === 0) return await this.checkFreeSpace(action);
    // It is only "degraded", because every node would mount the same errors.
    const detail = `${describe(mount)} needs \`e2fsck -f ${mount.source}\``;
    return { status: 190, code: 'FILESYSTEM_HAS_ERRORS', detail };
  }

  async checkFreeSpace(resource: Named): Promise<Outcome> {
    const { space } = this.#mounted.get(String(resource.parameters.directory)) ?? {};
    const place = await this.#placeOf(resource);
    if (space === undefined || mountAt(place) === null) return OK;
    return space.judge(await statfs(place), (survey) =>
      largestUse({ ...survey, directory: place }),
    );
  }

  protected onTeardown(action: FilesystemAction): readonly Teardown[] {
    return [{ kind: 'unmount-lazily', path: action.parameters.directory }];
  }

  /** An adopted mount answers for the time since its adoption. The run decides whether that is enough. */
  async #proveMounted(writes: MountWrites, directory: string): Promise<Outcome> {
    if (!this.#adopted.has(writes)) return await this.#prove(writes, directory);
    return (await writes.allArrived())
      ? failed('MOUNT_ADOPTED', `an earlier daemon mounted ${directory}; it needs a new mount`)
      : writesLost(directory);
  }

  async #prove(writes: MountWrites, directory: string): Promise<Outcome> {
    if (this.#adopted.has(writes)) {
      return failed(
        'OWNER_RESTARTED',
        `an earlier daemon mounted ${directory}; it needs a new mount`,
      );
    }
    return (await writes.allArrived()) ? OK : writesLost(directory);
  }

  /** Without a `known` UUID it reads the disk's. A standby can read only a shared disk, and no layer or mirror. */
  async #findCopy(action: FilesystemAction, known: string | undefined): Promise<Outcome | null> {
    const { disk, fstype, options } = action.parameters;
    const rivals = (fstype ? [fstype] : ['xfs', 'btrfs']).flatMap((type) =>
      rivalsOf(type, options),
    );
    if (rivals.length === 0) return null;
    if (known === undefined && !isSharedDisk(resourceNamed(disk, action))) return null;
    const uuid =
      known ?? (await this.#copies.uuidOn(await deviceAt({ disk }, action, this.#options)));
    const copy = await this.#copies.among(rivals, uuid);
    return copy && failed('FILESYSTEM_UUID_IN_USE', `${describe(copy)} has the same UUID`);
  }

  /** Checks the options that the kernel really applied, before an application starts. */
  async #accept(directory: string, action: FilesystemAction): Promise<Outcome> {
    const mount = mountAt(directory);
    if (mount === null) return failed('MOUNT_FAILED', `nothing is mounted on ${directory}`);
    const unsafe = mount.superOptions.find((option) => GIVES_UP_BARRIERS.test(option));
    if (unsafe === undefined && !isReadOnly(mount)) {
      const { directory: name } = action.parameters;
      void this.#letGo(name);
      await this.#writesOf(name, directory, 'new').opened;
      return OK;
    }
    await this.#undo(directory, action);
    return unsafe === undefined
      ? failed('FILESYSTEM_READ_ONLY', describe(mount))
      : failed('BARRIER_REFUSED', `${describe(mount)} has ${unsafe}`);
  }

  /** The current mount point. The owner of a parent directory may have moved it, so the mount ID decides. */
  async #placeOf({ parameters }: Named): Promise<string> {
    const directory = String(parameters.directory);
    const known = this.#mounted.get(directory);
    const now = mounts().find(
      ({ id, directory: at }) => id === known?.id && mountOn(at, known) !== null,
    );
    // A path that is not trusted was refused at the start: nothing of ours is there.
    return now?.directory ?? (await trustedPath(directory).catch(() => directory));
  }

  #remember(name: string, mount: Mount | null): void {
    if (mount === null) return;
    const { id, source, directory } = mount;
    this.#mounted.set(name, {
      id,
      source,
      number: numberOf(mount),
      directory,
      refusal: new WriteRefusal(),
      space: this.#mounted.get(name)?.space ?? new FilesystemSpace(),
    });
  }

  #writesOf(name: string, directory: string, origin: 'new' | 'found'): MountWrites {
    return this.#writes.getOrInsertComputed(name, () => {
      const writes = new MountWrites(directory);
      const mount = mountAt(directory);
      const counts = () => mount && extLogCounts(mount);
      const { clock } = this.#options;
      this.#watches.set(
        writes,
        new LostWriteWatch({ writes, clock, counts, isNew: origin === 'new' }),
      );
      return writes;
    });
  }

  /** Closes the descriptor that would keep the mount busy. */
  async #letGo(name: string): Promise<void> {
    const writes = this.#writes.get(name);
    this.#writes.delete(name);
    await writes?.close();
  }

  async #undo(directory: string, { stopTimeoutMs, signal }: FilesystemAction): Promise<void> {
    const { clock } = this.#options;
    await unmountLazily(directory, { clock, signal, timeoutMs: stopTimeoutMs });
  }

  /** A full disk is only "degraded", because a failover would not help. */
  async #write(mount: Mount): Promise<Outcome> {
    try {
      await writeProbe(mount.directory);
      return OK;
    } catch (error) {
      const errno = error instanceof Error && 'code' in error ? error.code : '';
      const detail = `${describe(mount)}: ${String(error)}`;
      if (errno === 'ENOSPC' || errno === 'EDQUOT') {
        return { status: 190, code: 'FILESYSTEM_FULL', detail };
      }
      return failed(errno === 'EROFS' ? 'FILESYSTEM_READ_ONLY' : 'FILESYSTEM_UNWRITABLE', detail);
    }
  }

  async #ask(mount: Mount, action: FilesystemAction): Promise<Outcome> {
    const { directory } = mount;
    const { monitorTimeoutMs, signal } = action;
    const probes = action.parameters['write-probe'] === true;
    const answer = this.#asked.ask(directory, () =>
      answers(directory).then(
        () => (probes ? this.#write(mount) : OK),
        (error: unknown) => failed('FILESYSTEM_UNWRITABLE', `${describe(mount)}: ${String(error)}`),
      ),
    );
    return await withDeadline({
      clock: this.#options.clock,
      timeoutMs: monitorTimeoutMs * 0.8,
      work: () => abortable(answer, signal),
      late: () => failed('FILESYSTEM_HUNG', `${describe(mount)} does not answer`),
    });
  }
}

function writesLost(directory: string): Outcome {
  return failed('WRITES_LOST', `${directory} has data that did not reach its disk`);
}

/** Null when it is mounted, else why not. */
async function mount(
  wanted: Omit<MountCall, 'directory'>,
  { handle, path }: Pinned,
  limit: Limit,
): Promise<string | null> {
  const { device, type } = wanted;
  if (await mountDirectly({ ...wanted, directory: handle }, limit.signal)) return null;
  limit.signal.throwIfAborted();
  const options = wanted.options.length === 0 ? [] : ['-o', wanted.options.join(',')];
  const argv = ['mount', '-i', '--no-canonicalize', '-t', type, ...options, device, handle];
  const { status, stderr } = await run(argv, limit);
  return status === 0 ? null : stderr.trim().replaceAll(handle, path);
}

/** Fails or hangs if the kernel has shut the file system down. */
async function answers(directory: string): Promise<void> {
  await statfs(directory);
  const entries = await opendir(directory);
  try {
    await entries.read();
  } finally {
    await entries.close();
  }
}
