/**
 * Runs the actions of resources, one at a time for each resource, and reports each end as `action-done`.
 * It starts nothing for an outdated epoch. It never refuses a stop.
 *
 * A `kill` interrupts any action, and a `suspend` interrupts a `resume`. Both then wait, for a bounded time,
 * until the interrupted action has ended. An agent may ignore the interruption. Its resource then cannot
 * start here until the action ends, and the executor kills the resource once more.
 */
import type { ActionEnd, ActionVerb } from '../../failover/group-run/run-types.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { GroupId, Millis } from '../../lib/ids.ts';
import type { Outcome, ResourceAgent } from '../../resources/agent.ts';
import { withDeadline } from '../../system/deadline.ts';
import type { Output } from '../effects.ts';
import type { OfKind } from '../events.ts';
import type { Ports } from '../world.ts';
import { callAgent, failed } from './call-agent.ts';

export type Action = OfKind<Output, 'act'>;

type ExecutorPorts = Pick<Ports, 'clock' | 'agents' | 'node' | 'post'>;

type Attempt = Action & {
  /** `group/resource` */
  readonly key: string;
  readonly abort: AbortController;
  readonly ended: PromiseWithResolvers<void>;
  /** The executor has stopped waiting for the agent. */
  isAbandoned: boolean;
};

export class Executor {
  readonly #ports: ExecutorPorts;
  /** The newest attempt of each resource. */
  readonly #attempts = new Map<string, Attempt>();
  /** Resources whose agent is still making something, abandoned or not. */
  readonly #making = new Set<string>();

  constructor(ports: ExecutorPorts) {
    this.#ports = ports;
  }

  perform(action: Action): void {
    const { verb, definition } = action;
    const { group, epoch } = action.context;
    const key = `${group}/${definition.name}`;
    const before = this.#attempts.get(key);
    const interrupts = verb === 'kill' || (verb === 'suspend' && before?.verb === 'resume');
    if (interrupts) before?.abort.abort(new HoldfastError('ACTION_INTERRUPTED'));
    const ended = Promise.withResolvers<void>();
    const attempt = { ...action, key, abort: new AbortController(), ended, isAbandoned: false };
    this.#attempts.set(key, attempt);
    void this.#run(attempt, before).then((end) => {
      if (this.#attempts.get(key) === attempt) this.#attempts.delete(key);
      this.#ports.post({ kind: 'action-done', group, epoch, resource: definition.name, verb, end });
      ended.resolve();
    });
  }

  /** An action of this group is still making something, so a new start would fail. */
  busy(group: GroupId): boolean {
    return [...this.#making].some((key) => key.startsWith(`${group}/`));
  }

  async #run(attempt: Attempt, before: Attempt | undefined): Promise<ActionEnd> {
    const { clock } = this.#ports;
    const askedMs = clock.now();
    if (before !== undefined) {
      await withDeadline<void>({
        clock,
        timeoutMs: attempt.timeoutMs / 2,
        work: () => before.ended.promise,
        late: () => {
          before.isAbandoned = true;
        },
      });
    }
    const startedMs = clock.now();
    const leftMs = attempt.timeoutMs - (startedMs - askedMs);
    const outcome = this.#refusal(attempt) ?? (await this.#call(attempt, leftMs));
    attempt.isAbandoned = true;
    const { status, code, detail, spawnedMs = null, byForce = false } = outcome;
    const ok = status === 0 || (isStop(attempt.verb) && status === 7);
    return { ok, code, detail, startedMs, endedMs: clock.now(), spawnedMs, byForce };
  }

  #refusal({ verb, key, abort, definition, context: { group, epoch } }: Attempt): Outcome | null {
    const newest = this.#ports.node.replica.state.groups[group]?.epoch ?? 0;
    if (makes(verb) && epoch < newest) {
      return failed('STALE_EPOCH', `${verb} for epoch ${epoch}, but ${newest} is committed`);
    }
    if (!isStop(verb) && abort.signal.aborted) {
      return failed('ACTION_INTERRUPTED', `${verb} had not begun`);
    }
    if (makes(verb) && this.#making.has(key)) {
      return failed('RESOURCE_HELD', `an earlier action on ${definition.name} has not ended`);
    }
    return null;
  }

  #call(attempt: Attempt, timeoutMs: Millis): Promise<Outcome> {
    const { definition, abort, verb } = attempt;
    return callAgent(this.#ports, {
      type: definition.type,
      timeoutMs,
      outer: abort.signal,
      work: (agent, signal) => this.#work(agent, attempt, signal),
      late: failed('ACTION_TIMED_OUT', `${verb} took longer than ${Math.round(timeoutMs)} ms`),
    });
  }

  /** Lasts until the agent really ends, also after a timeout. */
  async #work(agent: ResourceAgent, attempt: Attempt, signal: AbortSignal): Promise<Outcome> {
    const { definition, context, verb, key } = attempt;
    if (!makes(verb)) return await agent[verb](definition, { ...context, signal });
    this.#making.add(key);
    try {
      return await agent[verb](definition, { ...context, signal });
    } finally {
      if (attempt.isAbandoned) await this.#killAgain(agent, attempt);
      this.#making.delete(key);
    }
  }

  /** If this kill fails, the next fitness check reports what is left. */
  async #killAgain(agent: ResourceAgent, { definition, context }: Attempt): Promise<void> {
    const limit = new AbortController();
    const cancel = this.#ports.clock.alarm(definition.stopTimeoutMs, () => limit.abort());
    await agent.kill(definition, { ...context, signal: limit.signal }).then(cancel, cancel);
  }
}

/** After these verbs, something exists that did not exist before. */
function makes(verb: ActionVerb): boolean {
  return verb === 'start' || verb === 'prepare' || verb === 'resume';
}

function isStop(verb: ActionVerb): boolean {
  return verb === 'stop' || verb === 'kill';
}
