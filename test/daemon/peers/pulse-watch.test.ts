/** What node1 concludes from the pulse. The daemon of each other node N has the incarnation N. */
import { describe, expect, it } from 'vitest';
import type { NodeContext } from '../../../src/daemon/context.ts';
import type { Effect } from '../../../src/daemon/effects.ts';
import { PulseWatch } from '../../../src/daemon/peers/pulse-watch.ts';
import type { Heartbeat } from '../../../src/detector/heartbeat.ts';
import type { PulseLevel } from '../../../src/detector/pulse.ts';
import type { OldestRequest } from '../../../src/lease/node-lease.ts';
import { member } from '../../cluster/a-cluster.ts';
import { aNode, messages, TIMEOUTS } from '../a-node.ts';

const PROMISE = { terms: '100/3', revision: 0, watches: [7] };
const FROM_2 = { from: 'node2', to: 'node1', requestId: 1 };
const UNWATCH = { kind: 'unwatch-pulse', ...FROM_2, incarnation: 2 } as const;
const NODE_2_CHANGED = { kind: 'node-changed', node: 'node2', proof: false } as const;
const NEVER = { kind: 'never' };
const YES = ['dark-poll-reply'];
/** A daemon that runs has sent a heartbeat within this time. */
const RECENT_MS = 2 * (TIMEOUTS.heartbeatMs + TIMEOUTS.detectionMs);

/** One of six nodes. Each peer answers, and has given its promise. */
class Watcher {
  readonly lease = {
    oldestRequest: { kind: 'made', atMs: 900 } as OldestRequest,
    isExtended: false,
  };
  readonly groups = { isCaughtUp: true };
  readonly incarnations: Record<string, number> = {};
  readonly node: NodeContext;
  readonly watch: PulseWatch;
  /** Of the last step. */
  effects: readonly Effect[] = [];
  now = 1_000;
  #sequence = 0;

  constructor(voters = ['node1', 'node2', 'node3']) {
    const numbers = [2, 3, 4, 5, 6];
    const all = numbers.map((n) => ({ ...member(n), node: `node${n}` }));
    const configuration = { voters, outgoing: [], learners: [] };
    this.node = aNode({
      lease: this.lease,
      groups: this.groups,
      witness: { isVoter: voters.includes('witness:1:a') },
      members: { all, peers: all.map(({ node }) => node) },
      detection: { incarnationOf: (node) => this.incarnations[node] ?? Number(node.at(-1)) },
    });
    Object.assign(this.node.raft, { membership: () => ({ configuration }) });
    this.watch = new PulseWatch(this.node);
    for (const n of numbers) this.hear(n);
    for (const n of numbers) this.finds(n, 'answers');
  }

  /** Returns the kinds of the effects and of the messages. */
  step(event: Parameters<PulseWatch['step']>[0]): readonly string[] {
    this.effects = this.watch.step(event, this.now);
    return this.effects.map((one) => (one.kind === 'send' ? one.message : one).kind);
  }

  hear(n: number, changes: Partial<Heartbeat> = {}) {
    const head = { from: `node${n}`, incarnation: n, sequence: ++this.#sequence };
    const heartbeat = { ...head, pulse: PROMISE, ...changes } as Heartbeat;
    return this.step({ kind: 'heartbeat', over: 'ic1', heartbeat });
  }

  finds(n: number, level: PulseLevel, incarnation = n) {
    return this.step({ kind: 'pulse', node: `node${n}`, incarnation, level });
  }

  released(changes = {}) {
    const reply = { ...FROM_2, incarnation: 7, wasReported: false, ...changes };
    return this.step({ kind: 'pulse-unwatched', ...reply });
  }

  poll(terms = PROMISE.terms) {
    const head = { ...FROM_2, from: 'node3', incarnation: 3 };
    return this.step({ kind: 'dark-poll', ...head, node: 'node2', terms });
  }

  beat(afterMs: number) {
    this.now += afterMs;
    return this.step({ kind: 'heartbeat-due' });
  }

  daemonEnds(proof: boolean) {
    return this.step({ kind: 'node-changed', node: 'node2', state: 'dead', proof });
  }

  /** The pulse of node2 fails, and its daemon releases this node from the promise. */
  stopsWatching(): this {
    this.finds(2, 'late');
    this.released();
    return this;
  }

  votersBecome(...voters: string[]) {
    const configuration = { voters, outgoing: [], learners: [] };
    Object.assign(this.node.raft, { membership: () => ({ configuration }) });
    return this.step({ kind: 'admit', members: [], guests: { invited: [], removed: [] } });
  }
}

type Case = [string, (one: Watcher) => unknown];

it('the pulse costs voters x nodes: a voter asks all peers, and another node asks the voters', () => {
  const asked = (one: Watcher) => one.watch.asked.map(({ incarnation }) => incarnation);
  expect(asked(new Watcher())).toEqual([2, 3, 4, 5, 6]);
  expect(asked(new Watcher(['node2', 'node3', 'node4']))).toEqual([2, 3, 4]);
});

describe('an owner', () => {
  it.each([
    [2, 1],
    [3, 2],
    [4, 2],
    [5, 3],
  ])('among %i servers is alone when it has lost %i', (length, lost) => {
    const one = new Watcher(Array.from({ length }, (_, i) => `node${i + 1}`));
    expect([6, 2, 3, 4].findIndex((n) => one.finds(n, 'lost').includes('alone'))).toBe(lost);
    expect(one.watch.isCutOff).toBe(true);
    expect([one.finds(2, 'answers'), one.watch.isCutOff]).toEqual([['peer-reached'], false]);
  });

  it.each([900, 1_001])('counts each loss since it asked for its lease at %i', (askedMs) => {
    const one = new Watcher();
    one.finds(2, 'lost');
    one.finds(2, 'answers');
    one.lease.oldestRequest = { kind: 'made', atMs: askedMs };
    expect(one.finds(3, 'lost').includes('alone')).toBe(askedMs < one.now);
  });

  it.each(['leader', 'follower'])('beside a witness is cut off unless it leads: %s', (role) => {
    const one = new Watcher(['node1', 'node2', 'witness:1:a']);
    Object.assign(one.node.raft, { role });
    expect(one.finds(2, 'lost')).toContain('alone');
    expect(one.watch.isCutOff).toBe(role !== 'leader');
  });

  it('withdraws its promise from a late server, and asks until it is released', () => {
    const one = new Watcher();
    expect(one.finds(2, 'late')).toEqual(['unwatch-pulse', 'pulse-late']);
    expect(one.watch.promise).toEqual({ pulse: { ...PROMISE, revision: 1, watches: [3] } });
    expect(one.beat(0)).toEqual(['unwatch-pulse']);
    one.released();
    expect([one.beat(0), one.finds(2, 'dark')]).toEqual([[], []]);
    one.now += 1_000;
    expect(one.watch.missing(one.now)).toEqual([]);
    one.hear(2);
    expect(one.watch.missing(one.now)).toEqual(['node2']);
  });

  it.each<Case>([
    ['a release for an earlier request', (one) => one.released({ requestId: 0 })],
    ['a release for an earlier daemon', (one) => one.released({ incarnation: 6 })],
    ['a release that an echo has overtaken', (one) => [one.finds(2, 'answers'), one.released()]],
    [
      'mere silence of the daemon',
      (one) => [one.finds(2, 'answers'), one.daemonEnds(false), one.beat(100)],
    ],
    ['a refusal that no echo follows', (one) => [one.daemonEnds(true), one.beat(100)]],
    ['a heartbeat of an earlier daemon', (one) => one.hear(2, { incarnation: 1 })],
  ])('stays bound after %s', (_, happen) => {
    const one = new Watcher(['node1', 'node2']);
    one.finds(2, 'late');
    happen(one);
    expect(one.finds(2, 'lost')).toContain('alone');
  });

  it('counts a server as lost that has reported it before the release', () => {
    const one = new Watcher(['node1', 'node2']);
    one.finds(2, 'late');
    expect(one.released({ wasReported: true })).toEqual(['alone', 'peer-reached']);
  });

  it('owes nothing to a daemon that has ended or was replaced', () => {
    const one = new Watcher();
    one.daemonEnds(true);
    one.beat(100);
    one.incarnations['node3'] = 33;
    one.hear(3, { incarnation: 33 });
    expect([...one.finds(2, 'dark'), ...one.finds(3, 'answers')]).toEqual([]);
  });

  it('is alone at the first mark of a server, and may ask for a new lease', () => {
    const one = new Watcher();
    const told = ['node6', 'node2'].map((node) => one.step({ kind: 'marked', node }));
    expect([told, one.watch.isCutOff]).toEqual([[[], ['alone']], false]);
  });

  it('counts a mark as a loss', () => {
    const one = new Watcher();
    one.step({ kind: 'marked', node: 'node2' });
    expect(one.finds(3, 'lost')).toContain('alone');
  });

  it('trusts a pulse that has failed only after it has answered for a heartbeat', () => {
    const one = new Watcher();
    one.finds(2, 'late');
    one.released();
    one.finds(2, 'lost');
    expect([one.finds(2, 'answers'), one.beat(49), one.beat(1)]).toEqual([
      [],
      [],
      ['peer-reached'],
    ]);
  });

  it('does not distrust a pulse that is only late while it earns that trust', () => {
    const one = new Watcher().stopsWatching();
    one.finds(2, 'lost');
    one.finds(2, 'answers');
    one.now += TIMEOUTS.heartbeatMs;
    one.finds(2, 'late');
    expect(one.finds(2, 'answers')).toEqual(['peer-reached']);
  });

  it('names its daemon and its next revision when it asks for a release', () => {
    const one = new Watcher();
    one.finds(2, 'late');
    expect(messages(one.effects)).toEqual([
      { kind: 'unwatch-pulse', from: 'node1', to: 'node2', incarnation: 7, requestId: 1 },
    ]);
  });

  it('does not take a release for a sign that it has reached the peer', () => {
    const one = new Watcher();
    one.finds(2, 'late');
    expect(one.released()).toEqual([]);
  });

  it.each([
    ['late', false],
    ['lost', true],
  ] as const)('says whether it had lost a peer that answers again: %s', (level, wasLost) => {
    const one = new Watcher();
    one.finds(2, level);
    one.finds(2, 'answers');
    expect(one.effects).toEqual([{ kind: 'peer-reached', wasLost }]);
  });

  it('is not alone a second time when a lost server becomes dark', () => {
    const one = new Watcher(['node1', 'node2']);
    expect(one.finds(2, 'lost')).toContain('alone');
    expect(one.finds(2, 'dark')).toEqual(['dark']);
  });

  it('counts no server that it never lost, even if it never asked for a lease', () => {
    const one = new Watcher();
    one.lease.oldestRequest = { kind: 'inherited' };
    expect(one.finds(2, 'lost')).not.toContain('alone');
  });

  it('keeps its promise to a host that refuses connections until a detection time has passed', () => {
    const one = new Watcher();
    one.daemonEnds(true);
    one.beat(TIMEOUTS.detectionMs - 1);
    expect(one.watch.promise.pulse?.watches).toEqual([2, 3]);
    one.beat(1);
    expect(one.watch.promise.pulse?.watches).toEqual([3]);
  });

  it('promises nothing while no server answers', () => {
    const one = new Watcher(['node1', 'node2']);
    one.finds(2, 'late');
    expect(one.watch.promise).toEqual({});
  });

  it('is exempt as the third node beside two servers and a witness', () => {
    const one = new Watcher(['node2', 'node3', 'witness:1:a']);
    expect(one.watch.promise).toEqual({});
    expect(one.finds(2, 'lost')).not.toContain('alone');
    expect(one.step({ kind: 'marked', node: 'node3' })).toEqual([]);
  });

  it('promises nothing under an extension, or before it has caught up', () => {
    const [extended, young] = [new Watcher(), new Watcher()];
    extended.lease.isExtended = true;
    young.groups.isCaughtUp = false;
    expect([extended.watch.promise, young.watch.promise]).toEqual([{}, {}]);
  });
});

describe('a voter', () => {
  it('agrees as soon as the owner is dark, and only while it is', () => {
    const one = new Watcher();
    one.finds(2, 'lost');
    expect([one.poll(), one.finds(2, 'dark'), one.poll()]).toEqual([[], ['dark', ...YES], YES]);
    expect(one.poll('200/3')).toEqual([]);
    expect([one.finds(2, 'lost'), one.poll()]).toEqual([[], []]);
  });

  it.each<Case>([
    ['is for another daemon', (one) => one.hear(2, { pulse: { ...PROMISE, watches: [6] } })],
    ['has other terms', (one) => one.hear(2, { pulse: { ...PROMISE, terms: '100/5' } })],
    ['was released', (one) => [one.step(UNWATCH), one.hear(2)]],
    ['was withdrawn', (one) => [one.hear(2, { pulse: undefined }), one.hear(2, { sequence: 1 })]],
    ['is old', (one) => Object.assign(one, { now: 1_301 })],
    ['is of a daemon that hangs', (one) => one.daemonEnds(false)],
  ])('does not agree if the promise %s', (_, happen) => {
    const one = new Watcher();
    happen(one);
    expect(one.finds(2, 'dark')).toContain('dark');
    expect(one.poll()).toEqual([]);
  });

  it.each<Case>([
    [
      'the detector finds the owner dead because it is dark',
      (one) => one.step({ ...NODE_2_CHANGED, state: 'dead', isDark: true }),
    ],
    [
      'the detector finds the owner alive',
      (one) => one.step({ ...NODE_2_CHANGED, state: 'alive' }),
    ],
    ['a daemon that hung promises again', (one) => [one.daemonEnds(false), one.hear(2)]],
    ['an earlier daemon asks for a release', (one) => one.step({ ...UNWATCH, incarnation: 1 })],
    ['the time in which a heartbeat is recent', (one) => one.beat(RECENT_MS)],
  ])('still agrees after %s', (_, happen) => {
    const one = new Watcher();
    happen(one);
    one.finds(2, 'dark');
    expect(one.poll()).toEqual(YES);
  });

  it('does not take a second copy of a heartbeat for a new promise', () => {
    const one = new Watcher();
    one.hear(2, { sequence: 50 });
    one.now += RECENT_MS + 1;
    one.hear(2, { sequence: 50 });
    one.finds(2, 'dark');
    expect(one.poll()).toEqual([]);
  });

  it('agrees at once while another voter is only late', () => {
    const one = new Watcher();
    one.finds(3, 'late');
    one.finds(2, 'dark');
    expect(one.poll()).toEqual(YES);
  });

  it('stops agreeing at the first echo of the owner', () => {
    const one = new Watcher();
    one.finds(2, 'dark');
    one.finds(2, 'answers');
    expect(one.poll()).toEqual([]);
  });

  it('remembers that it has agreed when a ping, but no echo, ends the darkness', () => {
    const one = new Watcher();
    one.finds(2, 'dark');
    one.poll();
    one.finds(2, 'lost');
    one.step(UNWATCH);
    expect(messages(one.effects)).toMatchObject([{ wasReported: true }]);
  });

  it('has not agreed about a new daemon whose kernel has never answered', () => {
    const one = new Watcher();
    one.incarnations['node2'] = 22;
    one.hear(2, { incarnation: 22 });
    one.step({ ...UNWATCH, incarnation: 22 });
    expect(messages(one.effects)).toMatchObject([{ wasReported: false }]);
  });

  it('releases a daemon that it has never heard', () => {
    const one = new Watcher();
    one.step({ ...UNWATCH, from: 'node9' });
    expect(messages(one.effects)).toEqual([
      { ...UNWATCH, kind: 'pulse-unwatched', from: 'node1', to: 'node9', wasReported: false },
    ]);
  });

  it('says in a release whether it has agreed since the last echo', () => {
    const one = new Watcher();
    one.finds(2, 'dark');
    one.poll();
    expect(one.watch.step(UNWATCH, one.now)).toMatchObject([{ message: { wasReported: true } }]);
    one.finds(2, 'answers');
    expect(one.watch.step(UNWATCH, one.now)).toMatchObject([{ message: { wasReported: false } }]);
  });
});

describe('a voter that has heard no majority', () => {
  const FIVE = ['node1', 'node2', 'node3', 'node4', 'node5'];
  const deadline = (one: Watcher, afterMs: number) => {
    one.now += afterMs;
    return one.step({ kind: 'deadline' });
  };

  /** node2 and these nodes are dark, and the leader's question has come. */
  function askedInTheDark(one: Watcher, ...others: number[]): Watcher {
    one.hear(2, { pulse: { ...PROMISE, terms: one.watch.terms } });
    for (const n of [2, ...others]) one.finds(n, 'dark');
    expect(one.poll(one.watch.terms)).toEqual([]);
    return one;
  }

  it('has no opinion, however long the owner is dark', () => {
    const one = askedInTheDark(new Watcher(), 3);
    expect([one.watch.nextDeadlineMs, deadline(one, 5_000)]).toEqual([Infinity, []]);
  });

  it('agrees once, when it has heard a majority again for a detection time', () => {
    const one = askedInTheDark(new Watcher(), 3);
    expect(one.finds(3, 'answers')).toEqual(['peer-reached']);
    expect(one.watch.nextDeadlineMs).toBe(one.now + TIMEOUTS.detectionMs);
    const answers = [TIMEOUTS.detectionMs - 1, 1, 1].map((ms) => deadline(one, ms));
    expect([answers, one.watch.nextDeadlineMs]).toEqual([[[], YES, []], Infinity]);
  });

  it.each<Case>([
    ['a ping of the owner comes', (one) => one.finds(2, 'lost')],
    ['the majority is lost again', (one) => one.finds(3, 'lost')],
    ['it no longer pings the owner', (one) => one.votersBecome('node3', 'node4', 'node5')],
  ])('does not agree if %s in that time', (_, happen) => {
    const one = askedInTheDark(new Watcher(), 3);
    one.finds(3, 'answers');
    happen(one);
    expect(deadline(one, TIMEOUTS.detectionMs)).toEqual([]);
  });

  it('among five servers counts from the return of the second other one', () => {
    const one = askedInTheDark(new Watcher(FIVE), 3, 4, 5);
    for (const n of [5, 4, 3]) {
      one.now += 10;
      one.finds(n, 'answers');
    }
    expect(one.watch.nextDeadlineMs).toBe(1_020 + TIMEOUTS.detectionMs);
  });

  it('does not count a server whose daemon has ended', () => {
    const one = new Watcher();
    one.step({ kind: 'node-changed', node: 'node3', state: 'dead', proof: true });
    askedInTheDark(one);
  });

  it('tells the owner in a release that it has agreed, although the answer has not left', () => {
    const one = askedInTheDark(new Watcher(), 3);
    one.step(UNWATCH);
    expect(messages(one.effects)).toMatchObject([{ wasReported: true }]);
  });

  it('agrees at once as one of two servers with a witness', () => {
    const one = new Watcher(['node1', 'node2', 'witness:1:a']);
    one.hear(2, { pulse: { ...PROMISE, terms: '100/2' } });
    one.finds(2, 'dark');
    expect(one.poll('100/2')).toEqual(YES);
  });
});

it('a node that was never heard is neither dark nor lost, whatever is said about it', () => {
  const one = new Watcher();
  expect([one.finds(9, 'dark'), one.released({ from: 'node9' })]).toEqual([[], []]);
  expect(one.watch.darknessOf('node9')).toEqual(NEVER);
});

it('the darkness of a peer lasts from the verdict to its next packet', () => {
  const one = new Watcher();
  expect(one.watch.darknessOf('node2')).toEqual(NEVER);
  one.finds(2, 'dark');
  expect(one.watch.darknessOf('node2')).toEqual({ kind: 'dark', sinceMs: 1_000 });
  one.now = 1_200;
  one.finds(2, 'lost');
  one.now = 1_300;
  one.finds(2, 'answers');
  expect(one.watch.darknessOf('node2')).toEqual({ kind: 'ended', sinceMs: 1_000, untilMs: 1_200 });
});

describe('`status` misses the pulse of a peer that sends heartbeats', () => {
  const missingAfter = (ms: number, one: Watcher, heartbeat: Partial<Heartbeat> = {}) => {
    one.now += ms;
    one.hear(2, heartbeat);
    return one.watch.missing(one.now);
  };

  it.each([
    ['late', []],
    ['lost', ['node2']],
    ['dark', ['node2']],
  ] as const)('only if its kernel has stopped answering: %s', (level, missing) => {
    const one = new Watcher().stopsWatching();
    one.finds(2, level);
    expect(missingAfter(1_000, one)).toEqual(missing);
  });

  it('not while the release is still open', () => {
    const one = new Watcher();
    one.finds(2, 'lost');
    expect(missingAfter(1_000, one)).toEqual([]);
  });

  it('not after its daemon has fallen silent too', () => {
    const one = new Watcher().stopsWatching();
    one.finds(2, 'lost');
    expect(missingAfter(1_000, one)).toEqual(['node2']);
    one.daemonEnds(false);
    expect(one.watch.missing(one.now)).toEqual([]);
  });

  it('not before a new daemon has had time to answer', () => {
    const one = new Watcher();
    const restarted = { incarnation: 22 };
    one.incarnations['node2'] = restarted.incarnation;
    const missing = [0, RECENT_MS, 1].map((ms) => missingAfter(ms, one, restarted));
    expect(missing).toEqual([[], [], ['node2']]);
  });
});

describe('a change of the members', () => {
  it('keeps the promises and the losses that concern the remaining voters', () => {
    const one = new Watcher();
    one.finds(2, 'lost');
    expect(one.votersBecome('node2', 'node3', 'node4')).toEqual([]);
    expect(one.watch.promise.pulse?.watches).toEqual([3, 4]);
    expect(one.finds(3, 'lost')).toContain('alone');
  });

  it('ends the darkness of a peer that is no longer pinged', () => {
    const one = new Watcher();
    one.finds(2, 'dark');
    one.votersBecome('node3', 'node4', 'node5');
    expect([one.watch.darknessOf('node2'), one.poll(), one.beat(0)]).toEqual([NEVER, [], []]);
  });

  it('makes a peer that is pinged again neither trusted nor lost before its first answer', () => {
    const one = new Watcher();
    one.votersBecome('node3', 'node4', 'node5');
    one.votersBecome('node1', 'node2');
    expect([one.beat(0), one.watch.promise, one.watch.isCutOff]).toEqual([[], {}, false]);
    expect(one.finds(2, 'answers')).toEqual(['peer-reached']);
  });

  it('forgets the daemon of a removed member, also if a new member gets its name', () => {
    const one = new Watcher();
    const { all, peers } = one.node.members;
    Object.assign(one.node.members, { all: all.slice(0, -1), peers: peers.slice(0, -1) });
    one.votersBecome('node1', 'node2', 'node3');
    Object.assign(one.node.members, { all, peers });
    one.votersBecome('node1', 'node2', 'node3');
    expect(one.watch.asked.map(({ node }) => node)).not.toContain('node6');
  });
});
