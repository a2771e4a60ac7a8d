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
 */

import { dirname } from 'node:path';
import type { Parameter, ResourceDefinition } from '../../../cluster/definition.ts';
import type { Millis } from '../../../lib/ids.ts';
import { abortable, type Bound, pollUntil } from '../../../linux/deadline.ts';
import { rm } from '../../../linux/files.ts';
import { ignoring } from '../../../linux/host/path-walk.ts';
import { pin } from '../../../linux/host/trusted-path.ts';
import { textOf } from '../../../linux/kernel-files.ts';
import {
  askToFreeze,
  createCgroup,
  isPopulated,
  processesBelow,
  sealCgroup,
  thawCgroup,
  watchUntilEmpty,
} from '../../../linux/process/cgroup.ts';
import { sendSignal } from '../../../linux/process/process.ts';
import { isInstalled, run } from '../../../linux/process/run.ts';
import { variablesIn } from '../../../linux/process/variables.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { OK, type Outcome, type ResourceAgent } from '../../agent.ts';
import { type Action, BaseAgent, type Changed } from '../../base-agent.ts';
import { besideContainers } from '../../container-volumes.ts';
import { failed, noProgram } from '../../outcome.ts';
import { reused } from '../../parameters.ts';
import { readEnvironmentFile } from '../../programs/environment-file.ts';
import type { ProcessHomeOptions } from '../../programs/process-home.ts';
import { WIND_UP_MS } from '../../programs/start-progress.ts';
import { ApplicationAgent } from '../application/agent.ts';
import { type Container, engineOf } from './engines.ts';
import { ImageSupply } from './image-supply.ts';
import { containerSchema } from './manifest.ts';
import { placeOf, writeFiles } from './place.ts';

type ContainerAction = Action<typeof containerSchema>;
type Resource = Omit<ContainerAction, 'signal'>;
type Options = ProcessHomeOptions & { readonly log: (line: string) => void };

const FREEZE_TIMEOUT_MS: Millis = 500;
/** The engine's client gets these parameters as they are. */
const PASSED_ON = ['environment-file', 'recover', 'readiness', 'monitor', 'progress'];

export class ContainerAgent extends BaseAgent<typeof containerSchema> {
  protected readonly schema = containerSchema;
  readonly suspendsStart = () => true;
  readonly #options: Options;
  readonly #clients: ApplicationAgent;
  readonly #supplies = new Map<string, ImageSupply>();
  /** The cgroups of the containers that have started, until they are sealed. */
  readonly #open = new Set<string>();
  /** The cgroups that a start under way has opened. They may still be empty, and have no client yet. */
  readonly #opening = new Set<string>();

  constructor(options: Options) {
    super();
    this.#options = options;
    this.#clients = new ApplicationAgent({ ...options, runsTools: true });
  }

  readonly freezeSteps: NonNullable<ResourceAgent['freezeSteps']> = (definition, context) => {
    const action = this.action(definition, context);
    const ofClient = this.#clients.freezeSteps(this.#client(action), action);
    return ofClient && [{ kind: 'freeze-cgroup', path: placeOf(action).cgroup }, ...ofClient];
  };

  readonly checkPresent = this.verb(async ({ parameters }) => {
    const [program = ''] = engineOf(parameters).info;
    return (await isInstalled(program)) ? OK : noProgram(program);
  });

  protected async onPreflight(action: ContainerAction): Promise<Outcome> {
    const { cgroup } = placeOf(action);
    if (textOf(`${dirname(cgroup)}/cgroup.stat`) === '') {
      return failed('CGROUP_FAILED', 'a container needs cgroup v2');
    }
    const inhabited = isPopulated(cgroup) === true;
    const outcome = await this.#clients.preflight(this.#client(action), action);
    if (outcome.status !== 0) return outcome;
    // Without a client, these are the frozen processes of a start that came too late.
    if (inhabited) await this.#seal(action);
    return await this.#supply(action).check();
  }

  protected override onPrepare(action: ContainerAction): Promise<Outcome> {
    return this.#clients.prepare(this.#client(action), action);
  }

  protected async onStart(action: ContainerAction): Promise<Outcome> {
    const supply = this.#supply(action);
    const image = await abortable(supply.require(), action.signal);
    if (image.status !== 0) return image;
    const { name, cgroup, variablesFile } = placeOf(action);
    try {
      if (!this.#clients.runs(action)) await this.#freeUpSpace(action);
      const readiness = ['command', ...engineOf(action.parameters).exists(name)];
      const outcome = await this.#clients.start(this.#client(action, { readiness }), action);
      if (outcome.status !== 0) supply.forget();
      else this.#open.add(cgroup);
      if (outcome.status !== 0 || isPopulated(cgroup) === true) return outcome;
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
    return outcome;
  }

  protected async onStop(action: ContainerAction): Promise<Outcome> {
    // A frozen container cannot obey.
    await this.onResume(action);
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
    if (outcome.status !== 7 || !this.#lives(action)) return outcome;
    return failed('CONTAINER_DETACHED', outcome.detail);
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

  /** Removes what the last run has left, and opens the cgroup. */
  async #freeUpSpace(action: ContainerAction): Promise<void> {
    const place = placeOf(action);
    await this.#seal(action);
    await this.#remove(action);
    await abortable(checkVolumes(action), action.signal);
    await writeFiles(place, {
      ...variablesIn(action.parameters.environment),
      ...(await readEnvironmentFile(action)),
      ...this.#clients.variables(action),
    });
    action.signal.throwIfAborted();
    createCgroup(place.cgroup);
    this.#opening.add(place.cgroup);
    await thawCgroup(place.cgroup, this.#bound(action));
  }

  async #remove(action: ContainerAction): Promise<void> {
    for (const argv of engineOf(action.parameters).remove(placeOf(action).name)) {
      await run(argv, { timeoutMs: action.startTimeoutMs, signal: action.signal });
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
  #client(action: Resource, defaults: Record<string, Parameter> = {}): ResourceDefinition {
    const engine = engineOf(action.parameters);
    const container = this.#container(action);
    const passed = Object.entries(action.parameters).flatMap(([key, value]) =>
      PASSED_ON.includes(key) && value !== undefined ? [[key, value] as const] : [],
    );
    const commands = { command: engine.run(container), stop: engine.stop(container) };
    const parameters = { ...defaults, ...Object.fromEntries(passed), ...commands };
    return { ...action, parameters: reused(action.parameters, parameters) };
  }

  #container(action: Resource): Container {
    return { ...action.parameters, ...placeOf(action), info: this.#supply(action).info };
  }

  #supply({ parameters }: Resource): ImageSupply {
    const { image } = parameters;
    const key = `${parameters.engine} ${image}`;
    const make = () => new ImageSupply({ ...this.#options, engine: engineOf(parameters), image });
    return this.#supplies.getOrInsertComputed(key, make);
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
