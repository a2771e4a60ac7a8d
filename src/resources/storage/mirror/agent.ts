/**
 * Agent `mirror`: a group's use of a mirror. The daemon runs the mirror beside the group (`daemon/mirror/io/`), because
 * a copy must go on while the group is down. So a start only waits for the mirror, and a stop for its users and a mark.
 *
 * A start also proves that nothing of an earlier epoch still has the device open. Reference: src/mirror/README.md.
 */
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { type MirrorName, mirrorKey } from '../../../cluster/mirror.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Epoch, Millis } from '../../../lib/ids.ts';
import type { ProblemCode } from '../../../lib/problems.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import { type ActionContext, OK, type Outcome, type ResourceAgent } from '../../agent.ts';
import { failed } from '../../outcome.ts';
import { allowPause } from '../pause-allowance.ts';

type Problem = { readonly code: ProblemCode; readonly detail: string };

/** What this node knows of one mirror. Each null means that nothing is wrong. */
export type LocalMirror = {
  /** Makes this node the one that writes. Resolves when the device exists, or when it is clear that it will not. */
  take(signal: AbortSignal): Promise<Problem | null>;
  /** Why the device no longer serves. */
  loss(): Problem | null;
  isOpen(): boolean;
  /** Names the device, and what has it open. */
  describeUsers(): Promise<string>;
  /** Commits that both legs have all writes so far, if they do. It resolves within that time in any case. */
  mark(withinMs: Millis): Promise<void>;
  /** A user of the device may be waiting for a write that only a commit can release. */
  mayAwaitLog(): boolean;
  /** Why this node could not take the mirror. It reads the disk. */
  checkLeg(): Promise<Problem | null>;
  /** Whether the disk of this node answers. */
  probe(): Promise<Problem | null>;
};

/** udev opens a device for a moment after each change. */
const AGAIN_MS: Millis = 10;
/** The share of a timeout after which the agent answers by itself. */
const PATIENCE = 0.8;
const WATCH_EVERY_MS: Millis = 100;

export function mirrorAgent(
  mirrors: { of(name: MirrorName): LocalMirror },
  clock: Clock,
): ResourceAgent {
  const agent = new MirrorAgent(mirrors, clock);
  const nothing = async (): Promise<Outcome> => OK;
  return {
    preflight: (definition, context) => agent.preflight(definition, context),
    prepare: nothing,
    start: (definition, context) => agent.start(definition, context),
    adopt: async (definition, context) => agent.adopt(definition, context),
    stop: (definition, context) => agent.stop(definition, context),
    kill: async (definition, context) => agent.forget(definition, context),
    suspend: nothing,
    resume: nothing,
    monitor: (definition, context) => agent.monitor(definition, context),
    watch: (definition, context, changed) => void agent.watch(definition, context, changed),
    // Without a daemon the kernel goes on mirroring, or holds the writes.
    teardown: () => [],
  };
}

class MirrorAgent {
  readonly #mirrors: { of(name: MirrorName): LocalMirror };
  readonly #clock: Clock;
  /** By `mirrorKey`: the epoch that uses it. */
  readonly #taken = new Map<string, Epoch>();

  constructor(mirrors: { of(name: MirrorName): LocalMirror }, clock: Clock) {
    this.#mirrors = mirrors;
    this.#clock = clock;
  }

  async preflight(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const name = nameOf(definition, context);
    if (this.#taken.has(mirrorKey(name))) return OK;
    const mirror = this.#mirrors.of(name);
    const isFree = await this.#isClosedWithin(mirror, definition.monitorTimeoutMs / 4, context);
    if (!isFree && !mirror.mayAwaitLog()) return await inUse(mirror);
    // A process also waits if the own disk hangs, and no commit would end that.
    const fault = await mirror.checkLeg();
    if (isFree || fault !== null) return outcomeOf(fault);
    return failed('DISK_AWAITS_MAJORITY', mirrorKey(name));
  }

  async start(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const name = nameOf(definition, context);
    // A second start only checks the mirror, since it may be mounted by now.
    if (this.#taken.get(mirrorKey(name)) === context.epoch)
      return await this.monitor(definition, context);
    allowPause({ ...definition, ...context });
    const mirror = this.#mirrors.of(name);
    const problem = await mirror.take(context.signal);
    if (problem !== null) return outcomeOf(problem);
    if (!(await this.#isClosedWithin(mirror, definition.startTimeoutMs, context)))
      return await inUse(mirror);
    return this.adopt(definition, context);
  }

  adopt(definition: ResourceDefinition, context: ActionContext): Outcome {
    const name = nameOf(definition, context);
    const loss = this.#mirrors.of(name).loss();
    if (loss === null) this.#taken.set(mirrorKey(name), context.epoch);
    return outcomeOf(loss);
  }

  async stop(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const mirror = this.#mirrors.of(nameOf(definition, context));
    const withinMs = definition.stopTimeoutMs * PATIENCE;
    const untilMs = this.#clock.now() + withinMs;
    if (!(await this.#isClosedWithin(mirror, withinMs, context))) return await inUse(mirror);
    // Otherwise the copy after the next start would repeat up to a minute of writes.
    await mirror.mark(untilMs - this.#clock.now());
    return this.forget(definition, context);
  }

  forget(definition: ResourceDefinition, context: ActionContext): Outcome {
    this.#taken.delete(mirrorKey(nameOf(definition, context)));
    return OK;
  }

  async monitor(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const mirror = this.#mirrors.of(nameOf(definition, context));
    const loss = mirror.loss();
    if (loss !== null) return outcomeOf(loss);
    return await withDeadline({
      clock: this.#clock,
      timeoutMs: definition.monitorTimeoutMs * PATIENCE,
      work: async () => outcomeOf(await mirror.probe()),
      late: () => failed('DISK_SLOW', 'the disk of this node has not answered'),
    });
  }

  /** Reports a loss once, and then ends. */
  async watch(
    definition: ResourceDefinition,
    context: ActionContext,
    changed: (outcome: Outcome) => void,
  ): Promise<void> {
    const mirror = this.#mirrors.of(nameOf(definition, context));
    while (!context.signal.aborted) {
      const loss = mirror.loss();
      if (loss !== null) return changed(outcomeOf(loss));
      await this.#clock.after(WATCH_EVERY_MS, context.signal).catch(() => {}); // The loop sees the abort.
    }
  }

  async #isClosedWithin(mirror: LocalMirror, withinMs: Millis, { signal }: ActionContext) {
    const untilMs = this.#clock.now() + withinMs;
    while (mirror.isOpen()) {
      if (this.#clock.now() >= untilMs) return false;
      await this.#clock.after(AGAIN_MS, signal);
    }
    return true;
  }
}

function nameOf({ name }: ResourceDefinition, { group }: ActionContext): MirrorName {
  return { group, resource: name };
}

function outcomeOf(problem: Problem | null): Outcome {
  return problem === null ? OK : failed(problem.code, problem.detail);
}

async function inUse(mirror: LocalMirror): Promise<Outcome> {
  return failed('DISK_IN_USE', await mirror.describeUsers());
}
