/**
 * Runs a container with Podman, Docker or containerd.
 *
 * The engine's `run` command stays in the foreground, as an application. That gives the log, the probes, and the exit
 * as an event. The container itself runs in a cgroup that this agent has made. So the kernel freezes and kills
 * it, even if the engine hangs.
 *
 * The client also ends when its engine restarts. If the container survives that, the end is only a suspicion.
 *
 * An engine may finish a start after its client was killed. So the cgroup stays frozen between two runs.
 *
 * A container does not start while its data would stay behind in a move (`stranded.ts`). One that runs already goes on,
 * and holds back each planned stop (`data-watch.ts`). `image-choice.ts` says which image starts.
 */

import { dirname } from 'node:path';
import type { Parameter, ResourceDefinition } from '../../../cluster/definition.ts';
import type { Millis } from '../../../lib/ids.ts';
import { abortable, type Bound, pollUntil, withDeadline } from '../../../linux/deadline.ts';
import { rm } from '../../../linux/files.ts';
import { ignoring } from '../../../linux/host/path-walk.ts';
import { pin } from '../../../linux/host/trusted-path.ts';
import { textOf } from '../../../linux/kernel-files.ts';
import {
  askToFreeze,
  isPopulated,
  processesBelow,
  sealCgroup,
  thawCgroup,
  watchUntilEmpty,
} from '../../../linux/process/cgroup.ts';
import { sendSignal } from '../../../linux/process/process.ts';
import { isInstalled, run } from '../../../linux/process/run.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { OK, type Outcome, type ResourceAgent } from '../../agent.ts';
import { type Action, BaseAgent, type Changed } from '../../base-agent.ts';
import { besideContainers } from '../../container-volumes.ts';
import { failed, noProgram } from '../../outcome.ts';
import { reused } from '../../parameters.ts';
import { ApplicationAgent } from '../application/agent.ts';
import type { ProcessHomeOptions } from '../process-home.ts';
import { WIND_UP_MS } from '../start-progress.ts';
import { DataWatch } from './data-watch.ts';
import { type Container, engineOf, STILL_REMOVING } from './engines.ts';
import { ImageChoice } from './image-choice.ts';
import { containerSchema } from './manifest.ts';
import { makeCgroup, placeOf, writeFiles } from './place.ts';
import { variablesText } from './variables.ts';

type ContainerAction = Action<typeof containerSchema>;
type Resource = Omit<ContainerAction, 'signal'>;
type Options = ProcessHomeOptions & { readonly log: (line: string) => void };

const FREEZE_TIMEOUT_MS: Millis = 500;
/** A stop waits no longer for an engine that should keep the container's data. */
const KEEP_TIMEOUT_MS: Millis = 5_000;
const REMOVAL_PAUSE_MS: Millis = 100;
/** The engine's client gets these parameters as they are. */
const PASSED_ON = ['environment-file', 'recover', 'readiness', 'monitor', 'progress'];

export class ContainerAgent extends BaseAgent<typeof containerSchema> {
  protected readonly schema = containerSchema;
  readonly suspendsStart = () => true;
  readonly #options: Options;
  readonly #clients: ApplicationAgent;
  readonly #images: ImageChoice;
  readonly #watches = new Map<string, DataWatch>();
  /** The cgroups of the containers that have started, until they are sealed. */
  readonly #open = new Set<string>();
  /** The cgroups that a start under way has opened. They may still be empty, and have no client yet. */
  readonly #opening = new Set<string>();

  constructor(options: Options) {
    super();
    this.#options = options;
    this.#clients = new ApplicationAgent({ ...options, runsTools: true });
    this.#images = new ImageChoice(options);
  }

  readonly freezeSteps: NonNullable<ResourceAgent['freezeSteps']> = (definition, context) => {
    const action = this.action(definition, context);
    const ofClient = this.#clients.freezeSteps(this.#client(action), action);
    return ofClient && [{ kind: 'freeze-cgroup', path: placeOf(action).cgroup }, ...ofClient];
  };

  readonly checkPresent = this.verb(async (action) => {
    const [program = ''] = engineOf(action.parameters).info;
    if (!(await isInstalled(program))) return noProgram(program);
    return await abortable(this.#images.obtain(action), action.signal);
  });

  readonly checkNextStart = this.verb(async (action) => {
    await abortable(this.#watch(action).secure(action), action.signal);
    const finding = this.#reportFinding(action);
    return finding === null ? OK : failed('RESTART_UNSAFE', finding);
  });

  protected async onPreflight(action: ContainerAction): Promise<Outcome> {
    const { cgroup } = placeOf(action);
    if (textOf(`${dirname(cgroup)}/cgroup.stat`) === '') {
      return failed('CGROUP_FAILED', 'a container needs cgroup v2');
    }
    const inhabited = isPopulated(cgroup) === true;
    const outcome = await this.#clients.preflight(this.#client(action), action);
    if (outcome.status !== 0) return outcome;
    await variablesText(action.parameters);
    // Without a client, these are the frozen processes of a start that came too late.
    if (inhabited) await this.#seal(action);
    const image = await this.#images.check(action);
    // A start would otherwise have to ask what an earlier daemon has left.
    if (image.status === 0 || image.code === 'CONTAINER_VOLUME_UNMAPPED')
      this.#watch(action).glance(action);
    return image;
  }

  protected override onPrepare(action: ContainerAction): Promise<Outcome> {
    return this.#clients.prepare(this.#client(action), action);
  }

  protected async onStart(action: ContainerAction): Promise<Outcome> {
    const { name, cgroup, variablesFile } = placeOf(action);
    try {
      const image = this.#clients.runs(action)
        ? action.parameters.image
        : await this.#freeUpSpace(action);
      if (typeof image !== 'string') {
        this.#images.forget(action);
        return image;
      }
      const readiness = ['command', ...engineOf(action.parameters).exists(name)];
      const client = this.#client(action, { readiness }, image);
      const context = { ...action, programCgroup: cgroup };
      const outcome = await this.#clients.start(client, context);
      if (outcome.status !== 0) {
        const ignored = this.#images.whyTagIsIgnored(action);
        this.#images.forget(action);
        return ignored === null ? outcome : { ...outcome, detail: `${ignored}; ${outcome.detail}` };
      }
      this.#open.add(cgroup);
      if (isPopulated(cgroup) === true) return outcome;
      await this.#remove(action);
      return failed('CONTAINER_ESCAPED', `its probe succeeded, but no process runs in ${cgroup}`);
    } finally {
      this.#opening.delete(cgroup);
      await rm(variablesFile, { force: true });
    }
  }

  protected override onNote(action: Resource): unknown {
    return this.#clients.note(this.#client(action), action);
  }

  protected override async onAdopt(action: ContainerAction, note: unknown): Promise<Outcome> {
    const outcome = await this.#clients.adopt(this.#client(action), action, note);
    if (outcome.status === 0) this.#open.add(placeOf(action).cgroup);
    this.#watch(action).glance(action);
    return outcome;
  }

  protected async onStop(action: ContainerAction): Promise<Outcome> {
    // A frozen container cannot obey.
    await this.onResume(action);
    if (this.#lives(action)) await this.#secureBeforeStop(action);
    if (this.#lives(action) && !this.#clients.runs(action)) await this.#stopWithoutClient(action);
    const outcome = await this.#clients.stop(this.#client(action), action);
    const byForce = isPopulated(placeOf(action).cgroup) === true;
    await this.#seal(action);
    return byForce ? { ...outcome, byForce } : outcome;
  }

  protected override async onKill(action: ContainerAction): Promise<Outcome> {
    const killed = this.#clients.kill(this.#client(action), action);
    const [outcome] = await Promise.all([killed, this.#seal(action)]);
    return outcome;
  }

  protected override async onSuspend(action: ContainerAction): Promise<Outcome> {
    askToFreeze(placeOf(action).cgroup);
    return await this.#clients.suspend(this.#client(action), action);
  }

  protected override async onResume(action: ContainerAction): Promise<Outcome> {
    const { cgroup } = placeOf(action);
    const isOpening = this.#opening.has(cgroup) && isPopulated(cgroup) !== null;
    if (isOpening || this.#clients.runs(action) || this.#lives(action))
      await thawCgroup(cgroup, this.#bound(action));
    return await this.#clients.resume(this.#client(action), action);
  }

  protected async onMonitor(action: ContainerAction): Promise<Outcome> {
    const outcome = await this.#clients.monitor(this.#client(action), action);
    if (outcome.status === 7 && !this.#lives(action)) return outcome;
    this.#watch(action).glance(action);
    this.#images.pinRunning(action, placeOf(action).name);
    const finding = this.#reportFinding(action);
    const isDetached = outcome.status === 7;
    // Such a container would not start again, so the loss of its client is no reason to restart it.
    if (finding !== null && (outcome.status === 0 || isDetached))
      return { ...failed('CONTAINER_VOLUME_UNMAPPED', finding), status: 190 };
    if (isDetached) return failed('CONTAINER_DETACHED', outcome.detail);
    const ignored = outcome.status === 0 ? this.#images.whyTagIsIgnored(action) : null;
    return ignored === null ? outcome : { ...failed('IMAGE_TAG_MOVED', ignored), status: 190 };
  }

  protected override onWatch(action: ContainerAction, changed: Changed): void {
    this.#clients.watch(this.#client(action), action, (end) => {
      const tell = () => changed(end);
      if (!watchUntilEmpty(placeOf(action).cgroup, action.signal, tell)) tell();
    });
  }

  protected onTeardown(action: Resource): readonly Teardown[] {
    const ofClient = this.#clients.teardown(this.#client(action), action);
    return [{ kind: 'seal-cgroup', path: placeOf(action).cgroup }, ...ofClient];
  }

  #lives(action: ContainerAction): boolean {
    const { cgroup } = placeOf(action);
    return this.#open.has(cgroup) && isPopulated(cgroup) === true;
  }

  /** Tells the cluster whether the container's data would stay behind. Null: no such data are known. */
  #reportFinding(action: ContainerAction): string | null {
    const { finding } = this.#watch(action);
    if (finding !== undefined) action.dataRecords?.judgeRestart(action.name, finding);
    return finding ?? null;
  }

  /** The container must stop even if its engine fails. */
  async #secureBeforeStop(action: ContainerAction): Promise<void> {
    action.progress?.({ withinMs: KEEP_TIMEOUT_MS + WIND_UP_MS });
    await withDeadline({
      clock: this.#options.clock,
      timeoutMs: KEEP_TIMEOUT_MS,
      outer: action.signal,
      work: (signal) => abortable(this.#watch(action).secure(action), signal),
      late: () => OK,
    });
  }

  /** Waits for the container's end. If the engine refuses, the kernel brings the usual signal. */
  async #stopWithoutClient(action: ContainerAction): Promise<void> {
    const { cgroup } = placeOf(action);
    const { stopTimeoutMs, signal, parameters } = action;
    const clock = action.storageClock ?? this.#options.clock;
    const untilMs = clock.now() + stopTimeoutMs;
    action.progress?.({ withinMs: stopTimeoutMs + WIND_UP_MS });
    const stop = engineOf(parameters).stop(this.#container(action));
    const answer = await run(stop, { clock, timeoutMs: stopTimeoutMs, signal }).catch(() => null);
    const name = (parameters['stop-signal'] ?? 'SIGTERM') as NodeJS.Signals;
    if (answer?.status !== 0) for (const pid of processesBelow(cgroup)) sendSignal(pid, name);
    const bound = { clock, timeoutMs: untilMs - clock.now(), signal };
    await pollUntil(bound, () => isPopulated(cgroup) !== true);
  }

  /** Removes what the last run has left, and opens the cgroup if the container may start. Answers with its image. */
  async #freeUpSpace(action: ContainerAction): Promise<string | Outcome> {
    const place = placeOf(action);
    await this.#seal(action);
    const watch = this.#watch(action);
    const secured = await abortable(watch.secure(action), action.signal);
    if (secured.status !== 0) return secured;
    const [launch] = await Promise.all([
      abortable(this.#images.require(action), action.signal),
      this.#remove(action),
    ]);
    if (typeof launch !== 'function') return launch;
    await abortable(checkVolumes(action), action.signal);
    await writeFiles(
      place,
      await variablesText(action.parameters, this.#clients.variables(action)),
    );
    const image = await abortable(launch(action.signal), action.signal);
    action.signal.throwIfAborted();
    makeCgroup(place);
    this.#opening.add(place.cgroup);
    await thawCgroup(place.cgroup, this.#bound(action));
    watch.noteLaunch(action);
    return image;
  }

  /** Frees the container's name. The deadline of the start ends the wait for it. */
  async #remove(action: ContainerAction): Promise<void> {
    const { startTimeoutMs: timeoutMs, signal } = action;
    for (const argv of engineOf(action.parameters).remove(placeOf(action).name)) {
      while (STILL_REMOVING.test((await run(argv, { timeoutMs, signal })).stderr))
        await this.#options.clock.after(REMOVAL_PAUSE_MS, signal);
    }
  }

  #seal(action: ContainerAction): Promise<void> {
    const { cgroup } = placeOf(action);
    this.#open.delete(cgroup);
    this.#opening.delete(cgroup);
    return sealCgroup(cgroup, this.#bound(action, action.stopTimeoutMs));
  }

  #bound({ signal }: ContainerAction, timeoutMs = FREEZE_TIMEOUT_MS): Bound {
    return { clock: this.#options.clock, timeoutMs, signal };
  }

  /** The engine's client, as an application. */
  #client(
    action: Resource,
    defaults: Record<string, Parameter> = {},
    image = action.parameters.image,
  ): ResourceDefinition {
    const engine = engineOf(action.parameters);
    const container = { ...this.#container(action), image };
    const passed = Object.entries(action.parameters).flatMap(([key, value]) =>
      PASSED_ON.includes(key) && value !== undefined ? [[key, value] as const] : [],
    );
    const commands = { command: engine.run(container), stop: engine.stop(container) };
    const parameters = { ...defaults, ...Object.fromEntries(passed), ...commands };
    return { ...action, parameters: reused(action.parameters, parameters) };
  }

  #container(action: Resource): Container {
    return { ...action.parameters, ...placeOf(action), info: this.#images.infoFor(action) };
  }

  #watch(action: Resource): DataWatch {
    const { name } = placeOf(action);
    const make = () => new DataWatch({ ...this.#options, name });
    return this.#watches.getOrInsertComputed(`${action.parameters.engine} ${name}`, make);
  }
}

/**
 * The engine follows any link, so a link that the last run has left could give the container the whole node.
 * The engine takes only a name. So this does not stop a process that swaps a directory at the moment of the start.
 *
 * @throws HoldfastError PATH_NOT_TRUSTED
 */
async function checkVolumes(action: ContainerAction): Promise<void> {
  const options = { ...(await besideContainers(action)), followsUsersLinks: true };
  for (const volume of action.parameters.volumes ?? []) {
    const [source = ''] = volume.split(':');
    // The engine makes a missing directory, or reports it. It may have more rights than this daemon.
    await using _ = await pin(source, options).catch(ignoring('ENOENT', 'ENOTDIR', 'EACCES'));
  }
}
