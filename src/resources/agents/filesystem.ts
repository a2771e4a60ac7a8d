/**
 * A journaled file system on a disk that this node owns. Mounting replays the journal; a check of the
 * whole file system never runs, a failover has no time for it and a journal makes it needless.
 *
 * What an application was told is durable must be there afterwards, so the agent refuses what breaks
 * that promise: no journal, no barriers, a journal that is not replayed, a cache of the disk that the
 * kernel does not flush. It looks at the superblock past every cache, since a cached one may be older than the
 * fence. A device that is already mounted on this node through another path is refused as well, and that is why
 * `nouuid` is never added by itself: XFS's own check is the last one that would see it. Started again while it
 * is mounted, it answers whether every write since the mount has arrived: where one was lost, memory holds what
 * the disk does not, and only a mount anew tells the truth.
 *
 * The kernel replays the journal, and finds it in memory (`system/read-ahead.ts`), which is right only because the
 * disk was fenced and its stale pages were dropped before this agent's turn.
 * It does not fence (the disk does), does not format, and does not mount read-only.
 *
 * Parameters: `disk` (the disk resource) or `device`, `directory`, `type` (ext3, ext4, xfs, btrfs), `options`,
 * `write-probe` (the monitor writes and syncs a small file as well).
 *
 * Reference: DESIGN §9; mount(8), umount(8), ext4(5), xfs(5).
 */
import { constants } from 'node:fs';
import { mkdir, open, opendir, readlink, statfs } from 'node:fs/promises';
import type { ResourceDefinition } from '../../cluster/definition.ts';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { abortable, withDeadline } from '../../system/deadline.ts';
import type { MountedFilesystem } from '../../system/disk/filesystem-holders.ts';
import { type MountCall, mountDirectly } from '../../system/disk/mount-call.ts';
import { MountWrites } from '../../system/disk/mount-writes.ts';
import { withJournalInMemory } from '../../system/disk/read-ahead.ts';
import { deviceNumber } from '../../system/disk/superblock.ts';
import { hiddenCache } from '../../system/disk/write-cache.ts';
import { trustedPath } from '../../system/host/trusted-path.ts';
import { isReadOnly, type Mount, mountAt, mounts } from '../../system/mounts.ts';
import { run } from '../../system/process/run.ts';
import { SingleFlight } from '../../system/single-flight.ts';
import type { Teardown } from '../../system/teardown.ts';
import { unmountLazily } from '../../system/undo.ts';
import type { ActionContext, Outcome, ResourceAgent } from '../agent.ts';
import { OK } from '../agent.ts';
import { failed, notRunning, outcomeOf } from '../outcome.ts';
import { optionalText, requiredText } from '../parameters.ts';
import {
  checkSuperblock,
  describe,
  diskOf,
  givesUpBarriers,
  isMountedAlready,
  mountOn,
  numberOf,
  readFilesystem,
  refuseUnsafe,
} from './filesystem-checks.ts';
import { FilesystemStop } from './filesystem-stop.ts';

/** `id`: the kernel's number of the mount; null until it was seen in the table. */
type Mounted = MountedFilesystem & { readonly id: number | null };

export type FilesystemOptions = {
  readonly clock: Clock;
  /** The device under which this node may write to the disk now: a path, or the map above its paths. */
  readonly deviceOf: (disk: ResourceDefinition, context: ActionContext) => Promise<string>;
  /** Default: `write-cache.ts`. */
  readonly hiddenCache?: typeof hiddenCache;
};

/** linux/fcntl.h: a file without a name, in a directory that is given instead. */
const O_TMPFILE = 0o20_000_000 | constants.O_DIRECTORY;
const PROBE_BYTES = 4_096;
const QUESTION_TIMEOUT_MS: Millis = 60_000;

export class FilesystemAgent implements ResourceAgent {
  readonly #options: FilesystemOptions;
  /** By directory: whether it answers. */
  readonly #asked = new SingleFlight<Outcome>();
  /** By directory as the definition names it, from the mount on. */
  readonly #writes = new Map<string, MountWrites>();
  /** By the same name, until the device is free: what a start has mounted, or began to. Nothing else is taken off. */
  readonly #mounted = new Map<string, Mounted>();

  constructor(options: FilesystemOptions) {
    this.#options = options;
  }

  validateAll(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    return outcomeOf(async () => {
      const wanted = readFilesystem(definition);
      if (optionalText(definition, 'device') === null) diskOf(definition, context);
      for (const option of wanted.options) refuseUnsafe(option);
      await run(['mount', '--version'], { signal: context.signal, timeoutMs: QUESTION_TIMEOUT_MS });
      return OK;
    });
  }

  fitness(definition: ResourceDefinition, _context: ActionContext): Promise<Outcome> {
    return outcomeOf(async () => {
      const { directory } = readFilesystem(definition);
      const there = mountAt(await trustedPath(directory));
      if (there === null) return OK;
      return failed('FILESYSTEM_BUSY', `${there.source} is mounted on ${directory}`);
    });
  }

  /** Nothing: what is read of the journal before the fence is worth nothing after it. */
  async prepare(): Promise<Outcome> {
    return OK;
  }

  start(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    return outcomeOf(async () => {
      const wanted = readFilesystem(definition);
      for (const option of wanted.options) refuseUnsafe(option);
      const device = await this.#device(definition, context);
      const number = deviceNumber(device);
      // Beside the rest; heard below, unless it is mounted already.
      const hiding = (this.#options.hiddenCache ?? hiddenCache)(device, context.signal);
      const superblock = checkSuperblock(device, wanted.type);
      for (const look of [hiding, superblock]) look.catch(() => {});
      const directory = await trustedPath(wanted.directory);
      await mkdir(directory, { recursive: true });
      if (isMountedAlready(number, directory, wanted.type)) {
        this.#remember(wanted.directory, mountAt(directory));
        return (await this.#writesOf(wanted.directory, directory).allArrived())
          ? OK
          : failed('WRITES_LOST', `${directory} has pages that its disk has not`);
      }
      const { replay } = await superblock;
      this.#mounted.set(wanted.directory, { source: device, number, directory, id: null });
      const refusal = await withJournalInMemory(device, replay, this.#options.clock, () =>
        mount({ device, ...wanted, directory }, definition, context),
      );
      if (refusal !== null) return failed('MOUNT_FAILED', refusal);
      // At once: after a kill that did not wait for this mount, the next kill has to know it.
      this.#remember(wanted.directory, mountAt(directory));
      const hidden = await hiding;
      if (hidden === null) return await this.#accept(directory, definition, context);
      await this.#undo(directory, definition, context);
      return failed('WRITE_CACHE_HIDDEN', hidden);
    });
  }

  stop(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    return outcomeOf(async () => {
      const { directory } = readFilesystem(definition);
      const mounted = this.#mounted.get(directory);
      // Another one may be mounted there, or hold the device: a stop ends the users of its subject, wherever they are.
      if (mounted === undefined) return OK;
      // Also when it is off the tree already: its device may still be held.
      const place = await this.#placeOf(definition);
      // Btrfs may show another path of its device by now.
      const source = mountOn(place, mounted)?.source ?? mounted.source;
      const subject = { ...mounted, source, directory: place };
      const writes = this.#writes.get(directory) ?? null;
      this.#writes.delete(directory);
      const outcome = await new FilesystemStop({
        subject,
        writes,
        clock: this.#options.clock,
        timeoutMs: definition.stopTimeoutMs,
        signal: context.signal,
      }).run();
      if (outcome.status === 0) this.#mounted.delete(directory);
      return outcome;
    });
  }

  kill(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    return outcomeOf(async () => {
      const { directory } = readFilesystem(definition);
      void this.#letGo(directory);
      const subject = this.#mounted.get(directory);
      const place = await this.#placeOf(definition);
      if (subject !== undefined && mountOn(place, subject) !== null) {
        await this.#undo(place, definition, context);
      }
      this.#mounted.delete(directory);
      return OK;
    });
  }

  /** Nothing: a mount is invisible outside, and the disk's reservation stays. */
  async suspend(): Promise<Outcome> {
    return OK;
  }

  async resume(): Promise<Outcome> {
    return OK;
  }

  monitor(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    return outcomeOf(async () => {
      const place = await this.#placeOf(definition);
      const mount = mountAt(place);
      if (mount === null) return notRunning(`nothing is mounted on ${place}`);
      if (isReadOnly(mount)) return failed('FILESYSTEM_READ_ONLY', describe(mount));
      return await this.#ask(mount, definition, context);
    });
  }

  /** The kernel tells nobody of a file system that it gave up; the monitor asks. */
  watch(): void {}

  teardown(definition: ResourceDefinition): readonly Teardown[] {
    return [{ kind: 'unmount-lazily', path: requiredText(definition, 'directory') }];
  }

  async #device(definition: ResourceDefinition, context: ActionContext): Promise<string> {
    const device = optionalText(definition, 'device');
    return device ?? (await this.#options.deviceOf(diskOf(definition, context), context));
  }

  /** What the kernel made of it: the last look before an application is let in. */
  async #accept(
    directory: string,
    definition: ResourceDefinition,
    context: ActionContext,
  ): Promise<Outcome> {
    const mount = mountAt(directory);
    if (mount === null) return failed('MOUNT_FAILED', `nothing is mounted on ${directory}`);
    const unsafe = mount.superOptions.find(givesUpBarriers);
    if (unsafe === undefined && !isReadOnly(mount)) {
      const { directory: name } = readFilesystem(definition);
      void this.#letGo(name);
      this.#writesOf(name, directory);
      return OK;
    }
    await this.#undo(directory, definition, context);
    return unsafe === undefined
      ? failed('FILESYSTEM_READ_ONLY', describe(mount))
      : failed('BARRIER_REFUSED', `${describe(mount)} has ${unsafe}`);
  }

  /**
   * Where it is mounted, or would be. The owner of a directory on the way may have moved it since the start, and put
   * something else in its place; the number of the mount still tells where it is.
   */
  async #placeOf(definition: ResourceDefinition): Promise<string> {
    const { directory } = readFilesystem(definition);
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
    this.#mounted.set(name, { id, source, number: numberOf(mount), directory });
  }

  #writesOf(name: string, directory: string): MountWrites {
    const known = this.#writes.get(name) ?? new MountWrites(directory);
    this.#writes.set(name, known);
    return known;
  }

  /** Before it is unmounted: what is open holds it. */
  async #letGo(name: string): Promise<void> {
    const writes = this.#writes.get(name);
    this.#writes.delete(name);
    await writes?.close();
  }

  async #undo(
    directory: string,
    { stopTimeoutMs }: ResourceDefinition,
    { signal }: ActionContext,
  ): Promise<void> {
    const { clock } = this.#options;
    await unmountLazily(directory, { clock, signal, timeoutMs: stopTimeoutMs });
  }

  /** A full disk is the administrator's business: no other node has more room on it. */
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

  async #ask(
    mount: Mount,
    definition: ResourceDefinition,
    { signal }: ActionContext,
  ): Promise<Outcome> {
    const { directory } = mount;
    const { monitorTimeoutMs } = definition;
    const probes = definition.parameters['write-probe'] === true;
    const answer = this.#asked.ask(directory, () =>
      answers(directory).then(
        () => (probes ? this.#write(mount) : OK),
        (error: unknown) => failed('FILESYSTEM_HUNG', `${describe(mount)}: ${String(error)}`),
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

/**
 * Null when it is mounted, else why not. The directory is held open meanwhile: the owner of a directory above it
 * cannot put a link in its place.
 */
async function mount(
  wanted: MountCall,
  { startTimeoutMs }: ResourceDefinition,
  { signal }: ActionContext,
): Promise<string | null> {
  const { device, directory, type } = wanted;
  const held = await open(directory, constants.O_DIRECTORY);
  try {
    const link = `/proc/${process.pid}/fd/${held.fd}`;
    const found = await readlink(link);
    if (found !== directory) throw new HoldfastError('PATH_NOT_TRUSTED', { directory, found });
    // As a part of a path the link is followed in any case.
    const place = `${link}/.`;
    if (await mountDirectly({ ...wanted, directory: place })) return null;
    signal.throwIfAborted();
    const options = wanted.options.length === 0 ? [] : ['-o', wanted.options.join(',')];
    const argv = ['mount', '-i', '--no-canonicalize', '-t', type, ...options, device, place];
    const { status, stderr } = await run(argv, { signal, timeoutMs: startTimeoutMs });
    return status === 0 ? null : stderr.trim().replaceAll(place, directory);
  } finally {
    await held.close();
  }
}

/**
 * Writes and syncs a file, as an application would. The file has no name: the application owns the directory, and a
 * link under a known name would lead root to any file of the machine.
 */
async function writeProbe(directory: string): Promise<void> {
  const file = await open(directory, O_TMPFILE | constants.O_RDWR, 0o600);
  try {
    await file.write(Buffer.alloc(PROBE_BYTES, 'holdfast'));
    await file.sync();
  } finally {
    await file.close();
  }
}

/** A question that a shut-down file system cannot answer from memory alone. */
async function answers(directory: string): Promise<void> {
  await statfs(directory);
  const entries = await opendir(directory);
  try {
    await entries.read();
  } finally {
    await entries.close();
  }
}
