/** Lets a running resource read its settings again. A failed reload changes nothing, and any action interrupts it. */
import { WITHDRAWN } from '../../../lib/clock.ts';
import type { Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { Ports } from '../../world.ts';
import { callAgent, failed } from './call-agent.ts';

type ReloaderPorts = Pick<Ports, 'clock' | 'agents' | 'post'>;
type Subject = Pick<OfKind<Output, 'reload'>, 'definition' | 'context'>;

export class Reloader {
  readonly #ports: ReloaderPorts;
  readonly #running = new Map<string, AbortController>();

  constructor(ports: ReloaderPorts) {
    this.#ports = ports;
  }

  /** Always ends with a `reloaded` event. It has the time of a start. */
  async reload(output: OfKind<Output, 'reload'>): Promise<void> {
    const { definition, context, orderId } = output;
    this.interrupt(output);
    const abort = new AbortController();
    this.#running.set(keyOf(output), abort);
    const { status, code, detail } = await callAgent(this.#ports, {
      type: definition.type,
      timeoutMs: definition.startTimeoutMs,
      outer: abort.signal,
      work: async (agent, signal) =>
        (await agent.reload?.(definition, { ...context, signal })) ??
        failed('RELOAD_UNSUPPORTED', `the type ${definition.type} has no reload`),
      late: failed('RELOAD_FAILED', 'it took longer than the start-timeout'),
    });
    if (this.#running.get(keyOf(output)) === abort) this.#running.delete(keyOf(output));
    const { group, epoch } = context;
    const failure = abort.signal.aborted ? 'ACTION_INTERRUPTED' : (code ?? 'RELOAD_FAILED');
    const end = { orderId, code: status === 0 ? null : failure, detail };
    this.#ports.post({ kind: 'reloaded', group, epoch, resource: definition.name, ...end });
  }

  interrupt(subject: Subject): void {
    this.#running.get(keyOf(subject))?.abort(WITHDRAWN);
  }

  stop(): void {
    for (const abort of this.#running.values()) abort.abort(WITHDRAWN);
  }
}

function keyOf({ context, definition }: Subject): string {
  return `${context.group}/${definition.name}`;
}
