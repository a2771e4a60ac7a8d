/** What `connection-resets.ts` and `client-holds.ts` share. Their work only helps clients, so no failure spreads. */
import type { Clock } from '../../../lib/clock.ts';
import { messageOf } from '../../../lib/error.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../../../lib/ids.ts';
import type { Logger } from '../../../linux/logger/logger.ts';
import type { NodeContext } from '../../context.ts';

const REPEAT_AFTER_MS: Millis = 600_000;

/** Logs each kind of trouble at most once in ten minutes. */
export class Warnings {
  readonly #ports: { readonly clock: Clock; readonly logger: Logger };
  readonly #loggedMs = new Map<string, Millis>();

  constructor(ports: { readonly clock: Clock; readonly logger: Logger }) {
    this.#ports = ports;
  }

  /** `text` must be one of a few fixed sentences. */
  warn(text: string, cause: unknown): void {
    const now = this.#ports.clock.now();
    if (now < (this.#loggedMs.get(text) ?? -Infinity) + REPEAT_AFTER_MS) return;
    this.#loggedMs.set(text, now);
    this.#ports.logger.warn(text, { detail: messageOf(cause) });
  }
}

/** The daemons that may take a group of this node over. That includes this one. */
export function possibleHeirs(
  node: NodeContext,
): readonly { readonly node: NodeId; readonly incarnation: number }[] {
  const self = { node: node.config.node, incarnation: node.incarnation };
  const peers = node.members.peers.flatMap((peer) => {
    const incarnation = node.detection.incarnationOf(peer);
    return incarnation !== null && node.detection.isAlive(peer) ? { node: peer, incarnation } : [];
  });
  return [self, ...peers];
}

/** Undefined: that epoch has ended on this node. */
export function ownedIn(
  node: NodeContext,
  { group, epoch }: { readonly group: GroupId; readonly epoch: Epoch },
) {
  const owned = node.groups.owned(group);
  return owned?.run.epoch === epoch ? owned : undefined;
}
