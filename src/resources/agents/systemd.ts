/**
 * Starts and stops a systemd unit. An enabled unit makes the node unfit, because it would start at boot.
 *
 * While this node owns the unit, a drop-in below /run turns `Restart=` off, so only the cluster counts restarts. The
 * drop-in also sets the HOLDFAST_* variables and the timeouts. At a shutdown it makes the unit wait for the daemon.
 *
 * The agent learns of an exit at once, from the unit's control group and from D-Bus.
 *
 * Reference: systemctl(1), systemd.unit(5), systemd.service(5), systemd.kill(5).
 */

import { dirname, join } from 'node:path';
import { systemdSchema } from '../../config/resource-types.ts';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { pollUntil } from '../../system/deadline.ts';
import { mkdir, readFile, writeFile } from '../../system/files.ts';
import { watchUnit } from '../../system/host/unit-events.ts';
import { mounts } from '../../system/mounts.ts';
import {
  freezeCgroup,
  isPopulated,
  signalCgroup,
  thawCgroup,
  watchUntilEmpty,
} from '../../system/process/cgroup.ts';
import { type Completion, run } from '../../system/process/run.ts';
import type { Teardown } from '../../system/teardown.ts';
import { removeDropIn } from '../../system/undo.ts';
import { OK, type Outcome } from '../agent.ts';
import { type Action, BaseAgent, type Changed } from '../base-agent.ts';
import { FROZEN, failed, notRunning } from '../outcome.ts';
import { failoverEnvironment } from './failover-environment.ts';
import { ownWords } from './own-words.ts';
import { ask, untilReady } from './readiness.ts';
import { LONGEST_START_MS, type Start, WIND_UP_MS, whileProgressing } from './start-progress.ts';
import { STRAGGLERS_KILLED, stragglersEnd } from './stragglers.ts';

export type SystemdOptions = {
  readonly clock: Clock;
  /** The command, with options that always go with it. */
  readonly systemctl?: readonly string[];
  readonly busctl?: readonly string[];
  /** Where drop-ins live until the next boot. */
  readonly runtimeDirectory?: string;
  /** A process that waits for a disk freezes only after that wait. */
  readonly freezeTimeoutMs?: Millis;
};

const PROPERTIES = {
  load: 'LoadState',
  active: 'ActiveState',
  sub: 'SubState',
  file: 'UnitFileState',
  cgroup: 'ControlGroup',
  result: 'Result',
  status: 'StatusText',
  type: 'Type',
  pid: 'MainPID',
  invocation: 'InvocationID',
} as const;

type UnitState = Readonly<Record<keyof typeof PROPERTIES, string>>;

const DAEMON_UNIT = 'holdfast.service';
/** While the daemon stops, an ordinary stop of the unit waits for the daemon's end. */
const OUT_OF_TURN = '--job-mode=ignore-dependencies';
const DROP_IN = '50-holdfast.conf';
const ASK_EVERY_MS: Millis = 50;
const FREEZE_TIMEOUT_MS: Millis = 500;
const PART = 0.9;

type UnitAction = Action<typeof systemdSchema>;

export class SystemdAgent extends BaseAgent<typeof systemdSchema> {
  protected readonly schema = systemdSchema;
  readonly #clock: Clock;
  readonly #systemctl: readonly string[];
  readonly #busctl: readonly string[];
  readonly #runtime: string;
  readonly #freezeTimeoutMs: Millis;
  /** The control group of each unit that this daemon started. */
  readonly #cgroups = new Map<string, string>();

  constructor({ clock, systemctl, busctl, runtimeDirectory, freezeTimeoutMs }: SystemdOptions) {
    super();
    this.#clock = clock;
    this.#systemctl = systemctl ?? ['systemctl'];
    this.#busctl = busctl ?? ['busctl'];
    this.#runtime = runtimeDirectory ?? '/run/systemd/system';
    this.#freezeTimeoutMs = freezeTimeoutMs ?? FREEZE_TIMEOUT_MS;
  }

  protected override async onValidateAll(action: UnitAction): Promise<Outcome> {
    return usable(await this.#state(action));
  }

  protected async onFitness(action: UnitAction): Promise<Outcome> {
    const state = await this.#state(action);
    const refusal = usable(state);
    if (refusal.status !== 0) return refusal;
    if (isDown(state)) return OK;
    return failed('RESOURCE_HELD', `${unitOf(action)} is ${state.active} here`);
  }

  protected async onStart(action: UnitAction): Promise<Outcome> {
    const state = await this.#state(action);
    const refusal = usable(state);
    if (refusal.status !== 0) return refusal;
    await this.#writeDropIn(action, state);
    return await whileProgressing({
      clock: this.#clock,
      action,
      work: ({ signal, heard }) => this.#start({ ...action, signal }, heard),
      look: (start) => this.#lookForProgress(action, start),
    });
  }

  async #start(action: UnitAction, heard: Start['heard']): Promise<Outcome> {
    const untilMs = this.#clock.now() + LONGEST_START_MS;
    const unit = unitOf(action);
    await this.#ask(['reset-failed', unit], action, action.startTimeoutMs);
    const { status, stderr } = await this.#ask(['start', unit], action, LONGEST_START_MS);
    const begun = await this.#state(action);
    if (status !== 0)
      return failed(begun.result === 'timeout' ? 'START_TIMED_OUT' : 'UNIT_FAILED', stderr.trim());
    this.#remember(unit, begun);
    const spawnedMs = this.#clock.now();
    const failure = await untilReady(action.parameters.readiness, {
      clock: this.#clock,
      untilMs,
      heard,
      leastPauseMs: ASK_EVERY_MS,
      signal: action.signal,
      ended: async () => {
        const state = await this.#state(action);
        return isDown(state) ? ended(action, state) : null;
      },
    });
    return failure ?? { ...OK, spawnedMs };
  }

  async #lookForProgress(action: UnitAction, { report, wait }: Start): Promise<void> {
    const state = await this.#state(action);
    const isTimedBySystemd = mayAskForTime(action, state) && state.active === 'activating';
    if (isTimedBySystemd) wait('systemd waits for the unit');
    const news = [
      report('words', await this.#ownWords(action, state)),
      report('status', state.status),
    ];
    if (!isTimedBySystemd || !news.includes(true) || state.pid === '0') return;
    // systemd does not count these words as progress. So the agent asks for more time in the name of the unit.
    const more = `EXTEND_TIMEOUT_USEC=${Math.ceil(action.startTimeoutMs * 1_000)}`;
    await run(['systemd-notify', `--pid=${state.pid}`, more], {
      signal: action.signal,
      timeoutMs: action.monitorTimeoutMs,
      environment: { NOTIFY_SOCKET: join(dirname(this.#runtime), 'notify') },
    });
  }

  async #ownWords(action: UnitAction, state: UnitState): Promise<string> {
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
    return await ownWords(progress, { cgroup: cgroupOf(state), output: stdout });
  }

  /** Learns the control group first: a unit in maintenance stays up even if its probe fails. */
  protected override async onAdopt(action: UnitAction): Promise<Outcome> {
    this.#remember(unitOf(action), await this.#state(action));
    return await this.onMonitor(action);
  }

  protected async onStop(action: UnitAction): Promise<Outcome> {
    const unit = unitOf(action);
    await this.onResume(action);
    const { stopTimeoutMs } = action;
    const job = await this.#ask(
      ['show', '--value', '--property=Job', DAEMON_UNIT],
      action,
      stopTimeoutMs,
    );
    const daemonEnds = Number.parseInt(job.stdout, 10) > 0;
    const mode = daemonEnds ? [OUT_OF_TURN] : [];
    // Only an ordinary stop reaches the units that are part of this one.
    if (daemonEnds) await this.#ask(['stop', '--no-block', unit], action, stopTimeoutMs);
    action.progress?.({ withinMs: stopTimeoutMs + WIND_UP_MS });
    const untilMs = this.#clock.now() + stopTimeoutMs;
    const late = await this.#ask(['stop', ...mode, unit], action, stopTimeoutMs).then(
      ({ status, stderr }) => (status === 0 ? null : stderr.trim()),
      (error: unknown) => {
        action.signal.throwIfAborted();
        return String(error);
      },
    );
    const outcome =
      late === null
        ? await this.#proveStopped(action, untilMs)
        : { ...OK, detail: `${late}; killed`, byForce: true };
    if (outcome.byForce) await this.#endByForce(action);
    // At a reload, systemd forgets that the daemon has asked for more time.
    await (daemonEnds ? removeDropIn(this.#dropIn(action)) : this.#removeDropIn(action));
    return outcome;
  }

  /** `systemctl stop` also succeeds if the unit crashed meanwhile, or left processes (KillMode=process). */
  async #proveStopped(action: UnitAction, untilMs: Millis): Promise<Outcome> {
    const state = await this.#state(action);
    if (!isDown(state) || ['timeout', 'signal', 'core-dump', 'oom-kill'].includes(state.result)) {
      return {
        ...OK,
        detail: `it is ${state.active} after its stop (${state.result})`,
        byForce: true,
      };
    }
    const bound = {
      clock: this.#clock,
      timeoutMs: untilMs - this.#clock.now(),
      signal: action.signal,
    };
    return (await stragglersEnd(this.#cgroups.get(unitOf(action)) ?? null, bound))
      ? OK
      : STRAGGLERS_KILLED;
  }

  protected override async onKill(action: UnitAction): Promise<Outcome> {
    await this.#endByForce(action);
    await this.#removeDropIn(action);
    return OK;
  }

  /** Freezes the control group directly, because asking systemd could take too long. */
  protected override async onSuspend(action: UnitAction): Promise<Outcome> {
    return await this.#changeCgroup(action, freezeCgroup);
  }

  protected override async onResume(action: UnitAction): Promise<Outcome> {
    return await this.#changeCgroup(action, thawCgroup);
  }

  protected async onMonitor(action: UnitAction): Promise<Outcome> {
    const state = await this.#state(action);
    if (state.active !== 'active' && state.active !== 'reloading') return ended(action, state);
    if (state.sub === 'frozen') return FROZEN;
    const probe = action.parameters.monitor ?? action.parameters.readiness;
    const timeoutMs = action.monitorTimeoutMs * PART;
    return await ask(probe, { timeoutMs, signal: action.signal });
  }

  protected override onWatch(action: UnitAction, changed: Changed): void {
    const unit = unitOf(action);
    const look = (): void => {
      this.#state(action).then(
        (state) => isDown(state) && changed(ended(action, state)),
        () => undefined, // the watch has ended, or the monitor will report the error
      );
    };
    void watchUnit({ busctl: this.#busctl, unit, signal: action.signal, changed: look });
    const cgroup = this.#cgroups.get(unit);
    if (cgroup === undefined) return;
    watchUntilEmpty(cgroup, action.signal, () => {
      this.#settled(action).then(
        (outcome) => changed(outcome),
        () => undefined, // the watch has ended
      );
    });
  }

  protected onTeardown(action: UnitAction): readonly Teardown[] {
    const unit = unitOf(action);
    const path = this.#cgroups.get(unit);
    const stop = [...this.#systemctl, 'stop', unit];
    const reload = [...this.#systemctl, 'daemon-reload'];
    return [
      ...(path === undefined ? [] : [{ kind: 'kill-cgroup', path } as const]),
      { kind: 'run-command', argv: [...stop, '--no-block'], environment: [] },
      { kind: 'run-command', argv: [...stop, OUT_OF_TURN], environment: [] },
      { kind: 'remove-drop-in', path: this.#dropIn(action), reload },
    ];
  }

  /** The kernel knows that all processes have ended a moment before systemd does. */
  async #settled(action: UnitAction): Promise<Outcome> {
    const untilMs = this.#clock.now() + action.monitorTimeoutMs;
    for (;;) {
      const state = await this.#state(action);
      if (isDown(state) || this.#clock.now() > untilMs) return ended(action, state);
      await this.#clock.after(ASK_EVERY_MS, action.signal);
    }
  }

  /** Also asks systemd to stop the unit, or systemd might react to the kill as to a failure. */
  async #endByForce(action: UnitAction): Promise<void> {
    const unit = unitOf(action);
    const timeoutMs = action.stopTimeoutMs;
    const untilMs = this.#clock.now() + timeoutMs;
    await this.#ask(['stop', '--no-block', unit], action, timeoutMs);
    for (;;) {
      await this.#ask(['kill', '--signal=SIGKILL', unit], action, timeoutMs);
      if (isDown(await this.#state(action))) break;
      await this.#ask(['stop', '--no-block', OUT_OF_TURN, unit], action, timeoutMs);
      if (this.#clock.now() > untilMs) throw new HoldfastError('PROCESS_NOT_KILLED', { unit });
      await this.#clock.after(ASK_EVERY_MS, action.signal);
    }
    const cgroup = this.#cgroups.get(unit);
    const bound = { clock: this.#clock, timeoutMs, signal: action.signal };
    if (
      cgroup !== undefined &&
      !(await pollUntil(bound, () => signalCgroup(cgroup, 'SIGKILL').length === 0))
    ) {
      throw new HoldfastError('PROCESS_NOT_KILLED', { unit });
    }
    await this.#ask(['reset-failed', unit], action, timeoutMs);
  }

  async #changeCgroup(action: UnitAction, change: typeof freezeCgroup): Promise<Outcome> {
    const cgroup = this.#cgroups.get(unitOf(action));
    const bound = { clock: this.#clock, timeoutMs: this.#freezeTimeoutMs, signal: action.signal };
    if (cgroup !== undefined && isPopulated(cgroup) === true) await change(cgroup, bound);
    return OK;
  }

  #remember(unit: string, state: UnitState): void {
    const path = cgroupOf(state);
    if (path === null) this.#cgroups.delete(unit);
    else this.#cgroups.set(unit, path);
  }

  async #state(action: UnitAction): Promise<UnitState> {
    const wanted = `--property=${Object.values(PROPERTIES).join()}`;
    const { stdout, stderr, status } = await this.#ask(
      ['show', wanted, '--', unitOf(action)],
      action,
      action.monitorTimeoutMs,
    );
    if (status !== 0) throw new HoldfastError('UNIT_FAILED', { detail: stderr.trim() });
    const of = (key: string) => new RegExp(`^${key}=(.*)$`, 'm').exec(stdout)?.[1] ?? '';
    const values = Object.entries(PROPERTIES).map(([field, key]) => [field, of(key)]);
    return Object.fromEntries(values) as UnitState;
  }

  async #ask(
    words: readonly string[],
    { signal }: UnitAction,
    timeoutMs: Millis,
  ): Promise<Completion> {
    return await run([...this.#systemctl, ...words], { signal, timeoutMs });
  }

  async #writeDropIn(action: UnitAction, state: UnitState): Promise<void> {
    const circumstances = Object.entries(failoverEnvironment(action));
    const lines = circumstances.map(([name, value]) => `Environment="${name}=${value}"`);
    const text = [
      '# By Holdfast, for one ownership.',
      '[Unit]',
      `Before=${DAEMON_UNIT}`,
      '[Service]',
      'Restart=no',
      `TimeoutStartSec=${mayAskForTime(action, state) ? `${Math.ceil(action.startTimeoutMs)}ms` : 'infinity'}`,
      `TimeoutStopSec=${Math.ceil(action.stopTimeoutMs + WIND_UP_MS)}ms`,
      ...lines,
      '',
    ];
    const path = this.#dropIn(action);
    const wanted = text.join('\n');
    if ((await readFile(path, 'utf8').catch(() => '')) === wanted) return;
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, wanted);
    await this.#ask(['daemon-reload'], action, action.startTimeoutMs);
  }

  async #removeDropIn(action: UnitAction): Promise<void> {
    await removeDropIn(this.#dropIn(action));
    await this.#ask(['daemon-reload'], action, action.stopTimeoutMs);
  }

  #dropIn(action: UnitAction): string {
    return join(this.#runtime, `${unitOf(action)}.d`, DROP_IN);
  }
}

function unitOf(action: UnitAction): string {
  const { unit } = action.parameters;
  return /\.(service|socket|target|timer|path|(auto)?mount|swap|slice|scope)$/.test(unit)
    ? unit
    : `${unit}.service`;
}

/**
 * Only systemd hears EXTEND_TIMEOUT_USEC, so systemd times the start of such a unit. But it forgets the extension at
 * a reload. So the agent keeps the time itself if the resource has `progress`.
 */
function mayAskForTime({ parameters }: UnitAction, { type }: UnitState): boolean {
  return type.startsWith('notify') && parameters.progress === undefined;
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

function isDown({ active }: UnitState): boolean {
  return active === 'inactive' || active === 'failed';
}

function ended(action: UnitAction, { active, sub, result }: UnitState): Outcome {
  const detail = `${unitOf(action)} is ${active} (${sub}), result ${result || 'unknown'}`;
  if (active === 'inactive') return notRunning(detail);
  return active === 'failed'
    ? { status: 7, code: 'UNIT_FAILED', detail }
    : failed('UNIT_FAILED', detail);
}
