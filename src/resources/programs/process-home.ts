/**
 * The cgroup and the log file of each resource. Their names survive a restart of the daemon, so a new daemon
 * finds what the old one left.
 *
 * Two resources must never share a cgroup: starting one would kill the other. So the parts of a path are joined
 * by characters that no name contains (`cluster/name.ts`).
 *
 * Under the package's unit, the cgroups lie at the top of systemd's tree, where their tasks can be limited
 * (`task-limits.ts`). Otherwise they lie below the daemon's own cgroup. A program that already runs there stays there
 * until its next start, because the guardian must know its path at every moment.
 */
import { join } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import { logsPointer } from '../../lib/last-output.ts';
import {
  cgroupBase,
  createCgroup,
  isAskedToFreeze,
  isPopulated,
  killCgroup,
} from '../../linux/process/cgroup.ts';
import { programEnvironment } from '../../linux/process/program-environment.ts';
import { ProgramLog } from '../../linux/process/program-log.ts';
import { limitTasks, rootForLimits } from '../../linux/process/task-limits.ts';
import { asUser, withoutRights } from '../../linux/process/user.ts';
import { assignments, type Variables, variablesIn } from '../../linux/process/variables.ts';
import type { Teardown } from '../../linux/teardown.ts';
import { type Action, keyOf } from '../base-agent.ts';
import type { applicationSchema } from './application/manifest.ts';
import { ApplicationRun } from './application-run.ts';
import { type Occasion, readEnvironmentFile } from './environment-file.ts';
import type { stepsSchema } from './steps/manifest.ts';

/** The share of the start timeout that the lookup of a user may take. */
const LOOKUP_SHARE = 0.9;

/** The guardian would quote a stop command in the daemon's log, and must not wait for a log file. */
const SILENTLY = ['/bin/sh', '-c', 'exec "$@" >/dev/null 2>&1', 'sh'];

export type ProcessHomeOptions = {
  readonly clock: Clock;
  readonly logDirectory: string;
  /** False: process groups even where cgroups could be used. */
  readonly cgroups?: boolean;
  /** The commands are Holdfast's own tools, such as a container engine's client. They keep the daemon's environment. */
  readonly runsTools?: true;
};

/** The daemon's own cgroup, and the top of systemd's tree if applications can be limited there. */
type Bases = { readonly own: string; readonly root: string | null };

export type HomeName = Pick<Action, 'name' | 'clusterId' | 'node' | 'group'>;

export class ProcessHomes {
  readonly #options: ProcessHomeOptions;
  #bases: Promise<Bases | null> | null = null;
  /** By resource, once made: the guardian is told of them before anything starts. */
  readonly #made = new Map<string, string>();

  constructor(options: ProcessHomeOptions) {
    this.#options = options;
  }

  /** Makes the cgroup if it is missing; null where there are none. */
  async make(action: HomeName): Promise<string | null> {
    return await this.#create(action, await this.#path(action));
  }

  /** Like `make`, but it chooses the place anew. Only for `prepare`, after which the guardian is told the path. */
  async prepare(action: Action): Promise<void> {
    await this.#create(action, await this.#choosePath(action));
  }

  /** Whether this daemon would find a program that an earlier one has started in this cgroup. Null: in none. */
  async reaches(action: Action, cgroup: unknown): Promise<boolean> {
    const bases = await this.#findBases();
    if (bases === null) return cgroup === null;
    return [bases.own, bases.root].some((base) => base !== null && cgroup === below(base, action));
  }

  /** The cgroup, if this daemon has made it. */
  made(action: Pick<Action, 'group' | 'name'>): string | null {
    return this.#made.get(keyOf(action)) ?? null;
  }

  /** Whether the cgroup that this daemon has made is frozen. The guardian may have frozen it. */
  isFrozen(action: Pick<Action, 'group' | 'name'>): boolean {
    const path = this.made(action);
    return path !== null && isAskedToFreeze(path);
  }

  /** The cgroup if a process still runs in it, else null. */
  async inhabited(action: HomeName): Promise<string | null> {
    const path = await this.#path(action);
    return path !== null && isPopulated(path) === true ? path : null;
  }

  /** Kills all processes in the cgroup, also those of an earlier daemon. */
  async clear(action: Action): Promise<void> {
    const path = await this.#path(action);
    const { clock } = this.#options;
    if (path !== null)
      await killCgroup(path, { clock, timeoutMs: action.stopTimeoutMs, signal: action.signal });
  }

  /** A run in this home. `more` replaces variables of the definition and of its file. */
  async newRun(
    action: Action<typeof stepsSchema | typeof applicationSchema>,
    more: Variables,
    occasion: Occasion = 'start',
  ) {
    const { user, directory = null, environment } = action.parameters;
    const bound = { signal: action.signal, timeoutMs: action.startTimeoutMs * LOOKUP_SHARE };
    const [prefix, baseEnvironment] = await Promise.all([
      user === undefined ? withoutRights() : asUser(user, bound),
      this.#options.runsTools ? undefined : programEnvironment(user, bound),
    ]);
    return new ApplicationRun({
      clock: this.#options.clock,
      cgroup: this.made(action),
      log: this.log(action),
      logsPointer: logsPointer(action),
      directory,
      environment: {
        ...variablesIn(environment),
        ...(await readEnvironmentFile(action, occasion)),
        ...more,
      },
      baseEnvironment,
      prefix,
    });
  }

  /** The guardian's steps that kill the cgroup, and the processes of `run`. */
  teardown(action: Action, run?: ApplicationRun): readonly Teardown[] {
    const path = this.made(action);
    return [
      ...(path === null ? [] : [{ kind: 'kill-cgroup', path } as const]),
      ...(run?.marks ?? []).map((mark) => ({ kind: 'kill-process-group', ...mark }) as const),
    ];
  }

  /** The guardian's step that runs a stop command. It has its own cgroup, because the daemon may kill the home. */
  stopCommand(action: Action, argv: readonly string[], environment: Variables): Teardown {
    const home = this.made(action);
    const cgroup = home !== null && { cgroup: `${home}@stop` };
    const command = { argv: [...SILENTLY, ...argv], environment: assignments(environment) };
    return { kind: 'run-command', ...command, ...cgroup };
  }

  log(action: Action): ProgramLog {
    return ProgramLog.at(join(this.#options.logDirectory, homeOf(action).log));
  }

  async #path(action: HomeName): Promise<string | null> {
    return this.made(action) ?? (await this.#choosePath(action));
  }

  async #choosePath(action: HomeName): Promise<string | null> {
    const bases = await this.#findBases();
    if (bases === null) return null;
    const unlimited = below(bases.own, action);
    return bases.root === null || isPopulated(unlimited) ? unlimited : below(bases.root, action);
  }

  async #create(action: HomeName, path: string | null): Promise<string | null> {
    if (path === null) return null;
    const root = (await this.#findBases())?.root ?? null;
    createCgroup(path);
    if (root !== null && path === below(root, action)) limitTasks(root, path);
    this.#made.set(keyOf(action), path);
    return path;
  }

  async #findBases(): Promise<Bases | null> {
    if (this.#options.cgroups === false) return null;
    this.#bases ??= findBases();
    return await this.#bases;
  }
}

async function findBases(): Promise<Bases | null> {
  const own = await cgroupBase();
  return own === null ? null : { own, root: rootForLimits(own) };
}

const below = (base: string, action: HomeName) => join(base, 'holdfast', homeOf(action).cgroup);

/**
 * Paths below the base of cgroups and below the directory of logs. `@` also keeps a name apart from the
 * kernel's own files in a cgroup (`cgroup.procs`).
 */
export function homeOf({ name, clusterId, node, group }: HomeName): {
  readonly cgroup: string;
  readonly log: string;
} {
  // Several nodes of a demonstration share one host; each has a directory of logs.
  return { cgroup: `${node}@${clusterId}/${name}@${group}`, log: `${group}/${name}.log` };
}
