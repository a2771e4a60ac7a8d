/**
 * Runs one command when the group starts, and another when it stops. No process shows that the resource is started.
 *
 * So a symbolic link beside the log says it. The link is made before `start`, and removed after `stop`. Thus `stop`
 * runs once for each start, whether this daemon, the guardian or the next daemon runs it. The link names the boot of
 * the machine, and counts for nothing after a reboot. It needs no free block on the disk.
 */

import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { HoldfastError } from '../../../lib/error.ts';
import { mkdir, readlink, rename, rm, symlink } from '../../../linux/files.ts';
import { ignoring } from '../../../linux/host/path-walk.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { OK, type Outcome } from '../../agent.ts';
import { type Action, BaseAgent, keyOf } from '../../base-agent.ts';
import { FROZEN, failed, notRunning, outcomeOf } from '../../outcome.ts';
import type { ApplicationRun } from '../application-run.ts';
import { BusySpells, isTrouble } from '../busy-spells.ts';
import { type Occasion, readEnvironmentFile } from '../environment-file.ts';
import { failoverEnvironment } from '../failover-environment.ts';
import { type ProcessHomeOptions, ProcessHomes } from '../process-home.ts';
import { processesOf, Quoting } from '../quoting.ts';
import { ask } from '../readiness.ts';
import { stepsSchema } from './manifest.ts';

type StepsAction = Action<typeof stepsSchema>;

/** `doubted`: a probe found the effect gone. `stop` may fail unless it is `done`: nothing may be left to undo. */
const STAGES = ['begun', 'done', 'doubted'] as const;
type Stage = (typeof STAGES)[number];

/** The share of a timeout that a command gets. The rest leaves time to report why it failed. */
const PART = 0.9;
/** The guardian's form of `onStop`. Arguments: the link, the boot, then the command. */
const STOP_ONCE =
  'boot=$1; shift; case $(readlink "$0") in "done $boot") "$@" || exit;; *" $boot") "$@";; esac; rm -f "$0"';

let bootId: string | undefined;
const boot = (): string =>
  (bootId ??= readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim());

export class StepsAgent extends BaseAgent<typeof stepsSchema> {
  protected readonly schema = stepsSchema;
  readonly suspendsStart = () => true;
  readonly mayActOutside = true;
  readonly #options: ProcessHomeOptions;
  readonly #homes: ProcessHomes;
  readonly #runs = new Map<string, ApplicationRun>();
  readonly #spells = new BusySpells();
  readonly #quoting: Quoting;

  constructor(options: ProcessHomeOptions) {
    super();
    this.#options = options;
    this.#homes = new ProcessHomes(options);
    this.#quoting = new Quoting(options.clock);
  }

  protected async onPreflight(action: StepsAction): Promise<Outcome> {
    await readEnvironmentFile(action);
    return (await this.#stage(action)) === null
      ? OK
      : failed('RESOURCE_HELD', 'its stop command has not succeeded here');
  }

  /** Lets the guardian learn the stop command before the start command runs. */
  protected override async onPrepare(action: StepsAction): Promise<Outcome> {
    await this.#open(action, 'start');
    // An earlier stop has failed, and an operator may have undone the start by hand since.
    if ((await this.#stage(action)) === 'done') await this.#note(action, 'begun');
    return OK;
  }

  protected async onStart(action: StepsAction): Promise<Outcome> {
    const run = await this.#open(action, 'start');
    const processes = () => processesOf(run.surroundings.cgroup);
    return await this.#quoting.start(action, { processes }, (mayQuote) => {
      run.mayQuote = mayQuote;
      return this.#start(action, run);
    });
  }

  async #start(action: StepsAction, run: ApplicationRun): Promise<Outcome> {
    const { parameters, startTimeoutMs } = action;
    if ((await this.#stage(action)) === 'done') return OK;
    this.#spells.forget(action);
    await this.#note(action, 'begun');
    const refusal = await run.command(parameters.start, startTimeoutMs * PART, action);
    if (refusal !== null) return failed('STEP_FAILED', refusal);
    await this.#note(action, 'done');
    return OK;
  }

  protected async onStop(action: StepsAction): Promise<Outcome> {
    await this.onResume(action);
    const stage = await this.#stage(action);
    const outcome = stage === null ? OK : await outcomeOf(() => this.#undo(action));
    await this.#homes.clear(action);
    if (stage === 'done' && outcome.status !== 0) return outcome;
    if (stage === 'done') this.#quoting.noteGracefulStop(action);
    if (stage !== null) await rm(this.#link(action), { force: true });
    this.#runs.delete(keyOf(action));
    return OK;
  }

  /** A process that a command has left behind must not run again, so it dies before the stop command runs. */
  protected override async onKill(action: StepsAction): Promise<Outcome> {
    await this.#runs.get(keyOf(action))?.end(action.stopTimeoutMs, action.signal);
    return await this.onStop(action);
  }

  protected override async onSuspend(action: StepsAction): Promise<Outcome> {
    if (this.#runs.has(keyOf(action))) (await this.#open(action)).freeze();
    return OK;
  }

  protected override async onResume(action: StepsAction): Promise<Outcome> {
    if (this.#runs.get(keyOf(action))?.suspended)
      await (await this.#open(action)).thaw(action.signal);
    return OK;
  }

  protected async onMonitor(action: StepsAction): Promise<Outcome> {
    const stage = await this.#stage(action);
    if (stage === null || stage === 'begun') return notRunning('not started');
    const run = await this.#open(action);
    if (run.suspended) return FROZEN;
    const bound = { timeoutMs: action.monitorTimeoutMs * PART, signal: action.signal };
    const answer = run.logWords(
      await ask(action.parameters.monitor, { ...run.surroundings, ...bound }),
    );
    const outcome = this.#spells.judge(action, answer, { now: this.#options.clock.now() });
    if (outcome.code === 'PROBE_CANNOT_RUN') return outcome;
    if (answer.isDenial) await this.#note(action, 'doubted');
    else if (stage === 'doubted' && !isTrouble(outcome)) await this.#note(action, 'done');
    return outcome;
  }

  protected onTeardown(action: StepsAction): readonly Teardown[] {
    const run = this.#runs.get(keyOf(action));
    if (run === undefined) return [];
    const { directory, prefix, baseEnvironment, environment: own } = run.surroundings;
    // The guardian adds these to the environment of its tools. An empty `LC_ALL` counts as none.
    const environment = { LC_ALL: '', ...baseEnvironment, ...own };
    const inDirectory = directory === null ? [] : ['env', '-C', directory];
    const stop = [...inDirectory, ...prefix, ...(action.parameters.stop ?? ['true'])];
    const argv = ['sh', '-c', STOP_ONCE, this.#link(action), boot(), ...stop];
    return [
      ...this.#homes.teardown(action, run),
      this.#homes.stopCommand(action, argv, environment),
    ];
  }

  async #undo(action: StepsAction): Promise<Outcome> {
    const { stop } = action.parameters;
    if (stop === undefined) return OK;
    const run = await this.#open(action);
    const refusal = await run.command(stop, action.stopTimeoutMs * PART, action);
    return refusal === null ? OK : failed('STEP_FAILED', refusal);
  }

  /** The run that lasts until the stop. Makes its cgroup again if a kill has removed it. */
  async #open(action: StepsAction, occasion: Occasion = 'running'): Promise<ApplicationRun> {
    await this.#homes.make(action);
    const known = this.#runs.get(keyOf(action));
    const run = known ?? (await this.#homes.newRun(action, failoverEnvironment(action), occasion));
    this.#runs.set(keyOf(action), run);
    return run;
  }

  #link(action: StepsAction): string {
    return `${this.#homes.log(action).path}.started`;
  }

  async #stage(action: StepsAction): Promise<Stage | null> {
    // Any other error must not pass for a stop.
    const noted = await readlink(this.#link(action))
      .catch(ignoring('ENOENT', 'ENOTDIR'))
      .catch(stepFailed);
    return STAGES.find((stage) => noted === `${stage} ${boot()}`) ?? null;
  }

  async #note(action: StepsAction, stage: Stage): Promise<void> {
    const link = this.#link(action);
    try {
      await mkdir(dirname(link), { recursive: true, mode: 0o750 });
      await rm(`${link}.new`, { force: true });
      await symlink(`${stage} ${boot()}`, `${link}.new`);
      await rename(`${link}.new`, link);
    } catch (cause) {
      stepFailed(cause);
    }
  }
}

function stepFailed(cause: unknown): never {
  throw new HoldfastError('STEP_FAILED', { reason: String(cause) }, { cause });
}
