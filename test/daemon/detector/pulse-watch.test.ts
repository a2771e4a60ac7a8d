/** What node1 concludes from the pulse. The daemon of each other node N has the incarnation N. */
import { describe, expect, it } from 'vitest';
import type { NodeContext } from '../../../src/daemon/context.ts';
import { PulseWatch } from '../../../src/daemon/detector/pulse-watch.ts';
import type { Effect } from '../../../src/daemon/effects.ts';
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
      witness: {
        isVoter: voters.includes('witness:1:a'),
        contact: { answeredMs: this.now, steadyFromMs: this.now },
      },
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
    return this.effects.map((effect) => (effect.kind === 'send' ? effect.message : effect).kind);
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

type Case = [string, (watcher: Watcher) => unknown];

it('the pulse costs voters x nodes: a voter asks all peers, and another node asks the voters', () => {
  const asked = (watcher: Watcher) => watcher.watch.asked.map(({ incarnation }) => incarnation);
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
    const watcher = new Watcher(Array.from({ length }, (_, i) => `node${i + 1}`));
    expect([6, 2, 3, 4].findIndex((n) => watcher.finds(n, 'lost').includes('alone'))).toBe(lost);
    expect(watcher.watch.isCutOff).toBe(true);
    expect([watcher.finds(2, 'answers'), watcher.watch.isCutOff]).toEqual([
      ['peer-reached'],
      false,
    ]);
  });

  it.each([900, 1_001])('counts each loss since it asked for its lease at %i', (askedMs) => {
    const watcher = new Watcher();
    watcher.finds(2, 'lost');
    watcher.finds(2, 'answers');
    watcher.lease.oldestRequest = { kind: 'made', atMs: askedMs };
    expect(watcher.finds(3, 'lost').includes('alone')).toBe(askedMs < watcher.now);
  });

  it.each(['leader', 'follower'])('beside a witness is cut off unless it leads: %s', (role) => {
    const watcher = new Watcher(['node1', 'node2', 'witness:1:a']);
    Object.assign(watcher.node.raft, { role });
    expect(watcher.finds(2, 'lost')).toContain('alone');
    expect(watcher.watch.isCutOff).toBe(role !== 'leader');
  });

  it('withdraws its promise from a late server, and asks until it is released', () => {
    const watcher = new Watcher();
    expect(watcher.finds(2, 'late')).toEqual(['unwatch-pulse', 'pulse-late']);
    expect(watcher.watch.promise).toEqual({ pulse: { ...PROMISE, revision: 1, watches: [3] } });
    expect(watcher.beat(0)).toEqual(['unwatch-pulse']);
    watcher.released();
    expect([watcher.beat(0), watcher.finds(2, 'dark')]).toEqual([[], []]);
    watcher.now += 1_000;
    expect(watcher.watch.missing(watcher.now)).toEqual([]);
    watcher.hear(2);
    expect(watcher.watch.missing(watcher.now)).toEqual(['node2']);
  });

  it.each<Case>([
    ['a release for an earlier request', (watcher) => watcher.released({ requestId: 0 })],
    ['a release for an earlier daemon', (watcher) => watcher.released({ incarnation: 6 })],
    [
      'a release that an echo has overtaken',
      (watcher) => [watcher.finds(2, 'answers'), watcher.released()],
    ],
    [
      'mere silence of the daemon',
      (watcher) => [watcher.finds(2, 'answers'), watcher.daemonEnds(false), watcher.beat(100)],
    ],
    ['a refusal that no echo follows', (watcher) => [watcher.daemonEnds(true), watcher.beat(100)]],
    ['a heartbeat of an earlier daemon', (watcher) => watcher.hear(2, { incarnation: 1 })],
  ])('stays bound after %s', (_, happen) => {
    const watcher = new Watcher(['node1', 'node2']);
    watcher.finds(2, 'late');
    happen(watcher);
    expect(watcher.finds(2, 'lost')).toContain('alone');
  });

  it('counts a server as lost that has reported it before the release', () => {
    const watcher = new Watcher(['node1', 'node2']);
    watcher.finds(2, 'late');
    expect(watcher.released({ wasReported: true })).toEqual(['alone', 'peer-reached']);
  });

  it('owes nothing to a daemon that has ended or was replaced', () => {
    const watcher = new Watcher();
    watcher.daemonEnds(true);
    watcher.beat(100);
    watcher.incarnations['node3'] = 33;
    watcher.hear(3, { incarnation: 33 });
    expect([...watcher.finds(2, 'dark'), ...watcher.finds(3, 'answers')]).toEqual([]);
  });

  it('is alone at the first mark of a server, and may ask for a new lease', () => {
    const watcher = new Watcher();
    const told = ['node6', 'node2'].map((node) => watcher.step({ kind: 'marked', node }));
    expect([told, watcher.watch.isCutOff]).toEqual([[[], ['alone']], false]);
  });

  it('counts a mark as a loss', () => {
    const watcher = new Watcher();
    watcher.step({ kind: 'marked', node: 'node2' });
    expect(watcher.finds(3, 'lost')).toContain('alone');
  });

  it('trusts a pulse that has failed only after it has answered for a heartbeat', () => {
    const watcher = new Watcher();
    watcher.finds(2, 'late');
    watcher.released();
    watcher.finds(2, 'lost');
    expect([watcher.finds(2, 'answers'), watcher.beat(49), watcher.beat(1)]).toEqual([
      [],
      [],
      ['peer-reached'],
    ]);
  });

  it('does not distrust a pulse that is only late while it earns that trust', () => {
    const watcher = new Watcher().stopsWatching();
    watcher.finds(2, 'lost');
    watcher.finds(2, 'answers');
    watcher.now += TIMEOUTS.heartbeatMs;
    watcher.finds(2, 'late');
    expect(watcher.finds(2, 'answers')).toEqual(['peer-reached']);
  });

  it('names its daemon and its next revision when it asks for a release', () => {
    const watcher = new Watcher();
    watcher.finds(2, 'late');
    expect(messages(watcher.effects)).toEqual([
      { kind: 'unwatch-pulse', from: 'node1', to: 'node2', incarnation: 7, requestId: 1 },
    ]);
  });

  it('does not take a release for a sign that it has reached the peer', () => {
    const watcher = new Watcher();
    watcher.finds(2, 'late');
    expect(watcher.released()).toEqual([]);
  });

  it.each([
    ['late', false],
    ['lost', true],
  ] as const)('says whether it had lost a peer that answers again: %s', (level, wasLost) => {
    const watcher = new Watcher();
    watcher.finds(2, level);
    watcher.finds(2, 'answers');
    expect(watcher.effects).toEqual([{ kind: 'peer-reached', wasLost }]);
  });

  it('is not alone a second time when a lost server becomes dark', () => {
    const watcher = new Watcher(['node1', 'node2']);
    expect(watcher.finds(2, 'lost')).toContain('alone');
    expect(watcher.finds(2, 'dark')).toEqual(['dark']);
  });

  it('counts no server that it never lost, even if it never asked for a lease', () => {
    const watcher = new Watcher();
    watcher.lease.oldestRequest = { kind: 'inherited' };
    expect(watcher.finds(2, 'lost')).not.toContain('alone');
  });

  it('keeps its promise to a host that refuses connections until a detection time has passed', () => {
    const watcher = new Watcher();
    watcher.daemonEnds(true);
    watcher.beat(TIMEOUTS.detectionMs - 1);
    expect(watcher.watch.promise.pulse?.watches).toEqual([2, 3]);
    watcher.beat(1);
    expect(watcher.watch.promise.pulse?.watches).toEqual([3]);
  });

  it('promises nothing while no server answers', () => {
    const watcher = new Watcher(['node1', 'node2']);
    watcher.finds(2, 'late');
    expect(watcher.watch.promise).toEqual({});
  });

  it('is exempt as the third node beside two servers and a witness', () => {
    const watcher = new Watcher(['node2', 'node3', 'witness:1:a']);
    expect(watcher.watch.promise).toEqual({});
    expect(watcher.finds(2, 'lost')).not.toContain('alone');
    expect(watcher.step({ kind: 'marked', node: 'node3' })).toEqual([]);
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
    const watcher = new Watcher();
    watcher.finds(2, 'lost');
    expect([watcher.poll(), watcher.finds(2, 'dark'), watcher.poll()]).toEqual([
      [],
      ['dark', ...YES],
      YES,
    ]);
    expect(watcher.poll('200/3')).toEqual([]);
    expect([watcher.finds(2, 'lost'), watcher.poll()]).toEqual([[], []]);
  });

  it.each<Case>([
    [
      'is for another daemon',
      (watcher) => watcher.hear(2, { pulse: { ...PROMISE, watches: [6] } }),
    ],
    ['has other terms', (watcher) => watcher.hear(2, { pulse: { ...PROMISE, terms: '100/5' } })],
    ['was released', (watcher) => [watcher.step(UNWATCH), watcher.hear(2)]],
    [
      'was withdrawn',
      (watcher) => [watcher.hear(2, { pulse: undefined }), watcher.hear(2, { sequence: 1 })],
    ],
    ['is old', (watcher) => Object.assign(watcher, { now: 1_301 })],
    ['is of a daemon that hangs', (watcher) => watcher.daemonEnds(false)],
  ])('does not agree if the promise %s', (_, happen) => {
    const watcher = new Watcher();
    happen(watcher);
    expect(watcher.finds(2, 'dark')).toContain('dark');
    expect(watcher.poll()).toEqual([]);
  });

  it.each<Case>([
    [
      'the detector finds the owner dead because it is dark',
      (watcher) => watcher.step({ ...NODE_2_CHANGED, state: 'dead', isDark: true }),
    ],
    [
      'the detector finds the owner alive',
      (watcher) => watcher.step({ ...NODE_2_CHANGED, state: 'alive' }),
    ],
    [
      'a daemon that hung promises again',
      (watcher) => [watcher.daemonEnds(false), watcher.hear(2)],
    ],
    [
      'an earlier daemon asks for a release',
      (watcher) => watcher.step({ ...UNWATCH, incarnation: 1 }),
    ],
    ['the time in which a heartbeat is recent', (watcher) => watcher.beat(RECENT_MS)],
  ])('still agrees after %s', (_, happen) => {
    const watcher = new Watcher();
    happen(watcher);
    watcher.finds(2, 'dark');
    expect(watcher.poll()).toEqual(YES);
  });

  it('does not take a second copy of a heartbeat for a new promise', () => {
    const watcher = new Watcher();
    watcher.hear(2, { sequence: 50 });
    watcher.now += RECENT_MS + 1;
    watcher.hear(2, { sequence: 50 });
    watcher.finds(2, 'dark');
    expect(watcher.poll()).toEqual([]);
  });

  it('agrees at once while another voter is only late', () => {
    const watcher = new Watcher();
    watcher.finds(3, 'late');
    watcher.finds(2, 'dark');
    expect(watcher.poll()).toEqual(YES);
  });

  it('stops agreeing at the first echo of the owner', () => {
    const watcher = new Watcher();
    watcher.finds(2, 'dark');
    watcher.finds(2, 'answers');
    expect(watcher.poll()).toEqual([]);
  });

  it('remembers that it has agreed when a ping, but no echo, ends the darkness', () => {
    const watcher = new Watcher();
    watcher.finds(2, 'dark');
    watcher.poll();
    watcher.finds(2, 'lost');
    watcher.step(UNWATCH);
    expect(messages(watcher.effects)).toMatchObject([{ wasReported: true }]);
  });

  it('has not agreed about a new daemon whose kernel has never answered', () => {
    const watcher = new Watcher();
    watcher.incarnations['node2'] = 22;
    watcher.hear(2, { incarnation: 22 });
    watcher.step({ ...UNWATCH, incarnation: 22 });
    expect(messages(watcher.effects)).toMatchObject([{ wasReported: false }]);
  });

  it('releases a daemon that it has never heard', () => {
    const watcher = new Watcher();
    watcher.step({ ...UNWATCH, from: 'node9' });
    expect(messages(watcher.effects)).toEqual([
      { ...UNWATCH, kind: 'pulse-unwatched', from: 'node1', to: 'node9', wasReported: false },
    ]);
  });

  it('says in a release whether it has agreed since the last echo', () => {
    const watcher = new Watcher();
    watcher.finds(2, 'dark');
    watcher.poll();
    expect(watcher.watch.step(UNWATCH, watcher.now)).toMatchObject([
      { message: { wasReported: true } },
    ]);
    watcher.finds(2, 'answers');
    expect(watcher.watch.step(UNWATCH, watcher.now)).toMatchObject([
      { message: { wasReported: false } },
    ]);
  });
});

describe('a voter that has heard no majority', () => {
  const FIVE = ['node1', 'node2', 'node3', 'node4', 'node5'];
  const deadline = (watcher: Watcher, afterMs: number) => {
    watcher.now += afterMs;
    return watcher.step({ kind: 'deadline' });
  };

  /** node2 and these nodes are dark, and the leader's question has come. */
  function askedInTheDark(watcher: Watcher, ...others: number[]): Watcher {
    watcher.hear(2, { pulse: { ...PROMISE, terms: watcher.watch.terms } });
    for (const n of [2, ...others]) watcher.finds(n, 'dark');
    expect(watcher.poll(watcher.watch.terms)).toEqual([]);
    return watcher;
  }

  it('has no opinion, however long the owner is dark', () => {
    const watcher = askedInTheDark(new Watcher(), 3);
    expect([watcher.watch.nextDeadlineMs, deadline(watcher, 5_000)]).toEqual([Infinity, []]);
  });

  it('agrees once, when it has heard a majority again for a detection time', () => {
    const watcher = askedInTheDark(new Watcher(), 3);
    expect(watcher.finds(3, 'answers')).toEqual(['peer-reached']);
    expect(watcher.watch.nextDeadlineMs).toBe(watcher.now + TIMEOUTS.detectionMs);
    const answers = [TIMEOUTS.detectionMs - 1, 1, 1].map((ms) => deadline(watcher, ms));
    expect([answers, watcher.watch.nextDeadlineMs]).toEqual([[[], YES, []], Infinity]);
  });

  it.each<Case>([
    ['a ping of the owner comes', (watcher) => watcher.finds(2, 'lost')],
    ['the majority is lost again', (watcher) => watcher.finds(3, 'lost')],
    ['it no longer pings the owner', (watcher) => watcher.votersBecome('node3', 'node4', 'node5')],
  ])('does not agree if %s in that time', (_, happen) => {
    const watcher = askedInTheDark(new Watcher(), 3);
    watcher.finds(3, 'answers');
    happen(watcher);
    expect(deadline(watcher, TIMEOUTS.detectionMs)).toEqual([]);
  });

  it('among five servers counts from the return of the second other one', () => {
    const watcher = askedInTheDark(new Watcher(FIVE), 3, 4, 5);
    for (const n of [5, 4, 3]) {
      watcher.now += 10;
      watcher.finds(n, 'answers');
    }
    expect(watcher.watch.nextDeadlineMs).toBe(1_020 + TIMEOUTS.detectionMs);
  });

  it('does not count a server whose daemon has ended', () => {
    const watcher = new Watcher();
    watcher.step({ kind: 'node-changed', node: 'node3', state: 'dead', proof: true });
    askedInTheDark(watcher);
  });

  it('tells the owner in a release that it has agreed, although the answer has not left', () => {
    const watcher = askedInTheDark(new Watcher(), 3);
    watcher.step(UNWATCH);
    expect(messages(watcher.effects)).toMatchObject([{ wasReported: true }]);
  });

  it('agrees at once as one of two servers whose witness has just answered', () => {
    const watcher = new Watcher(['node1', 'node2', 'witness:1:a']);
    watcher.hear(2, { pulse: { ...PROMISE, terms: '100/2' } });
    watcher.finds(2, 'dark');
    expect(watcher.poll('100/2')).toEqual(YES);
  });
});

it('a node that was never heard is neither dark nor lost, whatever is said about it', () => {
  const watcher = new Watcher();
  expect([watcher.finds(9, 'dark'), watcher.released({ from: 'node9' })]).toEqual([[], []]);
  expect(watcher.watch.darknessOf('node9')).toEqual(NEVER);
});

it('the darkness of a peer lasts from the verdict to its next packet', () => {
  const watcher = new Watcher();
  expect(watcher.watch.darknessOf('node2')).toEqual(NEVER);
  watcher.finds(2, 'dark');
  expect(watcher.watch.darknessOf('node2')).toEqual({ kind: 'dark', sinceMs: 1_000 });
  watcher.now = 1_200;
  watcher.finds(2, 'lost');
  watcher.now = 1_300;
  watcher.finds(2, 'answers');
  expect(watcher.watch.darknessOf('node2')).toEqual({
    kind: 'ended',
    sinceMs: 1_000,
    untilMs: 1_200,
  });
});

describe('`status` misses the pulse of a peer that sends heartbeats', () => {
  const missingAfter = (ms: number, watcher: Watcher, heartbeat: Partial<Heartbeat> = {}) => {
    watcher.now += ms;
    watcher.hear(2, heartbeat);
    return watcher.watch.missing(watcher.now);
  };

  it.each([
    ['late', []],
    ['lost', ['node2']],
    ['dark', ['node2']],
  ] as const)('only if its kernel has stopped answering: %s', (level, missing) => {
    const watcher = new Watcher().stopsWatching();
    watcher.finds(2, level);
    expect(missingAfter(1_000, watcher)).toEqual(missing);
  });

  it('not while the release is still open', () => {
    const watcher = new Watcher();
    watcher.finds(2, 'lost');
    expect(missingAfter(1_000, watcher)).toEqual([]);
  });

  it('not after its daemon has fallen silent too', () => {
    const watcher = new Watcher().stopsWatching();
    watcher.finds(2, 'lost');
    expect(missingAfter(1_000, watcher)).toEqual(['node2']);
    watcher.daemonEnds(false);
    expect(watcher.watch.missing(watcher.now)).toEqual([]);
  });

  it('not before a new daemon has had time to answer', () => {
    const watcher = new Watcher();
    const restarted = { incarnation: 22 };
    watcher.incarnations['node2'] = restarted.incarnation;
    const missing = [0, RECENT_MS, 1].map((ms) => missingAfter(ms, watcher, restarted));
    expect(missing).toEqual([[], [], ['node2']]);
  });
});

describe('a change of the members', () => {
  it('keeps the promises and the losses that concern the remaining voters', () => {
    const watcher = new Watcher();
    watcher.finds(2, 'lost');
    expect(watcher.votersBecome('node2', 'node3', 'node4')).toEqual([]);
    expect(watcher.watch.promise.pulse?.watches).toEqual([3, 4]);
    expect(watcher.finds(3, 'lost')).toContain('alone');
  });

  it('ends the darkness of a peer that is no longer pinged', () => {
    const watcher = new Watcher();
    watcher.finds(2, 'dark');
    watcher.votersBecome('node3', 'node4', 'node5');
    expect([watcher.watch.darknessOf('node2'), watcher.poll(), watcher.beat(0)]).toEqual([
      NEVER,
      [],
      [],
    ]);
  });

  it('makes a peer that is pinged again neither trusted nor lost before its first answer', () => {
    const watcher = new Watcher();
    watcher.votersBecome('node3', 'node4', 'node5');
    watcher.votersBecome('node1', 'node2');
    expect([watcher.beat(0), watcher.watch.promise, watcher.watch.isCutOff]).toEqual([
      [],
      {},
      false,
    ]);
    expect(watcher.finds(2, 'answers')).toEqual(['peer-reached']);
  });

  it('forgets the daemon of a removed member, also if a new member gets its name', () => {
    const watcher = new Watcher();
    const { all, peers } = watcher.node.members;
    Object.assign(watcher.node.members, { all: all.slice(0, -1), peers: peers.slice(0, -1) });
    watcher.votersBecome('node1', 'node2', 'node3');
    Object.assign(watcher.node.members, { all, peers });
    watcher.votersBecome('node1', 'node2', 'node3');
    expect(watcher.watch.asked.map(({ node }) => node)).not.toContain('node6');
  });
});
