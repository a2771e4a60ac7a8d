/**
 * Makes a client wait that connects while its group starts or stops, and lets it in when the group serves.
 *
 * `clients/hold-rule.ts` says when a hold begins. It ends in one of three ways:
 * - The group serves. This kernel gets the held SYNs, and those that the earlier owner has relayed.
 * - The group is down. The SYNs go to the other nodes, because one of them is the next owner.
 * - Its time is over. If the address is still here, this kernel gets the SYNs, and probably refuses them.
 *
 * A client repeats its SYN by itself, so a failure here costs it only time.
 */
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { groupOf } from '../../../cluster/queries.ts';
import { WITHDRAWN } from '../../../lib/clock.ts';
import type { Epoch, GroupId, Millis } from '../../../lib/ids.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import { type ClientMessage, MOST_RELAYED_SYNS } from '../../../mesh/control.ts';
import type { GroupContext, News, Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { ClientTcp, Ports } from '../../world.ts';
import {
  addressesToHold,
  addressOf,
  holdMsOf,
  isRetry,
  isStarted,
  leadMsOf,
  portsInRestart,
  servesOthers,
} from '../hold-rule.ts';
import { ownedIn, possibleHeirs, Warnings } from './client-errands.ts';

type HoldPorts = Pick<Ports, 'clock' | 'node' | 'agents' | 'mesh' | 'logger'>;
type Syns = readonly Uint8Array[];
type Ending = 'serving' | 'down' | 'time-over';

/** Null: it holds the clients of every port. Otherwise it spares the listeners, except at these ports. */
type Sparing = { readonly exceptPorts: readonly number[] } | null;

type Hold = {
  readonly context: GroupContext;
  readonly definition: ResourceDefinition;
  readonly address: string;
  /** When it was begun or last renewed. */
  askedMs: Millis;
  readonly untilMs: Millis;
  sparing: Sparing;
  /** Resolves when the kernel holds, or has refused. */
  begun: Promise<void>;
  /** The first ending counts. */
  readonly ending: PromiseWithResolvers<Ending>;
};

/** An action waits at most this long for its hold. */
export const BEGIN_WITHIN_MS: Millis = 100;
/** The client of an older SYN has repeated it, or has given up. */
const RELAYED_KEPT_MS: Millis = 10_000;

export class ClientHolds {
  readonly #ports: HoldPorts;
  readonly #tcp: ClientTcp;
  readonly #warnings: Warnings;
  readonly #stopped = new AbortController();
  /** By epoch and resource. An ended hold stays until its start or stop is over, so that it does not begin again. */
  readonly #holds = new Map<Epoch, Map<string, Hold>>();
  /** The epochs that run here and have served. */
  readonly #served = new Set<Epoch>();
  /** By group that is not served: when this node saw the first try to start it. */
  readonly #firstTryMs = new Map<GroupId, Millis>();
  /** By address: the hold that the kernel has. A newer one takes the place of an older one, and its SYNs. */
  readonly #inKernel = new Map<string, Hold>();
  /** By address: what earlier owners have held. */
  readonly #relayed = new Map<string, { readonly syns: Syns; readonly cancel: () => void }>();

  constructor(ports: HoldPorts, tcp: ClientTcp) {
    this.#ports = ports;
    this.#tcp = tcp;
    this.#warnings = new Warnings(ports);
  }

  /** The kernel ends the holds by itself. */
  stop(): void {
    this.#stopped.abort(WITHDRAWN);
    for (const { ending } of this.#inKernel.values()) ending.resolve('down');
    for (const { cancel } of this.#relayed.values()) cancel();
  }

  /** Resolves when the action may begin, and never rejects. Null: it may begin at once. */
  beforeAction(action: OfKind<Output, 'act'>): Promise<unknown> | null {
    const { clock, node } = this.#ports;
    const { context } = action;
    const run = ownedIn(node, context)?.resources;
    if (run === undefined) return null;
    const hasServed = this.#served.has(context.epoch);
    const addresses = addressesToHold(action, run, hasServed);
    if (addresses.length === 0) return null;
    const holds = this.#holds.getOrInsertComputed(context.epoch, () => new Map<string, Hold>());
    const spares = hasServed && servesOthers(action, run);
    const sparing = spares ? { exceptPorts: portsInRestart(action, run) } : null;
    const needed = addresses.flatMap((address) => {
      const known = holds.get(address.name);
      const hold = known ?? this.#begin(context, address, sparing);
      if (hold === null) return [];
      // Each step of a restart may have opened or closed a port.
      if (known?.sparing) this.#renew(known, sparing);
      holds.set(address.name, hold);
      return [hold];
    });
    if (needed.length === 0) return null;
    const work = () => Promise.all(needed.map(({ begun }) => begun));
    const begun = withDeadline<unknown>({
      clock,
      timeoutMs: BEGIN_WITHIN_MS,
      work,
      late: () => {},
    });
    // A crash has left no login to wait for.
    if (run.phase === 'starting' && run.hasFailed(action.definition.name)) return begun;
    const leadMs =
      Math.max(...needed.map(({ askedMs }) => askedMs)) + leadMsOf(action) - clock.now();
    return leadMs > 0 ? begun.then(() => clock.after(leadMs)) : begun;
  }

  groupChanged({ epoch, state }: OfKind<News, 'local'>): void {
    if (state !== 'serving' && state !== 'down') return;
    if (state === 'serving') this.#served.add(epoch);
    else this.#served.delete(epoch);
    for (const { ending } of this.#holds.get(epoch)?.values() ?? []) ending.resolve(state);
    this.#holds.delete(epoch);
  }

  applied({ envelope: { command }, outcome, after }: OfKind<News, 'applied'>): void {
    if (!outcome.ok) return;
    if (command.kind === 'serving') this.#firstTryMs.delete(command.group);
    const group = command.kind === 'assign' ? groupOf(after, command.group) : null;
    if (group !== null && !isRetry(group))
      this.#firstTryMs.set(group.definition.group, this.#ports.clock.now());
  }

  receive({ group, address, syns }: OfKind<ClientMessage, 'held-syns'>): void {
    const { clock, node } = this.#ports;
    if (node.groups.owned(group)?.run.phase === 'serving') {
      void this.#attempt(this.#tcp.replay(address, syns));
      return;
    }
    const all = [...this.#takeRelayed(address), ...syns].slice(-MOST_RELAYED_SYNS);
    const cancel = clock.alarm(RELAYED_KEPT_MS, () => this.#relayed.delete(address));
    this.#relayed.set(address, { syns: all, cancel });
  }

  /** Null: earlier tries to start the group have used up the time. */
  #begin(context: GroupContext, definition: ResourceDefinition, sparing: Sparing): Hold | null {
    const askedMs = this.#ports.clock.now();
    const group = groupOf(this.#ports.node.replica.state, context.group);
    const continues = group !== null && isRetry(group) && !this.#served.has(context.epoch);
    const fromMs = continues ? (this.#firstTryMs.get(context.group) ?? -Infinity) : askedMs;
    const untilMs = fromMs + holdMsOf(definition);
    if (untilMs <= askedMs) return null;
    const order = { context, definition, untilMs, sparing };
    const hold: Hold = {
      ...order,
      address: addressOf(definition),
      askedMs,
      begun: this.#attempt(this.#holdInKernel(order)),
      ending: Promise.withResolvers(),
    };
    this.#inKernel.set(hold.address, hold);
    void this.#attempt(this.#follow(hold));
    return hold;
  }

  #renew(hold: Hold, sparing: Sparing): void {
    if (this.#ports.clock.now() >= hold.untilMs) return;
    hold.sparing = sparing;
    hold.askedMs = this.#ports.clock.now();
    hold.begun = this.#attempt(hold.begun.then(() => this.#holdInKernel(hold)));
  }

  async #holdInKernel(
    hold: Pick<Hold, 'context' | 'definition' | 'untilMs' | 'sparing'>,
  ): Promise<void> {
    const { agents, clock } = this.#ports;
    const { context, definition, untilMs, sparing } = hold;
    const place = await agents.get(definition.type)?.clientPlace?.(definition, context);
    if (place === undefined) return;
    await this.#tcp.hold(addressOf(definition), {
      devices: place === null ? 'all' : [place.device, place.virtualDevice ?? []].flat(),
      // To the kernel, 0 means no timeout.
      forMs: Math.max(1, untilMs - clock.now()),
      sparesListeners: sparing !== null,
      ...sparing,
    });
  }

  /** Leads a hold to its end. */
  async #follow(hold: Hold): Promise<void> {
    const { clock, node, logger } = this.#ports;
    const { context, definition, address } = hold;
    const facts = { group: context.group, epoch: context.epoch, address };
    const cancel = clock.alarm(hold.untilMs - clock.now(), () => hold.ending.resolve('time-over'));
    const ending = await hold.ending.promise.finally(cancel);
    if (ending === 'time-over') logger.info('`hold-clients` is over', facts);
    await hold.begun;
    if (this.#inKernel.get(address) !== hold || this.#stopped.signal.aborted) return;
    this.#inKernel.delete(address);
    const held = await this.#tcp.release(address);
    const run = ownedIn(node, context)?.resources;
    if (run === undefined || !isStarted(run, definition)) return this.#relay(hold, held);
    const syns = [...this.#takeRelayed(address), ...held];
    if (syns.length === 0) return;
    await this.#tcp.replay(address, syns);
    logger.info('the held client connections were released', { ...facts, clients: syns.length });
  }

  #relay(hold: Hold, held: Syns): void {
    const { node, mesh } = this.#ports;
    const syns = held.slice(0, MOST_RELAYED_SYNS);
    if (syns.length === 0 || this.#stopped.signal.aborted) return;
    const from = node.config.node;
    const header = {
      kind: 'held-syns',
      from,
      incarnation: node.incarnation,
      requestId: 0,
    } as const;
    for (const { node: to } of possibleHeirs(node)) {
      const message = { ...header, to, group: hold.context.group, address: hold.address, syns };
      if (to === from) this.receive(message);
      else mesh.sendControl(message);
    }
  }

  #takeRelayed(address: string): Syns {
    const { syns = [], cancel } = this.#relayed.get(address) ?? {};
    cancel?.();
    this.#relayed.delete(address);
    return syns;
  }

  #attempt(work: Promise<void>): Promise<void> {
    return work.catch((error: unknown) => {
      if (this.#stopped.signal.aborted) return;
      this.#warnings.warn('clients that connect during a takeover may be refused or late', error);
    });
  }
}
