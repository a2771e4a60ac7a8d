/**
 * One run of a daemon, as far as it plans: the product's `Leader` and `LeaseGranter`. This file gives them their
 * context, and connects them as `src/daemon/driver.ts` does. It decides nothing.
 */
import type { NodeContext } from '../../../../src/daemon/context.ts';
import type { Effect } from '../../../../src/daemon/effects.ts';
import type { NodeEvent, OfKind } from '../../../../src/daemon/events.ts';
import { LeaseGranter } from '../../../../src/daemon/lease/lease-granter.ts';
import { Leader } from '../../../../src/daemon/planner/leader.ts';
import { type View, withSelf } from '../../../../src/detector/view.ts';
import type { GroupId, Millis } from '../../../../src/lib/ids.ts';
import { INTERCONNECTS, type Machine, TIMEOUTS } from './machine.ts';
import { sabotagedLedger, sabotagedView } from './sabotage.ts';
import type { World } from './world.ts';

export const CLUSTER_ID = 'lab';

/** What the leader asks of the log and of Raft. The scenario decides what comes of it. */
export type Request = OfKind<Effect, 'submit' | 'raft'>;

type Happening = Effect | OfKind<NodeEvent, 'deadline' | 'turn-ended' | 'lease-round'>;

export class Daemon {
  readonly leader: Leader;
  readonly #granter: LeaseGranter;
  readonly #machine: Machine;
  readonly #world: World;

  constructor(machine: Machine, world: World) {
    this.#machine = machine;
    this.#world = world;
    const context = this.#context();
    this.#granter = new LeaseGranter(context);
    const ledger = sabotagedLedger(world.sabotage, this.#granter.ledger);
    this.leader = new Leader({ ...context, ledger });
  }

  /** All nodes, this one included. */
  view(now: Millis, only?: readonly GroupId[]): View {
    const view = withSelf(this.#machine.view(now, only), this.#machine.heartbeat(now));
    return sabotagedView(this.#world.sabotage, view, this.#world.state);
  }

  /** Makes the leader look at every group at the end of this turn. */
  wake(): void {
    this.leader.step({ kind: 'wake' }, this.#world.now);
  }

  /** Gives an event or an effect to the parts that need it, and then their effects. Requests go to the caller. */
  tell(event: Happening, now: Millis = this.#world.now): readonly Request[] {
    return this.#step(event, now).flatMap((effect) =>
      effect.kind === 'submit' || effect.kind === 'raft' ? effect : this.tell(effect, now),
    );
  }

  #step(event: Happening, now: Millis): readonly Effect[] {
    const { leader } = this;
    switch (event.kind) {
      case 'leadership':
        return [...this.#granter.step(event, now), ...leader.step(event, now)];
      case 'deadline':
      case 'turn-ended':
      case 'submit':
      case 'applied':
        return leader.step(event, now);
      case 'settled': {
        const { asker, outcome } = event;
        if (asker.kind !== 'planner') return [];
        return leader.step({ ...asker, kind: 'settled', outcome }, now);
      }
      case 'node-changed':
      case 'unheard':
        return leader.step({ kind: 'wake' }, now);
      case 'said':
        return leader.step({ kind: 'wake', groups: event.groups }, now);
      case 'report-changed':
        return leader.step({ kind: 'wake', groups: [event.group] }, now);
      case 'lease-round':
      case 'close-leases':
      case 'reopen-leases':
        return this.#granter.step(event, now);
      case 'quorum-round': {
        // The scenario says who leads, so the voters confirm it at once.
        const index = this.#world.replica.appliedIndex;
        return this.#granter.step({ ...event, kind: 'read-index', index }, now);
      }
      default:
        return [];
    }
  }

  /** There is no witness and no pulse. The file names no timeouts, because the scenarios have their own. */
  #context(): NodeContext {
    const world = this.#world;
    const machine = this.#machine;
    return partOf<NodeContext>({
      config: partOf<NodeContext['config']>({
        clusterId: CLUSTER_ID,
        node: machine.node,
        interconnects: INTERCONNECTS,
        members: world.bootstrapMembers,
        groups: world.bootstrapGroups,
        timeouts: TIMEOUTS,
      }),
      incarnation: machine.incarnation,
      replica: world.replica,
      raft: partOf<NodeContext['raft']>({
        status: () => world.raft.status(world.now),
        membership: () => world.raft.status(world.now),
        entriesAfter: () => [],
      }),
      witness: partOf<NodeContext['witness']>({
        address: null,
        healthyVoter: null,
        isSilent: () => true,
      }),
      detection: partOf<NodeContext['detection']>({
        view: (now, only) => this.view(now, only),
        isAlive: (node) => machine.hearsAlive(node),
      }),
      pulse: partOf<NodeContext['pulse']>({ answers: () => false }),
    });
  }
}

/** The parts read only these members of their context. */
export function partOf<Whole>(members: Partial<Whole>): Whole {
  return members as Whole;
}
