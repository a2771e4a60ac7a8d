/**
 * Runs an OCF agent: one from the package `resource-agents`, or an operator's own program.
 *
 * `start` runs in the resource's cgroup. So a soft expiry freezes its processes, and a hard expiry kills them.
 * The packet filter does not guard an address that an OCF agent adds. `promote`, `demote` and `notify` are never
 * called.
 *
 * Reference: OCF Resource Agent API 1.1.
 */

import { isDisk, type ResourceDefinition } from '../../../cluster/definition.ts';
import { withNeeds } from '../../../cluster/dependencies.ts';
import { durationText } from '../../../lib/duration.ts';
import { isEqual } from '../../../lib/equal.ts';
import { hasCode } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { logsPointer } from '../../../lib/last-output.ts';
import { mountAt } from '../../../linux/mounts.ts';
import { isPopulated } from '../../../linux/process/cgroup.ts';
import { type Variables, variablesIn } from '../../../linux/process/variables.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { type ActionContext, OK, type Outcome, type ResourceAgent } from '../../agent.ts';
import { type Action, BaseAgent, keyOf } from '../../base-agent.ts';
import { FROZEN, failed, notRunning, outcomeOf, stillRuns } from '../../outcome.ts';
import { misconfigured } from '../../parameters.ts';
import { mountPointOf } from '../../storage/below.ts';
import { ApplicationRun } from '../application-run.ts';
import { failoverEnvironment } from '../failover-environment.ts';
import { type ProcessHomeOptions, ProcessHomes } from '../process-home.ts';
import { type MayQuote, processesOf, Quoting } from '../quoting.ts';
import { WIND_UP_MS } from '../start-progress.ts';
import { STRAGGLERS_KILLED, stragglersEnd } from '../stragglers.ts';
import { type OcfVerb, reasonIn } from './environment.ts';
import { ocfSchema } from './manifest.ts';
import { faultsOf } from './meta-data.ts';
import { OCF_PLACES, type OcfPlaces, OcfProgram } from './program.ts';
import { outcomeOfStatus } from './status.ts';

export type OcfOptions = ProcessHomeOptions & { readonly places?: OcfPlaces };

/** The share of a timeout that the agent gets. The rest leaves time to kill it. */
const PART = 0.9;
const LOG_TAIL_BYTES = 4_096;
/** The result of a probe is reused for this long, because a shell agent costs tens of milliseconds. */
const PROBE_LASTS_MS: Millis = 5_000;

/** The agent finds fault with its parameters or with this node. Its reason is about those, and not about a client. */
const CANNOT_RUN: readonly number[] = [2, 3, 4, 5, 6];
/** OCF_ERR_ARGS and OCF_ERR_INSTALLED. An agent may also answer so because its files lie on storage that is absent. */
const MISSES_FILES: readonly number[] = [2, 5];

/** `not-installed`: the start has failed with OCF_ERR_INSTALLED. `ailing`: the last monitor has failed. */
type Stage = 'prepared' | 'not-installed' | 'start-failed' | 'up' | 'ailing';

type Probed = { readonly atMs: Millis; readonly outcome: Outcome };

type MonitorOptions = {
  readonly recurring?: boolean;
  /** Whether the detail may have the agent's reason for this status. Default: it goes to the resource's log. */
  readonly mayQuote?: (status: number) => boolean;
};

type OcfAction = Action<typeof ocfSchema>;

export class OcfAgent extends BaseAgent<typeof ocfSchema> {
  protected readonly schema = ocfSchema;
  readonly suspendsStart = () => true;
  readonly mayActOutside = true;
  readonly #options: OcfOptions;
  readonly #homes: ProcessHomes;
  readonly #programs = new Map<string, OcfProgram>();
  readonly #suspended = new Set<string>();
  /** The resources that still ran after their last stop. */
  readonly #doubted = new Set<string>();
  /** How far each resource has come since its last stop. Missing: this daemon does not know. */
  readonly #reached = new Map<string, Stage>();
  /** The parameters with which the agent has last told whether the resource runs. */
  readonly #understood = new Map<string, OcfAction['parameters']>();
  readonly #probed = new Map<string, Probed>();
  readonly #quoting: Quoting;

  constructor(options: OcfOptions) {
    super();
    this.#options = options;
    this.#homes = new ProcessHomes(options);
    this.#quoting = new Quoting(options.clock);
  }

  /** Only for an agent that runs a process. Any other one may hold an address, which only its `stop` removes. */
  readonly freezeSteps: NonNullable<ResourceAgent['freezeSteps']> = (definition, context) => {
    const path = this.#homes.made(this.action(definition, context));
    if (path === null || isPopulated(path) !== true) return null;
    return [{ kind: 'freeze-cgroup', path, needsProcess: true }];
  };

  readonly reload = this.verb(async (action) => {
    const { name, actions } = await this.#program(action).metaData(action.signal);
    if (!actions.includes('reload'))
      return failed('RELOAD_UNSUPPORTED', `the agent ${name} has no action reload`);
    return await this.#inside(action, 'reload', action.startTimeoutMs * PART);
  });

  /** A resource that runs on a node that does not own it makes the node ineligible. */
  readonly checkPresent = this.verb(async (action) => {
    await this.#program(action).metaData(action.signal);
    return OK;
  });

  async localFiles(definition: ResourceDefinition, context: ActionContext) {
    return [this.#program(this.action(definition, context)).path];
  }

  protected async onPreflight(action: OcfAction): Promise<Outcome> {
    const key = keyOf(action);
    const left = await this.#homes.inhabited(action);
    if (left !== null) return failed('RESOURCE_HELD', `processes still run in ${left}`);
    const before = this.#probed.get(key);
    const { clock } = this.#options;
    if (before !== undefined && clock.now() - before.atMs < PROBE_LASTS_MS) return before.outcome;
    const atMs = clock.now();
    await this.#checkParameters(action);
    const probe = await this.#monitor(action, {
      mayQuote: (status) => CANNOT_RUN.includes(status),
    });
    // A missing agent has thrown already. The start probes again, with the storage.
    const isExplained = MISSES_FILES.includes(probe.status) && lacksStorage(action);
    const outcome = isExplained ? OK : preflightOf(probe);
    this.#probed.set(key, { atMs, outcome });
    return outcome;
  }

  /** Makes the cgroup, so that the guardian knows it before anything runs in it. */
  protected override async onPrepare(action: OcfAction): Promise<Outcome> {
    if (!this.#reached.has(keyOf(action))) this.#reached.set(keyOf(action), 'prepared');
    await this.#checkParameters(action);
    await this.#homes.prepare(action);
    return OK;
  }

  protected onStart(action: OcfAction): Promise<Outcome> {
    const processes = () => processesOf(this.#homes.made(action));
    return this.#quoting.start(action, { processes }, (mayQuote) => this.#start(action, mayQuote));
  }

  async #start(action: OcfAction, mayQuote: MayQuote): Promise<Outcome> {
    const key = keyOf(action);
    await this.#checkParameters(action);
    this.#probed.delete(key);
    const refusal = await this.#refusalOfParameters(action, mayQuote);
    if (refusal !== null) return refusal;
    const isFirst = ['prepared', 'not-installed'].includes(this.#reached.get(key) ?? '');
    if (isFirst) this.#reached.set(key, 'start-failed');
    const outcome = await this.#inside(action, 'start', action.startTimeoutMs, mayQuote);
    if (outcome.status === 0) this.#reached.set(key, 'up');
    else if (isFirst && outcome.status === 5) this.#reached.set(key, 'not-installed');
    return outcome;
  }

  protected override onNote(action: OcfAction): unknown {
    return this.#homes.made(action);
  }

  /** Without `start`: not every agent leaves a running resource alone. */
  protected override async onAdopt(action: OcfAction, cgroup: unknown): Promise<Outcome> {
    this.#reached.set(keyOf(action), 'up');
    this.#quoting.noteServing(action);
    await this.#homes.make(action);
    if (!(await this.#homes.reaches(action, cgroup))) return notRunning('it has another cgroup');
    // A frozen process would fail the monitor, which judges it after the thaw.
    if (this.#homes.isFrozen(action)) return OK;
    return await this.onMonitor(action);
  }

  protected async onStop(action: OcfAction): Promise<Outcome> {
    const { stopTimeoutMs } = action;
    this.#probed.delete(keyOf(action));
    await this.onResume(action);
    const clock = action.storageClock ?? this.#options.clock;
    const untilMs = clock.now() + stopTimeoutMs;
    const outcome = await this.#inside(action, 'stop', stopTimeoutMs);
    if (outcome.status !== 0) return outcome;
    if (this.#reached.get(keyOf(action)) === 'up') this.#quoting.noteGracefulStop(action);
    this.#reached.delete(keyOf(action));
    const bound = { clock, timeoutMs: untilMs - clock.now(), signal: action.signal };
    const haveEnded = await stragglersEnd(this.#homes.made(action), bound);
    await this.#homes.clear(action);
    return (await this.#stillRuns(action)) ?? (haveEnded ? outcome : STRAGGLERS_KILLED);
  }

  /** Kills the processes first, then lets the agent's `stop` clean up. */
  protected override async onKill(action: OcfAction): Promise<Outcome> {
    const { stopTimeoutMs } = action;
    this.#probed.delete(keyOf(action));
    this.#suspended.delete(keyOf(action));
    await this.#homes.clear(action);
    const stop = await outcomeOf(() => this.#inside(action, 'stop', stopTimeoutMs));
    await this.#homes.clear(action);
    const outcome = stop.status !== 0 && (await this.#hasNeverRun(action)) ? OK : stop;
    if (outcome.status === 0) this.#reached.delete(keyOf(action));
    // A kill has little time, so it asks the monitor only if that has contradicted a stop.
    const isDoubted = outcome.status === 0 && this.#doubted.has(keyOf(action));
    return isDoubted ? ((await this.#stillRuns(action)) ?? outcome) : outcome;
  }

  /**
   * Many agents fail every verb for a mistyped parameter. After a start, nothing could then prove that the resource is
   * down. So new parameters get a probe first. A failover needs none, because the standby's check has made it.
   */
  async #refusalOfParameters(action: OcfAction, mayQuote: MayQuote): Promise<Outcome | null> {
    if (isEqual(this.#understood.get(keyOf(action)), action.parameters)) return null;
    const probe = await this.#monitor(action, { mayQuote });
    return isVerdict(probe) ? null : probe;
  }

  /**
   * What fails a start often fails the stop too, such as a missing program. Then there is nothing to stop.
   * An error of the monitor shows that only if the start has said the same, because the start may have got further.
   */
  async #hasNeverRun(action: OcfAction): Promise<boolean> {
    const reached = this.#reached.get(keyOf(action));
    if (reached !== 'start-failed' && reached !== 'not-installed') return reached === 'prepared';
    const { status } = await this.#monitor(action);
    return status === 7 || (status === 5 && reached === 'not-installed');
  }

  /** The resource may live outside the cgroup: in the kernel, or in another daemon. */
  async #stillRuns(action: OcfAction): Promise<Outcome | null> {
    const answer = await this.#monitor(action);
    // Once the monitor has contradicted a stop, only its "not running" takes that back, and no error does.
    const isOpen = this.#doubted.has(keyOf(action)) && answer.status !== 7;
    const failure =
      stillRuns(answer) ??
      (isOpen ? failed('STOP_FAILED', `it ran after its last stop, and ${answer.detail}`) : null);
    if (failure === null) this.#doubted.delete(keyOf(action));
    else this.#doubted.add(keyOf(action));
    return failure;
  }

  protected override async onSuspend(action: OcfAction): Promise<Outcome> {
    const cgroup = this.#homes.made(action);
    if (cgroup === null || isPopulated(cgroup) !== true) return OK;
    this.#suspended.add(keyOf(action));
    this.#run(action, {}).freeze();
    return OK;
  }

  protected override async onResume(action: OcfAction): Promise<Outcome> {
    const wasSuspended = this.#suspended.delete(keyOf(action));
    if (wasSuspended || this.#homes.isFrozen(action))
      await this.#run(action, {}).thaw(action.signal);
    return OK;
  }

  protected async onMonitor(action: OcfAction): Promise<Outcome> {
    if (this.#suspended.has(keyOf(action))) {
      return FROZEN;
    }
    const outcome = await this.#monitor(action, { recurring: true });
    const isRunning = isVerdict(outcome) && outcome.status !== 7;
    if (['up', 'ailing'].includes(this.#reached.get(keyOf(action)) ?? ''))
      this.#reached.set(keyOf(action), isRunning ? 'up' : 'ailing');
    return outcome.status === 8 ? { ...OK, detail: outcome.detail } : outcome;
  }

  protected onTeardown(action: OcfAction): readonly Teardown[] {
    const program = this.#program(action);
    const environment = this.#environment(action, 'stop', action.stopTimeoutMs);
    return [
      ...this.#homes.teardown(action),
      this.#homes.stopCommand(action, [program.path, 'stop'], environment),
    ];
  }

  /** Runs the agent in the resource's cgroup, with its output in the resource's log. */
  async #inside(
    action: OcfAction,
    verb: 'start' | 'stop' | 'reload',
    timeoutMs: Millis,
    mayQuote: MayQuote = () => false,
  ): Promise<Outcome> {
    const program = this.#program(action);
    await this.#homes.make(action);
    const environment = this.#environment(action, verb, timeoutMs * PART);
    const run = this.#run(action, environment);
    action.progress?.({ withinMs: timeoutMs + WIND_UP_MS });
    const end = await run.perform([program.path, verb], timeoutMs, action);
    const isQuoted = end.status !== 0 && mayQuote();
    const message = run.logProblem ?? (isQuoted ? reasonIn(await run.output(LOG_TAIL_BYTES)) : '');
    const code = verb === 'start' ? 'START_TIMED_OUT' : 'ACTION_TIMED_OUT';
    const outcome =
      end.status === null
        ? failed(code, [`${program.type} ${verb} ${end.how}`, message].filter(Boolean).join(': '))
        : outcomeOfStatus(end.status, program.type, message);
    return isQuoted ? outcome : withPointer(outcome, action);
  }

  /** Runs the agent outside the cgroup, for verbs that leave no process behind. */
  async #monitor(action: OcfAction, options: MonitorOptions = {}): Promise<Outcome> {
    const { recurring = false, mayQuote } = options;
    const program = this.#program(action);
    const call = {
      ...this.#callOf(action, 'monitor', action.monitorTimeoutMs * PART),
      intervalMs: recurring ? action.monitorIntervalMs : 0,
      checkLevel: recurring ? (action.parameters['check-level'] ?? 0) : 0,
    };
    try {
      const { status, stderr } = await program.call(call, action.signal);
      const reason = status === 0 ? '' : reasonIn(stderr);
      const isQuoted = reason === '' || mayQuote?.(status) === true;
      const outcome = outcomeOfStatus(status, program.type, isQuoted ? reason : '');
      if (isVerdict(outcome)) this.#understood.set(keyOf(action), action.parameters);
      // "Not running" is the expected answer to a probe.
      if (isQuoted || (status === 7 && !recurring)) return outcome;
      void this.#homes.log(action).addRemark(reason);
      return withPointer(outcome, action);
    } catch (error) {
      if (!hasCode(error, 'COMMAND_TIMED_OUT')) throw error;
      // The error has what the agent has printed.
      const limit = durationText(call.timeoutMs);
      return failed('MONITOR_TIMED_OUT', `${program.type} monitor took longer than ${limit}`);
    }
  }

  #run(action: OcfAction, environment: Variables): ApplicationRun {
    return new ApplicationRun({
      clock: this.#options.clock,
      cgroup: this.#homes.made(action),
      log: this.#homes.log(action),
      logsPointer: logsPointer(action),
      directory: null,
      environment,
      prefix: [],
    });
  }

  #environment(action: OcfAction, verb: OcfVerb, timeoutMs: Millis): Variables {
    const program = this.#program(action);
    const call = this.#callOf(action, verb, timeoutMs);
    return {
      ...program.environment(call),
      ...failoverEnvironment(action),
    };
  }

  #callOf(action: OcfAction, verb: OcfVerb, timeoutMs: Millis) {
    const parameters = variablesIn(action.parameters.parameters);
    const { name, group, node } = action;
    const instance = instanceOf(name, group);
    return { instance, node, action: verb, parameters, timeoutMs };
  }

  /** Checks the parameters against the agent's meta-data. */
  async #checkParameters(action: OcfAction) {
    const program = this.#program(action);
    const metaData = await program.metaData(action.signal);
    const [fault] = faultsOf(metaData, variablesIn(action.parameters.parameters));
    if (fault !== undefined) throw misconfigured(action, 'parameters', fault);
  }

  #program(action: OcfAction): OcfProgram {
    const name = action.parameters.agent;
    const { places = OCF_PLACES } = this.#options;
    return this.#programs.getOrInsertComputed(name, () => new OcfProgram(name, places));
  }
}

/**
 * OCF_RESOURCE_INSTANCE. Agents name pid files and containers after it, so it has no special characters. The length of
 * the group's name makes it unique.
 */
export function instanceOf(resource: string, group: string): string {
  return `${group}-${resource}-${group.length}`;
}

function withPointer(outcome: Outcome, action: OcfAction): Outcome {
  if (outcome.status === 0) return outcome;
  return { ...outcome, detail: outcome.detail + logsPointer(action) };
}

/** The monitor says that the resource runs, perhaps degraded, or that it does not. */
function isVerdict({ status }: Outcome): boolean {
  return status === 0 || status === 7 || status === 8 || status >= 190;
}

/** On a standby: whether the resource needs its group's storage, or a group that it runs `with` is not mounted. */
function lacksStorage({ needs, resources, dataRecords }: OcfAction): boolean {
  return (
    withNeeds(resources, needs).some((need) => isDisk(need) || mountPointOf(need) !== null) ||
    (dataRecords?.mountsBeside?.() ?? []).some((directory) => mountAt(directory) === null)
  );
}

/** A node that does not own the resource is eligible only if the resource is not running there. */
function preflightOf(probe: Outcome): Outcome {
  if (probe.status === 7) return OK;
  if (isVerdict(probe)) {
    return failed('RESOURCE_HELD', `it runs here, although this node does not own it`);
  }
  return probe;
}
