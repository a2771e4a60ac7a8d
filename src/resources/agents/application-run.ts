/**
 * One running of an application on this node: its processes, its control group, its log file. It knows
 * how to start commands so that nothing of theirs can escape, and how to end all of it.
 *
 * A program that is started early is told by a line on its standard input when its turn has come:
 * `start`. Until then it has no disk, no address and no right to do anything that is seen; what it may
 * do is load itself. When its input ends without that line, nobody wants it any more.
 *
 * When to do so is the business of `application.ts`.
 */
import { type Clock, WITHDRAWN } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import {
  freezeCgroup,
  isMember,
  isPopulated,
  killCgroup,
  signalCgroup,
} from '../../system/process/cgroup.ts';
import { type Ending, requireProgram } from '../../system/process/launch.ts';
import { type LongLived, startLongLived } from '../../system/process/long-lived.ts';
import {
  isRunning,
  killGroup,
  type ProcessMark,
  signalGroup,
} from '../../system/process/process.ts';
import { lastWords, lengthOf, whyUnwritable } from '../../system/process/program-log.ts';
import { commandEnvironment } from '../../system/process/run.ts';
import { become, enterCgroup } from '../../system/process/spare-shell.ts';
import type { Command } from './application-parameters.ts';

export type Surroundings = {
  readonly clock: Clock;
  readonly cgroup: string | null;
  readonly logPath: string;
  readonly directory: string | null;
  readonly environment: Readonly<Record<string, string>>;
  /** Words before each command: in whose name it runs. */
  readonly prefix: readonly string[];
};

/** `status` is null for a command that a signal ended, ours at its deadline or another. */
export type CommandEnd = { readonly status: number | null; readonly how: string };

const BEGIN = 'start\n';
const NOWHERE = '/dev/null';
const LOOK_EVERY_MS: Millis = 5;
const FREEZE_TIMEOUT_MS: Millis = 500;

export class ApplicationRun {
  readonly surroundings: Surroundings;
  /** Somebody asked for its end: then the end is no news. */
  stopping = false;
  suspended = false;
  spawnedMs: Millis | null = null;
  /** Why what it prints is lost; null: it is in its log. */
  unheard: string | null = null;
  /** Where in its log the words of the newest of its programs begin. */
  #saidBefore = 0;
  #main: LongLived | null = null;
  #ending: Ending | null = null;
  #background = false;
  /** It waits for its turn. */
  #waits = false;
  /** A shell that will be the program. */
  #reserved: LongLived | null = null;
  /** A command under way, of those that end. */
  #command: LongLived | null = null;

  constructor(surroundings: Surroundings) {
    this.surroundings = surroundings;
  }

  /** What the guardian must kill when there is no control group, and beside it. */
  get marks(): readonly ProcessMark[] {
    return [this.#reserved, this.#main, this.#command].flatMap((one) =>
      one === null ? [] : [one.mark],
    );
  }

  /** How the supervised program ended; null when there was none. */
  get ended(): Promise<Ending | null> {
    return this.#main?.ended ?? Promise.resolve(null);
  }

  get isBackground(): boolean {
    return this.#background;
  }

  /** Started early, and not yet told to begin; or a process is there that will be the program. */
  get waits(): boolean {
    if (this.#reserved !== null) return isRunning(this.#reserved.mark);
    return this.#waits && this.isAlive();
  }

  isAlive(): boolean {
    const { cgroup } = this.surroundings;
    if (this.#background) return cgroup !== null && isPopulated(cgroup) === true;
    return this.#main !== null && this.#ending === null && isRunning(this.#main.mark);
  }

  /** For `supervise`. It enters the control group by itself, while there is time. */
  reserve(shell: LongLived): void {
    const { cgroup } = this.surroundings;
    if (cgroup !== null) enterCgroup(shell, cgroup);
    this.#reserved = shell;
  }

  /** A program that stays. Returns when it is inside its control group. */
  async supervise(argv: Command, signal: AbortSignal): Promise<void> {
    const shell = this.#reserved;
    if (shell === null || !isRunning(shell.mark)) {
      await this.#supervise(await this.#launch(argv), signal);
      return;
    }
    const { environment, directory, prefix } = this.surroundings;
    await this.#require(argv);
    const words = [...prefix, ...argv];
    await become(shell, { argv: words, environment, directory, output: this.#openLog() });
    this.#reserved = null;
    await this.#supervise(shell, signal);
  }

  /** The same, but it waits until `begin`. */
  async prestart(argv: Command, signal: AbortSignal): Promise<void> {
    await this.#supervise(await this.#launch(argv, 'pipe'), signal);
    this.#waits = true;
  }

  begin(): void {
    this.#waits = false;
    // One that has ended is noticed as such.
    this.#main?.input?.on('error', () => {});
    this.#main?.input?.end(BEGIN);
    this.spawnedMs = this.surroundings.clock.now();
  }

  async #supervise(process: LongLived, signal: AbortSignal): Promise<void> {
    this.#main = process;
    this.spawnedMs = this.surroundings.clock.now();
    void process.ended.then((ending) => {
      this.#ending = ending;
    });
    await this.#untilInside(process, signal);
  }

  /** A command after whose end the application goes on by itself. */
  async launchBackground(
    argv: Command,
    timeoutMs: Millis,
    signal: AbortSignal,
  ): Promise<string | null> {
    const refusal = await this.command(argv, timeoutMs, signal);
    this.#background = refusal === null;
    this.spawnedMs = this.surroundings.clock.now();
    return refusal;
  }

  /** Runs a command to its end, or to its deadline. Null when its status was 0, else why not. */
  async command(argv: Command, timeoutMs: Millis, signal: AbortSignal): Promise<string | null> {
    const { status, how } = await this.perform(argv, timeoutMs, signal);
    return status === 0 ? null : `${argv[0]} ${how}${await this.lastWords()}`;
  }

  /** What its newest program said last, to be put behind how it ended; empty when it said nothing. */
  async lastWords(): Promise<string> {
    if (this.unheard !== null) return '';
    const { logPath } = this.surroundings;
    const words = await lastWords(logPath, this.#saidBefore);
    return words === null ? '' : `, its last words: ${words} (${logPath})`;
  }

  /** The same for commands whose status says more; a command that is late is killed. */
  async perform(argv: Command, timeoutMs: Millis, signal: AbortSignal): Promise<CommandEnd> {
    const { clock } = this.surroundings;
    const given = new AbortController();
    const late = clock.after(timeoutMs, AbortSignal.any([signal, given.signal])).then(
      () => ({ status: null, how: `took longer than ${Math.round(timeoutMs)} ms` }),
      () => ({ status: null, how: 'was interrupted' }),
    );
    // To find and to start a program takes as long as the disk takes on which it lies.
    const launching = this.#launch(argv);
    const done = launching.then(async (process) => {
      this.#command = process;
      const { status, signal: by } = await process.ended;
      return { status, how: `ended with ${by ?? `status ${status}`}` };
    });
    try {
      const end = await Promise.race([done, late]);
      if (end.status === null) await this.#giveUp(launching, timeoutMs);
      signal.throwIfAborted();
      return end;
    } finally {
      given.abort(WITHDRAWN);
      this.#command = null;
    }
  }

  /** It is killed; where it has not even begun, as soon as it does. */
  async #giveUp(launching: Promise<LongLived>, timeoutMs: Millis): Promise<void> {
    const begun = this.#command;
    if (begun !== null) await this.#killGroup(begun.mark, timeoutMs);
    else {
      const ended = launching.then(({ mark }) => this.#killGroup(mark, timeoutMs));
      ended.catch(() => undefined); // it never began, or waits for its disk in the kernel
    }
  }

  /** Once to each: what has left the control group (a child of `su` may) is found by its process group. */
  signal(name: NodeJS.Signals): void {
    const { cgroup } = this.surroundings;
    const told = cgroup === null ? [] : signalCgroup(cgroup, name);
    for (const mark of this.marks) signalGroup(mark, name, told);
  }

  async setStill(still: boolean, signal: AbortSignal): Promise<void> {
    const { cgroup, clock } = this.surroundings;
    if (cgroup === null) this.signal(still ? 'SIGSTOP' : 'SIGCONT');
    else await freezeCgroup(cgroup, still, { clock, timeoutMs: FREEZE_TIMEOUT_MS, signal });
    this.suspended = still;
  }

  /** Bounded wait for it to end by itself. */
  async untilGone(untilMs: Millis, signal: AbortSignal): Promise<boolean> {
    const { clock } = this.surroundings;
    while (this.isAlive()) {
      if (clock.now() >= untilMs) return false;
      const again = clock.after(LOOK_EVERY_MS, signal);
      // Its end is heard at once; of what runs in the background only the look tells.
      await (this.#main === null ? again : Promise.race([this.#main.ended, again]));
    }
    return true;
  }

  /** Ends everything that is left of it: the program itself may have gone without its children. */
  async end(timeoutMs: Millis, signal: AbortSignal): Promise<void> {
    const { cgroup, clock } = this.surroundings;
    const bound = { clock, timeoutMs, signal };
    if (cgroup !== null) await killCgroup(cgroup, bound);
    for (const mark of this.marks) await killGroup(mark, bound);
  }

  async #launch(argv: Command, input: 'pipe' | 'nothing' = 'nothing'): Promise<LongLived> {
    const { directory, environment, prefix, cgroup } = this.surroundings;
    await this.#require(argv);
    return await startLongLived({
      argv: [...prefix, ...argv],
      environment,
      ...(directory === null ? {} : { directory }),
      cgroup,
      output: { kind: 'file', path: this.#openLog(), input },
    });
  }

  /** Behind a prefix only the prefix would be found missing, and the program end with status 127. */
  async #require(argv: Command): Promise<void> {
    const { directory, environment: own, prefix } = this.surroundings;
    const environment = { ...commandEnvironment(), ...own };
    const program = { argv, environment, directory, byAnother: true };
    if (prefix.length > 0) await requireProgram(program);
  }

  /** Where the next program's words go; from here on they are its own. */
  #openLog(): string {
    const { logPath } = this.surroundings;
    this.unheard = whyUnwritable(logPath);
    this.#saidBefore = this.unheard === null ? lengthOf(logPath) : 0;
    return this.unheard === null ? logPath : NOWHERE;
  }

  /** Bounded by the start's own deadline: the process enters within a millisecond, or ends. */
  async #untilInside(process: LongLived, signal: AbortSignal): Promise<void> {
    const { cgroup, clock } = this.surroundings;
    if (cgroup === null) return;
    while (this.isAlive() && !isMember(cgroup, process.mark.pid)) await clock.after(1, signal);
  }

  async #killGroup(mark: ProcessMark, timeoutMs: Millis): Promise<void> {
    const { clock } = this.surroundings;
    await killGroup(mark, { clock, timeoutMs });
  }
}
