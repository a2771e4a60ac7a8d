/**
 * One run of an application on this node: its processes, its cgroup and its log file. It starts commands so
 * that no child can escape, and it can end them all. `application/agent.ts` decides when.
 *
 * A prestarted program waits for the line `start` on its standard input. Until then it may only load itself.
 */

import { withoutEscapes } from '../../lib/clean-text.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { lastOutputText } from '../../lib/last-output.ts';
import { hideValues } from '../../lib/secrets.ts';
import { abortable, withDeadline } from '../../linux/deadline.ts';
import {
  askToFreeze,
  isMember,
  isPopulated,
  killCgroup,
  signalCgroup,
  thawCgroup,
} from '../../linux/process/cgroup.ts';
import { type Ending, requireProgram } from '../../linux/process/launch.ts';
import { adoptLongLived, type LongLived, startLongLived } from '../../linux/process/long-lived.ts';
import {
  groupMembers,
  isRunning,
  killGroup,
  type ProcessMark,
  sendSignal,
} from '../../linux/process/process.ts';
import type { ProgramLog } from '../../linux/process/program-log.ts';
import { commandEnvironment } from '../../linux/process/run.ts';
import type { ActionContext } from '../agent.ts';
import { lastMessage, OUTPUT_BYTES } from './own-messages.ts';
import type { MayQuote } from './quoting.ts';
import { type Answer, untilReleased } from './readiness.ts';

type Command = readonly string[];
type Caller = Pick<ActionContext, 'signal' | 'storageClock' | 'isHeld'> & {
  /** The command is a step of Holdfast's own, which prints no data. So it may always be quoted. */
  readonly isOwnStep?: boolean;
};

export type Surroundings = {
  readonly clock: Clock;
  readonly cgroup: string | null;
  readonly log: ProgramLog;
  /** Stands in a detail in place of the output (`logsPointer`). */
  readonly logsPointer: string;
  readonly directory: string | null;
  /** Added to `baseEnvironment`. These values may be secrets. */
  readonly environment: Readonly<Record<string, string>>;
  /** Default: the environment of Holdfast's own tools. */
  readonly baseEnvironment?: Readonly<Record<string, string>> | undefined;
  /** The arguments before each command. They set its user and capabilities. */
  readonly prefix: readonly string[];
};

/** `status` is null if a signal ended the command, or if it was too slow. */
export type CommandEnd = { readonly status: number | null; readonly how: string };

const BEGIN = 'start\n';
/** This much more output is read, because a secret that is cut in two would not be found. */
const LONGEST_SECRET_BYTES = 4_096;
const NOWHERE = '/dev/null';
const LOOK_EVERY_MS: Millis = 5;
const KILL_TIMEOUT_MS: Millis = 4_000;
const FREEZE_TIMEOUT_MS: Millis = 500;

export class ApplicationRun {
  readonly surroundings: Surroundings;
  /** A stop or kill has begun, so an exit is no failure. */
  stopping = false;
  isBackground = false;
  suspended = false;
  /** An operator has started it, and not Holdfast. */
  isForeign = false;
  /** The run before this one, on any node, has not ended gracefully. */
  followsCrash = false;
  /** A program that ends with status 0 while this holds, and leaves processes, has gone into the background. */
  isTimeToFork: () => boolean = () => false;
  /** A start sets these two (`quoting.ts`). */
  mayQuote: MayQuote = () => false;
  mayQuoteExit: MayQuote = () => false;
  spawnedMs: Millis | null = null;
  /** Why the output is discarded; null if it goes to the log. */
  logProblem: string | null = null;
  /** Where the output of the newest program begins in the log. */
  #logStart = Promise.resolve(0);
  #main: LongLived | null = null;
  #ending: Ending | null = null;
  #waits = false;
  /** The start, stop or recover command that runs now. */
  #command: LongLived | null = null;

  constructor(surroundings: Surroundings) {
    this.surroundings = surroundings;
  }

  /** The process groups that the guardian must kill, in addition to the cgroup. */
  get marks(): readonly ProcessMark[] {
    return [this.#main, this.#command].flatMap((lived) => (lived === null ? [] : [lived.mark]));
  }

  get mainMark(): ProcessMark | null {
    return this.#main?.mark ?? null;
  }

  /** How the supervised program ended; null when there was none. */
  get ended(): Promise<Ending | null> {
    return this.#main?.ended ?? Promise.resolve(null);
  }

  /** The program was prestarted and waits for `begin`. */
  get waits(): boolean {
    return this.#waits && this.isAlive();
  }

  /** The application has run, and runs no more. Some of its children may. */
  get hasEnded(): boolean {
    return (this.#main !== null || this.isBackground) && !this.isAlive();
  }

  /** A process may be left, also after the end of the main one. */
  get hasProcesses(): boolean {
    const { cgroup } = this.surroundings;
    return cgroup === null ? this.marks.length > 0 : isPopulated(cgroup) === true;
  }

  /** A kill removes the cgroup. */
  get hasCgroup(): boolean {
    const { cgroup } = this.surroundings;
    return cgroup !== null && isPopulated(cgroup) !== null;
  }

  isAlive(): boolean {
    const { cgroup } = this.surroundings;
    if (this.isBackground) return cgroup !== null && isPopulated(cgroup) === true;
    return this.#main !== null && this.#ending === null && isRunning(this.#main.mark);
  }

  /** Like `isAlive`, but waits for the status of a program that has just ended: it may have forked. */
  async lives(): Promise<boolean> {
    if (this.isAlive()) return true;
    await this.ended;
    return this.isAlive();
  }

  /** Starts a foreground program. Returns when it is inside its cgroup. */
  async supervise(argv: Command, signal: AbortSignal): Promise<void> {
    await this.#supervise(await this.#launch(argv, signal), signal);
  }

  /** Follows a main process that is no child of this daemon. Null: follows the whole cgroup. */
  adopt(mark: ProcessMark | null): void {
    this.isBackground = mark === null;
    this.#main = mark === null ? null : adoptLongLived(mark);
  }

  /** Like `supervise`, but the program waits for `begin`. */
  async prestart(argv: Command, signal: AbortSignal): Promise<void> {
    await this.#supervise(await this.#launch(argv, signal, 'pipe'), signal);
    this.#waits = true;
  }

  begin(): void {
    this.#waits = false;
    // A broken pipe means an exit, which `isAlive` shows.
    this.#main?.input?.on('error', () => {});
    this.#main?.input?.end(BEGIN);
    this.spawnedMs = this.surroundings.clock.now();
  }

  async #supervise(process: LongLived, signal: AbortSignal): Promise<void> {
    this.#main = process;
    this.spawnedMs = this.surroundings.clock.now();
    void process.ended.then((ending) => {
      if (this.#main !== process) return;
      const { cgroup } = this.surroundings;
      const mayFork = ending.status === 0 && !this.stopping && this.isTimeToFork();
      if (mayFork && cgroup !== null && isPopulated(cgroup) === true) this.adopt(null);
      else this.#ending = ending;
    });
    await this.#untilInside(process, signal);
  }

  /** Runs a command that leaves the application in the background. */
  async launchBackground(
    argv: Command,
    timeoutMs: Millis,
    signal: AbortSignal,
  ): Promise<string | null> {
    const refusal = await this.command(argv, timeoutMs, { signal });
    this.isBackground = refusal === null;
    this.spawnedMs = this.surroundings.clock.now();
    return refusal;
  }

  /** Runs a command to its end, or to its deadline. Null when its status was 0, else why not. */
  async command(argv: Command, timeoutMs: Millis, caller: Caller): Promise<string | null> {
    const { status, how } = await this.perform(argv, timeoutMs, caller);
    if (status === 0) return null;
    return `${argv[0]} ${how}${await (caller.isOwnStep ? this.#quote(Infinity) : this.lastOutput())}`;
  }

  /** The end of what the newest program printed, without the values of its environment. */
  async output(mostBytes: number): Promise<string> {
    const tail = await this.secretOutput(mostBytes + LONGEST_SECRET_BYTES);
    return hideValues(tail, this.surroundings.environment).slice(-mostBytes);
  }

  /** The same with those values, for a search. Hide them in what you quote. */
  async secretOutput(mostBytes: number): Promise<string> {
    if (this.logProblem !== null) return '';
    return withoutEscapes(await this.surroundings.log.tail(await this.#logStart, mostBytes));
  }

  /** Why the newest program has ended, worded to follow how: its own words, or where to read them. */
  async lastOutput(mayQuote = this.mayQuote): Promise<string> {
    return mayQuote() ? await this.#quote() : this.surroundings.logsPointer;
  }

  /** Puts the words of a probe into the log, and points there from its detail. */
  logWords(answer: Answer): Answer {
    const { log, logsPointer } = this.surroundings;
    if (!answer.words) return answer;
    void log.addRemark(answer.words);
    return answer.detail === '' ? answer : { ...answer, detail: answer.detail + logsPointer };
  }

  /** Empty if the newest program has printed nothing. */
  async #quote(searchedLines?: number): Promise<string> {
    const message = lastMessage(await this.output(OUTPUT_BYTES), searchedLines);
    return lastOutputText(message, this.surroundings.log.path);
  }

  /** Runs a command and returns its status. Kills it at the deadline. */
  async perform(argv: Command, timeoutMs: Millis, caller: Caller): Promise<CommandEnd> {
    const { signal, storageClock: clock = this.surroundings.clock } = caller;
    // An empty cgroup is not frozen, so the command would run for a moment without a lease.
    if (caller.isHeld?.()) await untilReleased(this.surroundings.clock, caller);
    // The launch itself may hang on a dead disk, so the deadline covers it too.
    const launching = this.#launch(argv, signal);
    const done = launching.then(async (process) => {
      this.#command = process;
      const { status, signal: by } = await process.ended;
      return { status, how: `ended with ${by ?? `status ${status}`}` };
    });
    try {
      const end = await withDeadline<CommandEnd>({
        clock,
        timeoutMs,
        work: () => abortable(done, signal),
        late: () => ({ status: null, how: `took longer than ${Math.round(timeoutMs)} ms` }),
      }).catch((error: unknown) => {
        if (!signal.aborted) throw error;
        return { status: null, how: 'was interrupted' };
      });
      if (end.status === null) await this.#giveUp(launching, Math.min(timeoutMs, KILL_TIMEOUT_MS));
      signal.throwIfAborted();
      return end;
    } finally {
      this.#command = null;
    }
  }

  /** Kills the command, or kills it later if its launch still hangs. */
  async #giveUp(launching: Promise<LongLived>, timeoutMs: Millis): Promise<void> {
    const { clock } = this.surroundings;
    const killed = launching.then(({ mark }) => killGroup(mark, { clock, timeoutMs }));
    if (this.#command !== null) await killed;
    else killed.catch(() => undefined); // it never began, or waits for its disk in the kernel
  }

  /**
   * Signals each process once. The process group finds a child that has left the cgroup. The list comes before
   * the first signal, because a handler may start a child that must not get it.
   */
  signal(name: NodeJS.Signals): void {
    const { cgroup } = this.surroundings;
    const inGroups = this.marks.flatMap((mark) => groupMembers(mark).map(({ pid }) => pid));
    const told = cgroup === null ? [] : signalCgroup(cgroup, name);
    for (const pid of new Set(inGroups)) if (!told.includes(pid)) sendSignal(pid, name);
  }

  /** Signals only the main process, which then ends its children in its own order. */
  signalMain(name: NodeJS.Signals): void {
    const mark = this.mainMark;
    if (mark !== null && isRunning(mark)) sendSignal(mark.pid, name);
    else this.signal(name);
  }

  freeze(): void {
    const { cgroup } = this.surroundings;
    if (cgroup === null) this.signal('SIGSTOP');
    else askToFreeze(cgroup);
    this.suspended = true;
  }

  async thaw(signal: AbortSignal): Promise<void> {
    const { cgroup, clock } = this.surroundings;
    if (cgroup === null) this.signal('SIGCONT');
    else await thawCgroup(cgroup, { clock, timeoutMs: FREEZE_TIMEOUT_MS, signal });
    this.suspended = false;
  }

  /** Bounded wait for it to end by itself. `untilMs` is on the caller's `storageClock`, if it has one. */
  async untilGone(untilMs: Millis, caller: Caller): Promise<boolean> {
    const { signal, storageClock: clock = this.surroundings.clock } = caller;
    while (this.isAlive()) {
      if (clock.now() >= untilMs) return false;
      const again = clock.after(LOOK_EVERY_MS, signal);
      // A supervised program reports its exit. A background program must be polled.
      await (this.#main === null ? again : Promise.race([this.#main.ended, again]));
    }
    return true;
  }

  /** Kills all its processes. Children may have outlived the program. */
  async end(timeoutMs: Millis, signal: AbortSignal): Promise<void> {
    const { cgroup, clock } = this.surroundings;
    const bound = { clock, timeoutMs, signal };
    if (cgroup !== null) await killCgroup(cgroup, bound);
    for (const mark of this.marks) await killGroup(mark, bound);
  }

  async #launch(
    argv: Command,
    signal: AbortSignal,
    input: 'pipe' | 'nothing' = 'nothing',
  ): Promise<LongLived> {
    const { directory, environment, baseEnvironment, prefix, cgroup } = this.surroundings;
    const [path] = await Promise.all([this.#openLog(), this.#require(argv)]);
    return await startLongLived({
      argv: [...prefix, ...argv],
      environment,
      baseEnvironment,
      directory,
      cgroup,
      signal,
      output: { kind: 'file', path, input },
    });
  }

  /** Checks that the program exists. Behind a prefix, a missing one would only show as status 127. */
  async #require(argv: Command): Promise<void> {
    const { directory, environment: own, prefix } = this.surroundings;
    const environment = { ...commandEnvironment(), ...own };
    if (prefix.length > 0) await requireProgram({ argv, environment, directory }, true);
  }

  /** Returns the file for the output of the next program. */
  async #openLog(): Promise<string> {
    const { log, clock } = this.surroundings;
    ({ problem: this.logProblem, start: this.#logStart } = await log.prepare(clock));
    return this.logProblem === null ? log.path : NOWHERE;
  }

  /** Bounded by the start's own deadline: the process enters within a millisecond, or ends. */
  async #untilInside(process: LongLived, signal: AbortSignal): Promise<void> {
    const { cgroup, clock } = this.surroundings;
    if (cgroup === null) return;
    while (isRunning(process.mark) && !isMember(cgroup, process.mark.pid))
      await clock.after(1, signal);
  }
}
