/**
 * Agent `power-fence`: it switches off each machine that may still run the group (`cluster/power-duty.ts`).
 * With `policy: best-effort`, the group also starts if every device fails. See `fencing/power/README.md`.
 */
import { z } from 'zod';
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { askAgent } from '../../../fencing/power/fence-agent.ts';
import { type PowerOutcome, powerFence } from '../../../fencing/power/power-fence.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Epoch, Millis, NodeId } from '../../../lib/ids.ts';
import { parseJson } from '../../../lib/json.ts';
import { isInstalled } from '../../../linux/process/run.ts';
import { type ActionContext, NOT_RUNNING, OK, type Outcome } from '../../agent.ts';
import { type Action, BaseAgent, keyOf } from '../../base-agent.ts';
import type { AgentTools } from '../../manifest.ts';
import { failed, noProgram } from '../../outcome.ts';

const amount = z.number().min(0);
const deviceSchema = z.object({
  node: z.string(),
  program: z.string(),
  options: z.record(z.string(), z.string()),
  level: amount,
  delayMs: amount,
  retries: amount,
  retryDelayMs: amount,
  timeoutMs: amount,
  verify: z.boolean(),
});

/** A definition holds only scalars and lists of strings. So `manifest.ts` commits each device as JSON. */
export const committedPowerSchema = z.object({
  action: z.enum(['off', 'reboot']).default('off'),
  policy: z.enum(['required', 'best-effort']).default('required'),
  devices: z.array(z.string().transform(parseJson).pipe(deviceSchema)).min(1),
});
type PowerAction = Action<typeof committedPowerSchema>;

/** The fence programs of this machine. */
export type FencePrograms = {
  readonly ask: typeof askAgent;
  readonly isInstalled: typeof isInstalled;
};

type PowerFenceOptions = Pick<AgentTools, 'clock' | 'log'> & {
  readonly programs?: FencePrograms;
};

/** How often a fence without a valid lease looks for one. */
const LOOK_EVERY_MS: Millis = 20;

export class PowerFenceAgent extends BaseAgent<typeof committedPowerSchema> {
  protected readonly schema = committedPowerSchema;
  readonly #clock: Clock;
  readonly #log: (line: string) => void;
  readonly #programs: FencePrograms;
  /** The epoch for which each resource has started. */
  readonly #done = new Map<string, Epoch>();

  constructor(options: PowerFenceOptions) {
    super();
    this.#clock = options.clock;
    this.#log = options.log;
    this.#programs = options.programs ?? { ask: askAgent, isInstalled };
  }

  async localFiles(definition: ResourceDefinition, context: ActionContext) {
    const { devices } = this.action(definition, context).parameters;
    const commands = devices.flatMap(({ program, options }) => [
      program,
      options['passwd_script'] ?? options['password_script'] ?? '',
    ]);
    return commands.flatMap((command) => /^\/\S+/.exec(command)?.[0] ?? []);
  }

  protected async onPreflight({ parameters }: PowerAction): Promise<Outcome> {
    for (const program of new Set(parameters.devices.map((device) => device.program))) {
      if (!(await this.#programs.isInstalled(program))) return noProgram(program);
    }
    return OK;
  }

  protected async onStart(action: PowerAction): Promise<Outcome> {
    if (this.#done.get(keyOf(action)) === action.epoch) return OK;
    const details = new Map<NodeId, string>();
    for (;;) {
      // The targets change meanwhile: one proves its stop, or gets another name because it was replaced.
      const targets = await this.#targets(action);
      if (targets === null) return failed('POWER_FENCE_FAILED', 'this node has no valid lease');
      const target = targets.find((node) => !details.has(node));
      if (target === undefined) break;
      const outcome = await this.#fence(target, action);
      if (outcome.status !== 0) return outcome;
      details.set(target, outcome.detail);
    }
    this.#done.set(keyOf(action), action.epoch);
    return { ...OK, detail: [...details.values()].join('; ') };
  }

  protected override onNote(action: PowerAction): unknown {
    return this.#done.get(keyOf(action));
  }

  /** The fence of this epoch is done, so an adoption gives no order. */
  protected override async onAdopt(action: PowerAction, doneIn: unknown): Promise<Outcome> {
    if (doneIn === action.epoch) this.#done.set(keyOf(action), action.epoch);
    return await this.onMonitor(action);
  }

  protected async onStop(action: PowerAction): Promise<Outcome> {
    this.#done.delete(keyOf(action));
    return OK;
  }

  protected async onMonitor(action: PowerAction): Promise<Outcome> {
    return this.#done.get(keyOf(action)) === action.epoch ? OK : NOT_RUNNING;
  }

  protected onTeardown(): readonly [] {
    return [];
  }

  /** Waits for a valid lease. Null: the action has ended first. */
  async #targets({
    powerTargets = () => [],
    signal,
  }: PowerAction): Promise<readonly NodeId[] | null> {
    let targets = powerTargets();
    while (targets === null && !signal.aborted) {
      await this.#clock.after(LOOK_EVERY_MS, signal).catch(() => {}); // The loop sees the abort.
      targets = powerTargets();
    }
    return targets;
  }

  async #fence(target: NodeId, action: PowerAction): Promise<Outcome> {
    const { parameters, signal } = action;
    const devices = parameters.devices.filter(({ node }) => node === target);
    const isStillDue = async () => (await this.#targets(action))?.includes(target) ?? true;
    const options = { clock: this.#clock, signal, ask: this.#programs.ask, isStillDue };
    // Lost members that boot with their old data would form a second cluster.
    const goal = {
      action: action.isMember?.(target) ? parameters.action : 'off',
      devices,
    } as const;
    const outcome: PowerOutcome =
      devices.length === 0
        ? { down: false, level: null, reasons: [`no device is named for ${target}`] }
        : await powerFence(goal, options);
    for (const reason of outcome.reasons) this.#log(`power of ${target}: ${reason}`);
    const isSpared = action.powerTargets?.()?.includes(target) === false;
    const detail = isSpared
      ? `${target} is no longer a target`
      : outcome.down
        ? `${target} is off, by level ${outcome.level}`
        : `${target} is not known to be off: ${outcome.reasons.at(-1) ?? ''}`;
    this.#log(detail);
    if (isSpared || outcome.down || parameters.policy === 'best-effort') return { ...OK, detail };
    return failed('POWER_FENCE_FAILED', detail);
  }
}
