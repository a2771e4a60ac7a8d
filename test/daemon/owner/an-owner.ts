/** The groups and the lease of n1, driven by hand. The test plays the log, the leader, the guardian and the agents. */

import type { Command } from '../../../src/cluster/command.ts';
import { MINIMUM_LEVEL } from '../../../src/cluster/level.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import type { Effect } from '../../../src/daemon/effects.ts';
import { LeaseHolder, type LeaseHolderEvent } from '../../../src/daemon/lease/lease-holder.ts';
import { LocalGroups } from '../../../src/daemon/owner/local-groups.ts';
import { forAllMembers } from '../../../src/daemon/raft/outage-dates.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { applyAll, assign, founded } from '../../cluster/a-cluster.ts';
import { aNode, applied, ofKind, TIMEOUTS, TURN_ENDED } from '../a-node.ts';

export const WEB = { group: 'web', epoch: 1 } as const;

export const END = { code: null, detail: '', startedMs: 0, endedMs: 0, spawnedMs: null };

type GroupsEvent = Parameters<LocalGroups['step']>[0];

/** As the driver routes them. */
const FOR_BOTH = ['deadline', 'heartbeat-due', 'turn-ended', 'restart'];
const FOR_THE_LEASE = [
  'lease',
  'frozen',
  'lease-round-reply',
  'renewed',
  'woke-late',
  'paused',
  'isolated',
];
const INNER = ['lease', 'frozen', 'lease-changed', 'predecessors', 'superseded'];

export class Owner {
  now = 1_000;
  isNewToPeers = false;
  /** Otherwise the test ends a flush itself. */
  flushesAtOnce = true;
  readonly node;
  readonly groups: LocalGroups;
  /** All effects since the last `forget`. */
  readonly effects: Effect[] = [];
  /** Submitted, and not committed yet. */
  readonly submitted: Command[] = [];
  #actions: Action[] = [];
  readonly #held = new Map<string, readonly Action[]>();
  readonly #holder: LeaseHolder;
  #requestId = 0;

  /** `comebackMs`: how long the next daemon needs after a crash. */
  constructor(state: ClusterState, comebackMs = Infinity) {
    this.node = aNode({
      comebackMs,
      config: { node: 'n1' },
      replica: { state },
      raft: { leader: 'n2' },
      volumes: { mountsAny: false },
      members: { isRemoved: false },
      detection: {
        isNewToPeers: () => this.isNewToPeers,
        isCutOffFromClients: () => false,
        view: () => ({ self: 'n1', hears: [], nodes: {} }),
      },
      reach: { of: () => null },
    });
    this.groups = new LocalGroups(this.node);
    this.#holder = new LeaseHolder(this.node);
    Object.assign(this.node, { groups: this.groups, lease: this.#holder.lease });
  }

  /** One turn with one event. */
  step(event: GroupsEvent | LeaseHolderEvent): readonly Effect[] {
    const { length } = this.effects;
    this.#deliver(event);
    for (const { context } of ofKind(
      this.flushesAtOnce ? this.effects.slice(length) : [],
      'flush',
    )) {
      const flushed = { kind: 'flushed', group: context.group, epoch: context.epoch, detail: '' };
      this.#deliver(flushed);
    }
    this.#deliver(TURN_ENDED);
    return this.effects.slice(length);
  }

  get lapses() {
    return this.#holder.lapses;
  }

  #deliver(event: { readonly kind: string }): void {
    const isForLease = FOR_THE_LEASE.includes(event.kind);
    if (isForLease || FOR_BOTH.includes(event.kind))
      this.#route(this.#holder.step(event as LeaseHolderEvent, this.now));
    if (!isForLease) this.#route(this.groups.step(event as GroupsEvent, this.now));
  }

  #route(effects: readonly Effect[]): void {
    for (const effect of effects) {
      this.effects.push(effect);
      if (INNER.includes(effect.kind)) this.#deliver(effect);
      if (effect.kind === 'submit') this.submitted.push(effect.command);
      if (effect.kind === 'send') this.#requestId = effect.message.requestId;
      if (effect.kind !== 'act' && effect.kind !== 'adopt') continue;
      const verb = effect.kind === 'act' ? effect.verb : 'start';
      const { group, epoch } = effect.context;
      this.#actions.push({ group, epoch, resource: effect.definition.name, verb });
    }
  }

  /** Lets the time pass in one leap. */
  wait(ms: number): readonly Effect[] {
    this.now += ms;
    if (ms >= TIMEOUTS.heartbeatMs)
      this.#route(this.#holder.step({ kind: 'heartbeat-due' }, this.now));
    return this.step({ kind: 'deadline' });
  }

  /** Commits the given commands. Without any, it commits what the node has submitted. */
  commit(...commands: Command[]): void {
    for (const given of commands.length > 0 ? commands : this.submitted.splice(0)) {
      const before = this.node.replica.state;
      const command = forAllMembers(given, before);
      const after = applyAll(before, command);
      this.node.replica.state = after;
      const envelope = { origin: 'n1', incarnation: 7, requestId: 1, command };
      this.step(applied({ envelope, before, after }));
    }
  }

  /** The leader answers the newest request. */
  answer(changes: Partial<Extract<LeaseHolderEvent, { kind: 'lease-round-reply' }>>) {
    const head = { from: 'n2', to: 'n1', requestId: this.#requestId, incarnation: 7 };
    const grant = { terms: TIMEOUTS, refused: [], waits: [] };
    return this.step({ kind: 'lease-round-reply', ...head, ...grant, ...changes });
  }

  /** The leader grants the newest request. Returns what the guardian is told. */
  grant(...refused: { group: string; code: string; newestEpoch: number }[]) {
    return assertDefined(ofKind(this.answer({ refused }), 'renew')[0], 'the deadlines of a grant');
  }

  /** The guardian acknowledges a grant. Returns the end of that lease. */
  acknowledge({ requestId, downByMs } = this.grant()): number {
    this.step({ kind: 'renewed', requestId, refused: [] });
    return downByMs;
  }

  /** Ends each action, also those that follow. Only the start of the resource `failing` fails. */
  finish(failing?: string): void {
    while (this.#actions.length > 0) this.finishOne(failing);
  }

  finishOne(failing?: string): void {
    const action = assertDefined(this.#actions.shift(), 'an action');
    const ok = action.resource !== failing || action.verb !== 'start';
    this.step({ kind: 'action-done', ...action, end: { ...END, ok } });
  }

  /** The open actions of this resource do not end until `release`. */
  hold(name: string): void {
    this.#held.set(
      name,
      this.#actions.filter(({ resource }) => resource === name),
    );
    this.#actions = this.#actions.filter(({ resource }) => resource !== name);
  }

  release(name: string): void {
    this.#actions.push(...assertDefined(this.#held.get(name), `a held action of ${name}`));
  }

  forget(): this {
    this.effects.length = 0;
    return this;
  }

  /** The resources for which an agent was asked to do this. */
  asked(verb: Verb): readonly string[] {
    const actions = ofKind(this.effects, 'act').filter((effect) => effect.verb === verb);
    return actions.map(({ definition }) => definition.name);
  }

  get phase() {
    return this.groups.owned(WEB.group)?.run.phase ?? 'down';
  }

  /** What the guardian keeps for the next daemon. Undefined: it was told nothing since the last `forget`. */
  get handover() {
    return ofKind(this.effects, 'handover').at(-1)?.handover;
  }
}

type Verb = Extract<Effect, { kind: 'act' }>['verb'];
type Action = {
  readonly group: string;
  readonly epoch: number;
  readonly resource: string;
  readonly verb: Verb;
};

/** It has got `web` in epoch 1, and has asked for a lease. */
export function newOwner(comebackMs?: number): Owner {
  const owner = new Owner({ ...founded, level: MINIMUM_LEVEL }, comebackMs);
  owner.step({ kind: 'caught-up' });
  owner.commit(assign('web', 0, 'n1'));
  return owner;
}

/** It serves `web` in epoch 1, with an ordinary lease. */
export function servingOwner(comebackMs?: number): Owner {
  const owner = newOwner(comebackMs);
  owner.acknowledge();
  owner.finish();
  owner.commit();
  return owner;
}

/** Grants the extension for which the owner has asked. Returns the end of its lease. */
export function extend(owner: Owner): number {
  owner.commit();
  const downByMs = owner.acknowledge();
  owner.commit();
  return downByMs;
}
