/** The link of the server n1 to its witness, driven by hand. The test plays Raft and the store. */
import { encodeEnvelope } from '../../../src/cluster/codec.ts';
import type { Command } from '../../../src/cluster/command.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import type { PreflightResult } from '../../../src/daemon/context.ts';
import type { Effect } from '../../../src/daemon/effects.ts';
import type { WitnessAnswer } from '../../../src/daemon/witness/store.ts';
import { WitnessLink } from '../../../src/daemon/witness/witness-link.ts';
import type { NodeView, View } from '../../../src/detector/view.ts';
import { assert, assertDefined } from '../../../src/lib/assert.ts';
import { isEqual } from '../../../src/lib/equal.ts';
import type { RunPhase } from '../../../src/owner/run-types.ts';
import type { RaftMessage, RaftStatus, Role } from '../../../src/raft/types.ts';
import type { WitnessCommand } from '../../../src/raft/witness/proxy.ts';
import { firstRecord, type WitnessRecord } from '../../../src/raft/witness/record.ts';
import { witnessName } from '../../../src/raft/witness/voter.ts';
import { founded, member } from '../../cluster/a-cluster.ts';
import { aNode, ofKind, TURN_ENDED } from '../a-node.ts';

export const ADDRESS = 'disk:witness';
export const WITNESS = witnessName({ generation: 'g1', address: ADDRESS });
export const RECORD = firstRecord('g1', { peerId: 'peer-2', term: 2 });
export const TERM = 3;
export const LAST = { index: 10, term: TERM };

export const votersOf = (...voters: string[]) => ({ voters, outgoing: [], learners: [] });

/** It follows in term 3. Both servers have committed ten entries, hear each other, and run no group. */
export class Server {
  now = 10_000;
  /** What the store holds. */
  record: WitnessRecord | null = RECORD;
  isStoreDown = false;
  /** The command that the store has not answered yet. */
  command: WitnessCommand | null = null;
  /** All effects since the last `forget`. */
  readonly effects: Effect[] = [];
  readonly raft: { -readonly [Field in keyof RaftStatus]: RaftStatus[Field] } = {
    role: 'follower',
    term: TERM,
    leader: 'n2',
    votedFor: null,
    followers: [],
    firstIndex: 1,
    lastIndex: 10,
    lastTerm: TERM,
    commitIndex: 10,
    appliedIndex: 10,
    configuration: votersOf('n1', 'n2', WITNESS),
    configurationIndex: 5,
    diskStalled: false,
    transferringTo: null,
  };
  readonly replica = { state: { ...founded, witness: ADDRESS } as ClusterState, appliedTerm: TERM };
  /** How this server sees n2. */
  readonly other = { silentMs: 0, hearsUs: true, proofOfDeath: false };
  /** The phase of the only group here. */
  running: RunPhase | null = null;
  isLeaving = false;
  hasMounts = false;
  /** What a new daemon has in its log, and has not applied. Null: it has caught up. */
  unapplied: readonly Command[] | null = null;
  /** It is about `web`, unless it names another group. */
  verdict: Partial<PreflightResult> = { eligible: false, atMs: 0 };
  readonly link: WitnessLink;

  constructor() {
    const server = this;
    const status = () => this.raft;
    const entriesAfter = () =>
      (this.unapplied ?? []).map((command, at) => ({
        kind: 'command',
        index: LAST.index + at,
        term: TERM,
        data: encodeEnvelope({ origin: 'n2', incarnation: 1, requestId: at + 1, command }),
      }));
    const node = Object.assign(aNode({ config: { node: 'n1' } }), {
      raft: Object.assign(this.raft, { status, membership: status, entriesAfter }),
      replica: this.replica,
      members: { all: [member(1), member(2)] },
      pulse: { servers: ['n1', 'n2'] },
      detection: { view: () => this.#view() },
      preflight: { verdicts: () => [{ group: 'web', ...this.verdict }] },
      volumes: {
        get idle() {
          return !server.hasMounts;
        },
      },
      groups: {
        hasAny: (...phases: RunPhase[]) => phases.some((phase) => phase === this.running),
        get idle() {
          return server.running === null;
        },
        get isCaughtUp() {
          return server.unapplied === null;
        },
        get isLeaving() {
          return server.isLeaving;
        },
      },
    });
    this.link = new WitnessLink(node);
    Object.assign(node, { witness: this.link });
  }

  step(event: Parameters<WitnessLink['step']>[0]): void {
    const effects = this.link.step(event, this.now);
    this.effects.push(...effects);
    for (const { command } of ofKind(effects, 'ask-witness')) {
      assert(this.command === null, 'the store takes one command at a time');
      this.command = command;
    }
  }

  /** Ends a turn after this time. */
  turn(afterMs = 0): void {
    this.now += afterMs;
    this.step(TURN_ENDED);
  }

  /** The store performs one command. */
  answer(): void {
    const command = assertDefined(this.command, 'a command');
    this.command = null;
    this.step({ kind: 'witness-answer', answer: this.#perform(command) });
  }

  /** Ends a turn, and lets the store answer until the link asks no more. Returns the kinds of the commands. */
  settle(afterMs = 0): readonly string[] {
    const kinds: string[] = [];
    for (this.turn(afterMs); this.command !== null; this.answer()) {
      assert(kinds.push(this.command.kind) < 10, 'a request ends');
    }
    return kinds;
  }

  become(role: Role): void {
    const leader = role === 'leader' ? 'n1' : null;
    Object.assign(this.raft, { role, leader, followers: [] });
    if (role === 'leader') this.hearFollower();
    this.step({ kind: 'leadership', role, leader, term: this.raft.term, horizonMs: null });
  }

  /** n2 answers a round that begins now. */
  hearFollower(matchIndex = this.raft.lastIndex): void {
    this.raft.followers = [{ node: 'n2', state: 'replicate', matchIndex, contactMs: this.now }];
  }

  /** Raft begins a round, and asks the witness to sign the end of the log. */
  round(readId = 1, to = WITNESS): void {
    const { term, lastIndex: prevIndex, lastTerm: prevTerm } = this.raft;
    const body = { prevIndex, prevTerm, entries: [], commitIndex: 0, readId };
    this.step({ kind: 'send-raft', message: { kind: 'append', from: 'n1', to, term, ...body } });
  }

  /** Raft asks the witness for its vote in the next term. */
  campaign(kind: 'pre-vote' | 'vote'): void {
    const { term, lastIndex, lastTerm } = this.raft;
    const header = { from: 'n1', to: WITNESS, term: term + 1 };
    const message = { kind, ...header, lastIndex, lastTerm, transfer: false };
    this.step({ kind: 'send-raft', message });
  }

  /** What Raft got from the witness. */
  get replies(): readonly RaftMessage[] {
    return ofKind(this.effects, 'raft').flatMap(({ event }) =>
      event.kind === 'message' ? event.message : [],
    );
  }

  /** What the link has told the observers. Null: the problem is over. */
  get reports(): readonly (string | null)[] {
    return ofKind(this.effects, 'witness').map(({ problem }) => problem?.code ?? null);
  }

  forget(): this {
    this.effects.length = 0;
    return this;
  }

  #perform(command: WitnessCommand): WitnessAnswer {
    if (this.isStoreDown) return { kind: 'failed', code: 'WITNESS_UNREACHABLE', detail: '' };
    if (command.kind === 'read') return { kind: 'read', record: this.record };
    if (!isEqual(command.expected, this.record)) return { kind: 'miscompared' };
    this.record = command.next;
    return { kind: 'swapped' };
  }

  #view(): View {
    const { silentMs, hearsUs, proofOfDeath } = this.other;
    const links = { a: { state: 'alive', silentMs, hearsUs } };
    const n2 = { node: 'n2', silentMs, proofOfDeath, links } as unknown as NodeView;
    return { self: 'n1', nodes: { n2 }, hears: [] };
  }
}

/** It has read the record once. */
export function aServer(role: Role): Server {
  const server = new Server();
  server.become(role);
  server.settle();
  return server.forget();
}
