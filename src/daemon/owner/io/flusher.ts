/**
 * Lets a group write its cached data to the disk while it still serves, so that its stop has little left to write.
 *
 * The applications go first, because they write into the file systems. Clients keep writing meanwhile. So a slow round
 * is followed by another one, which is quicker because it only covers the time of the last one.
 *
 * A flush runs beside the executor and its monitors. Nothing depends on its success, and `owner/planned-stop.ts`
 * ends it when it takes too long.
 */
import type { ResourceClass, ResourceDefinition } from '../../../cluster/definition.ts';
import { WITHDRAWN } from '../../../lib/clock.ts';
import { messageOf } from '../../../lib/error.ts';
import type { GroupId, Millis } from '../../../lib/ids.ts';
import { type ActionContext, OK, type Outcome } from '../../../resources/agent.ts';
import { classOf } from '../../../resources/manifests.ts';
import type { Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { Ports } from '../../world.ts';
import { failed } from './call-agent.ts';

type FlusherPorts = Pick<Ports, 'clock' | 'agents' | 'post'>;

const ORDER: readonly ResourceClass[] = ['application', 'mount'];
const MOST_ROUNDS = 3;
/** After a round this quick, another one would save the stop nothing. */
const QUICK_ROUND_MS: Millis = 200;

export class Flusher {
  readonly #ports: FlusherPorts;
  readonly #running = new Map<GroupId, AbortController>();
  readonly #stopped = new AbortController();

  constructor(ports: FlusherPorts) {
    this.#ports = ports;
  }

  /** Ends with a `flushed` event, unless it is cancelled. */
  async flush({ context, resources }: OfKind<Output, 'flush'>): Promise<void> {
    const { clock, post } = this.#ports;
    const { group, epoch } = context;
    const abort = new AbortController();
    this.#running.set(group, abort);
    const failures = new Map<ResourceDefinition, string>();
    for (let round = 0; round < MOST_ROUNDS; round += 1) {
      const beganMs = clock.now();
      for (const kind of ORDER) {
        const due = resources.filter(
          (resource) => classOf(resource) === kind && !failures.has(resource),
        );
        await Promise.all(
          due.map(async (resource) => {
            const { status, detail } = await this.#flushOne(resource, {
              ...context,
              signal: abort.signal,
            });
            if (status !== 0) failures.set(resource, `${resource.name}: ${detail}`);
          }),
        );
        if (abort.signal.aborted) return;
      }
      if (clock.now() - beganMs <= QUICK_ROUND_MS) break;
    }
    this.#running.delete(group);
    post({ kind: 'flushed', group, epoch, detail: [...failures.values()].join('; ') });
  }

  /** Syncs each mount once, and says whether a write was lost. It has no timeout: the monitors report a stall. */
  async checkWrites({ context, resource }: OfKind<Output, 'check-writes'>): Promise<void> {
    const { signal } = this.#stopped;
    const mounts = context.resources.filter((candidate) => classOf(candidate) === 'mount');
    const outcomes = await Promise.all(
      mounts.map((mount) => this.#flushOne(mount, { ...context, signal })),
    );
    if (signal.aborted) return;
    const { code, detail } = outcomes.find(({ status }) => status !== 0) ?? OK;
    const { group, epoch } = context;
    this.#ports.post({ kind: 'writes-checked', group, epoch, resource, code, detail });
  }

  cancel(group: GroupId): void {
    this.#running.get(group)?.abort(WITHDRAWN);
    this.#running.delete(group);
  }

  stop(): void {
    this.#stopped.abort(WITHDRAWN);
    for (const group of this.#running.keys()) this.cancel(group);
  }

  /** An agent without such a step succeeds. */
  async #flushOne(resource: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const agent = this.#ports.agents.get(resource.type);
    const flush = async () => (await agent?.flush?.(resource, context)) ?? OK;
    return await flush().catch((error: unknown) => failed('INTERNAL', messageOf(error)));
  }
}
