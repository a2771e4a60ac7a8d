/** The groups of the node n1, driven by hand. The test plays the log, the leader, the guardian and the agents. */
import type { Command } from '../../../src/cluster/command.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Effect } from '../../../src/node/effects.ts';
import { LocalGroups } from '../../../src/node/owner/local-groups.ts';
import { applyAll, assign, founded } from '../../cluster/a-cluster.ts';
import { aNode, applied, ofKind, TIMES, TURN_ENDED } from '../a-node.ts';

export const WEB = { group: 'web', epoch: 1 } as const;

const END = { code: null, detail: '', startedMs: 0, endedMs: 0, spawnedMs: null };

export class Owner {
  now = 1_000;
  isNewToPeers = false;
  readonly node;
  readonly groups: LocalGroups;
  /** All effects since the last `forget`. */
  readonly effects: Effect[] = [];
  /** Submitted, and not committed yet. */
  readonly submitted: Command[] = [];
  readonly #actions: { readonly resource: string; readonly verb: Verb }[] = [];
  #requestId = 0;

  /** `comebackMs`: how long the next daemon needs after a crash. */
  constructor(state: ClusterState, comebackMs = Infinity) {
    this.node = aNode({
      comebackMs,
      config: { node: 'n1' },
      replica: { state },
      members: { isRemoved: false },
      detection: { isNewToPeers: () => this.isNewToPeers },
    });
    this.groups = new LocalGroups(this.node);
    Object.assign(this.node, { groups: this.groups });
    this.step(TURN_ENDED);
  }

  step(event: Parameters<LocalGroups['step']>[0]): readonly Effect[] {
    const effects = this.groups.step(event, this.now);
    this.effects.push(...effects);
    for (const effect of effects) {
      if (effect.kind === 'submit') this.submitted.push(effect.command);
      if (effect.kind === 'ask-lease') this.#requestId = effect.requestId;
      if (effect.kind !== 'act' && effect.kind !== 'adopt') continue;
      const verb = effect.kind === 'act' ? effect.verb : 'start';
      this.#actions.push({ resource: effect.definition.name, verb });
    }
    return effects;
  }

  /** Lets the time pass in one leap. */
  wait(ms: number): readonly Effect[] {
    this.now += ms;
    return this.step({ kind: 'deadline' });
  }

  /** Commits the given commands. Without any, it commits what the node has submitted. */
  commit(...commands: Command[]): void {
    for (const command of commands.length > 0 ? commands : this.submitted.splice(0)) {
      const before = this.node.replica.state;
      const after = applyAll(before, command);
      this.node.replica.state = after;
      const envelope = { origin: 'n1', incarnation: 7, requestId: 1, command };
      this.step(applied({ envelope, before, after }));
    }
  }

  /** The leader grants the newest request. Returns what the guardian is told. */
  grant() {
    const answer = { kind: 'granted', terms: TIMES, requestId: this.#requestId } as const;
    const effects = this.step({ kind: 'lease-answer', ...WEB, answer, waitMs: null });
    return assertDefined(ofKind(effects, 'arm')[0], 'the deadlines of a grant');
  }

  /** The guardian acknowledges a grant. Returns the end of that lease. */
  acknowledge({ requestId, downByMs } = this.grant()): number {
    this.step({ kind: 'armed', ...WEB, requestId: assertDefined(requestId, 'a grant') });
    return downByMs;
  }

  /** Ends each action, also those that follow. Only the start of the resource `failing` fails. */
  finish(failing?: string): void {
    while (this.#actions.length > 0) this.finishOne(failing);
  }

  finishOne(failing?: string): void {
    const action = assertDefined(this.#actions.shift(), 'an action');
    const ok = action.resource !== failing || action.verb !== 'start';
    this.step({ kind: 'action-done', ...WEB, ...action, end: { ...END, ok } });
  }

  forget(): this {
    this.effects.length = 0;
    return this;
  }

  /** The resources for which an agent was asked to do this. */
  asked(verb: Verb): readonly string[] {
    const actions = ofKind(this.effects, 'act').filter((one) => one.verb === verb);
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

/** It serves `web` in epoch 1, with an ordinary lease. */
export function servingOwner(comebackMs?: number): Owner {
  const owner = new Owner(founded, comebackMs);
  owner.step({ kind: 'caught-up' });
  owner.commit(assign('web', 0, 'n1'));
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
