/**
 * Brings commands into the log: this node's own, and those that other nodes forward while it leads.
 * Commands wait until the end of the turn, and then leave together.
 *
 * A leader may die at any moment. So a node repeats its command until the command is applied, refused
 * or out of time. A late copy must not undo a newer command, and two rules prevent that:
 *
 * - A leader appends each request once.
 * - A node never appends a request that it has seen applied.
 *
 * A command of the planner depends on the leases that this leader granted. It is never forwarded, and it
 * ends with its term.
 *
 * When too many commands wait, a new one is refused. An owner makes a report only once, so that waits in a backlog.
 *
 * Below the minimum feature level, only the command that raises it leaves. The others wait.
 *
 * A commit through the witness keeps the other server from taking over, and a mere line of history is not worth that.
 * So while that server is away, a `resumed` waits and the leader confirms no service, unless another entry has been
 * committed without that server.
 *
 * Reference: Raft thesis §6.3.
 */
import type { Applied } from '../../cluster/apply/apply.ts';
import { encodeEnvelope } from '../../cluster/codec.ts';
import type { Command, CommandEnvelope } from '../../cluster/command.ts';
import { isOutdated } from '../../cluster/level.ts';
import { HISTORY_LIMIT } from '../../cluster/state.ts';
import { assert } from '../../lib/assert.ts';
import type { Millis } from '../../lib/ids.ts';
import { keepNewest } from '../../lib/map.ts';
import { Part } from '../context.ts';
import { type Asker, type Effect, log, report } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { FINAL_OBJECTIONS, type Objection, objectionTo } from '../planner/objections.ts';
import {
  aged,
  CONFIRM_EVERY_MS,
  confirmation,
  dated,
  forAllMembers,
  lateDateFor,
} from './outage-dates.ts';

export type ProposalsEvent =
  | OfKind<NodeEvent, 'propose' | 'propose-refused' | 'turn-ended'>
  | OfKind<Effect, 'submit' | 'proposal-rejected' | 'applied' | 'leadership' | 'restore'>;

type Request = Pick<CommandEnvelope, 'origin' | 'incarnation' | 'requestId'>;

type Pending = {
  readonly request: Request;
  readonly command: Command;
  readonly asker: Asker;
  readonly submittedMs: Millis;
  deadlineMs: Millis;
  nextTryMs: Millis;
};

type Submitted = Omit<Pending, 'request' | 'nextTryMs'>;

const MAX_PENDING = 1_024;
/** An epoch makes a few reports, and no epoch begins while the log stalls. */
const MAX_BACKLOG = 65_536;
/** An entry that fits into no frame would block the log forever. */
const MAX_COMMAND_BYTES = 1024 * 1024;
const MAX_SEEN = 4_096;
const MAX_DETAIL = 1_000;
const TOO_MANY: Objection = {
  code: 'TOO_MANY_UNCOMMITTED',
  detail: 'too many commands are queued',
};

export class Proposals extends Part<
  'config' | 'incarnation' | 'replica' | 'raft' | 'detection' | 'witness' | 'members'
> {
  /** This node's commands, by `keyOf` their request. */
  private readonly pending = new Map<string, Pending>();
  /** Reports of owners that did not fit into `pending`. Oldest first. */
  private readonly backlog: Submitted[] = [];
  /** Reports of interruptions that wait for the other server. Oldest first. */
  private deferred: Submitted[] = [];
  /** The commit index when the other server was last there. */
  private sharedIndex = 0;
  /** When this node, if it leads, next confirms that the groups serve. */
  private confirmAtMs: Millis = 0;
  /** Commands of other nodes that arrived in this turn. */
  private readonly forwarded: CommandEnvelope[] = [];
  /** Requests that this node appended in its current term, until they are applied. */
  private readonly appended = new Set<string>();
  /** The requests that were applied last. */
  private readonly seen = new Map<string, true>();
  /** What the last turn gave to Raft, by proposal id. */
  private readonly offered = new Map<number, Request>();
  private lastRequestId = 0;
  private lastProposalId = 0;

  step(event: ProposalsEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'submit': {
        const submitted = { ...event, submittedMs: now };
        if (event.command.kind !== 'resumed') return this.submit(submitted);
        this.deferred = [...this.deferred, submitted].slice(-HISTORY_LIMIT);
        return [];
      }
      case 'propose': {
        const { from: origin, requestId, incarnation, command } = event;
        const envelope = { origin, requestId, incarnation, command };
        if (this.forwarded.length >= MAX_PENDING) return this.refuse(envelope, TOO_MANY);
        this.forwarded.push(envelope);
        return [];
      }
      case 'turn-ended':
        if (this.mayCommitForPeople()) this.submitForPeople(now);
        if (this.idle && this.forwarded.length === 0) return [];
        this.offered.clear();
        for (const proposal of this.backlog.splice(0, MAX_PENDING - this.pending.size))
          this.add(proposal);
        return [
          ...this.forwarded
            .splice(0)
            .filter(({ command }) => !this.waitsForLevel(command))
            .flatMap((proposal) => this.append(proposal, now, event.wallMs)),
          ...[...this.pending.values()].flatMap((proposal) =>
            this.attempt(proposal, now, event.wallMs),
          ),
        ];
      case 'proposal-rejected': {
        const request = this.offered.get(event.proposalId);
        if (request === undefined) return [];
        this.appended.delete(keyOf(request));
        // An own command is still pending, and is tried again.
        if (request.origin === this.node.config.node) return [];
        return this.refuse(request, { code: event.code, detail: '' });
      }
      case 'propose-refused': {
        const code = FINAL_OBJECTIONS.find((final) => final === event.code);
        if (code === undefined) return [];
        return this.settle(
          { ...event, origin: event.to },
          { ok: false, code, detail: event.detail },
        );
      }
      case 'applied': {
        if (isOutdated(event.before) && !isOutdated(event.after)) this.retryAll();
        const date = event.outcome.ok ? lateDateFor(event.envelope.command, this.node, now) : null;
        return [...this.applied(event), ...(date === null ? [] : [report(date)])];
      }
      case 'leadership':
        this.appended.clear();
        this.retryAll();
        return [];
      case 'restore': {
        // The snapshot may hide that a request was applied. The leader would ignore it, so it gets a new id.
        const all = [...this.pending.values()];
        this.pending.clear();
        for (const pending of all) this.add(pending);
        return [];
      }
    }
  }

  /** No command of this node is on its way. */
  get idle(): boolean {
    return this.pending.size === 0 && this.backlog.length === 0;
  }

  get nextDeadlineMs(): Millis {
    if (this.backlog.length > 0 && this.pending.size < MAX_PENDING) return 0;
    let next = Infinity;
    for (const proposal of this.pending.values())
      next = Math.min(next, proposal.nextTryMs, proposal.deadlineMs);
    return next;
  }

  private get reliesOnWitness(): boolean {
    const { witness, members, detection } = this.node;
    return witness.isVoter && !members.peers.every((peer) => detection.isAlive(peer));
  }

  private waitsForLevel({ kind }: Command): boolean {
    return kind !== 'set-level' && isOutdated(this.node.replica.state);
  }

  private retryAll(): void {
    for (const pending of this.pending.values()) pending.nextTryMs = 0;
  }

  private mayCommitForPeople(): boolean {
    const { commitIndex } = this.node.raft;
    if (this.reliesOnWitness) return commitIndex > this.sharedIndex;
    this.sharedIndex = commitIndex;
    return true;
  }

  private submitForPeople(now: Millis): void {
    this.backlog.push(...this.deferred.splice(0));
    const { config, raft } = this.node;
    // A new leader has a failover to attend to, so it waits a whole period.
    const isDue = raft.leader === config.node && now >= this.confirmAtMs;
    if (isDue || raft.leader !== config.node) this.confirmAtMs = now + CONFIRM_EVERY_MS;
    if (!isDue) return;
    const command = confirmation(this.node, now);
    // It is true only now, so it is tried once, and ends with the term.
    const asker = { kind: 'planner', key: 'still-served', term: raft.term } as const;
    if (command !== null) this.submit({ command, asker, submittedMs: now, deadlineMs: now + 1 });
  }

  private submit(submitted: Submitted): Effect[] {
    const { asker, deadlineMs } = submitted;
    const hasCapacity = this.pending.size < MAX_PENDING;
    const isReport = asker.kind === 'owner' && deadlineMs === Infinity;
    if (isReport && (!hasCapacity || this.backlog.length > 0)) {
      assert(this.backlog.length < MAX_BACKLOG, 'the owners report without end');
      this.backlog.push(submitted);
      return [];
    }
    if (!hasCapacity) return [{ kind: 'settled', asker, outcome: { ok: false, ...TOO_MANY } }];
    this.add(submitted);
    return [];
  }

  private add(submitted: Submitted): void {
    const { config, incarnation } = this.node;
    const request = { origin: config.node, incarnation, requestId: ++this.lastRequestId };
    this.pending.set(keyOf(request), { ...submitted, request, nextTryMs: 0 });
  }

  private attempt(pending: Pending, now: Millis, wallMs: Millis): Effect[] {
    const { request, asker } = pending;
    const { config, raft } = this.node;
    const leads = raft.leader === config.node;
    const isPlanVoid = asker.kind === 'planner' && !(leads && asker.term === raft.term);
    if (isPlanVoid) return this.settle(request, null);
    if (now >= pending.deadlineMs) return this.expire(pending);
    if (now < pending.nextTryMs) return [];
    pending.nextTryMs = now + Math.min(1_000, config.timeouts.electionTimeoutMs);
    if (this.waitsForLevel(pending.command)) return [];
    const allowed = forAllMembers(pending.command, this.node.replica.state);
    const command = aged(allowed, now - pending.submittedMs);
    if (leads) return this.append({ ...request, command }, now, wallMs);
    if (raft.leader === null) return [];
    const { origin: from, ...ids } = request;
    return [{ kind: 'send', message: { kind: 'propose', from, to: raft.leader, ...ids, command } }];
  }

  /** The planner needs a certain result, because it keeps the leases of a group closed until then. */
  private expire(pending: Pending): Effect[] {
    const { request, asker } = pending;
    if (asker.kind !== 'planner') return this.settle(request, null);
    if (!this.appended.has(keyOf(request))) {
      return this.settle(request, { ok: false, ...TOO_MANY, detail: 'it never reached the log' });
    }
    pending.deadlineMs = Infinity;
    return [];
  }

  private append(envelope: CommandEnvelope, now: Millis, wallMs: Millis): Effect[] {
    const key = keyOf(envelope);
    if (this.seen.has(key) || this.appended.has(key)) return [];
    const objection = objectionTo(envelope, this.node, { now, wallMs });
    if (objection !== null) return this.object(envelope, objection);
    const command = dated(envelope.command, this.node, now);
    const data = encodeEnvelope({ ...envelope, command, atMs: Math.round(wallMs) });
    if (data.byteLength > MAX_COMMAND_BYTES) {
      return this.object(envelope, {
        code: 'COMMAND_TOO_LARGE',
        detail: `${data.byteLength} bytes`,
      });
    }
    const proposalId = ++this.lastProposalId;
    this.appended.add(key);
    this.offered.set(proposalId, envelope);
    return [{ kind: 'raft', event: { kind: 'propose', proposalId, data } }];
  }

  private object(request: Request, objection: Objection): Effect[] {
    if (request.origin !== this.node.config.node) return this.refuse(request, objection);
    return this.settle(request, { ok: false, ...objection });
  }

  private applied({ envelope, outcome }: OfKind<Effect, 'applied'>): Effect[] {
    const key = keyOf(envelope);
    this.appended.delete(key);
    keepNewest(this.seen.set(key, true), MAX_SEEN);
    const settled = this.settle(envelope, outcome);
    if (outcome.ok || settled.length === 0) return settled;
    const facts = { kind: envelope.command.kind, code: outcome.code, detail: outcome.detail };
    return [...settled, log('info', 'a command was refused', facts)];
  }

  private settle(request: Request, outcome: Applied | null): Effect[] {
    const pending = this.pending.get(keyOf(request));
    this.pending.delete(keyOf(request));
    return pending === undefined ? [] : [{ kind: 'settled', asker: pending.asker, outcome }];
  }

  private refuse(request: Request, { code, detail }: Record<keyof Objection, string>): Effect[] {
    const { origin: to, requestId, incarnation } = request;
    const head = { from: this.node.config.node, to, requestId, incarnation };
    const why = { code, detail: detail.slice(0, MAX_DETAIL) };
    return [{ kind: 'send', message: { kind: 'propose-refused', ...head, ...why } }];
  }
}

function keyOf({ origin, incarnation, requestId }: Request): string {
  return `${origin}/${incarnation}/${requestId}`;
}
