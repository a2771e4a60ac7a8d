/** The rules one by one. `exploration/` tries their interleavings. */
import { describe, expect, it } from 'vitest';
import type { ClusterState } from '../../src/cluster/state.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import type { ProblemCode } from '../../src/lib/problems.ts';
import { MIB } from '../../src/mirror/geometry.ts';
import {
  faultOfLeg,
  groupNeedsDaemon,
  isMarking,
  isServing,
  step,
} from '../../src/mirror/leg-run.ts';
import {
  FIRST_LEG_STATE,
  LANE_OF,
  type LegEvent,
  type Task,
  type TaskEnd,
} from '../../src/mirror/leg-state.ts';
import { CHECKPOINT_EVERY_MS, LINK_STALL_MS, MARK_EVERY_MS } from '../../src/mirror/next-task.ts';
import type { Facts, LegReading, LinkFacts, StackFacts } from '../../src/mirror/port.ts';
import { type Situation, standingOf } from '../../src/mirror/situation.ts';
import { applyAll, assign } from '../cluster/a-cluster.ts';
import { LINK, STACK } from './healthy-facts.ts';
import {
  advance,
  alone,
  beginCopy,
  createdV2,
  defined,
  degradedV2,
  disarm,
  forget,
  generationOf,
  grow,
  join,
  paired,
  pairedV2,
  rejoinedV2,
  rollback,
  SHOP,
  SIZES,
  synced,
  upgrade,
  withLegsOn,
} from './mirrored-cluster.ts';

const DETECTION_MS = 500;
/** Later than any generation in the logs of these tests. */
const NEXT = generationOf(2, 9);
const CLOSED = { isOpen: false } as const;

const moved = applyAll(pairedV2, assign('shop', 1, 'n2'));
/** The leg of n2 has joined in pairing 2, and the log has given up its old data. */
const copyBegun = applyAll(rejoinedV2, beginCopy(2));
const standing = (log: ClusterState, node: string) =>
  assertDefined(standingOf(log, SHOP, node), 'a standing');

/** What has changed around the node. `stack` and `link` are merged into what exists. */
type Change = Partial<Pick<Situation, 'peer' | 'demand' | 'stallsGroup' | 'detectionMs'>> & {
  readonly log?: ClusterState;
  readonly stack?: Partial<StackFacts> | null;
  readonly link?: Partial<LinkFacts> | null;
  readonly export?: Facts['export'];
  readonly afterMs?: number;
};

/** One node with a new daemon. Each method returns the kinds of the tasks that begin. */
class Leg {
  state = FIRST_LEG_STATE;
  situation: Situation;
  readonly #node: string;

  constructor(node: string, log: ClusterState, change: Change = {}) {
    this.#node = node;
    this.situation = {
      standing: standing(log, node),
      facts: { export: 'none', stack: null, link: null, hasRemains: false },
      peer: 'heard',
      demand: 'none',
      stallsGroup: false,
      detectionMs: DETECTION_MS,
      now: 0,
    };
    this.#change(change);
  }

  get isServing(): boolean {
    return isServing(this.state, this.situation);
  }

  get reading(): LegReading {
    const { leg, generation } = this.situation.standing;
    return { label: leg?.label ?? null, bytes: 100 * MIB, generation, era: 5, writtenInEra: 4 };
  }

  look(change: Change = {}) {
    return this.receive({ kind: 'look' }, change);
  }

  receive(event: LegEvent, change: Change = {}) {
    this.#change(change);
    const { state, tasks } = step(this.state, event, this.situation);
    this.state = state;
    return tasks.map(({ kind }) => kind);
  }

  ends(kind: Task['kind'], change: Change = {}, end: TaskEnd = { kind: 'done' }) {
    expect(this.state.running[LANE_OF[kind]]?.kind).toBe(kind);
    return this.receive({ kind: 'ended', lane: LANE_OF[kind], end }, change);
  }

  fails(kind: Task['kind'], change: Change = {}, code: ProblemCode = 'MIRROR_LEG_FAILED') {
    return this.ends(kind, change, { kind: 'failed', code, detail: `${kind} has failed` });
  }

  checks(reading: Partial<LegReading> = {}, tookMs = 0) {
    return this.ends(
      'check-leg',
      {},
      { kind: 'checked', reading: { ...this.reading, ...reading }, tookMs },
    );
  }

  #change({ log, stack, link, export: exported, afterMs = 0, ...rest }: Change): void {
    const before = this.situation;
    const facts = {
      export: exported ?? before.facts.export,
      stack: merged(STACK, before.facts.stack, stack),
      link: merged(LINK, before.facts.link, link),
    };
    this.situation = {
      ...before,
      ...rest,
      standing: log ? standing(log, this.#node) : before.standing,
      facts: { ...facts, hasRemains: facts.stack !== null || facts.link !== null },
      now: before.now + afterMs,
    };
  }
}

function merged<T>(usual: T, before: T | null, change: Partial<T> | null | undefined): T | null {
  return change === undefined ? before : change && { ...(before ?? usual), ...change };
}

/** Ends the write of a generation on the only leg, and its commit. Returns what begins beside that commit. */
function provesAge(leg: Leg): readonly string[] {
  const wrote = { kind: 'wrote-generation', generation: NEXT } as const;
  const [commit, ...others] = leg.ends('write-generation', {}, wrote);
  expect([commit, leg.ends('commit-generation')]).toEqual(['commit-generation', []]);
  return others;
}

/** n1 serves, and writes to both legs. */
function owner(change: Change = {}): Leg {
  const leg = new Leg('n1', pairedV2, { stack: {}, link: {}, ...change });
  expect(leg.look()).toEqual([]);
  return leg;
}

/** n1 serves alone, and has a link for pairing 2. */
const connected = () =>
  new Leg('n1', copyBegun, { stack: { table: 'alone' }, link: { pairing: 2 } });

describe('the standing', () => {
  it('is null before the mirror is created', () => {
    expect(standingOf(defined, SHOP, 'n1')).toBeNull();
  });

  it('shows the log as one node sees it', () => {
    expect(standing(rejoinedV2, 'n2')).toMatchObject({
      leg: { device: '/dev/n2-disk', label: { cluster: 'lab', leg: 'leg-n2' } },
      peer: 'n1',
      isCurrent: false,
      isPeerCurrent: true,
      pairing: 2,
      mark: 5,
      owner: 'other',
      epoch: 1,
    });
  });

  it('has a leg only if both the definition and the record name the node', () => {
    const redefined = withLegsOn(pairedV2, ['n1', 'n3']);
    expect(standing(redefined, 'n2').leg).toBeNull();
    expect(standing(redefined, 'n3').leg).toBeNull();
    expect(standing({ ...pairedV2, groups: {} }, 'n1')).toMatchObject({ leg: null, owner: 'none' });
  });
});

describe('a takeover', () => {
  it('ends the export, checks the leg and commits, and only then builds a stack', () => {
    const leg = new Leg('n2', moved, { export: 'running' });
    expect(leg.look()).toEqual([]);
    expect(leg.look({ demand: 'start' })).toEqual(['fence']);
    expect(leg.look({ export: 'none' })).toEqual([]);
    expect(leg.ends('fence')).toEqual(['check-leg']);
    expect(leg.state.running.log).toEqual({ kind: 'check-leg', writes: true });
    expect(leg.checks()).toEqual(['commit-alone']);
    expect(leg.look({ log: applyAll(moved, alone('n2', 2)) })).toEqual([]);
    expect(leg.ends('commit-alone')).toEqual(['up']);
    expect(leg.state.running.stack).toEqual({ kind: 'up', wipesMetadata: false });
    expect(leg.look({ stack: { table: 'alone', isOpen: false } })).toEqual([]);
    expect(leg.isServing).toBe(false);
    expect(leg.ends('up')).toEqual(['write-generation']);
    expect(leg.isServing).toBe(true);
    expect(provesAge(leg)).toEqual(['ask']);
  });

  it('forgets the mark and wipes the metadata if they are damaged', () => {
    const leg = new Leg('n2', moved, { demand: 'start' });
    leg.look();
    leg.checks({ writtenInEra: null });
    expect(leg.state.running.log).toMatchObject({ kind: 'commit-alone', forgetsMark: true });
    leg.ends('commit-alone', { log: applyAll(moved, { ...alone('n2', 2), forgetsMark: true }) });
    expect(leg.state.running.stack).toEqual({ kind: 'up', wipesMetadata: true });
  });

  it.each([
    ['has no label', { label: null }, 'MIRROR_WRONG_DISK'],
    ['is older than the mark', { era: 4 }, 'MIRROR_LEG_ROLLED_BACK'],
    ['has no metadata', { era: null }, 'MIRROR_LEG_ROLLED_BACK'],
  ])('leaves the other leg current if the own disk %s', (_, reading, code) => {
    // Without a committed generation, only the era proves the age.
    const log = applyAll(paired, upgrade, assign('shop', 1, 'n2'));
    const leg = new Leg('n2', log, { demand: 'start' });
    leg.look();
    expect(leg.checks(reading)).toEqual([]);
    expect(leg.state.problem?.code).toBe(code);
    expect(leg.look({ afterMs: 199 })).toEqual([]);
    const isOld = code === 'MIRROR_LEG_ROLLED_BACK';
    expect(leg.look({ afterMs: 1 })).toEqual([isOld ? 'commit-forget' : 'check-leg']);
  });

  it('lets the other node try first if the own disk crawls, but only once', () => {
    const leg = new Leg('n2', moved, { demand: 'start' });
    leg.look();
    expect(leg.checks({}, 9_000)).toEqual([]);
    expect(leg.state.problem?.code).toBe('MIRROR_LEG_SLOW');
    expect(leg.look({ afterMs: 200 })).toEqual(['check-leg']);
    expect(leg.checks({}, 9_000)).toEqual(['commit-alone']);
  });

  it.each([
    ['the disk has only paused', 'n2', moved, 'heard', 8_999],
    ['the other node is not heard', 'n2', moved, 'dark', 9_000],
    ['the other leg is stale', 'n1', degradedV2, 'heard', 9_000],
  ] as const)('goes on after a slow check if %s', (_, node, log, peer, tookMs) => {
    const leg = new Leg(node, log, { demand: 'start', peer });
    leg.look();
    expect(leg.checks({}, tookMs)).toEqual(['commit-alone']);
  });

  it('checks the leg again after a commit has failed', () => {
    const leg = new Leg('n2', moved, { demand: 'start' });
    leg.look();
    leg.checks();
    expect(leg.fails('commit-alone', {}, 'NO_QUORUM')).toEqual([]);
    expect(leg.look({ afterMs: 200 })).toEqual(['check-leg']);
  });

  it('does not begin on a stale leg, or on a node that does not own the group', () => {
    expect(new Leg('n2', degradedV2, { demand: 'start' }).look()).toEqual([]);
    expect(new Leg('n2', pairedV2, { demand: 'start' }).look()).toEqual([]);
  });

  it('first removes what an earlier daemon has left half built', () => {
    const leg = new Leg('n1', degradedV2, { demand: 'start' });
    expect(leg.look({ stack: { table: 'alone', top: 'missing', isOpen: false } })).toEqual([
      'down',
    ]);
    expect(leg.ends('down', { stack: null })).toEqual(['check-leg']);
  });
});

describe('the only current leg of a group that is down', () => {
  it('gets a stack for the copy once the other node is heard', () => {
    const leg = new Leg('n1', createdV2);
    expect(leg.look({ peer: 'silent' })).toEqual([]);
    expect(leg.look({ peer: 'heard' })).toEqual(['check-leg']);
  });

  it('loses its stack when the copy has ended', () => {
    const log = applyAll(createdV2, join('n2', 1, null), synced('n1', 1, 2));
    expect(new Leg('n1', log, { stack: CLOSED, link: {} }).look()).toEqual(['down']);
  });

  it.each([
    ['five seconds', { afterMs: 1 }],
    ['a start of the group', { demand: 'start' }],
  ] as const)('waits for %s if the stack cannot be built', (_, change) => {
    const leg = new Leg('n1', createdV2);
    leg.look();
    leg.checks();
    leg.ends('commit-alone');
    expect(leg.fails('up')).toEqual([]);
    expect(leg.look({ afterMs: 4_999 })).toEqual([]);
    expect(leg.look(change)).toEqual(['check-leg']);
  });
});

describe('the owner hangs up', () => {
  it.each<[string, Change]>([
    ['its disk has failed a request', { stack: { hasOtherLegFailed: true } }],
    ['its machine does not answer', { peer: 'dark' }],
    ['the interconnect loses all packets', { link: { unansweredMs: DETECTION_MS } }],
    ['the cluster is disarmed', { log: applyAll(pairedV2, disarm) }],
    ['its pairing has ended', { log: applyAll(pairedV2, forget('n2')) }],
    ['this node gives the mirror up', { log: moved }],
    ['this node gives the mirror up', { demand: 'end' }],
  ])('with the reason "%s"', (why, change) => {
    const leg = owner();
    expect(leg.look(change)).toEqual(['hang-up']);
    expect(leg.state.linkLoss).toBe(why);
  });

  it.each([
    [DETECTION_MS, LINK_STALL_MS],
    [4_000, 8_000],
  ])('with a detection of %i ms, if no request ends for %i ms', (detectionMs, stallMs) => {
    const leg = owner({ detectionMs, link: { inFlight: 1 } });
    expect(leg.look({ afterMs: stallMs - 1, link: { finished: 1 } })).toEqual([]);
    expect(leg.look({ afterMs: stallMs - 1 })).toEqual([]);
    expect(leg.look({ afterMs: 1 })).toEqual(['hang-up']);
    expect(leg.state.linkLoss).toBe('its disk does not answer');
  });

  /** Each second, it finishes these requests, and is idle for the last `idleMs`. Returns when the owner hangs up. */
  function secondsUntilTooSlow(leg: Leg, perSecond: number, idleMs: number): number | null {
    for (let second = 1; second < MARK_EVERY_MS / 1_000; second++) {
      leg.look({ link: { inFlight: 1 } });
      leg.look({ afterMs: 1_000 - idleMs });
      leg.look({ afterMs: idleMs, link: { inFlight: 0, finished: second * perSecond } });
      if (leg.state.linkLoss === 'its disk is too slow') return second;
    }
    return null;
  }

  it.each([
    ['if its link finishes few requests, even with gaps between them', 1, 100, false, 10],
    ['if its link stalls the group, however many requests it finishes', 100, 100, true, 10],
    ['not if its link is busy and fast enough', 3, 0, false, null],
    ['not if its link has little to do', 1, 900, false, null],
    ['not for a stall of the group while its link is mostly idle', 3, 900, true, null],
  ])('%s', (_, perSecond, idleMs, stallsGroup, seconds) => {
    expect(secondsUntilTooSlow(owner({ stallsGroup }), perSecond, idleMs)).toBe(seconds);
  });

  const copying = { log: copyBegun, stack: { table: 'copying', uncopiedBytes: 1 } } as const;
  const copier = () =>
    owner({ ...copying, link: { pairing: standing(copyBegun, 'n1').pairing ?? 0 } });

  it('not if a copy is sluggish while the group is stalled, because no move leads to a stale leg', () => {
    const leg = copier();
    leg.look({ stallsGroup: true });
    expect(secondsUntilTooSlow(leg, 10, 100)).toBeNull();
  });

  it('if a copy sends nothing for half a minute', () => {
    const leg = copier();
    expect(leg.look({ afterMs: 29_999 })).toEqual(['checkpoint']);
    expect(leg.look({ afterMs: 1 })).toEqual(['hang-up']);
    expect(leg.state.linkLoss).toBe('the copy does not advance');
  });

  it.each([
    [0, 10_000],
    [1, 60_000],
    [2, 3_600_000],
  ])(
    'if a copy cannot read its source, and after %i such copies serves on for %i ms',
    (unreadableCopies, waitMs) => {
      const leg = copier();
      leg.state = { ...leg.state, unreadableCopies };
      expect(leg.look({ stack: { isSourceUnreadable: true } })).toEqual(['hang-up']);
      expect(leg.ends('hang-up', { link: CLOSED })).toEqual(['drop-leg']);
      expect(leg.ends('drop-leg', { stack: { table: 'alone' } })).toEqual(['write-generation']);
      expect(provesAge(leg)).toEqual(['remove-link']);
      expect(leg.ends('remove-link', { link: null })).toEqual([]);
      expect(leg.look({ afterMs: waitMs - 1 })).toEqual([]);
      expect(leg.state.unreadableCopies).toBe(unreadableCopies + 1);
      expect([leg.isServing, leg.state.problem?.code]).toEqual([true, 'MIRROR_LEG_UNREADABLE']);
      expect(leg.look({ afterMs: 1 })).toEqual(['ask']);
    },
  );

  it('if it cannot read the metadata for a copy, and waits as after any unreadable source', () => {
    const leg = connected();
    expect(leg.look({ stack: { isPaused: true } })).toEqual(['copy']);
    expect(leg.fails('copy', {}, 'MIRROR_LEG_UNREADABLE')).toContain('hang-up');
    leg.ends('hang-up', { link: CLOSED, stack: { isPaused: false } });
    expect(leg.ends('remove-link', { link: null })).toEqual([]);
    expect(leg.look({ afterMs: 10_000 - 1 })).toEqual([]);
    expect(leg.look({ afterMs: 1 })).toEqual(['ask']);
  });

  it('not for a new request that it sees after a freeze of its own', () => {
    expect(owner().look({ afterMs: 2 * LINK_STALL_MS, link: { inFlight: 1 } })).toEqual([]);
  });

  it('not because the daemon of the other node is silent, or a packet is late', () => {
    expect(owner().look({ peer: 'silent', link: { unansweredMs: DETECTION_MS - 1 } })).toEqual([]);
  });

  it('not before an orderly end of its stack', () => {
    expect(owner().look({ log: moved, stack: CLOSED })).toEqual(['down']);
  });

  it.each([
    ['pause', {}],
    ['copy', { isPaused: true }],
    ['settle', { table: 'copying' }],
    ['mark', { table: 'paired' }],
  ] as const)('if %s fails', (kind, stack) => {
    const leg = connected();
    leg.look({ stack });
    expect(leg.fails(kind, {}, 'MAP_REFUSED')).toEqual(['hang-up']);
    expect(leg.state.linkLoss).toBe(`${kind} has failed`);
  });
});

describe('the loss of the other leg', () => {
  it('releases the held writes only after the commit', () => {
    const leg = owner();
    leg.look({ peer: 'dark' });
    expect(leg.ends('hang-up', { link: CLOSED })).toEqual(['check-leg']);
    expect(leg.state.running.log).toEqual({ kind: 'check-leg', writes: false });
    expect(leg.checks()).toEqual(['commit-alone']);
    expect(leg.state.running.log).toMatchObject({ detail: 'its machine does not answer' });
    expect(leg.ends('commit-alone', { log: degradedV2 })).toEqual(['drop-leg']);
    expect(leg.ends('drop-leg', { stack: { table: 'alone' } })).toEqual(['write-generation']);
    expect(provesAge(leg)).toEqual(['remove-link']);
    expect(leg.ends('remove-link', { link: null })).toEqual([]);
    expect(leg.isServing).toBe(true);
    expect(leg.look({ peer: 'heard' })).toEqual(['ask']);
  });

  it('needs the commit before the first mark too, which may still be under way', () => {
    const leg = connected();
    expect(leg.look({ stack: { table: 'paired' }, link: CLOSED })).toEqual(['check-leg']);
  });

  it('needs no commit during a copy', () => {
    expect(connected().look({ stack: { table: 'copying' }, link: CLOSED })).toEqual(['drop-leg']);
  });

  it('fails the held writes if the own disk fails its check', () => {
    const leg = owner();
    leg.look({ link: CLOSED });
    expect(leg.fails('check-leg')).toEqual(['refuse']);
    expect(leg.isServing).toBe(false);
    expect(leg.look({ afterMs: 200 })).toEqual(['commit-forget']);
  });
});

describe('the end of a stack', () => {
  it('refuses all writes after the only leg has failed a flush', () => {
    const leg = new Leg('n1', degradedV2, { stack: { table: 'alone', hasOwnLegFailed: true } });
    expect(leg.look()).toEqual(['commit-forget', 'refuse']);
    expect(leg.isServing).toBe(false);
  });

  it('loads no table while the removal of a link could discard it', () => {
    const leg = new Leg('n1', degradedV2, { stack: { table: 'alone' }, link: CLOSED });
    expect(leg.look()).toEqual(['remove-link']);
    expect(leg.look({ stack: { hasOwnLegFailed: true } })).toEqual(['commit-forget']);
    expect(leg.ends('remove-link', { link: null })).toEqual(['refuse']);
  });

  it('fails the held writes of an old owner, and waits until nothing has the device open', () => {
    const leg = owner();
    expect(leg.look({ log: moved, link: CLOSED })).toEqual(['refuse']);
    expect(leg.ends('refuse', { stack: { table: 'refusing', guard: 'holding' } })).toEqual([
      'unguard',
    ]);
    expect(leg.ends('unguard', { stack: { guard: 'off' } })).toEqual(['untrack']);
    expect(leg.ends('untrack', { stack: { top: 'untracked' } })).toEqual([]);
    expect(leg.look({ stack: CLOSED })).toEqual(['down']);
    expect(leg.state.doubt).toBeNull();
  });

  it.each<[string, Change]>([
    ['refuse', { link: CLOSED }],
    ['down', { stack: CLOSED }],
  ])('goes on if the group comes back during %s', (kind, change) => {
    const leg = owner();
    expect(leg.look({ log: moved, ...change })).toEqual([kind]);
    expect(leg.look({ log: applyAll(moved, assign('shop', 2, 'n1')), demand: 'start' })).toEqual(
      [],
    );
    expect(leg.isServing).toBe(false);
  });

  it('waits for a change of table that it has overtaken, before the next stack begins', () => {
    const leg = owner();
    expect(leg.look({ log: moved, stack: CLOSED })).toEqual(['down']);
    expect(leg.look({ link: CLOSED })).toEqual(['refuse']);
    const log = applyAll(moved, assign('shop', 2, 'n1'));
    expect(leg.ends('down', { log, stack: null, link: null, demand: 'start' })).toEqual([]);
    expect(leg.fails('refuse')).toEqual(['check-leg']);
  });

  it('follows a failure of the own leg, and the mark is forgotten', () => {
    const leg = owner();
    expect(leg.look({ stack: { hasOwnLegFailed: true } })).toEqual(['hang-up', 'commit-forget']);
    expect(leg.ends('hang-up', { link: CLOSED })).toEqual(['refuse']);
    expect(leg.ends('commit-forget', { log: applyAll(pairedV2, forget('n1')) })).toEqual([]);
  });

  it.each([
    ['', [forget('n1')]],
    [', even if the other node has joined since', [forget('n1'), join('n2', 2, 5)]],
  ])('lets a failed write of the metadata through once the mark is forgotten%s', (_, commands) => {
    const leg = new Leg('n1', degradedV2, { stack: { table: 'alone', guard: 'holding' } });
    expect(leg.look()).toEqual(['commit-forget']);
    expect(leg.ends('commit-forget', { log: applyAll(degradedV2, ...commands) })).toEqual([
      'unguard',
    ]);
  });

  it('follows a failed read of the own leg, unless the group has the device open', () => {
    const leg = new Leg('n1', degradedV2, { stack: { table: 'alone' }, peer: 'silent' });
    const failedRead = { kind: 'unusable', code: 'MIRROR_LEG_UNREADABLE', detail: '' } as const;
    expect(leg.receive(failedRead)).toEqual([]);
    expect(leg.isServing).toBe(true);
    expect(leg.receive(failedRead, { stack: CLOSED })).toEqual(['commit-forget', 'down']);
  });

  it('drops a mark that is not committed yet', () => {
    const leg = connected();
    leg.look({ stack: { table: 'paired' } });
    expect(
      leg.ends('mark', { stack: null, link: null }, { kind: 'marked', era: 7, generation: NEXT }),
    ).toEqual(['check-leg']);
  });

  it('follows when the definition drops the leg', () => {
    const leg = owner({ stack: CLOSED });
    expect(leg.look({ log: withLegsOn(pairedV2, ['n2', 'n3']) })).toEqual(['down']);
    expect(leg.ends('down', { stack: null, link: null, demand: 'start' })).toEqual([]);
  });
});

describe('a copy', () => {
  it('goes from the question to the commit of the first mark', () => {
    const leg = new Leg('n1', degradedV2, { stack: { table: 'alone' } });
    expect(leg.look()).toEqual(['ask']);
    expect(leg.ends('ask', {}, { kind: 'offered', pairing: 2 })).toEqual([]);
    expect(leg.look({ log: rejoinedV2 })).toEqual(['connect']);
    expect(leg.ends('connect', { link: { pairing: 2 } })).toEqual(['commit-copy']);
    expect(leg.ends('commit-copy', { log: copyBegun })).toEqual(['pause']);
    expect(leg.look({ stack: { isPaused: true } })).toEqual([]);
    expect(leg.ends('pause')).toEqual(['copy']);
    expect(leg.state.running.table).toEqual({ kind: 'copy', mark: 5, backlog: null });
    expect(leg.ends('copy', { stack: { table: 'copying', uncopiedBytes: MIB } })).toEqual([
      'resume',
    ]);
    expect(leg.ends('resume', { stack: { isPaused: false } })).toEqual([]);
    expect(leg.look({ stack: { uncopiedBytes: 0 } })).toEqual(['settle']);
    expect(leg.ends('settle', { stack: { table: 'paired' } })).toEqual(['mark']);
    expect(leg.ends('mark', {}, { kind: 'marked', era: 7, generation: NEXT })).toEqual([
      'commit-synced',
    ]);
    expect(leg.state.running.log).toEqual({
      kind: 'commit-synced',
      pairing: 2,
      mark: 7,
      generation: NEXT,
    });
    expect(leg.ends('commit-synced', { log: applyAll(copyBegun, synced('n1', 2, 7)) })).toEqual([]);
  });

  it('asks again if the offered pairing has ended', () => {
    const leg = new Leg('n1', degradedV2, { stack: { table: 'alone' } });
    leg.look();
    const log = applyAll(rejoinedV2, forget('n2'));
    expect(leg.ends('ask', { log }, { kind: 'offered', pairing: 2 })).toEqual(['ask']);
  });

  it('is not asked for while the cluster is disarmed', () => {
    const log = applyAll(degradedV2, disarm);
    expect(new Leg('n1', log, { stack: { table: 'alone' } }).look()).toEqual([]);
  });

  it('resumes the writes and forgets the mark if the metadata are damaged', () => {
    const leg = connected();
    leg.look({ stack: { isPaused: true } });
    expect(leg.fails('copy', {}, 'MIRROR_METADATA_DAMAGED')).toEqual(['commit-forget', 'resume']);
  });

  it('is resumed by a new daemon', () => {
    const stack = {
      table: 'copying',
      uncopiedBytes: MIB,
      isPaused: true,
      isSuspended: true,
    } as const;
    const leg = connected();
    expect(leg.look({ stack })).toEqual(['resume-table']);
    expect(leg.ends('resume-table', { stack: { isSuspended: false } })).toEqual(['resume']);
  });
});

describe('a daemon that restarts', () => {
  const isNeeded = ({ state, situation }: Leg) => groupNeedsDaemon(state, situation.facts);

  it.each([
    ['pause', { table: 'alone' }],
    ['settle', { table: 'copying', uncopiedBytes: 0 }],
    ['mark', { table: 'paired' }],
  ] as const)('leaves the step %s to the next one', (kind, stack) => {
    const leg = connected();
    expect(leg.look({ stack, demand: 'restart' })).toEqual([]);
    expect(isNeeded(leg)).toBe(false);
    expect(leg.look({ demand: 'none' })).toEqual([kind]);
  });

  it('is needed from the pause of a copy until the writes go on', () => {
    const leg = connected();
    expect(leg.look()).toEqual(['pause']);
    expect(isNeeded(leg)).toBe(true);
    expect(leg.ends('pause', { stack: { isPaused: true }, demand: 'restart' })).toEqual(['copy']);
    expect(leg.ends('copy', { stack: { table: 'copying', uncopiedBytes: MIB } })).toEqual([
      'resume',
    ]);
    expect(isNeeded(leg)).toBe(true);
    leg.ends('resume', { stack: { isPaused: false } });
    expect(isNeeded(leg)).toBe(false);
  });

  it('is needed while a table changes, unless nothing uses the mirror', () => {
    const leg = connected();
    expect(leg.look({ stack: { table: 'copying', uncopiedBytes: 0 } })).toEqual(['settle']);
    expect(isNeeded(leg)).toBe(true);
    leg.look({ stack: CLOSED });
    expect(isNeeded(leg)).toBe(false);
  });
});

describe('a checkpoint', () => {
  const REACHED = { kind: 'checkpointed', era: 7, copiedBytes: MIB, generation: NEXT } as const;

  function checkpointing(): Leg {
    const stack = { table: 'copying', uncopiedBytes: MIB } as const;
    const leg = new Leg('n1', copyBegun, { stack, link: { pairing: 2 } });
    expect(leg.look()).toEqual([]);
    expect(leg.look({ afterMs: CHECKPOINT_EVERY_MS - 1 })).toEqual([]);
    expect(leg.look({ afterMs: 1 })).toEqual(['checkpoint']);
    return leg;
  }

  it('commits how far a copy has come, again and again', () => {
    const leg = checkpointing();
    expect(leg.ends('checkpoint', {}, REACHED)).toEqual(['commit-checkpoint']);
    expect(leg.state.running.log).toMatchObject({ pairing: 2, mark: 7, copiedBytes: MIB });
    expect(leg.ends('commit-checkpoint')).toEqual([]);
    expect(leg.look({ afterMs: CHECKPOINT_EVERY_MS })).toEqual(['checkpoint']);
  });

  it('ends before the copy does', () => {
    const leg = checkpointing();
    expect(leg.look({ stack: { uncopiedBytes: 0 } })).toEqual([]);
    expect(leg.ends('checkpoint', {}, REACHED)).toEqual(['commit-checkpoint', 'settle']);
  });

  it('does not count if the other leg was dropped meanwhile', () => {
    const leg = checkpointing();
    expect(leg.look({ link: CLOSED })).toEqual(['drop-leg']);
    leg.ends('drop-leg', { stack: { table: 'alone' } });
    expect(leg.ends('checkpoint', {}, REACHED)).toEqual(['remove-link']);
  });
});

describe('the owner backs off', () => {
  /** Pairs the legs, keeps them so for `pairedMs`, and breaks the link. Returns how long the next question waits. */
  function waitAfter(leg: Leg, pairedMs: number): number {
    leg.ends('ask', { log: copyBegun }, { kind: 'offered', pairing: 2 });
    leg.ends('connect', { stack: { table: 'paired' }, link: { pairing: 2 } });
    leg.ends('mark', {}, { kind: 'marked', era: 7, generation: NEXT });
    leg.ends('commit-synced', { log: applyAll(copyBegun, synced('n1', 2, 7)) });
    if (leg.look({ afterMs: pairedMs }).includes('mark'))
      leg.fails('mark', { link: CLOSED }, 'MIRROR_LINK_FAILED');
    leg.look({ afterMs: 200, log: degradedV2, stack: { table: 'alone' }, link: CLOSED });
    if (leg.state.running.log !== null) leg.checks();
    if (leg.state.running.stack?.kind === 'write-generation') provesAge(leg);
    leg.ends('remove-link', { link: null });
    const sinceMs = leg.situation.now;
    while (leg.state.running.stack === null) leg.look({ afterMs: 500 });
    return leg.situation.now - sinceMs;
  }

  function asking(): Leg {
    const leg = new Leg('n1', degradedV2, { stack: { table: 'alone' } });
    expect(leg.look()).toEqual(['ask']);
    return leg;
  }

  it('from a leg that breaks soon after each copy, until a pairing has lasted', () => {
    const leg = asking();
    const waits = Array.from({ length: 10 }, () => waitAfter(leg, 1_000));
    expect(waits).toEqual([0, 500, 1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000]);
    expect(waitAfter(leg, MARK_EVERY_MS)).toBe(0);
  });

  it('for one second after a refusal', () => {
    const leg = asking();
    leg.fails('ask', {}, 'MIRROR_BUSY');
    expect(leg.look({ afterMs: 999 })).toEqual([]);
    expect(leg.look({ afterMs: 1 })).toEqual(['ask']);
  });

  it('not from a node that was away', () => {
    const leg = asking();
    leg.fails('ask', {}, 'MIRROR_BUSY');
    leg.look({ peer: 'dark' });
    expect(leg.look({ afterMs: 200, peer: 'heard' })).toEqual(['ask']);
  });
});

describe('the other node', () => {
  const ASKED = { kind: 'asked' } as const;

  it('ends its old export, checks its leg and commits, and only then exports', () => {
    const leg = new Leg('n2', rejoinedV2, { export: 'running' });
    expect(leg.look()).toEqual([]);
    expect(leg.receive(ASKED)).toEqual(['fence']);
    expect(leg.ends('fence', { export: 'none' })).toEqual(['check-leg']);
    expect(leg.checks({ era: 3 })).toEqual(['commit-join']);
    expect(leg.state.running.log).toEqual({
      kind: 'commit-join',
      pairing: 3,
      era: 3,
      generation: generationOf(1, 4),
    });
    expect(leg.ends('commit-join', { log: applyAll(rejoinedV2, join('n2', 3, 3)) })).toEqual([
      'export',
    ]);
    expect(leg.ends('export', { export: 'running' })).toEqual([]);
  });

  it.each<[string, ClusterState, Change]>([
    ['its leg is current', pairedV2, {}],
    ['it has no leg', withLegsOn(degradedV2, ['n1', 'n3']), {}],
    [
      'it still has a stack',
      degradedV2,
      { stack: { table: 'refusing', guard: 'off', top: 'untracked' } },
    ],
    ['its daemon ends', degradedV2, { demand: 'end' }],
  ])('refuses to join while %s', (_, log, change) => {
    const leg = new Leg('n2', log, change);
    expect(leg.receive(ASKED)).toEqual([]);
    expect(leg.state.role).toEqual({ kind: 'none' });
  });

  it('does not export a disk without its label', () => {
    const leg = new Leg('n2', degradedV2);
    leg.receive(ASKED);
    expect(leg.checks({ label: null })).toEqual([]);
    expect(leg.look({ afterMs: 200 })).toEqual([]);
  });

  it.each<[string, ClusterState, Change]>([
    ['whose program has gone', pairedV2, { export: 'ended' }],
    ['whose pairing has ended', degradedV2, {}],
    ['of an incomplete leg when the daemon ends', rejoinedV2, { demand: 'end' }],
    ['of a current leg when the daemon ends', pairedV2, { demand: 'end' }],
    ['of a leg that the definition has dropped', withLegsOn(pairedV2, ['n1', 'n3']), {}],
  ])('ends an export %s', (_, log, change) => {
    expect(new Leg('n2', log, { export: 'running', ...change }).look()).toEqual(['fence']);
  });

  it('has a fault without a leg', () => {
    const without = standing(withLegsOn(pairedV2, ['n1', 'n3']), 'n2');
    expect(faultOfLeg(owner().reading, without)?.code).toBe('MIRROR_NO_LEG');
  });
});

describe('a mark', () => {
  it('is repeated after its interval, but only if something was written', () => {
    const leg = owner();
    expect(leg.look({ afterMs: MARK_EVERY_MS - 1 })).toEqual([]);
    expect(leg.look({ afterMs: 1 })).toEqual(['mark']);
    leg.ends('mark', {}, { kind: 'marked', era: 6, generation: NEXT });
    leg.ends('commit-synced');
    expect(leg.look({ afterMs: MARK_EVERY_MS })).toEqual([]);
    expect(leg.look({ stack: { writes: 1 } })).toEqual(['mark']);
  });

  it('is made anew if the commit of the first one has failed', () => {
    const leg = connected();
    leg.look({ stack: { table: 'paired' } });
    leg.ends('mark', {}, { kind: 'marked', era: 7, generation: NEXT });
    expect(leg.fails('commit-synced', {}, 'NO_QUORUM')).toEqual(['mark']);
  });
});

describe('a mark for a planned step', () => {
  const MARK = { kind: 'mark' } as const;
  const generation = generationOf(1, 5);

  it('does not wait for its time, and is awaited until its commit', () => {
    const leg = owner();
    expect(leg.receive(MARK)).toEqual(['mark']);
    expect(leg.ends('mark', {}, { kind: 'marked', era: 6, generation })).toEqual(['commit-synced']);
    expect(leg.state.running.log).toEqual({
      kind: 'commit-synced',
      pairing: 1,
      mark: 6,
      generation,
    });
    expect(isMarking(leg.state)).toBe(true);
    leg.ends('commit-synced');
    expect(isMarking(leg.state)).toBe(false);
    expect([leg.receive(MARK), isMarking(leg.state)]).toEqual([[], false]);
  });

  it('follows one that began before the last write', () => {
    const leg = owner();
    leg.receive(MARK);
    expect(leg.receive(MARK, { stack: { writes: 1 } })).toEqual([]);
    leg.ends('mark', {}, { kind: 'marked', era: 6, generation: NEXT });
    expect(leg.ends('commit-synced')).toEqual(['mark']);
  });

  it('is a checkpoint during a copy', () => {
    expect(connected().receive(MARK, { stack: { table: 'copying', uncopiedBytes: MIB } })).toEqual([
      'checkpoint',
    ]);
  });

  it.each<[string, ClusterState, Change]>([
    ['without a stack', pairedV2, {}],
    ['on a node that has lost the group', moved, { stack: {}, link: {} }],
  ])('is not awaited %s', (_, log, change) => {
    const leg = new Leg('n1', log, change);
    leg.receive(MARK);
    expect(isMarking(leg.state)).toBe(false);
  });
});

describe('a generation', () => {
  const taking = (log = applyAll(pairedV2, assign('shop', 1, 'n2'))) => {
    const leg = new Leg('n2', log, { demand: 'start' });
    leg.look();
    return leg;
  };

  it.each([
    ['an earlier count', generationOf(1, 3)],
    ['an earlier pairing', generationOf(0, 90)],
    ['another lineage', generationOf(7, 90, 'lost')],
    ['none', null],
  ])('keeps a leg with %s from serving, whatever its era', (_, generation) => {
    const leg = taking();
    expect(leg.checks({ generation, era: 75 })).toEqual([]);
    expect(leg.state.problem?.code).toBe('MIRROR_LEG_ROLLED_BACK');
  });

  it('tells the log of an old image before it checks the leg again', () => {
    const leg = taking();
    leg.checks({ generation: generationOf(1, 3), era: 75 });
    expect(leg.look({ afterMs: 60_000 })).toEqual(['commit-forget']);
    expect(leg.state.running.log).toMatchObject({ rollback: { lineage: SIZES.id, pairings: 1 } });
  });

  it('keeps a leg from serving that has been an old image, although it looks new again', () => {
    const leg = taking(applyAll(pairedV2, rollback('n2', 1), assign('shop', 1, 'n2')));
    expect(leg.checks({ generation: generationOf(1, 4), era: 75 })).toEqual([]);
    expect([leg.state.problem?.code, leg.state.rollback]).toEqual(['MIRROR_LEG_ROLLED_BACK', null]);
  });

  it('lets a leg serve whose eras are behind the mark, at the price of a full copy', () => {
    const leg = taking();
    expect(leg.checks({ generation: generationOf(1, 5), era: 2 })).toEqual(['commit-alone']);
    expect(leg.state.running.log).toMatchObject({ forgetsMark: true });
  });

  it('is named in the commit of a takeover', () => {
    const leg = taking();
    leg.checks({ generation: generationOf(1, 5), era: 5 });
    expect(leg.state.running.log).toMatchObject({ generation: generationOf(1, 5) });
  });

  it('is written at once after an upgrade', () => {
    expect(owner().look({ log: applyAll(paired, upgrade) })).toEqual(['mark']);
  });

  it('goes on while a leg serves alone, and keeps the reason why the legs are not paired', () => {
    const leg = new Leg('n1', degradedV2, { stack: { table: 'alone' } });
    leg.look();
    leg.fails('ask', { peer: 'silent' }, 'NODE_UNANSWERED');
    const end = { kind: 'wrote-generation', generation: generationOf(1, 5) } as const;
    expect(leg.look({ afterMs: MARK_EVERY_MS })).toEqual(['write-generation']);
    expect(leg.ends('write-generation', {}, end)).toEqual(['commit-generation']);
    leg.fails('commit-generation', {}, 'NO_QUORUM');
    expect(leg.state.problem?.code).toBe('NODE_UNANSWERED');
    expect(leg.look({ afterMs: MARK_EVERY_MS })).toEqual(['write-generation']);
    leg.ends('write-generation', {}, end);
    leg.ends('commit-generation', { log: applyAll(degradedV2, advance('n1', end.generation)) });
    expect(leg.look({ afterMs: MARK_EVERY_MS })).toEqual([]);
  });

  it.each([
    ['MIRROR_LINK_FAILED', true, ['hang-up']],
    // Otherwise the guard would hold the last write of dm-era for ever.
    ['MIRROR_LEG_FAILED', false, ['hang-up', 'commit-forget']],
  ] as const)(
    'that fails with %s ends the link, and leaves this leg serving: %s',
    (code, serves, tasks) => {
      const leg = owner();
      leg.receive({ kind: 'mark' });
      expect([leg.fails('mark', {}, code), leg.isServing]).toEqual([tasks, serves]);
    },
  );
});

describe('a stale leg', () => {
  it('gets no write until the source is connected, and has committed that', () => {
    const leg = new Leg('n1', rejoinedV2, { stack: { table: 'alone' }, link: { pairing: 2 } });
    expect(leg.look()).toEqual(['commit-copy']);
    expect(leg.ends('commit-copy', { log: copyBegun })).toEqual(['pause']);
  });

  it('stays stale if the link is lost at once', () => {
    const leg = new Leg('n1', rejoinedV2, {
      stack: { table: 'alone' },
      link: { pairing: 2, ...CLOSED },
    });
    expect(leg.look()).toEqual(['remove-link']);
  });
});

describe('a growth', () => {
  const growing = applyAll(pairedV2, grow);
  const starting = () => {
    const leg = new Leg('n1', growing, { demand: 'start' });
    leg.look();
    return leg;
  };

  it('leaves a running group alone, and replaces the stack at its next start', () => {
    const leg = owner({ log: growing });
    expect(leg.look({ stack: CLOSED })).toEqual([]);
    expect(leg.look({ demand: 'start' })).toEqual(['down']);
  });

  it('formats the era metadata, and keeps what is known about the old data', () => {
    const leg = starting();
    leg.checks();
    const growth = { legBytes: grow.legBytes, equalBytes: 32 * MIB };
    expect(leg.state.running.log).toMatchObject({ forgetsMark: false, growth });
    leg.ends('commit-alone', { log: applyAll(growing, { ...alone('n1', 1), growth }) });
    expect(leg.state.running.stack).toEqual({ kind: 'up', wipesMetadata: true });
  });

  it.each<[string, Partial<LegReading>]>([
    ['a chunk was written since the mark', { writtenInEra: 5 }],
    ['the metadata are damaged', { writtenInEra: null }],
    ['the disk is small again', { bytes: grow.legBytes - 1 }],
  ])('waits for a later start if %s', (_, reading) => {
    const leg = starting();
    expect(leg.checks(reading)).toEqual(['commit-alone']);
    expect(leg.state.running.log).not.toHaveProperty('growth');
    leg.ends('commit-alone', { log: applyAll(growing, alone('n1', 1)) });
    leg.ends('up', { stack: { table: 'alone', ...CLOSED } });
    expect(leg.isServing).toBe(true);
  });
});

describe('a comparison', () => {
  const COMPARE = { kind: 'compare' } as const;

  it('goes through the data in pieces, and counts the differences', () => {
    const leg = owner();
    leg.receive(COMPARE);
    expect(leg.state.running.stack).toEqual({ kind: 'compare', from: 0, bytes: 16 * MIB });
    leg.ends('compare', {}, { kind: 'compared', differing: [MIB, 3 * MIB] });
    expect(leg.state.running.stack).toEqual({ kind: 'compare', from: 16 * MIB, bytes: 16 * MIB });
    expect(leg.receive(COMPARE)).toEqual([]);
    expect(leg.ends('compare', {}, { kind: 'compared', differing: [20 * MIB] })).toEqual([]);
    expect(leg.state.comparison).toEqual({
      state: 'complete',
      doneBytes: 32 * MIB,
      differingRegions: 3,
      firstDifference: MIB,
    });
  });

  it.each([
    ['MIRROR_LEG_UNREADABLE', 'unreadable'],
    ['MAP_REFUSED', 'interrupted'],
  ] as const)('ends with %s as %s, and leaves the link open', (code, state) => {
    const leg = owner();
    leg.receive(COMPARE);
    expect(leg.fails('compare', {}, code)).toEqual([]);
    expect(leg.state.comparison?.state).toBe(state);
  });

  it('does not count the reads that a lost link has failed', () => {
    const leg = owner();
    leg.receive(COMPARE);
    leg.ends('compare', {}, { kind: 'compared', differing: [] });
    leg.ends('compare', { link: CLOSED }, { kind: 'compared', differing: [20 * MIB] });
    expect(leg.state.comparison).toMatchObject({ state: 'interrupted', differingRegions: 0 });
  });

  it('is interrupted by the loss of the link, and ignores a late result', () => {
    const leg = owner();
    leg.receive(COMPARE);
    leg.look({ link: CLOSED });
    leg.ends('compare', {}, { kind: 'compared', differing: [0] });
    expect(leg.state.comparison).toMatchObject({ state: 'interrupted', differingRegions: 0 });
  });
});
