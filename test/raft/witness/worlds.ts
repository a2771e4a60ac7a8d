/**
 * Two servers and a witness as one value, and all values that can follow it. The real cores and the real proxies take
 * every step. A server may ask the witness at any time, or never, so no result depends on when a leader engages it.
 */
import { assertDefined } from '../../../src/lib/assert.ts';
import type { RaftMessage } from '../../../src/raft/types.ts';
import {
  type ProxyStep,
  type WitnessCommand,
  type WitnessOutcome,
  WitnessProxy,
} from '../../../src/raft/witness/proxy.ts';
import {
  firstRecord,
  type WitnessRecord,
  type WitnessRequest,
} from '../../../src/raft/witness/record.ts';
import { actionNumber, Catalogue, KINDS, type Kind, type Step } from '../exploration/catalogue.ts';
import { Chains, EMPTY } from '../exploration/chain.ts';
import { Histories } from '../exploration/history.ts';
import type { Violation } from '../exploration/node.ts';
import { booted } from '../exploration/run.ts';
import { type Counted, WITNESS, type WitnessScope } from './scopes.ts';

type Server = {
  /** A number of the catalogue, as are all messages. */
  readonly node: number;
  readonly proxy: WitnessProxy;
  /** The core's newest message to the witness. */
  readonly wish: number | null;
  readonly command: WitnessCommand | null;
  readonly outcome: WitnessOutcome | null;
};

export type World = {
  servers: readonly Server[];
  messages: readonly number[];
  record: WitnessRecord;
  /** The log that the newest signature names. */
  signed: number;
  /** Swaps that their server has given up. */
  late: readonly WitnessCommand[];
  past: number;
  left: WitnessScope['budget'];
  violations: readonly Violation[];
};

/** Words for the scenario, and a change to a copy of the world. */
export type Move = readonly [string, (world: World) => void];

const SLOTS = ['a', 'b', WITNESS];
const FIRST = firstRecord('1', { peerId: 'a', term: 1 });
const DISK = {
  hardState: { term: 1, votedFor: null, commitIndex: 0 },
  snapshot: null,
  entries: [],
};
const LIMITS = {
  maxInflightAppends: 4,
  maxAppendBytes: 1e4,
  maxUncommittedBytes: 1e4,
  snapshotChunkBytes: 1,
};
const IDLE = { proxy: new WitnessProxy('1'), wish: null, command: null, outcome: null };

export class Worlds {
  readonly catalogue: Catalogue;
  readonly #scope: WitnessScope;
  readonly #histories: Histories;

  constructor(scope: WitnessScope) {
    const { voters = SLOTS, targets = [], slowDisks = false } = scope;
    const bootstrap = { voters, outgoing: [], learners: [] };
    const chains = new Chains(bootstrap);
    const setting = { chains, bootstrap, limits: LIMITS, targets, instantDisk: !slowDisks };
    this.catalogue = new Catalogue({ ...setting, sabotage: 'none' }, SLOTS);
    this.#histories = new Histories(chains, SLOTS);
    this.#scope = scope;
  }

  first(): World {
    const { catalogue } = this;
    const servers = ['a', 'b'].map((id) => {
      return { ...IDLE, node: catalogue.recorded(booted(catalogue.setting, id, DISK)).node };
    });
    const blank = { messages: [], record: FIRST, signed: EMPTY, late: [], past: 0, violations: [] };
    const world: World = { ...blank, servers, left: {} };
    if (this.#scope.led) this.#act(world, 0, 'timeout');
    for (;;) {
      const move = [...this.moves(world, Infinity)].find(([words]) => /gets|write/.test(words));
      if (move === undefined) break;
      move[1](world);
    }
    this.#set(world, 0, { wish: null });
    return { ...world, left: this.#scope.budget };
  }

  *moves(from: World, inFlight = this.#scope.inFlight): Generator<Move> {
    const isCrowded = from.messages.length > inFlight;
    for (const [at, message] of from.messages.entries()) {
      const { to, kind, term } = this.catalogue.message(message);
      yield [
        `${to} ${isCrowded ? 'misses' : 'gets'} ${kind} of term ${term}`,
        (world) => {
          world.messages = world.messages.toSpliced(at, 1);
          if (!isCrowded) this.#step(world, SLOTS.indexOf(to), message);
        },
      ];
    }
    if (isCrowded) return;
    for (const [at, command] of from.late.entries()) {
      yield [
        'a late swap arrives',
        (world) => {
          world.late = world.late.toSpliced(at, 1);
          this.#carryOut(world, command);
        },
      ];
    }
    // A server cannot notice a copy unless it has seen a newer record.
    if (from.servers.every(({ proxy }) => (proxy.known?.sequence ?? 0) > 0)) {
      yield* counted(from, 'put-back', 'the store', (world) =>
        Object.assign(world, { record: FIRST }),
      );
    }
    for (const slot of [0, 1]) yield* this.#movesOf(from, slot);
  }

  *#movesOf(from: World, slot: number): Generator<Move> {
    const { node, wish, command, outcome } = serverOf(from, slot);
    const name = SLOTS[slot] ?? '';
    for (const kind of this.catalogue
      .sketch(node)
      .possible.flatMap((index) => KINDS[index] ?? [])) {
      if (kind === 'write') yield [`${name}: write`, (world) => this.#act(world, slot, kind)];
      else yield* counted(from, kind, name, (world) => this.#act(world, slot, kind));
    }
    if (command !== null) {
      yield [
        `the store does ${name}'s ${command.kind}`,
        (world) =>
          this.#set(world, slot, { command: null, outcome: this.#carryOut(world, command) }),
      ];
      // A swap that is carried out right after this is one whose answer was lost.
      yield* counted(from, 'give-up', name, (world) => {
        this.#abandon(world, slot);
        this.#proxy(world, slot, (proxy) => proxy.answered({ kind: 'failed' }, 0));
      });
    } else if (outcome !== null) {
      yield [
        `${name} hears: ${outcome.kind}`,
        (world) => this.#proxy(world, slot, (proxy) => proxy.answered(outcome, 0)),
      ];
    } else {
      yield* counted(from, 'look', name, (world) =>
        this.#proxy(world, slot, (proxy) => proxy.ask({ kind: 'look' })),
      );
      if (wish === null) return;
      const request = this.catalogue.message(wish) as WitnessRequest;
      yield [
        `${name} asks the witness: ${request.kind}`,
        (world) => {
          this.#set(world, slot, { wish: null });
          this.#proxy(world, slot, (proxy) => proxy.ask(request));
        },
      ];
    }
  }

  #act(world: World, slot: number, kind: Kind): void {
    if (kind === 'read') world.past = this.#histories.asked(world.past);
    if (kind === 'crash') {
      this.#abandon(world, slot);
      this.#set(world, slot, IDLE);
    }
    const isNumbered = kind === 'propose' || kind === 'change' || kind === 'read';
    const used = (this.#scope.budget[kind] ?? 0) - (world.left[kind] ?? 0);
    this.#step(world, slot, actionNumber(KINDS.indexOf(kind), isNumbered ? used : 0));
  }

  #abandon(world: World, slot: number): void {
    const { command } = serverOf(world, slot);
    if (command?.kind === 'swap') world.late = [...world.late, command];
  }

  #proxy(world: World, slot: number, act: (proxy: WitnessProxy) => ProxyStep): void {
    const server = serverOf(world, slot);
    const proxy = Object.assign(new WitnessProxy(''), server.proxy);
    const { command, reply } = act(proxy);
    this.#set(world, slot, { proxy, command, outcome: null });
    if (reply !== null) this.#step(world, slot, this.catalogue.numberOfMessage(reply));
  }

  #carryOut(world: World, command: WitnessCommand): WitnessOutcome {
    if (command.kind === 'read') return { kind: 'read', record: world.record };
    const isSame = JSON.stringify(command.expected) === JSON.stringify(world.record);
    if (!isSame && this.#scope.compares !== false) return { kind: 'miscompared' };
    world.record = command.next;
    const { chains } = this.catalogue.setting;
    const { index, term } = command.next.signed;
    const logs = world.servers.map(({ node }) =>
      chains.upTo(this.catalogue.sketch(node).disk, index),
    );
    world.signed =
      logs.find(
        (log) => index > 0 && chains.indexOf(log) === index && chains.termOf(log) === term,
      ) ?? world.signed;
    return { kind: 'swapped' };
  }

  #step(world: World, slot: number, action: number): void {
    const { catalogue } = this;
    const step = catalogue.step(serverOf(world, slot).node, action);
    const isForWitness = (message: number): boolean => catalogue.slotOf(message) === 2;
    const wish = step.sent.findLast(isForWitness);
    this.#set(world, slot, { node: step.node, ...(wish === undefined ? {} : { wish }) });
    world.messages = [
      ...world.messages,
      ...step.sent.filter((message) => !isForWitness(message)),
    ].sort((a, b) => a - b);
    world.violations = [
      ...world.violations,
      ...step.violations,
      ...this.#judged(world, slot, step),
    ];
    if (wish !== undefined) this.#judgeWish(world, slot, catalogue.message(wish));
  }

  #judged(world: World, slot: number, { notes }: Step): readonly Violation[] {
    if (notes < 0) return [];
    const sketches = world.servers.map(({ node }) => this.catalogue.sketch(node));
    const disks = {
      terms: sketches.map(({ diskTerm }) => diskTerm),
      chains: [...sketches.map(({ disk }) => disk), world.signed],
    };
    const after = this.#histories.after(
      world.past,
      slot,
      notes,
      this.catalogue.notes(notes),
      disks,
    );
    world.past = after.past;
    return after.violations;
  }

  /** The leader has the place on its disk. So has the other server, if a quorum needs it. */
  #judgeWish(world: World, slot: number, message: RaftMessage): void {
    const { catalogue } = this;
    const { commitIndex, configuration } = catalogue.node(serverOf(world, slot).node).core.status();
    if (message.kind !== 'append' || message.prevIndex <= commitIndex) return;
    const needed = configuration.outgoing.length > 0 ? world.servers : [serverOf(world, slot)];
    const reached = needed.map(({ node }) =>
      catalogue.setting.chains.indexOf(catalogue.sketch(node).disk),
    );
    if (Math.min(...reached) >= message.prevIndex) return;
    const scenario = `the witness is to sign entry ${message.prevIndex}, which that would not commit`;
    world.violations = [...world.violations, { invariant: 'SignatureCommits', story: scenario }];
  }

  #set(world: World, slot: number, change: Partial<Server>): void {
    world.servers = world.servers.with(slot, { ...serverOf(world, slot), ...change });
  }
}

function serverOf({ servers }: World, slot: number): Server {
  return assertDefined(servers[slot], 'a server');
}

/** The move, if the budget still allows it. */
function counted({ left }: World, kind: Counted, actor: string, act: Move[1]): readonly Move[] {
  const count = left[kind] ?? 0;
  const spend = (world: World): void => {
    act(world);
    world.left = { ...left, [kind]: count - 1 };
  };
  return count === 0 ? [] : [[`${actor}: ${kind}`, spend]];
}
