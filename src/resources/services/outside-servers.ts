/**
 * Finds a server that an operator has started on a service's data, as `pg_ctl restart` does. It runs outside the
 * resource's cgroup, so no freeze, stop or guardian would reach it.
 *
 * Such a server is *taken in*: its processes move into the cgroup, and it becomes the resource's application.
 * But it has passed no check of the data, and it has the operator's options and terminal. So the monitor reports it,
 * and the restart in place stops it gracefully and starts Holdfast's own.
 *
 * A process is such a server only if root or the service's user runs the installed program in the real directory.
 * Any other process is left alone, whatever its name. If they run another program there under the server's name, it is
 * a *lookalike*: a forgery, or another build, beside which a server without a lock must not start.
 *
 * The search runs only while the resource's own server is down. It goes on in maintenance, when no monitor asks.
 */
import { basename, dirname, isAbsolute, join, relative } from 'node:path';
import type { ResourceDefinition } from '../../cluster/definition.ts';
import { type Clock, WITHDRAWN } from '../../lib/clock.ts';
import { isEqual } from '../../lib/equal.ts';
import type { Millis } from '../../lib/ids.ts';
import { realpath } from '../../linux/files.ts';
import { KeyedMutex } from '../../linux/keyed-mutex.ts';
import { isWithin, mountAt, mountOver, mounts } from '../../linux/mounts.ts';
import { type FoundProcess, findProcesses } from '../../linux/process/find.ts';
import { isRunning } from '../../linux/process/process.ts';
import { searchPath } from '../../linux/process/run.ts';
import type { ActionContext } from '../agent.ts';
import { keyOf } from '../base-agent.ts';
import type { ApplicationAgent } from '../programs/application/agent.ts';
import { pidIn } from '../programs/application/pid-file.ts';
import type { Service, Site } from './port.ts';
import { setupFailure } from './setup.ts';

const LOOK_EVERY_MS: Millis = 100;
/** The tool may belong to another instance of the program, so its end is not awaited for longer. */
export const TOOL_WAIT_MS: Millis = 5_000;
/** A server may fork while its processes are moved. Once it is inside, its children are too. */
const MOST_PASSES = 5;

/** The resource as an application, the directory of its data, and `Service.pidFile`. */
export type Subject = {
  readonly application: ResourceDefinition & ActionContext;
  readonly directory: string;
  /** The file system is no longer mounted, and `directory` comes from `detachedPathOf`. */
  readonly isDetached?: true;
  readonly pidFile: string | undefined;
  /** Asked at each look, because a new daemon learns the program and the account only after its adoption. */
  readonly site: () => Pick<Site, 'server' | 'account'>;
};

type Look = { hasTakenIn: boolean; isToolRunning: boolean; lookalikes: readonly FoundProcess[] };

export class OutsideServers {
  readonly #applications: ApplicationAgent;
  readonly #programs: Service['byHand'];
  readonly #clock: Clock;
  readonly #isStandby: (pid: number) => boolean;
  readonly #turns = new KeyedMutex();
  readonly #searches = new Map<string, AbortController>();
  /** Each directory without links, as /proc names it. */
  readonly #realPaths = new Map<string, string>();

  /** @param isStandby whether Holdfast has started this process for a leg (`legs.ts`) */
  constructor(
    applications: ApplicationAgent,
    { byHand }: Service,
    clock: Clock,
    isStandby: (pid: number) => boolean = () => false,
  ) {
    this.#isStandby = isStandby;
    this.#applications = applications;
    this.#programs = byHand;
    this.#clock = clock;
  }

  /** Takes in each server that appears from now on, until `endSearch`. */
  beginSearch(subject: Subject): void {
    if (this.#programs === undefined) return;
    this.endSearch(subject);
    const search = new AbortController();
    this.#searches.set(keyOf(subject.application), search);
    const { signal } = search;
    // Only the abort ends it.
    this.#search({ ...subject, application: { ...subject.application, signal } }).catch(() => {});
  }

  endSearch({ application }: Subject): void {
    this.#searches.get(keyOf(application))?.abort(WITHDRAWN);
    this.#searches.delete(keyOf(application));
  }

  isSearching({ application }: Subject): boolean {
    return this.#searches.has(keyOf(application));
  }

  async isToolRunning(subject: Subject): Promise<boolean> {
    const tool = this.#programs?.tool;
    if (tool === undefined) return false;
    return (await this.#find([tool], subject)).some(({ isInstalled }) => isInstalled);
  }

  /** Looks once. Returns whether a server was taken in. @throws HoldfastError CGROUP_FAILED */
  async takeIn(subject: Subject): Promise<boolean> {
    return (await this.#look(subject)).hasTakenIn;
  }

  /** Like `takeIn`. @throws HoldfastError SERVICE_SETUP_FAILED if a lookalike may be writing to the data */
  async takeInBeforeStart(subject: Subject): Promise<void> {
    const [lookalike] = (await this.#look(subject)).lookalikes;
    if (lookalike === undefined || !this.#programs?.lacksLock) return;
    const { program, pid } = lookalike;
    throw setupFailure(`another ${program} runs in ${subject.directory}; stop process ${pid}`);
  }

  /**
   * Like `takeIn`, but first lets the operator's tool finish. Otherwise Holdfast would race with the server that the
   * tool is about to start, or would stop that server before the tool has reported its success.
   */
  async takeInAfterTool(subject: Subject): Promise<void> {
    const untilMs = this.#clock.now() + TOOL_WAIT_MS;
    while ((await this.#look(subject)).isToolRunning && this.#clock.now() < untilMs)
      await this.#clock.after(LOOK_EVERY_MS, subject.application.signal);
  }

  async #search(subject: Subject): Promise<void> {
    const { application, directory } = subject;
    // It may hang on a dead disk, so nothing waits for it.
    realpath(directory).then(
      (path) => this.#realPaths.set(directory, path),
      () => {}, // The path as it is written is the best guess.
    );
    for (;;) {
      await this.#applications.untilEnded(application);
      application.signal.throwIfAborted();
      await this.takeIn(subject).catch(() => {}); // The next look tries again, and a stop reports the error.
      await this.#clock.after(LOOK_EVERY_MS, application.signal);
    }
  }

  #find(programs: readonly string[], { site }: Subject): Promise<readonly FoundProcess[]> {
    const { server, account } = site();
    const directories = async () => [
      ...(isAbsolute(server.path) ? [dirname(server.path)] : []),
      ...((await this.#programs?.directories?.()) ?? []),
      ...searchPath(),
    ];
    return findProcesses({ programs, directories, user: account.name });
  }

  #look(subject: Subject) {
    const { application, directory, isDetached, pidFile } = subject;
    return this.#turns.run(keyOf(application), async () => {
      const look: Look = { hasTakenIn: false, isToolRunning: false, lookalikes: [] };
      if (this.#programs === undefined) return look;
      const { tool } = this.#programs;
      const names = [...this.#programs.servers, basename(subject.site().server.path)];
      const path = this.#realPaths.get(directory) ?? directory;
      const location = { path, mount: isDetached ? 'elsewhere' : 'visible' };
      for (let pass = 0; pass < MOST_PASSES; pass += 1) {
        const found = await this.#find(tool === undefined ? names : [...names, tool], subject);
        look.isToolRunning = found.some(
          ({ program, isInstalled }) => isInstalled && program === tool,
        );
        // Beside a running server, a second one fails at its lock and ends by itself.
        if (!look.hasTakenIn && this.#applications.runs(application)) break;
        const onData = found.filter(
          (process) => names.includes(process.program) && isEqual(process.directory, location),
        );
        const servers = onData.filter(
          (process) => process.isInstalled && isRunning(process) && !this.#isStandby(process.pid),
        );
        look.lookalikes = onData.filter(({ isInstalled }) => !isInstalled);
        if (servers.length === 0) break;
        const mainPid = pidFile === undefined ? null : await pidIn(pidFile);
        if (!(await this.#applications.takeIn(application, servers, mainPid))) break;
        look.hasTakenIn = true;
      }
      return look;
    });
  }
}

/**
 * After the guardian's lazy unmount, /proc names a working directory from the root of the detached file system. Null:
 * the directory is still mounted, or that name also exists on this machine, where another server may use it.
 */
export async function detachedPathOf(
  directory: string,
  mountPoints: readonly string[],
): Promise<string | null> {
  const [point] = mountPoints
    .filter((candidate) => isWithin(directory, candidate))
    .sort((a, b) => b.length - a.length);
  if (point === undefined || mountAt(point) !== null) return null;
  const path = join('/', relative(point, directory));
  // Only the root file system is asked, because another one may hang.
  if (mountOver(path, mounts())?.directory !== '/') return null;
  const exists = await realpath(path).then(
    () => true,
    (error: NodeJS.ErrnoException) => error.code !== 'ENOENT',
  );
  return exists ? null : path;
}
