/**
 * Covers the case that daemon and guardian both die. The guardian keeps its teardown lists in a file of the service's
 * runtime directory, which a reboot empties. After the service has ended, systemd runs `main.ts --undo FILE`.
 * That publishes no proof, so the next owner waits for the lease.
 */
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assertDefined } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import {
  isRunning,
  type ProcessMark,
  processStat,
  signalIfRunning,
} from '../../linux/process/process.ts';
import type { Teardown } from '../../linux/teardown.ts';
import type { RegisteredGroup } from './messages.ts';
import { undoEssential, undoOptional, undoRest } from './undo-steps.ts';

export type LeftOverGroup = Pick<RegisteredGroup, 'group' | 'epoch' | 'teardown'>;

export type LeftOver = {
  readonly clusterId: string;
  /** Without it, `--undo` releases no mirror. */
  readonly node?: string | undefined;
  /** The guardian that keeps the file; as long as it lives it undoes everything itself. */
  readonly guardian: ProcessMark;
  readonly groups: readonly LeftOverGroup[];
  /** The lock tables of the guarded volumes. */
  readonly volumes?: readonly string[];
  /** The guardian keeps the groups for the next daemon. */
  readonly isStaying?: boolean;
  /** The guardian has not noticed the end of its daemon. */
  readonly hasDaemon?: boolean;
};

/** Returns null if the service has no runtime directory. */
export function leftOverPath(environment: Record<string, string | undefined>): string | null {
  const [directory = ''] = (environment['RUNTIME_DIRECTORY'] ?? '').split(':');
  return directory.startsWith('/') ? join(directory, 'left-over.json') : null;
}

/** Replaces the file atomically. @throws an error of the file system */
export function writeLeftOver(path: string, leftOver: LeftOver): void {
  writeFileSync(`${path}.new`, JSON.stringify(leftOver), { mode: 0o600 });
  renameSync(`${path}.new`, path);
}

/**
 * The file of this process. A failed write is only logged: the guardian itself does not need the file.
 *
 * A guardian that replaces a dead one knows no group until the daemon has sent the lists again. If the daemon hangs
 * or dies before that, only the file still knows what runs. So it keeps the predecessor's lists for that time.
 */
export class LeftOverFile {
  #path: string | null;
  #content: LeftOver;
  /** The groups of a dead predecessor that the daemon has not registered with this guardian. */
  #unclaimed: readonly LeftOverGroup[];
  readonly #log: (line: string) => void;

  constructor(
    path: string | null,
    { clusterId, node }: Pick<LeftOver, 'clusterId' | 'node'>,
    log: (line: string) => void,
  ) {
    const guardian = { pid: process.pid, startTicks: processStat(process.pid)?.startTicks ?? 0 };
    this.#path = path;
    this.#log = log;
    const { groups = [], volumes = [] } = this.#readDeadPredecessor() ?? {};
    this.#unclaimed = groups;
    this.#content = { clusterId, node, guardian, groups: [], volumes, hasDaemon: true };
  }

  get hasUnclaimed(): boolean {
    return this.#unclaimed.length > 0;
  }

  /** The daemon has sent all its lists. Any other group of the predecessor has stopped meanwhile. */
  dropUnclaimed(): void {
    if (!this.hasUnclaimed) return;
    this.#unclaimed = [];
    this.update({});
  }

  update(change: Partial<LeftOver>): void {
    this.#content = { ...this.#content, ...change };
    const own = new Set(this.#content.groups.map(({ group }) => group));
    this.#unclaimed = this.#unclaimed.filter(({ group }) => !own.has(group));
    const groups = [...this.#unclaimed, ...this.#content.groups];
    try {
      if (this.#path !== null) writeLeftOver(this.#path, { ...this.#content, groups });
    } catch (error) {
      this.#log(`${this.#path}: ${String(error)}`);
    }
  }

  /** The next guardian writes the file from now on. */
  leave(): void {
    this.#path = null;
  }

  #readDeadPredecessor(): LeftOver | null {
    try {
      const found = this.#path === null ? null : read(this.#path);
      return found === null || isRunning(found.guardian) ? null : found;
    } catch (error) {
      this.#log(`${this.#path}: ${String(error)}`);
      return null;
    }
  }
}

export type UndoLeftOverOptions = {
  readonly path: string;
  readonly clock: Clock;
  readonly undo: (clusterId: string, item: Teardown) => Promise<void>;
  /** Lasts until the signal aborts, unless the node has no mirror. Missing: the next daemon has started already. */
  readonly releaseMirrors?: (clusterId: string, node: string, signal: AbortSignal) => Promise<void>;
  readonly log: (line: string) => void;
};

const GUARDIAN_LIMIT_MS: Millis = 20_000;
const LOOK_EVERY_MS: Millis = 50;
/** A teardown that lasts longer may wait for a process whose write a mirror holds. */
const RELEASE_AFTER_MS: Millis = 2_000;

/**
 * Waits for the guardian to end, and undoes the rest. If all steps succeed, removes the file and returns true.
 * It leaves a guardian alone that stays for the next daemon.
 */
export async function undoLeftOver(options: UndoLeftOverOptions): Promise<boolean> {
  const first = read(options.path);
  if (first === null) return true;
  const over = new AbortController();
  const release = releaseIfSlow(first, options, over.signal);
  try {
    return await endTeardown(first, options);
  } finally {
    over.abort();
    // The release must not go on beside the next daemon, which starts when this process has ended.
    await release;
  }
}

/** Only a daemon would release such a write otherwise, and none starts before the end of the teardown. */
async function releaseIfSlow(
  { clusterId, node }: LeftOver,
  { clock, releaseMirrors, log }: UndoLeftOverOptions,
  signal: AbortSignal,
): Promise<void> {
  if (node === undefined || releaseMirrors === undefined) return;
  try {
    await clock.after(RELEASE_AFTER_MS, signal);
    await releaseMirrors(clusterId, node, signal);
  } catch (error) {
    if (!signal.aborted) log(`the mirrors are not released: ${String(error)}`);
  }
}

async function endTeardown(first: LeftOver, options: UndoLeftOverOptions): Promise<boolean> {
  const { path, clock, log, undo } = options;
  const fate = await waitForEnd(first.guardian, options);
  if (fate === 'stays') return true;
  const { clusterId, groups, volumes = [], hasDaemon } = read(path) ?? first;
  if (fate === 'hangs') log('the guardian does not exit, so its groups are torn down');
  // If it continued later, its teardown would hit a newer epoch. One that is merely slow must still stop its watchdog.
  if (fate === 'hangs' && hasDaemon === true) signalIfRunning(first.guardian, 'SIGKILL');
  let whole = true;
  const attempt = (name: string, item: Teardown) =>
    undo(clusterId, item).catch((error: unknown) => {
      whole &&= item.isOptional === true;
      log(`${name}: ${item.kind}: ${String(error)}`);
    });
  for (const table of volumes) await attempt(table, { kind: 'suspend-volume', table });
  // All groups share one order, so that no address and no process waits for the stop command of another group.
  const owners = new Map(
    groups.flatMap((group) => group.teardown.map((item) => [item, group] as const)),
  );
  const once = (item: Teardown): Promise<void> => {
    const { group, epoch } = assertDefined(owners.get(item), 'the group of a step');
    log(`left over of ${group} epoch ${epoch}: ${item.kind}`);
    return attempt(group, item);
  };
  const [steps, ports] = [[...owners.keys()], { clock, undo: once }];
  await Promise.all([
    undoEssential(steps, ports).then(() => undoRest(steps, ports)),
    undoOptional(steps, ports),
  ]);
  if (whole) rmSync(path, { force: true });
  return whole;
}

/** A guardian was killed while it waited for the next daemon. `ExecStopPost` had already left its groups alone. */
export function isAbandoned(path: string): boolean {
  const found = read(path);
  return found?.isStaying === true && !isRunning(found.guardian);
}

/** A guardian waits for the next daemon. */
export function isStaying(path: string): boolean {
  const found = read(path);
  return found?.isStaying === true && isRunning(found.guardian);
}

/** A guardian that was stopped during its wait could not hand its groups over. */
export function continueEarlierGuardian(path: string): void {
  const found = read(path);
  if (found !== null) signalIfRunning(found.guardian, 'SIGCONT');
}

/** Kills a waiting guardian, so that `undoLeftOver` ends its groups. False: no guardian waits. */
export function killStayingGuardian(path: string): boolean {
  const found = read(path);
  if (found?.isStaying !== true) return false;
  signalIfRunning(found.guardian, 'SIGKILL');
  writeLeftOver(path, { ...found, isStaying: false });
  return true;
}

/** null where there is no such file: no guardian was ever registered. */
function read(path: string): LeftOver | null {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as LeftOver;
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
    throw error;
  }
}

async function waitForEnd(mark: ProcessMark, { clock, path }: UndoLeftOverOptions) {
  const untilMs = clock.now() + GUARDIAN_LIMIT_MS;
  while (isRunning(mark)) {
    if (read(path)?.isStaying === true) return 'stays';
    if (clock.now() >= untilMs) return 'hangs';
    // No daemon is left that could replace a stopped guardian.
    signalIfRunning(mark, 'SIGCONT');
    await clock.after(LOOK_EVERY_MS);
  }
  return 'ended';
}
