/**
 * Starts and stops a systemd unit. An enabled unit makes the node ineligible, because it would start at boot.
 *
 * While this node owns the unit, it has a drop-in below /run (`systemd/drop-in.ts`). Other programs may stop, restart
 * and reload the unit and systemd. The unit is busy then, for as long as such a job may take.
 *
 * A unit that runs without the drop-in is *stray*: it has started without the group's disks and addresses.
 *
 * A start can be frozen once the agent has seen that `ExecStart=` runs. Before that, systemd launches one command after
 * another into the cgroup, and would skip the job if starts were barred.
 *
 * The agent learns of an exit at once, from the unit's cgroup and from D-Bus.
 *
 * Reference: systemctl(1), systemd.unit(5), systemd.service(5), systemd.kill(5).
 */
import { dirname, join } from 'node:path';
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import type { Clock } from '../../../lib/clock.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { abortable, pollUntil } from '../../../linux/deadline.ts';
import { watchUnit } from '../../../linux/host/unit-events.ts';
import { mounts } from '../../../linux/mounts.ts';
import {
  askToFreeze,
  isPopulated,
  signalCgroup,
  thawCgroup,
  watchUntilEmpty,
} from '../../../linux/process/cgroup.ts';
import { run } from '../../../linux/process/run.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { type ActionContext, OK, type Outcome, type ResourceAgent } from '../../agent.ts';
import { BaseAgent, type Changed } from '../../base-agent.ts';
import { FROZEN, failed } from '../../outcome.ts';
import { BusySpells, isTrouble } from '../busy-spells.ts';
import { ownMessage, tellsOfRecovery } from '../own-messages.ts';
import { processesOf, Quoting } from '../quoting.ts';
import { ask, pauseBeforeAskingMs, untilReady, withoutWords } from '../readiness.ts';
import { LONGEST_START_MS, type Start, WIND_UP_MS, whileProgressing } from '../start-progress.ts';
import { STRAGGLERS_KILLED, stragglersEnd } from '../stragglers.ts';
import { DAEMON_UNIT, DropIns, mayAskForTime } from './drop-in.ts';
import { systemdSchema } from './manifest.ts';
import { Systemctl, type UnitAction, unitOf } from './systemctl.ts';
import {
  describe,
  ended,
  filesOf,
  hasEnded,
  hasJob,
  isDown,
  isUp,
  type UnitState,
} from './unit-state.ts';

export type SystemdOptions = {
  readonly clock: Clock;
  /** The command, with options that always go with it. */
  readonly systemctl?: readonly string[];
  readonly busctl?: readonly string[];
  /** Where drop-ins live until the next boot. */
  readonly runtimeDirectory?: string;
};

/** While the daemon stops, an ordinary stop of the unit waits for the daemon's end. */
const OUT_OF_TURN = '--job-mode=ignore-dependencies';
const ASK_EVERY_MS: Millis = 50;
const THAW_TIMEOUT_MS: Millis = 500;
/** The shares of the monitor's timeout for the question to systemd, and for that question and the probe together. */
const STATE_PART = 0.4;
const PART = 0.9;
/** Cancels a restart that is under way, and kills what it has started. Arguments: the unit, then systemctl. */
const CANCEL_AND_KILL = '"$@" stop --no-block "$0" && { "$@" kill --signal=SIGKILL "$0"; true; }';

/** How far a start has come. In `timed`, systemd keeps the time, and takes requests in the name of `pid`. */
type StartStage =
  | { readonly kind: 'preparing' | 'freezable' }
  | { readonly kind: 'timed'; readonly pid: string; askedMs: Millis };

export class SystemdAgent extends BaseAgent<typeof systemdSchema> {
  protected readonly schema = systemdSchema;
  readonly #clock: Clock;
  readonly #systemctl: Systemctl;
  readonly #dropIns: DropIns;
  readonly #busctl: readonly string[];
  readonly #runtime: string;
  /** The cgroup of each unit that this daemon started. Each invocation of a unit has the same path. */
  readonly #cgroups = new Map<string, string>();
  /** For each unit, the last invocation that has answered its probe. */
  readonly #answered = new Map<string, string>();
  /** The starts that are under way. */
  readonly #starts = new Map<string, StartStage>();
  readonly #strayStops = new Map<string, Promise<Outcome>>();
  readonly #spells = new BusySpells();
  /** It is told of no graceful stop, because another program may have restarted the unit after a crash. */
  readonly #quoting: Quoting;

  constructor({ clock, systemctl, busctl, runtimeDirectory }: SystemdOptions) {
    super();
    this.#clock = clock;
    this.#quoting = new Quoting(clock);
    this.#systemctl = new Systemctl(systemctl ?? ['systemctl'], clock);
    this.#busctl = busctl ?? ['busctl'];
    this.#runtime = runtimeDirectory ?? '/run/systemd/system';
    this.#dropIns = new DropIns(this.#runtime);
  }

  readonly stopStray = this.verb((action) => this.#stopStray(action));

  readonly reload = this.verb(async (action) => {
    const argv = ['reload', unitOf(action)];
    const { status, stderr } = await this.#systemctl.ask(
      argv,
      action,
      action.startTimeoutMs * PART,
    );
    return status === 0 ? OK : failed('RELOAD_FAILED', stderr.trim());
  });

  suspendsStart(definition: ResourceDefinition, context: Omit<ActionContext, 'signal'>): boolean {
    const stage = this.#starts.get(unitOf(this.action(definition, context)));
    return stage !== undefined && stage.kind !== 'preparing';
  }

  readonly freezeSteps: NonNullable<ResourceAgent['freezeSteps']> = (definition, context) => {
    const unit = unitOf(this.action(definition, context));
    const path = this.#cgroups.get(unit);
    return [
      { kind: 'bar-starts', path: this.#dropIns.frozenMark(unit) },
      ...(path === undefined ? [] : [{ kind: 'freeze-cgroup', path } as const]),
    ];
  };

  readonly checkPresent = this.verb(async (action) => usable(await this.#systemctl.state(action)));

  async localFiles(definition: ResourceDefinition, context: ActionContext) {
    const action = this.action(definition, context);
    const own = this.#dropIns.pathOf(unitOf(action));
    return filesOf(await this.#systemctl.lastState(action)).filter((path) => path !== own);
  }

  protected async onPreflight(action: UnitAction): Promise<Outcome> {
    const state = await this.#systemctl.state(action);
    const refusal = usable(state);
    if (refusal.status !== 0) return refusal;
    if (isDown(state)) return OK;
    const code = (await this.#isStray(action, state)) ? 'UNIT_STRAY' : 'RESOURCE_HELD';
    return failed(code, `${unitOf(action)} is ${state.active} here`);
  }

  protected async onStart(action: UnitAction): Promise<Outcome> {
    const state = await this.#systemctl.state(action, action.startTimeoutMs);
    const refusal = usable(state);
    if (refusal.status !== 0) return refusal;
    // The unit may have started after the last check of this node's eligibility.
    if (this.#strayStops.has(unitOf(action)) || (await this.#isStray(action, state))) {
      action.progress?.({ withinMs: action.stopTimeoutMs + WIND_UP_MS });
      const stopped = await this.#stopStray(action);
      if (stopped.status !== 0) return stopped;
      action.progress?.({ withinMs: action.startTimeoutMs });
    } else if (state.sub === 'auto-restart') await this.#halt(action);
    this.#spells.forget(action);
    if (await this.#dropIns.write(action, state))
      await this.#systemctl.ask(['daemon-reload'], action, action.startTimeoutMs);
    this.#starts.set(unitOf(action), { kind: 'preparing' });
    const processes = () => processesOf(this.#cgroups.get(unitOf(action)));
    return await this.#quoting.start(action, { processes }, (mayQuote) =>
      whileProgressing({
        clock: this.#clock,
        action,
        mayQuote,
        work: ({ signal, heard }) => this.#start({ ...action, signal }, heard),
        look: (start) => this.#lookForProgress(action, start),
      }).finally(() => this.#starts.delete(unitOf(action))),
    );
  }

  /** Only the start's own timeout ends a wait for systemd, which answers nothing during a reload. */
  async #start(action: UnitAction, heard: Start['heard']): Promise<Outcome> {
    const untilMs = this.#clock.now() + LONGEST_START_MS;
    const unit = unitOf(action);
    await this.#systemctl.ask(['reset-failed', unit], action, action.startTimeoutMs);
    const { status, stderr } = await this.#systemctl.ask(['start', unit], action, LONGEST_START_MS);
    const begun = await this.#systemctl.state(action, LONGEST_START_MS);
    if (status !== 0)
      return failed(begun.result === 'timeout' ? 'START_TIMED_OUT' : 'UNIT_FAILED', stderr.trim());
    this.#remember(unit, cgroupOf(begun));
    this.#answered.set(unit, begun.invocation);
    const spawnedMs = this.#clock.now();
    if (this.#starts.has(unit)) this.#starts.set(unit, { kind: 'freezable' });
    const failure = await untilReady(action.parameters.readiness, {
      clock: this.#clock,
      untilMs,
      heard,
      action,
      leastPauseMs: ASK_EVERY_MS,
      signal: action.signal,
      ended: async () => {
        const state = await this.#systemctl.state(action, LONGEST_START_MS);
        return isDown(state) || hasEnded(state) ? ended(state) : null;
      },
    });
    return failure ?? { ...OK, spawnedMs };
  }

  async #lookForProgress(action: UnitAction, { report, wait }: Start): Promise<void> {
    const state = await this.#systemctl.state(action);
    const isTimedBySystemd = mayAskForTime(action, state) && state.active === 'activating';
    this.#noteStage(action, state);
    if (isTimedBySystemd) wait('systemd waits for the unit');
    const news = [
      report('words', await this.#ownMessage(action, state)),
      report('status', state.status),
    ];
    if (!isTimedBySystemd || !news.includes(true) || state.pid === '0') return;
    // systemd does not count these messages as progress.
    await this.#askForTime(action, state.pid);
  }

  /** preparing -> freezable | timed */
  #noteStage(action: UnitAction, state: UnitState): void {
    const { sub, pid } = state;
    const unit = unitOf(action);
    if (this.#starts.get(unit)?.kind !== 'preparing' || !['start', 'start-post'].includes(sub))
      return;
    const cgroup = cgroupOf(state);
    const isTimed = mayAskForTime(action, state);
    if (cgroup === null || (isTimed && pid === '0')) return;
    this.#remember(unit, cgroup);
    this.#starts.set(unit, isTimed ? { kind: 'timed', pid, askedMs: 0 } : { kind: 'freezable' });
  }

  /** systemd does not know of the freeze, and would end the start. The daemon repeats the freeze, and so this too. */
  #keepStartAlive(action: UnitAction): void {
    const stage = this.#starts.get(unitOf(action));
    const now = this.#clock.now();
    if (stage?.kind !== 'timed' || now < stage.askedMs + action.startTimeoutMs / 4) return;
    stage.askedMs = now;
    // The request outlives this freeze. If it fails, the start ends with START_TIMED_OUT.
    this.#askForTime({ ...action, signal: new AbortController().signal }, stage.pid).catch(
      () => {},
    );
  }

  /** Asks systemd in the name of the unit for one more start timeout. */
  async #askForTime(action: UnitAction, pid: string): Promise<void> {
    const more = `EXTEND_TIMEOUT_USEC=${Math.ceil(action.startTimeoutMs * 1_000)}`;
    await run(['systemd-notify', `--pid=${pid}`, more], {
      signal: action.signal,
      timeoutMs: action.monitorTimeoutMs,
      environment: { NOTIFY_SOCKET: join(dirname(this.#runtime), 'notify') },
    });
  }

  async #ownMessage(action: UnitAction, state: UnitState): Promise<string> {
    const { progress } = action.parameters;
    if (progress === undefined) return '';
    const journal = [
      'journalctl',
      '--quiet',
      '--output=cat',
      '--lines=100',
      `_SYSTEMD_INVOCATION_ID=${state.invocation}`,
    ];
    const { stdout } = await run(journal, {
      signal: action.signal,
      timeoutMs: action.monitorTimeoutMs,
      keep: 'end',
    });
    return await ownMessage(progress, { cgroup: cgroupOf(state), output: stdout });
  }

  protected override onNote(action: UnitAction): unknown {
    return this.#cgroups.get(unitOf(action));
  }

  /** Learns the cgroup first: a unit in maintenance stays up even if its probe fails. */
  protected override async onAdopt(action: UnitAction, note: unknown): Promise<Outcome> {
    this.#quoting.noteServing(action);
    const state = await this.#systemctl.state(action);
    // A unit between two invocations has no cgroup. Without its path, the next one could not be frozen.
    const cgroup = cgroupOf(state) ?? (typeof note === 'string' ? note : null);
    if (cgroup === null && !isUp(state)) return ended(state);
    this.#remember(unitOf(action), cgroup);
    if (isUp(state)) this.#answered.set(unitOf(action), state.invocation);
    // A frozen unit would not answer its probe.
    if (isUp(state) && (await this.#dropIns.areStartsBarred(unitOf(action)))) return OK;
    return await this.onMonitor(action);
  }

  protected async onStop(action: UnitAction): Promise<Outcome> {
    await this.onResume(action);
    const daemonEnds = await this.#daemonEnds(action);
    if (!daemonEnds && (await this.#dropIns.updateStopTimeout(action)))
      await this.#systemctl.ask(['daemon-reload'], action, action.stopTimeoutMs);
    const outcome = await this.#halt(action, daemonEnds);
    await this.#dropIns.remove(unitOf(action));
    // At a reload, systemd forgets that the daemon has asked for more time.
    if (!daemonEnds) await this.#systemctl.ask(['daemon-reload'], action, action.stopTimeoutMs);
    return outcome;
  }

  async #daemonEnds(action: UnitAction): Promise<boolean> {
    const argv = ['show', '--value', '--property=Job', DAEMON_UNIT];
    return (
      Number.parseInt((await this.#systemctl.ask(argv, action, action.stopTimeoutMs)).stdout, 10) >
      0
    );
  }

  /** Stops the unit, and kills it after the stop timeout. */
  async #halt(action: UnitAction, daemonEnds = false): Promise<Outcome> {
    const unit = unitOf(action);
    const { stopTimeoutMs } = action;
    const mode = daemonEnds ? [OUT_OF_TURN] : [];
    // Only an ordinary stop reaches the units that are part of this one.
    if (daemonEnds) await this.#systemctl.ask(['stop', '--no-block', unit], action, stopTimeoutMs);
    action.progress?.({ withinMs: stopTimeoutMs + WIND_UP_MS });
    const clock = action.storageClock ?? this.#clock;
    const untilMs = clock.now() + stopTimeoutMs;
    const late = await this.#systemctl.ask(['stop', ...mode, unit], action, stopTimeoutMs).then(
      ({ status, stderr }) => (status === 0 ? null : stderr.trim()),
      (error: unknown) => {
        action.signal.throwIfAborted();
        return String(error);
      },
    );
    const outcome =
      late === null
        ? await this.#proveStopped(action, clock, untilMs)
        : { ...OK, detail: `${late}; killed`, byForce: true };
    if (outcome.byForce) await this.#endByForce(action);
    return outcome;
  }

  /** Calls that overlap share one stop. */
  #stopStray(action: UnitAction): Promise<Outcome> {
    const unit = unitOf(action);
    const stop =
      this.#strayStops.get(unit) ??
      this.#stopIfStray(action).finally(() => this.#strayStops.delete(unit));
    this.#strayStops.set(unit, stop);
    return abortable(stop, action.signal);
  }

  async #stopIfStray(action: UnitAction): Promise<Outcome> {
    const state = await this.#systemctl.state(action);
    if (!(await this.#isStray(action, state))) return OK;
    this.#remember(unitOf(action), cgroupOf(state));
    return await this.#halt(action);
  }

  /** A unit that a group runs here is not stray, and neither is a unit that such a unit pulls in. */
  async #isStray(action: UnitAction, state: UnitState): Promise<boolean> {
    if (isDown(state)) return false;
    const isOwned = async (units: readonly string[]) =>
      (await Promise.all(units.map((unit) => this.#dropIns.exists(unit)))).includes(true);
    if (await isOwned([unitOf(action), state.id])) return false;
    return !(await isOwned(await this.#systemctl.usersOf(action, state)));
  }

  /** `systemctl stop` also succeeds if the unit crashed meanwhile, or left processes (KillMode=process). */
  async #proveStopped(action: UnitAction, clock: Clock, untilMs: Millis): Promise<Outcome> {
    // A busy systemd is no reason to fail a stop that it has finished. So it gets the rest of the time to stop.
    const timeoutMs = Math.max(action.monitorTimeoutMs, untilMs - clock.now());
    const state = await this.#systemctl.state(action, timeoutMs);
    if (!isDown(state) || ['timeout', 'signal', 'core-dump', 'oom-kill'].includes(state.result)) {
      return {
        ...OK,
        detail: `it is ${state.active} after its stop (${state.result})`,
        byForce: true,
      };
    }
    const bound = { clock, timeoutMs: untilMs - clock.now(), signal: action.signal };
    return (await stragglersEnd(this.#cgroups.get(unitOf(action)) ?? null, bound))
      ? OK
      : STRAGGLERS_KILLED;
  }

  protected override async onKill(action: UnitAction): Promise<Outcome> {
    await this.#endByForce(action);
    await this.#dropIns.remove(unitOf(action));
    await this.#systemctl.ask(['daemon-reload'], action, action.stopTimeoutMs);
    return OK;
  }

  /** Freezes the cgroup directly, because asking systemd could take too long. */
  protected override async onSuspend(action: UnitAction): Promise<Outcome> {
    const cgroup = this.#cgroups.get(unitOf(action));
    this.#keepStartAlive(action);
    if (cgroup !== undefined) askToFreeze(cgroup);
    // A restart makes a new cgroup, which is not frozen. So no start may follow.
    await this.#dropIns.barStarts(unitOf(action));
    // A oneshot unit has no cgroup after its start.
    if (cgroup === undefined) return OK;
    // systemd may have begun a start a moment ago. When it answers, it has made that cgroup.
    if (isPopulated(cgroup) !== true) await this.#systemctl.state(action);
    askToFreeze(cgroup);
    return OK;
  }

  protected override async onResume(action: UnitAction): Promise<Outcome> {
    await this.#thaw(action);
    await this.#dropIns.allowStarts(unitOf(action));
    return OK;
  }

  protected async onMonitor(action: UnitAction): Promise<Outcome> {
    const untilMs = this.#clock.now() + action.monitorTimeoutMs * PART;
    const { monitor, readiness } = action.parameters;
    const probe = () =>
      ask(monitor ?? readiness, { timeoutMs: untilMs - this.#clock.now(), signal: action.signal });
    let state: UnitState;
    try {
      state = await this.#systemctl.state(action, action.monitorTimeoutMs * STATE_PART);
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return await this.#withoutSystemd(action, error, probe);
    }
    if (hasEnded(state)) return ended(state);
    if (state.sub === 'frozen') return FROZEN;
    if (!isUp(state)) return await this.#between(action, state);
    const answer = await probe();
    if (!isTrouble(answer)) this.#answered.set(unitOf(action), state.invocation);
    const isSettled =
      state.active === 'active' && this.#answered.get(unitOf(action)) === state.invocation;
    if (isSettled || answer.code === 'APPLICATION_STARTING' || !isTrouble(answer))
      return await this.#judge(action, state, answer);
    const judged = await this.#judge(action, state, starting(`${describe(state)}, but not ready`));
    return isTrouble(judged) ? withoutWords(answer) : judged;
  }

  /** A restart needs systemd, so it cannot help a unit that works. */
  async #withoutSystemd(
    action: UnitAction,
    error: HoldfastError,
    probe: () => Promise<Outcome>,
  ): Promise<Outcome> {
    const silence = failed('SYSTEMD_SILENT', error.message);
    const cgroup = this.#cgroups.get(unitOf(action));
    if (cgroup === undefined || isPopulated(cgroup) !== true) return silence;
    const answer = this.#spells.judge(action, await probe(), { now: this.#clock.now() });
    return answer.status === 0 ? { ...silence, status: 190 } : answer;
  }

  /** Another program stops or starts the unit. A stopped unit gets the start timeout to come back. */
  async #between(action: UnitAction, state: UnitState): Promise<Outcome> {
    if (!(await this.#dropIns.exists(unitOf(action)))) return ended(state);
    const timeoutMs =
      state.active === 'deactivating'
        ? action.stopTimeoutMs + WIND_UP_MS
        : state.active === 'activating' && mayAskForTime(action, state)
          ? LONGEST_START_MS
          : action.startTimeoutMs;
    const answer = { ...starting(describe(state)), words: state.status };
    const judged = await this.#judge(action, state, answer, timeoutMs);
    return isTrouble(judged) && isDown(state) ? ended(state) : judged;
  }

  async #judge(
    action: UnitAction,
    state: UnitState,
    answer: Outcome,
    timeoutMs = action.startTimeoutMs,
  ): Promise<Outcome> {
    const mayRecover = isTrouble(answer) && tellsOfRecovery(action.parameters.progress);
    // Without the journal, the probe's answer still stands.
    const text = mayRecover ? await this.#ownMessage(action, state).catch(() => '') : '';
    return this.#spells.judge(action, answer, { now: this.#clock.now(), words: text, timeoutMs });
  }

  protected override onWatch(action: UnitAction, changed: Changed): void {
    const unit = unitOf(action);
    const look = (): void => {
      this.#systemctl.state(action).then(
        (state) => hasEnded(state) && changed(ended(state)),
        () => undefined, // the watch has ended, or the monitor will report the error
      );
    };
    void watchUnit({ busctl: this.#busctl, unit, signal: action.signal, changed: look });
    const cgroup = this.#cgroups.get(unit);
    if (cgroup === undefined) return;
    this.#untilEnded(action, cgroup).then(changed, () => undefined); // the watch has ended
  }

  /** Follows the cgroup through all invocations. The kernel knows of an end a moment before systemd does. */
  async #untilEnded(action: UnitAction, cgroup: string): Promise<Outcome> {
    const { signal } = action;
    // A unit that was stopped before the watch, as in maintenance, has nothing to wait for.
    let mayReturn = false;
    for (let emptiedMs = this.#clock.now(); ;) {
      const emptied = Promise.withResolvers<void>();
      if (watchUntilEmpty(cgroup, signal, emptied.resolve)) {
        await abortable(emptied.promise, signal);
        emptiedMs = this.#clock.now();
        mayReturn = true;
      }
      const state = await this.#systemctl.state(action).catch(() => null); // The monitor reports it.
      if (state !== null && isPopulated(cgroup) !== true) {
        const isLeft = !mayReturn && isDown(state) && !hasJob(state);
        if (hasEnded(state) || isLeft || state.sub === 'exited') return ended(state);
        mayReturn = true;
      }
      const pauseMs = pauseBeforeAskingMs(ASK_EVERY_MS, this.#clock.now() - emptiedMs);
      await this.#clock.after(pauseMs, signal);
    }
  }

  protected onTeardown(action: UnitAction): readonly Teardown[] {
    const unit = unitOf(action);
    const path = this.#cgroups.get(unit);
    const cancel = ['sh', '-c', CANCEL_AND_KILL, unit, ...this.#systemctl.command];
    const stop = [...this.#systemctl.command, 'stop', unit, OUT_OF_TURN];
    const reload = [...this.#systemctl.command, 'daemon-reload'];
    return [
      ...(path === undefined ? [] : [{ kind: 'kill-cgroup', path } as const]),
      { kind: 'run-command', argv: cancel, environment: [] },
      { kind: 'run-command', argv: stop, environment: [] },
      { kind: 'remove-drop-in', path: this.#dropIns.pathOf(unit), reload },
    ];
  }

  /** Kills first, because systemd may be silent. The stop then keeps systemd from starting the unit again. */
  async #endByForce(action: UnitAction): Promise<void> {
    const unit = unitOf(action);
    const timeoutMs = action.stopTimeoutMs;
    const untilMs = this.#clock.now() + timeoutMs;
    const cgroup = this.#cgroups.get(unit);
    if (cgroup !== undefined) signalCgroup(cgroup, 'SIGKILL');
    await this.#systemctl.ask(['stop', '--no-block', unit], action, timeoutMs);
    for (;;) {
      await this.#systemctl.ask(['kill', '--signal=SIGKILL', unit], action, timeoutMs);
      if (isDown(await this.#systemctl.state(action))) break;
      await this.#systemctl.ask(['stop', '--no-block', OUT_OF_TURN, unit], action, timeoutMs);
      if (this.#clock.now() > untilMs) throw new HoldfastError('PROCESS_NOT_KILLED', { unit });
      await this.#clock.after(ASK_EVERY_MS, action.signal);
    }
    const bound = { clock: this.#clock, timeoutMs, signal: action.signal };
    if (
      cgroup !== undefined &&
      !(await pollUntil(bound, () => signalCgroup(cgroup, 'SIGKILL').length === 0))
    ) {
      throw new HoldfastError('PROCESS_NOT_KILLED', { unit });
    }
    await this.#systemctl.ask(['reset-failed', unit], action, timeoutMs);
  }

  async #thaw(action: UnitAction): Promise<void> {
    const cgroup = this.#cgroups.get(unitOf(action));
    const bound = { clock: this.#clock, timeoutMs: THAW_TIMEOUT_MS, signal: action.signal };
    if (cgroup === undefined || isPopulated(cgroup) === null) return;
    await thawCgroup(cgroup, bound).catch((error: unknown) => {
      // systemd removes the cgroup at the end of a stop.
      if (isPopulated(cgroup) !== null) throw error;
    });
  }

  #remember(unit: string, cgroup: string | null): void {
    if (cgroup === null) this.#cgroups.delete(unit);
    else this.#cgroups.set(unit, cgroup);
  }
}

function cgroupOf({ cgroup }: UnitState): string | null {
  // A hierarchy may be mounted twice, and one of its mounts may be hidden by another mount.
  const places = mounts().flatMap(({ type, directory }) =>
    type === 'cgroup2' && cgroup !== '' ? [join(directory, cgroup)] : [],
  );
  return places.find((place) => isPopulated(place) !== null) ?? null;
}

function usable({ load, file }: UnitState): Outcome {
  if (load !== 'loaded') return failed('UNIT_NOT_FOUND', `LoadState=${load}`);
  if (file === 'enabled' || file === 'enabled-runtime') return failed('UNIT_ENABLED', file);
  return OK;
}

function starting(text: string): Outcome {
  return failed('APPLICATION_STARTING', text);
}
