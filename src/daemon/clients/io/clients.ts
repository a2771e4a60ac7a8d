/**
 * The runtime's entrance to the TCP clients of floating addresses. It holds their new connections while a group moves
 * (`client-holds.ts`), and resets their old ones afterwards (`connection-resets.ts`). The driver has no output for
 * either, so both follow its news and the actions of the agents.
 */
import type { ClientMessage } from '../../../mesh/control.ts';
import type { News, Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { ClientTcp, Ports } from '../../world.ts';
import { ClientHolds } from './client-holds.ts';
import { ConnectionResets } from './connection-resets.ts';

export class Clients {
  readonly #resets: ConnectionResets;
  readonly #holds: ClientHolds;

  constructor(ports: Ports, tcp: ClientTcp) {
    this.#resets = new ConnectionResets(ports, tcp);
    this.#holds = new ClientHolds(ports, tcp);
  }

  start(): void {
    this.#resets.start();
  }

  stop(): void {
    this.#resets.stop();
    this.#holds.stop();
  }

  observe(news: OfKind<News, 'applied' | 'local'>): void {
    if (news.kind === 'applied') this.#holds.applied(news);
    else this.#holds.groupChanged(news);
  }

  receive(message: ClientMessage): void {
    if (message.kind === 'held-syns') this.#holds.receive(message);
    else this.#resets.receive(message);
  }

  /** Null: the action need not wait. */
  beforeAction(action: OfKind<Output, 'act'>): Promise<unknown> | null {
    return this.#holds.beforeAction(action);
  }

  afterSuccess(action: OfKind<Output, 'act'>): void {
    this.#resets.afterAction(action);
  }
}
