/** What the exploration cannot see: the clock, the amounts of WAL, and a standby that replays late. */
import { describe, expect, it } from 'vitest';
import type { ClusterState } from '../../src/cluster/state.ts';
import type { Millis } from '../../src/lib/ids.ts';
import type { Sample, Server, Stream } from '../../src/replica/port.ts';
import { GENERATION_EVERY_MS, NEAR_BYTES, STALL_MS } from '../../src/replica/primary-rules.ts';
import { type Situation, standingOf } from '../../src/replica/situation.ts';
import { JOIN_PAUSE_MS } from '../../src/replica/standby-rules.ts';
import {
  FIRST_STATE,
  type Lane,
  type ReplicaEvent,
  type Task,
  type TaskEnd,
} from '../../src/replica/state.ts';
import { step, UPDATE_EVERY_MS } from '../../src/replica/step.ts';
import { applyAll, assign } from '../cluster/a-cluster.ts';
import { advance, alone, generationOf, join, SHOP, synced } from '../mirror/mirrored-cluster.ts';
import { created } from './replicated-cluster.ts';

const DETECTION_MS = 500;
const DONE: TaskEnd = { kind: 'done' };
const FAILED: TaskEnd = { kind: 'failed', code: 'REPLICA_STEP_FAILED', detail: 'it has failed' };

const owned = applyAll(created, assign('shop', 0, 'n1'), advance('n1', generationOf(0, 1)));
const joined = applyAll(owned, join('n2', 1, null));
const paired = applyAll(joined, synced('n1', 1, 1));

/** One node's core, with a situation that the test changes. */
class Leg {
  state = FIRST_STATE;
  now: Millis = 0;
  log: ClusterState;
  peer: Situation['peer'] = 'heard';
  server: () => Server = () => ({ kind: 'none' });
  readonly #node: string;

  constructor(node: string, log: ClusterState) {
    this.#node = node;
    this.log = log;
  }

  tell(event: ReplicaEvent = { kind: 'look' }): void {
    const { now, peer } = this;
    const standing = standingOf(this.log, SHOP, this.#node);
    const rest = { demand: 'none', isGroupHere: false, detectionMs: DETECTION_MS } as const;
    const situation = { standing, server: this.server(), peer, now, ...rest };
    this.state = step(this.state, event, situation).state;
  }

  end(lane: Lane, end: TaskEnd = DONE): void {
    this.tell({ kind: 'ended', lane, end });
  }

  task(lane: Lane): Task | null {
    return this.state.running[lane];
  }

  /** Looks again and again, and returns the time until the lane has a task. Null: it has none within `limitMs`. */
  untilTask(lane: Lane, limitMs: Millis): Millis | null {
    const fromMs = this.now;
    for (this.tell(); this.task(lane) === null; this.tell()) {
      if (this.now - fromMs >= limitMs) return null;
      this.now += 50;
    }
    return this.now - fromMs;
  }
}

type Shown = Pick<Sample, 'position'> & Pick<Stream, 'flushed'> & { readonly replayed?: number };

/** The owner, whose primary has a stream of pairing 1. */
function owner(log: ClusterState, required: number | null, shown: (now: Millis) => Shown): Leg {
  const leg = new Leg('n1', log);
  leg.server = () => {
    const { position, flushed, replayed = flushed } = shown(leg.now);
    const stream = { pairing: 1, isSynchronous: required === 1, flushed, replayed };
    const sample = { atMs: leg.now, position, isInForce: true, isLoginOpen: false, stream };
    return { kind: 'primary', required, sample };
  };
  return leg;
}

describe('a standby that is behind', () => {
  const stalled = () => ({ position: 200, flushed: 100 });

  it('is given up when it has flushed nothing for 3 s', () => {
    const leg = owner(paired, 1, stalled);
    expect(leg.untilTask('log', 60_000)).toBe(STALL_MS);
    expect(leg.task('log')).toEqual({ kind: 'commit-alone', detail: 'it flushes nothing' });
  });

  it('stays while it flushes anything', () => {
    const leg = owner(paired, 1, (now) => ({ position: 1e9, flushed: Math.floor(now / 2_500) }));
    expect(leg.untilTask('log', 60_000)).toBeNull();
  });

  it('stays while only its replay is behind', () => {
    const leg = owner(paired, 1, () => ({ position: 200, flushed: 200, replayed: 100 }));
    expect(leg.untilTask('log', 60_000)).toBeNull();
  });

  it('gets its whole time again after a pause of the primary', () => {
    const leg = owner(paired, 1, stalled);
    expect(leg.untilTask('log', STALL_MS - 100)).toBeNull();
    leg.now += 10_000;
    expect(leg.untilTask('log', 60_000)).toBe(STALL_MS);
  });

  it('is given up after the detection time if only its interconnect has failed', () => {
    const leg = owner(paired, 1, stalled);
    leg.peer = 'rerouted';
    expect(leg.untilTask('log', 60_000)).toBe(DETECTION_MS);
  });

  it('may stall before the commits wait for it, and they wait only once it is near', () => {
    const flushed = (now: Millis) => (now < 10_000 ? 0 : 1);
    const leg = owner(joined, null, (now) => ({ position: NEAR_BYTES + 1, flushed: flushed(now) }));
    expect(leg.untilTask('switch', 60_000)).toBe(10_000);
    expect(leg.state.running).toMatchObject({ switch: { kind: 'require' }, log: null });
  });

  it('is required, so the owner gets no generation alone', () => {
    const leg = owner(joined, 1, stalled);
    leg.tell();
    expect(leg.task('update')).toEqual({ kind: 'update', pairing: 1, generation: null });
  });

  it('becomes current only when it has replayed the confirmed position', () => {
    const replayed = (now: Millis) => (now < 5_000 ? 199 : 200);
    const leg = owner(joined, 1, (now) => ({
      position: 200,
      flushed: 200,
      replayed: replayed(now),
    }));
    leg.tell();
    leg.end('work', { kind: 'confirmed', position: 200 });
    for (; leg.task('log') === null && leg.now < 60_000; leg.now += UPDATE_EVERY_MS) {
      leg.tell();
      leg.end('update');
    }
    expect(leg.task('log')).toMatchObject({ kind: 'commit-synced', pairing: 1 });
    expect(leg.state.advanced?.atMs).toBe(5_000);
  });
});

describe('the updates of a paired owner', () => {
  /** Ends each task at once, and returns when each update has begun. */
  function updatesOf(leg: Leg, forMs: Millis) {
    const updates: { readonly atMs: Millis; readonly hasGeneration: boolean }[] = [];
    while (leg.untilTask('update', forMs) !== null && leg.now < forMs) {
      const task = leg.task('update');
      updates.push({ atMs: leg.now, hasGeneration: task?.kind === 'update' && !!task.generation });
      leg.end('update');
      if (leg.task('log') !== null) leg.end('log');
    }
    return updates;
  }
  const generationsOf = (leg: Leg) =>
    updatesOf(leg, 2.5 * GENERATION_EVERY_MS).flatMap((each) =>
      each.hasGeneration ? each.atMs : [],
    );
  const busy = (now: Millis) => ({ position: now, flushed: now });

  it('come once a second', () => {
    const updates = updatesOf(owner(paired, 1, busy), 3_500);
    expect(updates.map(({ atMs }) => atMs)).toEqual([0, 1_000, 2_000, 3_000]);
  });

  it('bring a generation each minute', () => {
    expect(generationsOf(owner(paired, 1, busy))).toEqual([0, 60_000, 120_000]);
  });

  it('bring only one generation while the database writes nothing', () => {
    expect(generationsOf(owner(paired, 1, () => ({ position: 9, flushed: 9 })))).toEqual([0]);
  });

  it('repeat a generation that has failed, after pauses that double up to 5 s', () => {
    const leg = owner(paired, 1, busy);
    leg.tell();
    const pauses = Array.from({ length: 7 }, () => {
      leg.end('update', FAILED);
      return leg.untilTask('update', 60_000);
    });
    expect(pauses).toEqual([250, 500, 1_000, 2_000, 4_000, 5_000, 5_000]);
    expect(leg.task('update')).toMatchObject({ generation: { count: leg.now } });
    expect(leg.task('log')).toBeNull();
  });
});

describe('a leg that is not current', () => {
  /** Joins as soon as it may, and returns how long it has waited. */
  function joinAgain(leg: Leg): Millis | null {
    const waitedMs = leg.untilTask('work', 2 * JOIN_PAUSE_MS.longest);
    leg.end('work', { kind: 'checked', generation: null });
    leg.log = applyAll(leg.log, join('n2', standingOf(leg.log, SHOP, 'n2').pairings + 1, null));
    leg.end('log');
    return waitedMs;
  }
  const losePairing = (leg: Leg) => {
    leg.log = applyAll(leg.log, alone('n1', standingOf(leg.log, SHOP, 'n1').epoch));
  };
  const failedJoins = (leg: Leg, length: number) =>
    Array.from({ length }, () => {
      const waitedMs = joinAgain(leg);
      losePairing(leg);
      return waitedMs;
    });

  it('doubles the pause between its joins up to a minute', () => {
    expect(failedJoins(new Leg('n2', owned), 10)).toEqual([
      0, 500, 1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000,
    ]);
  });

  it('joins at once in a new epoch', () => {
    const leg = new Leg('n2', owned);
    failedJoins(leg, 6);
    leg.log = applyAll(leg.log, assign('shop', 1, 'n1'));
    expect(failedJoins(leg, 2)).toEqual([0, 500]);
  });

  it.each([
    [1_000, [15_000, 32_000]],
    [JOIN_PAUSE_MS.longest, [0, 500]],
  ])('that was current for %i ms next pauses for %j ms', (currentMs, pauses) => {
    const leg = new Leg('n2', owned);
    failedJoins(leg, 5);
    joinAgain(leg);
    leg.log = applyAll(leg.log, synced('n1', 6, 6));
    leg.now += currentMs;
    leg.tell();
    losePairing(leg);
    expect(failedJoins(leg, 2)).toEqual(pauses);
  });

  it('follows no invitation to a join of an earlier daemon', () => {
    const leg = new Leg('n2', joined);
    leg.tell({ kind: 'invited', pairing: 1 });
    expect(leg.task('work')).toEqual({ kind: 'check-leg', purpose: 'join' });
  });

  it('follows an invitation only once', () => {
    const leg = new Leg('n2', owned);
    joinAgain(leg);
    leg.tell({ kind: 'invited', pairing: 1 });
    expect(leg.task('work')).toEqual({ kind: 'follow', pairing: 1 });
    leg.end('work', FAILED);
    leg.tell({ kind: 'invited', pairing: 1 });
    leg.untilTask('work', 60_000);
    expect(leg.task('work')).toEqual({ kind: 'check-leg', purpose: 'join' });
  });

  it('does not make its takeover wait for the pause after a failure', () => {
    const leg = new Leg('n2', owned);
    leg.tell();
    leg.end('work', FAILED);
    leg.tell({ kind: 'take' });
    expect(leg.task('work')).toEqual({ kind: 'check-leg', purpose: 'take' });
  });
});
