/**
 * The simulation's agents, with three additions: each action takes a drawn time, so that results come in any order;
 * each resource has its own trouble; and `rules.ts` sees what the agents are asked to do.
 */
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { needsFencedStorage } from '../../../src/cluster/dependencies.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import type { Random } from '../../../src/lib/random.ts';
import {
  type ActionContext,
  OK,
  type Outcome,
  type ResourceAgent,
} from '../../../src/resources/agent.ts';
import { failed } from '../../../src/resources/outcome.ts';
import {
  AddressAgent,
  type AgentOptions,
  type Agents,
  ApplicationAgent,
  FilesystemAgent,
} from '../simulation/agents.ts';
import { type Ending, Ledger, type LedgerFile } from '../simulation/ledger.ts';
import { cannotStart, cannotStop, keyOf, lacksUser } from './resources.ts';
import type { Rules } from './rules.ts';

/** `unkillable`: its process outlives every stop and kill, also the guardian's. */
export type Trouble = 'start-fails' | 'start-hangs' | 'stop-hangs' | 'unkillable';

type Options = AgentOptions & {
  readonly rules: Rules;
  readonly troubles: ReadonlyMap<string, Trouble>;
  readonly random: Random;
};

const DURATIONS_MS: readonly Millis[] = [0, 0, 3, 10, 40, 150, 700, 2_500];
const FOREVER_MS: Millis = 3_600_000;
const LOOK_AGAIN_MS: Millis = 500;
const STILL_RUNS = failed('RESOURCE_HELD', 'it still runs');
const NO_USER = failed('USER_UNKNOWN', 'typo');
const STOP_FAILED = failed('STOP_FAILED', 'its stop command has failed');

export function agentsWithTrouble(standard: Agents, options: Options): Agents {
  return new Map<string, ResourceAgent>([
    ...standard,
    ['filesystem', new Filesystem(options)],
    ['floating-ip', new Address(options)],
    ['application', new Application(options)],
  ]);
}

/** `hang`: the trouble with which the action never ends by itself. */
function takeTime(options: Options, name: string, { signal }: ActionContext, hang?: Trouble) {
  const { clock, random, troubles } = options;
  const hangs = hang !== undefined && troubles.get(name) === hang;
  const durationMs = DURATIONS_MS[random.below(DURATIONS_MS.length)] ?? 0;
  return clock.after(hangs ? FOREVER_MS : durationMs, signal);
}

class Filesystem extends FilesystemAgent {
  readonly #options: Options;
  /** Like the real agent, it cannot speak for the time before its daemon. */
  #isAdopted = false;

  constructor(options: Options) {
    super(options);
    this.#options = options;
  }

  override async preflight(definition: ResourceDefinition, context: ActionContext) {
    return this.look(definition, context).status === 7 ? OK : failed('RESOURCE_HELD', 'mounted');
  }

  override async start(definition: ResourceDefinition, context: ActionContext) {
    const endProof = this.#options.rules.beginProof();
    await takeTime(this.#options, definition.name, context);
    this.#isAdopted &&= this.look(definition, context) === OK;
    const outcome = await super.start(definition, context);
    if (outcome !== OK) return outcome;
    endProof();
    return this.#isAdopted ? failed('MOUNT_ADOPTED', 'an earlier daemon mounted it') : OK;
  }

  override async adopt(definition: ResourceDefinition, context: ActionContext) {
    this.#isAdopted = true;
    return await super.adopt(definition, context);
  }

  async flush({ name }: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const endProof = this.#options.rules.beginProof();
    await takeTime(this.#options, name, context);
    endProof();
    return OK;
  }

  override async stop(definition: ResourceDefinition, context: ActionContext) {
    this.#options.rules.mountStops();
    await takeTime(this.#options, definition.name, context);
    return await super.stop(definition, context);
  }

  override watch({ name }: ResourceDefinition, { signal }: ActionContext): void {
    this.#options.rules.watches(name, signal);
  }
}

class Address extends AddressAgent {
  readonly #options: Options;

  constructor(options: Options) {
    super(options);
    this.#options = options;
  }

  override async preflight(): Promise<Outcome> {
    return OK;
  }

  override async start(definition: ResourceDefinition, context: ActionContext) {
    const { name } = definition;
    await takeTime(this.#options, name, context, 'start-hangs');
    if (this.#options.troubles.get(name) === 'start-fails')
      return failed('ADDRESS_DUPLICATE', 'another machine has it');
    return await super.start(definition, context);
  }

  override watch(...call: Parameters<AddressAgent['watch']>): void {
    const [{ name }, { signal }] = call;
    this.#options.rules.watches(name, signal);
    super.watch(...call);
  }
}

/** No client of these applications writes anything. */
const NO_FILE = {
  epoch: 0,
  records: [],
  isWritable: false,
  holdsProcess: false,
  lostWrites: 0,
  openFile: () => ({ told: 0 }),
  append: () => {},
  sync: () => {},
} satisfies LedgerFile;

export class Process extends Ledger {
  readonly definition: ResourceDefinition;
  readonly epoch: number;
  readonly usesDisk: boolean;
  /** A kill has failed to end it. */
  hasSurvived = false;
  isBeingKilled = false;
  /** It waits in the kernel, and ends as soon as that wait does. */
  isKillPending = false;
  readonly #options: Options;

  constructor(options: Options, definition: ResourceDefinition, context: ActionContext) {
    const unused = { acts: () => {}, shows: () => {}, refuses: () => true };
    const ended = (how: Ending) => options.rules.applicationEnded(this, how);
    super(NO_FILE, { ...unused, acknowledgesAtOnce: false, ended });
    this.definition = definition;
    this.epoch = context.epoch;
    this.usesDisk = needsFencedStorage(definition, context.resources);
    this.#options = options;
  }

  get isUnkillable(): boolean {
    return this.#options.troubles.get(this.definition.name) === 'unkillable';
  }

  survive(): void {
    this.hasSurvived = true;
    this.isStopping = true;
    this.isKillPending = this.isUnkillable;
  }

  override kill(how?: Ending): void {
    if (this.isUnkillable) this.survive();
    else super.kill(how);
  }
}

class Application extends ApplicationAgent {
  readonly #options: Options;

  constructor(options: Options) {
    super(options);
    this.#options = options;
  }

  override async preflight(definition: ResourceDefinition, context: ActionContext) {
    if (this.look(definition, context) === OK) return STILL_RUNS;
    return lacksUser(definition) ? NO_USER : OK;
  }

  override async start(definition: ResourceDefinition, context: ActionContext) {
    const { name } = definition;
    await takeTime(this.#options, name, context, 'start-hangs');
    if (lacksUser(definition)) return NO_USER;
    if (cannotStart(definition) || this.#options.troubles.get(name) === 'start-fails')
      return failed('APPLICATION_EXITED', 'it has exited');
    return await super.start(definition, context);
  }

  /** As with the real agents, a process that has ended does not fail the adoption. */
  override async adopt(definition: ResourceDefinition, context: ActionContext) {
    const found = await super.adopt(definition, context);
    return found === OK ? OK : failed('APPLICATION_EXITED', 'it has exited');
  }

  override async stop(definition: ResourceDefinition, context: ActionContext) {
    if (cannotStop(definition)) return STOP_FAILED;
    this.#options.kernel.applications.get(keyOf(definition.name))?.beginStop();
    await takeTime(this.#options, definition.name, context, 'stop-hangs');
    return await super.stop(definition, context);
  }

  override async kill(definition: ResourceDefinition, context: ActionContext) {
    const process = this.#options.kernel.applications.get(keyOf(definition.name));
    if (process instanceof Process) process.isBeingKilled = true;
    await this.#options.clock.after(1, context.signal);
    if (process instanceof Process && (process.isUnkillable || cannotStop(definition)))
      process.survive();
    return cannotStop(definition) ? STOP_FAILED : await super.kill(definition, context);
  }

  override watch(...call: Parameters<ApplicationAgent['watch']>): void {
    const [definition, context, changed] = call;
    this.#options.rules.watches(definition.name, context.signal);
    super.watch(...call);
    const found = this.look(definition, context);
    if (found !== OK) this.#options.clock.alarm(0, () => context.signal.aborted || changed(found));
  }

  protected override async up(definition: ResourceDefinition, context: ActionContext) {
    if (this.look(definition, context) === OK) return STILL_RUNS;
    const process = new Process(this.#options, definition, context);
    this.acts('start-application', context);
    this.#options.rules.applicationStarts(process);
    this.#options.kernel.applications.set(keyOf(definition.name), process);
    return OK;
  }

  protected override async down(
    definition: ResourceDefinition,
    context: ActionContext,
    force: boolean,
  ) {
    const { kernel, troubles, clock } = this.#options;
    const isStuck = () =>
      troubles.get(definition.name) === 'unkillable' &&
      kernel.applications.get(keyOf(definition.name))?.isAlive;
    while (isStuck()) await clock.after(LOOK_AGAIN_MS, context.signal);
    return await super.down(definition, context, force);
  }
}
