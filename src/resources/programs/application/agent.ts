/**
 * Runs a supervised program, or an application with its own start and stop commands.
 *
 * Each command gets its own session, and runs in the resource's cgroup if the machine has cgroup v2. So the
 * agent can freeze and kill all that the application started. The output goes to LOG-DIRECTORY/GROUP/RESOURCE.log.
 *
 * A start succeeds when the readiness probe does. The agent reports an exit at once, but does not restart.
 *
 * Reference: setsid(2), cgroup-v2.rst.
 */
import { z } from 'zod';
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Epoch, Millis } from '../../../lib/ids.ts';
import { logsPointer } from '../../../lib/last-output.ts';
import { hideValues } from '../../../lib/secrets.ts';
import { allowNonlocalBind } from '../../../linux/network/nonlocal-bind.ts';
import { isMember, moveToCgroup, watchUntilEmpty } from '../../../linux/process/cgroup.ts';
import type { Ending } from '../../../linux/process/launch.ts';
import { groupMembers, isRunning, type ProcessMark } from '../../../linux/process/process.ts';
import type { Variables } from '../../../linux/process/variables.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { type ActionContext, OK, type Outcome, type ResourceAgent } from '../../agent.ts';
import { type Action, BaseAgent, type Changed, keyOf } from '../../base-agent.ts';
import { FROZEN, failed, notRunning, outcomeOfError } from '../../outcome.ts';
import type { ApplicationRun } from '../application-run.ts';
import { BusySpells, isTrouble } from '../busy-spells.ts';
import { launchBeforeAddresses } from '../early-start.ts';
import { type Occasion, readEnvironmentFile } from '../environment-file.ts';
import { failoverEnvironment } from '../failover-environment.ts';
import { type EndWaits, whileEndingWaits } from '../outside-waits.ts';
import { OUTPUT_BYTES, ownMessage, tellsOfRecovery } from '../own-messages.ts';
import { type ProcessHomeOptions, ProcessHomes } from '../process-home.ts';
import { processesOf, Quoting } from '../quoting.ts';
import { type Answer, ask, type Probe, untilReady, untilReleased } from '../readiness.ts';
import { LONGEST_START_MS, type Start, WIND_UP_MS, whileProgressing } from '../start-progress.ts';
import { stragglersEnd } from '../stragglers.ts';
import { applicationSchema } from './manifest.ts';
import { followPidFile, openPidFile } from './pid-file.ts';

/** The last run of a resource under this daemon. */
type Past = { readonly epoch: Epoch; readonly orderly: boolean };

const ASK_EVERY_MS: Millis = 10;
/** If the stop command has used up the timeout, the stop signal still gets this share of the wind-up. */
const LAST_CHANCE = 0.4;
const NO_PROCESS = '`start` has left no process; if that is intended, use the type `steps`';
/** The share of a timeout that the agent uses. The rest leaves time to report why it failed. */
const PART = 0.9;

/** The supervised program; null if the application runs in the background. */
const noteSchema = z.object({ pid: z.int().min(2), startTicks: z.number() }).nullable();

/** Runs a command among the processes of the application. Null if its status was 0, else why not. */
export type Command = (argv: readonly string[]) => Promise<string | null>;

/** A service adds this to the context. The parameters `readiness` and `monitor` replace its probe. */
export type OwnLogic = {
  /** Resolves with more arguments for `command`. */
  readonly setUp?: (command: Command, signal: AbortSignal) => Promise<readonly string[]>;
  /** Follows `setUp`. True: it has given the run a program that was running already, so none is launched. */
  readonly inherit?: (run: ApplicationRun, signal: AbortSignal) => Promise<boolean>;
  readonly probe?: Probe;
  /** Asks whether the main process is ready, at no cost to it. Null: only `probe` can tell. */
  readonly quickProbe?: ((pid: number) => Promise<Outcome | null>) | undefined;
  /** Whether the main process was shut down, and has not crashed. The status is known only for a child. Default: no. */
  readonly isGracefulExit?: (ending: Ending, pid: number) => Promise<boolean>;
  readonly endWaits?: EndWaits | undefined;
  /** Where the program runs, if `command` only asks an engine to start it. */
  readonly programCgroup?: string;
};

type Quotes = Pick<ApplicationRun, 'mayQuote' | 'mayQuoteExit'>;

type ApplicationAction = Action<typeof applicationSchema> & OwnLogic;

export class ApplicationAgent extends BaseAgent<typeof applicationSchema> {
  protected readonly schema = applicationSchema;
  readonly suspendsStart = () => true;
  readonly #options: ProcessHomeOptions;
  readonly #homes: ProcessHomes;
  readonly #running = new Map<string, ApplicationRun>();
  readonly #past = new Map<string, Past>();
  readonly #spells = new BusySpells();
  readonly #quoting: Quoting;

  constructor(options: ProcessHomeOptions) {
    super();
    this.#options = options;
    this.#homes = new ProcessHomes(options);
    this.#quoting = new Quoting(options.clock);
  }

  /** Whether the application runs under this daemon. Asks no probe. */
  runs(action: Action): boolean {
    return this.#running.get(keyOf(action))?.isAlive() === true;
  }

  /** Whether the application that runs is one that `takeIn` has got. */
  runsForeign(action: Action): boolean {
    return this.runs(action) && this.#running.get(keyOf(action))?.isForeign === true;
  }

  /** The end of what the application has printed, if it has ended by itself and no stop has followed yet. */
  async outputOfEnded(action: Action): Promise<string> {
    const run = this.#running.get(keyOf(action));
    return run?.hasEnded && !run.isForeign ? await run.secretOutput(OUTPUT_BYTES) : '';
  }

  /** Resolves when the present main process has ended, or at once if there is none. */
  async untilEnded(action: Action): Promise<void> {
    await this.#running.get(keyOf(action))?.ended;
  }

  /**
   * Moves processes that another program has started into the cgroup. Unless the application runs,
   * `mainPid` becomes its main process, or else the first one that was outside. Returns whether anything has changed.
   *
   * @throws HoldfastError CGROUP_FAILED
   */
  async takeIn(
    resource: ResourceDefinition & ActionContext,
    processes: readonly ProcessMark[],
    mainPid: number | null,
  ): Promise<boolean> {
    const action = this.action(resource, resource);
    const cgroup = await this.#homes.make(action);
    if (cgroup === null) return false;
    const outside = processes.filter((mark) => isRunning(mark) && !isMember(cgroup, mark.pid));
    for (const mark of outside) await moveToCgroup(cgroup, mark);
    // An earlier daemon may have moved it already.
    const main = processes.find(({ pid }) => pid === mainPid) ?? outside[0];
    if (main === undefined || this.runs(action)) return outside.length > 0;
    const run = await this.#register(action, 'running');
    run.adopt({ pid: main.pid, startTicks: main.startTicks });
    run.isForeign = true;
    run.suspended = this.#homes.isFrozen(action);
    return true;
  }

  /** The HOLDFAST_ variables of the next start. */
  variables(action: Action): Variables {
    return failoverEnvironment(this.#withRestart(action));
  }

  readonly freezeSteps: NonNullable<ResourceAgent['freezeSteps']> = (definition, context) => {
    const path = this.#homes.made(this.action(definition, context));
    return path === null ? null : [{ kind: 'freeze-cgroup', path }];
  };

  readonly reload = this.verb(async (action) => {
    const { reload } = action.parameters;
    const run = this.#running.get(keyOf(action));
    // SIGHUP would end a program that does not expect it.
    if (reload === undefined) return failed('RELOAD_UNSUPPORTED', 'no signal or command is known');
    if (run?.isAlive() !== true) return failed('RELOAD_FAILED', 'it does not run');
    if (typeof reload === 'string') {
      run.signalMain(reload as NodeJS.Signals);
      return OK;
    }
    const refusal = await run.command(reload, action.startTimeoutMs * PART, action);
    return refusal === null ? OK : failed('RELOAD_FAILED', refusal);
  });

  protected async onPreflight(action: ApplicationAction): Promise<Outcome> {
    const key = keyOf(action);
    const running = this.#running.get(key);
    if (running?.isAlive() === true) return failed('RESOURCE_HELD', 'it still runs here');
    const path = await this.#homes.inhabited(action);
    if (path !== null) return failed('RESOURCE_HELD', `processes still run in ${path}`);
    await readEnvironmentFile(action);
    return OK;
  }

  /** Makes the cgroup, so that the guardian knows its path before a process runs in it. */
  protected override async onPrepare(action: ApplicationAction): Promise<Outcome> {
    await this.#homes.prepare(action);
    const { command, prestart } = action.parameters;
    const before = this.#running.get(keyOf(action));
    if (!prestart || command === undefined || before?.isAlive() === true) return OK;
    await (await this.#open(action)).prestart(command, action.signal);
    return OK;
  }

  protected async onStart(action: ApplicationAction): Promise<Outcome> {
    this.#spells.forget(action);
    // A service listens while it still starts, but turns its clients away until its own probe succeeds.
    const hasReadiness = action.parameters.readiness !== undefined;
    const hasOwnProbe = action.probe !== undefined && !hasReadiness;
    const program = {
      processes: hasOwnProbe ? null : () => this.#processesOf(action),
      isUnprobed: !hasOwnProbe && !hasReadiness,
    };
    return await this.#quoting.start(action, program, (mayQuote, mayQuoteExit) =>
      this.#startWhileProgressing(action, { mayQuote, mayQuoteExit }),
    );
  }

  async #startWhileProgressing(action: ApplicationAction, quotes: Quotes): Promise<Outcome> {
    const { mayQuote } = quotes;
    let lastAnswer: Answer = OK;
    const outcome = await whileProgressing({
      clock: this.#options.clock,
      action,
      mayQuote,
      work: ({ signal, heard }) =>
        this.#start({ ...action, signal }, quotes, (answer) => {
          lastAnswer = answer;
          heard(answer);
        }),
      look: async ({ report, wait }) => {
        if (action.awaitsAddresses?.()) wait('');
        const run = this.#running.get(keyOf(action));
        if (run !== undefined) report('words', await wordsOf(run, action));
      },
    });
    if (outcome.code !== 'START_TIMED_OUT' || mayQuote()) return outcome;
    this.#running.get(keyOf(action))?.logWords(lastAnswer);
    return { ...outcome, detail: outcome.detail + logsPointer(action) };
  }

  #processesOf(action: ApplicationAction): readonly number[] {
    const cgroup = action.programCgroup ?? this.#homes.made(action);
    if (cgroup !== null) return processesOf(cgroup);
    const marks = this.#running.get(keyOf(action))?.marks ?? [];
    return marks.flatMap(groupMembers).map(({ pid }) => pid);
  }

  async #start(action: ApplicationAction, quotes: Quotes, heard: Start['heard']): Promise<Outcome> {
    const untilMs = this.#options.clock.now() + LONGEST_START_MS;
    const before = this.#running.get(keyOf(action));
    if (before?.waits === false && before.isAlive())
      return await started(before, action, untilMs, heard);
    const run = before?.waits === true ? before : await this.#open(action);
    Object.assign(run, quotes);
    const path = action.parameters['pid-file'];
    const pidFile = path === undefined ? null : await openPidFile(path);
    const outcome =
      (await this.#begin(run, action, untilMs)) ?? (await started(run, action, untilMs, heard));
    if (outcome.status !== 0 || pidFile === null) return outcome;
    if (await followPidFile(pidFile, run, action.startTimeoutMs / 2, action)) return outcome;
    return run.isAlive() ? failed('PID_FILE_INVALID', pidFile.path) : await ended(run, action);
  }

  protected override onNote(action: ApplicationAction): unknown {
    return this.#running.get(keyOf(action))?.mainMark;
  }

  /** The process proves that it is the same application. The monitor judges later how well it answers. */
  protected override async onAdopt(action: ApplicationAction, note: unknown): Promise<Outcome> {
    const mark = noteSchema.safeParse(note).data;
    if (mark === undefined) return notRunning('the earlier daemon has not started it');
    const run = await this.#register(action, 'running');
    run.adopt(mark);
    this.#quoting.noteServing(action);
    if (!run.isAlive())
      return { ...notRunning('it ended while the daemon restarted'), code: 'APPLICATION_EXITED' };
    // A daemon in another cgroup could not freeze it.
    const { cgroup } = run.surroundings;
    return (await this.#homes.inhabited(action)) === cgroup
      ? OK
      : notRunning(`it runs outside ${cgroup}`);
  }

  protected async onStop(action: ApplicationAction): Promise<Outcome> {
    const key = keyOf(action);
    const run = this.#running.get(key);
    if (run === undefined) return await this.#clear(action);
    // What a crash has left cannot end gracefully, and must not delay the restart.
    if (run.hasEnded) return { ...(await this.onKill(action)), byForce: true };
    const clock = action.storageClock ?? this.#options.clock;
    const { stop = null, 'stop-signal': stopSignal = 'SIGTERM' } = action.parameters;
    const { stopTimeoutMs, signal } = action;
    const untilMs = clock.now() + stopTimeoutMs;
    action.progress?.({ withinMs: stopTimeoutMs + WIND_UP_MS });
    run.stopping = true;
    if (action.isHeld?.()) await untilReleased(this.#options.clock, action);
    // A program cannot obey while it is frozen, or stopped by a signal.
    if (run.suspended) await run.thaw(signal);
    run.signal('SIGCONT');
    const refusal = stop === null || !run.isAlive() ? null : await askToStop(run, stop, action);
    const send = action.parameters['pid-file'] === undefined ? 'signal' : 'signalMain';
    if (stop === null || refusal !== null) run[send](stopSignal as NodeJS.Signals);
    const leastMs = refusal === null ? 0 : WIND_UP_MS * LAST_CHANCE;
    const lastMs = Math.max(untilMs, clock.now() + leastMs);
    const areTold =
      (stop === null || refusal !== null) && send === 'signal' && stopSignal === 'SIGTERM';
    const untilEnded = async () =>
      (await run.untilGone(lastMs, action)) &&
      (await stragglersEnd(run.surroundings.cgroup, {
        clock,
        timeoutMs: lastMs - clock.now(),
        signal,
        areTold,
      }));
    const { result: obeyed, notWaitedFor } = await whileEndingWaits(run, action, untilEnded);
    await run.end(WIND_UP_MS * (1 - LAST_CHANCE), signal);
    this.#running.delete(key);
    this.#past.set(key, { epoch: action.epoch, orderly: obeyed });
    if (obeyed) this.#quoting.noteGracefulStop(action);
    const killed = obeyed ? [] : [`did not exit on ${stopSignal} and was killed`];
    return {
      ...OK,
      detail: [refusal ?? [], ...notWaitedFor, ...killed].flat().join('; '),
      ...(obeyed ? {} : { byForce: true }),
    };
  }

  protected override async onKill(action: ApplicationAction): Promise<Outcome> {
    const key = keyOf(action);
    const run = this.#running.get(key);
    if (run === undefined) return await this.#clear(action);
    run.stopping = true;
    await run.end(action.stopTimeoutMs, action.signal);
    this.#running.delete(key);
    return OK;
  }

  protected override async onSuspend(action: ApplicationAction): Promise<Outcome> {
    const run = this.#running.get(keyOf(action));
    // A process may still be launched or taken into the empty cgroup.
    if (run?.hasProcesses === true || run?.hasCgroup === true) run.freeze();
    return OK;
  }

  protected override async onResume(action: ApplicationAction): Promise<Outcome> {
    const run = this.#running.get(keyOf(action));
    // A start may still launch a process into a frozen cgroup that has emptied.
    if (run?.hasProcesses === true || (run?.suspended === true && run.hasCgroup))
      await run.thaw(action.signal);
    return OK;
  }

  /** The end of the program's log. It may hold what clients have sent, so it must not be quoted (`quoting.ts`). */
  recentOutput(action: Action): Promise<string> {
    return this.#homes.log(action).tail(0, OUTPUT_BYTES);
  }

  protected async onMonitor(action: ApplicationAction): Promise<Outcome> {
    const key = keyOf(action);
    const run = this.#running.get(key);
    if (run === undefined) return notRunning('not started by this daemon');
    if (!(await run.lives())) return await ended(run, action);
    if (run.isForeign) return stoppedByHand('it was restarted outside Holdfast');
    if (run.suspended) return FROZEN;
    const { monitor, readiness } = action.parameters;
    const timeoutMs = action.monitorTimeoutMs * PART;
    const bound = { timeoutMs, signal: action.signal };
    const answer = await ask(monitor ?? readiness ?? action.probe, {
      ...run.surroundings,
      ...bound,
    });
    const mayRecover = isTrouble(answer) && tellsOfRecovery(action.parameters.progress);
    const text = mayRecover ? await wordsOf(run, action) : '';
    const now = this.#options.clock.now();
    return this.#spells.judge(action, run.logWords(answer), { now, words: text });
  }

  protected override onWatch(action: ApplicationAction, changed: Changed): void {
    const run = this.#running.get(keyOf(action));
    if (run === undefined) return;
    const tell = async () => {
      if (!run.stopping && !action.signal.aborted) changed(await ended(run, action));
    };
    const { cgroup } = run.surroundings;
    void run.ended.then(async () => {
      const isWatched =
        run.isBackground && cgroup !== null && watchUntilEmpty(cgroup, action.signal, tell);
      if (!isWatched) await tell();
    });
  }

  protected onTeardown(action: ApplicationAction): readonly Teardown[] {
    return this.#homes.teardown(action, this.#running.get(keyOf(action)));
  }

  /** Replaces the last run by an empty one. It is registered at once, so a kill finds all that it starts. */
  async #open(action: ApplicationAction): Promise<ApplicationRun> {
    await this.#running.get(keyOf(action))?.end(action.stopTimeoutMs, action.signal); // its children may live on
    await this.#clear(action);
    return await this.#register(action, 'start');
  }

  async #register(action: ApplicationAction, occasion: Occasion): Promise<ApplicationRun> {
    const { start, 'pid-file': pidFile } = action.parameters;
    const key = keyOf(action);
    const cgroup = await this.#homes.make(action);
    if (cgroup === null && (start ?? pidFile) !== undefined) {
      const what = 'Holdfast could not track a program in the background';
      throw new HoldfastError('CGROUP_FAILED', { what });
    }
    const run = await this.#homes.newRun(action, this.variables(action), occasion);
    run.followsCrash = this.#withRestart(action).clean === false;
    this.#running.set(key, run);
    this.#past.set(key, { epoch: action.epoch, orderly: false });
    return run;
  }

  /** Null when it was started, else why not. */
  async #begin(
    run: ApplicationRun,
    action: ApplicationAction,
    untilMs: Millis,
  ): Promise<Outcome | null> {
    const { parameters, signal, startTimeoutMs, storageClock, setUp, isHeld } = action;
    const { recover, command, prestart, start = [] } = parameters;
    const leftMs = () => Math.max(1, untilMs - this.#options.clock.now());
    const step: Command = (argv) => run.command(argv, leftMs(), { signal, isOwnStep: true });
    const options = await setUp?.(step, signal);
    if (recover !== undefined) {
      const refusal = await run.command(recover, leftMs(), { signal });
      if (refusal !== null) return failed('RECOVERY_FAILED', refusal);
    }
    // A new process would run for a moment before it is frozen, and could not bind to its address then.
    await untilReleased(this.#options.clock, { isHeld, signal });
    if (command === undefined) {
      const refusal = await run.launchBackground(start, leftMs(), signal);
      if (refusal === null && run.isAlive()) return null;
      return { ...notRunning(refusal ?? NO_PROCESS), code: 'APPLICATION_EXITED' };
    }
    const startClock = storageClock ?? this.#options.clock;
    const forksUntilMs = startClock.now() + startTimeoutMs;
    run.isTimeToFork = () => startClock.now() < forksUntilMs;
    if (prestart) {
      if (!run.waits) await run.prestart(command, signal);
      run.begin();
      return null;
    }
    await launchBeforeAddresses({
      clock: this.#options.clock,
      action,
      allowNonlocalBind,
      async launch() {
        if (await action.inherit?.(run, signal)) return;
        await run.supervise([...command, ...(options ?? [])], signal);
      },
      isAlive: () => run.isAlive(),
    });
    return null;
  }

  /** A second start in one epoch is a restart. */
  #withRestart(action: Action): Action {
    const past = this.#past.get(keyOf(action));
    return past?.epoch === action.epoch
      ? { ...action, reason: 'restart', clean: past.orderly }
      : action;
  }

  async #clear(action: ApplicationAction): Promise<Outcome> {
    await this.#homes.clear(action);
    return OK;
  }
}

async function started(
  run: ApplicationRun,
  action: ApplicationAction,
  untilMs: Millis,
  heard: Start['heard'],
): Promise<Outcome> {
  const { parameters, signal, probe, quickProbe } = action;
  const { surroundings, logProblem, spawnedMs } = run;
  const ifEnded = async () => ((await run.lives()) ? null : await ended(run, action));
  let recovers = tellsOfRecovery(parameters.progress);
  const options = {
    ...surroundings,
    untilMs,
    action,
    leastPauseMs: ASK_EVERY_MS,
    signal,
    heard: (answer: Answer) => {
      recovers ||= answer.code === 'APPLICATION_STARTING';
      heard(answer);
    },
    ended: ifEnded,
    askQuickly: async () =>
      parameters.readiness ? null : ((await quickProbe?.(run.mainMark?.pid ?? 0)) ?? null),
  };
  const failure = (await untilReady(parameters.readiness ?? probe, options)) ?? (await ifEnded());
  const detail = logProblem === null ? '' : `its output is lost: ${logProblem}`;
  const recovery = recovers && run.followsCrash && ({ hasRecovered: true } as const);
  return failure ?? { ...OK, detail, ...(spawnedMs === null ? {} : { spawnedMs }), ...recovery };
}

/** Null if the stop command has succeeded, else why not. One that cannot be launched has failed like any other. */
async function askToStop(
  run: ApplicationRun,
  stop: readonly string[],
  action: ApplicationAction,
): Promise<string | null> {
  return await run.command(stop, action.stopTimeoutMs, action).catch((error: unknown) => {
    action.signal.throwIfAborted();
    return outcomeOfError(error).detail;
  });
}

async function wordsOf(run: ApplicationRun, { parameters }: ApplicationAction): Promise<string> {
  if (parameters.progress === undefined) return '';
  const { cgroup, environment } = run.surroundings;
  const output = await run.secretOutput(OUTPUT_BYTES);
  return hideValues(await ownMessage(parameters.progress, { cgroup, output }), environment);
}

function stoppedByHand(detail: string): Outcome {
  return { ...notRunning(detail), code: 'APPLICATION_STOPPED' };
}

/** Describes an exit. The status may arrive a moment after the process is gone. */
async function ended(run: ApplicationRun, { isGracefulExit }: OwnLogic): Promise<Outcome> {
  const code = 'APPLICATION_EXITED';
  const ending = run.isBackground ? null : await run.ended;
  if (ending === null) return { ...notRunning('none of its processes runs'), code };
  if (await isGracefulExit?.(ending, run.mainMark?.pid ?? 0))
    return stoppedByHand('it was shut down outside Holdfast');
  const how = ending.signal ?? `status ${ending.status ?? 'unknown'}`;
  const words = await run.lastOutput(ending.signal === null ? run.mayQuoteExit : run.mayQuote);
  return { ...notRunning(`the process ended with ${how}${words}`), code };
}
