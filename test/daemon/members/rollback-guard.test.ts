/**
 * The guard of n1, one of three members. `faulty-members.wide.test.ts` has the same rules in whole clusters.
 * The daemon has the incarnation 7, and has found its log at entry 10 of term 3.
 */
import { describe, expect, it } from 'vitest';
import type { Effect, Output } from '../../../src/daemon/effects.ts';
import type { NodeEvent } from '../../../src/daemon/events.ts';
import {
  type Place,
  placeAfter,
  RollbackGuard,
} from '../../../src/daemon/members/rollback-guard.ts';
import type { Heartbeat, LogWatermark } from '../../../src/detector/heartbeat.ts';
import type { Persist, RaftMessage } from '../../../src/raft/types.ts';
import { member } from '../../cluster/a-cluster.ts';
import { heartbeat } from '../../mesh/support/messages.ts';
import { aNode, ofKind, TIMEOUTS, TURN_ENDED } from '../a-node.ts';

const BEGAN = { term: 3, index: 10 };
const NEWS_MS = 2 * TIMEOUTS.heartbeatMs;
const EMPTY_WRITE = { hardState: null, entries: [], snapshot: null };

const entry = (term: number, index: number) => ({ kind: 'no-op', term, index }) as const;
const inTerm = (term: number) => ({ term, votedFor: null, commitIndex: 0 });
const raftMessage = (kind: RaftMessage['kind']) => ({ kind, from: 'n2', to: 'n1' }) as RaftMessage;

/** Of the member with this number. By default, its first daemon has signed it in term 3. */
function watermark(number: number, changes: Partial<LogWatermark> = {}): LogWatermark {
  const signature = new Uint8Array();
  const began = { term: 0, index: 0 };
  return { peerId: `peer-${number}`, incarnation: 1, ...BEGAN, began, signature, ...changes };
}

class Guarded {
  readonly members = { all: [1, 2, 3].map(member), peers: ['n2', 'n3'] };
  readonly guard: RollbackGuard;
  now = 1_000;

  constructor(found: readonly LogWatermark[] = []) {
    const node = aNode({ members: this.members });
    this.guard = new RollbackGuard(node, { peerId: 'peer-1', found }, BEGAN);
  }

  step(event: Parameters<RollbackGuard['step']>[0]): readonly Effect[] {
    return this.guard.step(event, this.now);
  }

  /** Shows an event to the guard as the driver does. Returns whether the other parts get it. */
  admits(event: NodeEvent): boolean {
    this.step(event);
    return this.guard.admits(event, this.now);
  }

  admitsRaft(kind: RaftMessage['kind']): boolean {
    return this.admits({ kind: 'message', message: raftMessage(kind) });
  }

  /** The peer's daemon sends these watermarks. */
  hear(from: string, watermarks: readonly LogWatermark[], incarnation = 1): readonly Effect[] {
    return this.step(heartbeatOf(from, { incarnation, watermarks: [...watermarks] }));
  }

  link(node: string, state: string): void {
    this.step({ kind: 'link', node, state } as NodeEvent);
  }

  write(mark: number, changes: Partial<Persist>): void {
    this.step({ kind: 'persist', batch: { ...EMPTY_WRITE, mark, ...changes } });
  }

  durable(mark: number): void {
    this.step({ kind: 'durable', mark });
  }

  /** The heartbeat that leaves now. */
  sent(sequence = 1) {
    const own = { ...heartbeat('n1', sequence), incarnation: 7, sentMs: this.now };
    const output = { kind: 'send-heartbeat', to: ['n2'], over: [], heartbeat: own } as const;
    return ofKind([this.guard.withWatermarks(output)], 'send-heartbeat')[0];
  }

  get hasNews(): boolean {
    return this.sent()?.ownWatermark !== undefined;
  }

  /** The kinds of outputs that may leave, among those that could do harm and one that could not. */
  get permitted(): readonly string[] {
    const outputs = {
      'pre-vote': { kind: 'send-raft', message: raftMessage('pre-vote') },
      append: { kind: 'send-raft', message: raftMessage('append') },
      persist: { kind: 'persist', batch: { ...EMPTY_WRITE, mark: 1 } },
      'ask-witness': { kind: 'ask-witness', command: { kind: 'read' } },
      log: { kind: 'log', level: 'info', text: '', facts: {} },
    } satisfies Record<string, Output>;
    return Object.entries(outputs).flatMap(([name, output]) =>
      this.guard.permits(output) ? name : [],
    );
  }
}

function heartbeatOf(from: string, changes: Partial<Heartbeat> = {}): NodeEvent {
  return { kind: 'heartbeat', over: 'ic1', heartbeat: { ...heartbeat(from, 1), ...changes } };
}

/** n2 has shown its watermarks, and none of them is beyond this log. */
function aCheckedDaemon(found: readonly LogWatermark[] = []): Guarded {
  const daemon = new Guarded(found);
  daemon.hear('n2', []);
  return daemon;
}

const saved = (effects: readonly Effect[]) =>
  ofKind(effects, 'save-watermarks').at(-1)?.watermarks ?? null;

describe('the place of a log', () => {
  const snapshot = { meta: { term: 3, index: 20 } } as Persist['snapshot'];

  it.each<[string, Partial<Persist>, Place]>([
    [
      'new entries',
      { entries: [entry(3, 11), entry(3, 12), entry(3, 13)] },
      { term: 3, index: 13 },
    ],
    ['a snapshot', { snapshot }, { term: 3, index: 20 }],
    ['a new term', { hardState: inTerm(4) }, { term: 4, index: 0 }],
    [
      'a new term with entries of an older one',
      { hardState: inTerm(4), entries: [entry(3, 11)] },
      { term: 4, index: 0 },
    ],
    ['a vote in the same term', { hardState: inTerm(3) }, BEGAN],
  ])('after a write of %s', (_, write, place) => {
    expect(placeAfter({ ...EMPTY_WRITE, ...write }, BEGAN)).toEqual(place);
  });

  it('is zero if the log is empty', () => {
    expect(placeAfter(EMPTY_WRITE)).toEqual({ term: 0, index: 0 });
  });
});

describe('a new daemon', () => {
  it('takes no Raft message until a peer has shown its watermarks', () => {
    const daemon = new Guarded();
    expect(daemon.admits(heartbeatOf('n2'))).toBe(true);
    expect(daemon.admitsRaft('append')).toBe(false);
    expect(daemon.hear('n2', [])).toEqual([]);
    expect(daemon.admitsRaft('append')).toBe(true);
  });

  it('sends no Raft message but a pre-vote until then', () => {
    expect(new Guarded().permitted).toEqual(['pre-vote', 'persist', 'ask-witness', 'log']);
    expect(aCheckedDaemon().permitted).toContain('append');
  });

  it('takes the other messages of its peers from the start', () => {
    expect(new Guarded().admits({ kind: 'dark-poll', from: 'n2' } as NodeEvent)).toBe(true);
  });

  it.each(['pre-vote', 'pre-vote-reply', 'vote', 'vote-reply', 'timeout-now'] as const)(
    'takes a %s only when all peers have shown their watermarks',
    (kind) => {
      const daemon = aCheckedDaemon();
      expect(daemon.admitsRaft(kind)).toBe(false);
      daemon.hear('n3', []);
      expect(daemon.admitsRaft(kind)).toBe(true);
    },
  );

  it('waits for a silent peer for one lease after the first answer', () => {
    const daemon = aCheckedDaemon();
    daemon.now += TIMEOUTS.leaseMs - 1;
    daemon.hear('n2', []);
    expect(daemon.admitsRaft('vote')).toBe(false);
    daemon.now += 1;
    expect(daemon.admitsRaft('vote')).toBe(true);
  });

  it.each([
    ['refused', true],
    ['open', false],
  ])('votes at once only if the silent peer runs no daemon: its link is %s', (state, votes) => {
    const daemon = aCheckedDaemon();
    daemon.link('n3', state);
    expect(daemon.admitsRaft('vote')).toBe(votes);
  });

  it('still waits for the others if a peer that had refused connections is the first to answer', () => {
    const daemon = new Guarded();
    daemon.link('n2', 'refused');
    daemon.hear('n2', []);
    expect(daemon.admitsRaft('vote')).toBe(false);
  });
});

describe('a daemon that is shown its own watermark', () => {
  const isCondemnedBy = (daemon: Guarded, changes: Partial<LogWatermark>) =>
    ofKind(daemon.hear('n2', [watermark(3), watermark(1, changes)]), 'outdated').length > 0;

  it.each([
    ['the place where it found its log', BEGAN, false],
    ['an earlier entry', { term: 3, index: 9 }, false],
    ['a later entry of an earlier term', { term: 2, index: 99 }, false],
    ['a later entry', { term: 3, index: 11 }, true],
    ['a later term', { term: 4, index: 0 }, true],
  ])('ends only if an earlier daemon had come further: %s', (_, place, ends) => {
    expect(isCondemnedBy(new Guarded(), place)).toBe(ends);
  });

  it('ends even if its log has since passed the writes that it lost', () => {
    const daemon = aCheckedDaemon();
    daemon.write(1, { entries: [entry(3, 12)] });
    daemon.durable(1);
    expect(isCondemnedBy(daemon, { index: 11 })).toBe(true);
  });

  it('ends if it has signed more than its log holds, as after a snapshot of the running machine', () => {
    const daemon = aCheckedDaemon();
    daemon.write(1, { entries: [entry(3, 12)] });
    daemon.durable(1);
    expect(isCondemnedBy(daemon, { incarnation: 7, index: 12 })).toBe(false);
    expect(isCondemnedBy(daemon, { incarnation: 7, index: 13 })).toBe(true);
  });

  it('does not store it', () => {
    expect(new Guarded().hear('n2', [watermark(1)])).toEqual([]);
  });
});

describe('a daemon that has lost writes', () => {
  function aCondemnedDaemon(): Guarded {
    const daemon = aCheckedDaemon();
    daemon.hear('n3', [watermark(1, { index: 11 })]);
    return daemon;
  }

  it('says which peer knows of which entry', () => {
    expect(new Guarded().hear('n3', [watermark(1, { index: 11 })])).toEqual([
      { kind: 'outdated', detail: 'n3 knows that this member had reached term 3, entry 11' },
    ]);
  });

  it('writes nothing, sends no entry and does not ask the witness', () => {
    expect(aCondemnedDaemon().permitted).toEqual(['pre-vote', 'log']);
  });

  it('takes no message of a peer, but still gets its own events', () => {
    const daemon = aCondemnedDaemon();
    expect(daemon.admitsRaft('append')).toBe(false);
    expect(daemon.admits({ kind: 'dark-poll', from: 'n2' } as NodeEvent)).toBe(false);
    expect(daemon.admits(TURN_ENDED)).toBe(true);
  });

  it('is not cleared by a peer that knows less', () => {
    const daemon = aCondemnedDaemon();
    expect(daemon.hear('n2', [watermark(2)])).toEqual([]);
    expect(daemon.admitsRaft('append')).toBe(false);
  });
});

describe('the watermark that a daemon signs', () => {
  it('names the daemon, and the place where it found its log', () => {
    const expected = { peerId: 'peer-1', incarnation: 7, began: BEGAN, ...BEGAN };
    expect(new Guarded().sent()?.ownWatermark).toEqual(expected);
  });

  it('covers only the writes that are durable', () => {
    const daemon = new Guarded();
    for (const mark of [1, 2, 3]) daemon.write(mark, { entries: [entry(3, 10 + mark)] });
    const signedAfter = (mark: number) => {
      daemon.durable(mark);
      return daemon.sent()?.ownWatermark?.index;
    };
    expect([0, 2, 2, 3].map(signedAfter)).toEqual([10, 12, 12, 13]);
  });

  it('counts entries in the term of an earlier write that is still under way', () => {
    const daemon = new Guarded();
    daemon.write(1, { entries: [entry(3, 11)] });
    daemon.write(2, { entries: [entry(3, 12)] });
    daemon.write(3, { hardState: inTerm(4) });
    daemon.write(4, { entries: [entry(4, 13)] });
    daemon.durable(4);
    expect(daemon.sent()?.ownWatermark).toMatchObject({ term: 4, index: 13 });
  });
});

describe('heartbeats carry the watermarks', () => {
  it('until a peer has answered, and then only in every 32nd one', () => {
    expect(new Guarded().hasNews).toBe(true);
    const daemon = aCheckedDaemon([watermark(3)]);
    const carried = [31, 32, 33, 64].map((sequence) => daemon.sent(sequence)?.heartbeat.watermarks);
    expect(carried).toEqual([undefined, [watermark(3)], undefined, [watermark(3)]]);
  });

  it.each<[string, (daemon: Guarded) => void]>([
    ['a write', (daemon) => daemon.durable(1)],
    ['a new connection', (daemon) => daemon.link('n3', 'open')],
  ])('for two intervals after %s', (_, happen) => {
    const daemon = aCheckedDaemon();
    happen(daemon);
    daemon.now += NEWS_MS;
    expect(daemon.hasNews).toBe(true);
    daemon.now += 1;
    expect(daemon.hasNews).toBe(false);
  });

  it('not after a connection was refused', () => {
    const daemon = aCheckedDaemon();
    daemon.link('n3', 'refused');
    expect(daemon.hasNews).toBe(false);
  });

  it('not of a member that was replaced', () => {
    const daemon = new Guarded([watermark(2), watermark(3)]);
    daemon.members.all[2] = { ...member(3), peerId: 'peer-33' };
    expect(daemon.sent()?.heartbeat.watermarks).toEqual([watermark(2)]);
  });
});

describe('the watermark of a peer', () => {
  it('is stored, also if another peer passes it on', () => {
    const watermarks = [watermark(2), watermark(3)];
    expect(saved(new Guarded().hear('n2', [...watermarks, watermark(9)]))).toEqual(watermarks);
  });

  it.each([
    ['a later one of the same daemon', { index: 11 }, true],
    ['a later one after an honest restart', { incarnation: 2, began: BEGAN, index: 11 }, true],
    ['the same one', {}, false],
    ['an earlier one', { index: 9 }, false],
    ['a later one of a daemon that had lost writes', { incarnation: 2, index: 11 }, false],
  ])('is replaced only by honest progress: %s', (_, changes, isReplaced) => {
    const shown = watermark(3, changes);
    const effects = new Guarded([watermark(3)]).hear('n2', [shown]);
    expect(saved(effects)).toEqual(isReplaced ? [shown] : null);
  });
});

describe('a peer that has lost writes', () => {
  /** The second daemon of n3 found its log one entry short. */
  const BEHIND = watermark(3, { incarnation: 2, began: { term: 3, index: 9 }, index: 9 });

  it('is reported once', () => {
    const daemon = aCheckedDaemon([watermark(3)]);
    expect(daemon.hear('n3', [BEHIND], 2)).toMatchObject([
      { level: 'error', text: 'node n3 has lost writes', facts: { code: 'DATA_OUTDATED' } },
    ]);
    expect(daemon.hear('n3', [BEHIND], 2)).toEqual([]);
  });

  it('is shown the proof in the next heartbeat', () => {
    const daemon = aCheckedDaemon([watermark(3)]);
    daemon.hear('n3', [BEHIND], 2);
    expect(daemon.sent()?.heartbeat.watermarks).toEqual([watermark(3)]);
  });

  it('is not heard, while the original that it was copied from still is', () => {
    const daemon = aCheckedDaemon([watermark(3)]);
    daemon.hear('n3', [BEHIND], 2);
    const isHeard = (incarnation: number) => daemon.admits(heartbeatOf('n3', { incarnation }));
    expect([isHeard(2), isHeard(1), isHeard(2)]).toEqual([false, true, false]);
  });

  it('cannot vouch for a new daemon', () => {
    const daemon = new Guarded([watermark(3)]);
    daemon.hear('n3', [BEHIND], 2);
    expect(daemon.admitsRaft('append')).toBe(false);
  });

  it('does not discredit the peer that passes its watermark on', () => {
    const daemon = new Guarded([watermark(3)]);
    expect(daemon.hear('n2', [BEHIND], 2)).toEqual([]);
    expect(['n2', 'n3'].map((node) => daemon.guard.isOutdated(node))).toEqual([false, false]);
  });

  it('is not mistaken for one that has restarted with its whole log', () => {
    const daemon = new Guarded([watermark(3)]);
    expect(daemon.hear('n3', [watermark(3, { incarnation: 2, began: BEGAN })], 2)).toEqual([]);
    expect(daemon.admitsRaft('append')).toBe(true);
  });
});
