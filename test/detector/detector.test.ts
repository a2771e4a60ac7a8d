import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Heartbeat } from '../../src/detector/heartbeat.ts';
import type { Interconnect, Millis, NodeId } from '../../src/lib/ids.ts';
import { Bench, BOTH, D, H, settled } from './a-detector.ts';

describe('a peer is alive while any interconnect brings its heartbeats', () => {
  test('it is suspect until it is first heard, then alive', () => {
    const bench = new Bench(['n2']);
    expect(bench.node('n2')).toMatchObject({ state: 'suspect', silentMs: null, incarnation: null });
    bench.beat('n2');
    expect(bench.node('n2')).toMatchObject({ state: 'alive', silentMs: 0, incarnation: 1 });
    expect(bench.told()).toEqual(['n2 alive']);
  });

  test('a peer that never says anything is dead after the detection time and one heartbeat', () => {
    const bench = new Bench(['n2']);
    bench.pass(D + H - 1);
    expect(bench.node('n2').state).toBe('suspect');
    bench.pass(1);
    expect(bench.node('n2').state).toBe('dead');
  });

  test('losing one interconnect changes that link and not the node', () => {
    const bench = settled();
    bench.run(1_000, { n2: { over: ['net-b'] }, n3: {} });
    expect(bench.told('link-changed')).toEqual(['n2 net-a suspect', 'n2 net-a dead']);
    expect(bench.told()).toEqual([]);
    expect(bench.node('n2')).toMatchObject({
      state: 'alive',
      links: { 'net-a': { state: 'dead' }, 'net-b': { state: 'alive' } },
    });
    expect(bench.detector.view(bench.now).hears).not.toContainEqual({
      node: 'n2',
      interconnect: 'net-a',
    });
  });

  test('silence on every interconnect makes it suspect after D and dead one heartbeat later', () => {
    const bench = settled();
    const silentFrom = bench.now;
    for (let i = 0; i < 10; i += 1) {
      bench.pass(H);
      bench.beat('n3');
    }
    const n2 = bench.effects.filter((effect) => effect.kind === 'node-changed');
    expect(n2).toMatchObject([
      { node: 'n2', state: 'suspect', proof: false, at: silentFrom + D },
      { node: 'n2', state: 'dead', proof: false, at: silentFrom + D + H },
    ]);
  });

  test('a silent connection is reset once and probed a few times, not for ever', () => {
    const bench = settled(['n2']);
    bench.pass(10_000);
    expect(bench.told('reset-link')).toEqual(['n2 net-a', 'n2 net-b']);
    expect(bench.told('probe').filter((line) => line === 'n2 net-a')).toHaveLength(5);
  });

  test('a connection that opens in a silence is new: it has a silence of its own to be reset', () => {
    const bench = settled(['n2']);
    bench.close('n2');
    bench.pass(D);
    bench.open('n2');
    bench.pass(D - 1);
    expect(bench.told('reset-link')).toEqual([]);
    bench.pass(D + 1);
    expect(bench.told('reset-link')).toEqual(['n2 net-a', 'n2 net-b']);
  });

  test('so has the first connection to a peer that was never heard', () => {
    const bench = new Bench(['n2']);
    bench.pass(D / 2);
    bench.open('n2');
    bench.pass(1);
    bench.beat('n2');
    expect(bench.told('reset-link')).toEqual([]);
  });

  test('a heartbeat brings it back, and the next silence is reset again', () => {
    const bench = settled(['n2']);
    bench.pass(1_000);
    bench.beat('n2');
    expect(bench.told()).toEqual(['n2 suspect', 'n2 dead', 'n2 alive']);
    bench.pass(1_000);
    expect(bench.told('reset-link')).toHaveLength(4);
  });

  test('a copy of an old heartbeat is no sign of life', () => {
    const bench = settled(['n2']);
    bench.pass(D - 1);
    bench.beat('n2', { sequence: 3 });
    bench.pass(1);
    expect(bench.node('n2').state).toBe('suspect');
  });

  test('heartbeats of strangers, over unknown interconnects and of members that left are ignored', () => {
    const bench = settled();
    bench.beat('n9');
    bench.beat('n2', { over: ['net-z'] });
    bench.step({ kind: 'peers', peers: ['n1', 'n3'] });
    bench.beat('n2');
    expect(Object.keys(bench.detector.view(bench.now).nodes)).toEqual(['n3']);
  });
});

describe('proof of death', () => {
  test('closed and refused on every interconnect: dead at once, with proof', () => {
    const bench = settled();
    bench.pass(7);
    bench.close('n2');
    expect(bench.node('n2')).toMatchObject({ state: 'suspect', proofOfDeath: false });
    expect(bench.told('probe')).toEqual(['n2 net-a', 'n2 net-b']);
    bench.pass(3);
    bench.refuse('n2');
    expect(bench.node('n2')).toMatchObject({ state: 'dead', proofOfDeath: true });
    expect(bench.effects.at(-1)).toMatchObject({
      kind: 'node-changed',
      proof: true,
    });
  });

  test('the side that may not dial gets its proof from a probe', () => {
    const bench = settled();
    bench.close('n2');
    for (const over of BOTH) bench.step({ kind: 'probe', node: 'n2', over, result: 'refused' });
    expect(bench.node('n2').proofOfDeath).toBe(true);
  });

  test('a process that ends closes its door last: it is asked again soon, and ever later', () => {
    const bench = settled();
    bench.pass(1);
    const closedMs = bench.now;
    bench.close('n2');
    const askedMs = (): readonly number[] =>
      bench.effects
        .filter((effect) => effect.kind === 'probe' && effect.over === 'net-a')
        .map(({ at }) => at - closedMs);
    for (let asked = 1; asked < 4; asked += 1) {
      bench.pass(1);
      bench.step({ kind: 'probe', node: 'n2', over: 'net-a', result: 'connected' });
      while (askedMs().length === asked) bench.pass(1);
    }
    const [at = Number.NaN, soon = Number.NaN, later = Number.NaN, last = Number.NaN] = askedMs();
    expect(at).toBe(0);
    expect(soon).toBeLessThan(H / 8);
    expect(later - soon).toBeGreaterThan(soon);
    expect(last - later).toBeGreaterThan(later - soon);
  });

  test('one interconnect that refuses and one that is silent prove nothing', () => {
    const bench = settled();
    bench.close('n2');
    bench.refuse('n2', ['net-a']);
    bench.step({ kind: 'probe', node: 'n2', over: 'net-b', result: 'silent' });
    expect(bench.node('n2')).toMatchObject({ state: 'suspect', proofOfDeath: false });
    bench.pass(D + H);
    expect(bench.node('n2')).toMatchObject({ state: 'dead', proofOfDeath: false });
  });

  test('a refused probe beside a living connection proves nothing', () => {
    const bench = settled();
    for (const over of BOTH) bench.step({ kind: 'probe', node: 'n2', over, result: 'refused' });
    expect(bench.node('n2')).toMatchObject({ state: 'alive', proofOfDeath: false });
  });

  test('a process that accepts connections again takes the proof away, but not the silence', () => {
    const bench = settled();
    bench.close('n2');
    bench.refuse('n2');
    bench.step({ kind: 'probe', node: 'n2', over: 'net-a', result: 'connected' });
    expect(bench.node('n2')).toMatchObject({ state: 'dead', proofOfDeath: false });
  });

  test('a closed connection that comes back at once is a blip', () => {
    const bench = settled();
    bench.close('n2');
    bench.pass(5);
    bench.open('n2');
    bench.beat('n2');
    expect(bench.told()).toEqual(['n2 suspect', 'n2 alive']);
  });
});

describe('a new life of a daemon', () => {
  test('is told at once, even when the restart was faster than the detection', () => {
    const bench = settled();
    bench.beat('n2', { incarnation: 2, sequence: 1 });
    expect(bench.node('n2')).toMatchObject({ state: 'alive', incarnation: 2, proofOfDeath: false });
    expect(bench.effects.find((effect) => effect.kind === 'node-changed')).toMatchObject({
      node: 'n2',
      state: 'alive',
    });
  });

  test('stragglers of the old life neither keep it alive nor bring its groups back', () => {
    const bench = settled();
    bench.beat('n2', { incarnation: 2, sequence: 1 });
    const groups = [{ group: 'web', epoch: 3, state: 'serving' as const }];
    bench.beat('n2', { incarnation: 1, sequence: 9_999, groups });
    expect(bench.node('n2')).toMatchObject({ incarnation: 2, groups: [] });
  });

  test('two lives that arrive in the wrong order are told apart by which one goes on', () => {
    const bench = new Bench(['n2']);
    bench.beat('n2', { incarnation: 2 });
    bench.beat('n2', { incarnation: 1 }); // a straggler, taken for a newer life
    bench.run(1_000, { n2: { incarnation: 2 } });
    expect(bench.node('n2')).toMatchObject({ state: 'alive', incarnation: 2 });
  });
});

describe('one-way loss is seen from both ends', () => {
  test('a peer that is heard and does not hear us', () => {
    const bench = settled();
    bench.run(500, { n2: { hears: [] }, n3: {} });
    expect(bench.node('n2').links['net-a']).toMatchObject({ state: 'alive', hearsUs: false });
    expect(bench.node('n3').links['net-a']).toMatchObject({ state: 'alive', hearsUs: true });
  });

  test('a peer that we do not hear, and somebody else does', () => {
    const bench = settled();
    const hears = [{ node: 'n2', interconnect: 'net-a' }];
    bench.run(1_000, { n3: { hears } });
    expect(bench.node('n2')).toMatchObject({ state: 'dead', heardByOthers: true });
    bench.pass(1_000); // the witness falls silent as well
    expect(bench.node('n2').heardByOthers).toBe(false);
  });
});

describe('doubt yourself first', () => {
  test('a loop that slept accuses nobody until it has listened for a round (pain 20: late, and it accuses)', () => {
    const bench = settled();
    bench.now += 3_000; // nothing ran, not even a deadline
    bench.step({ kind: 'woke-late', byMs: 2_800 });
    bench.step({ kind: 'deadline' });
    expect(bench.told()).toEqual([]);
    bench.beat('n2');
    bench.pass(H);
    bench.beat('n3');
    bench.run(500, { n2: {}, n3: {} });
    expect(bench.told()).toEqual([]);
  });

  test('it notices by itself that its deadline came late', () => {
    const bench = settled();
    bench.now += 3_000;
    bench.step({ kind: 'deadline' });
    expect(bench.told()).toEqual([]);
  });

  test('after the doubt, a peer that really died is found', () => {
    const bench = settled();
    bench.now += 3_000;
    bench.step({ kind: 'woke-late', byMs: 2_800 });
    bench.run(1_000, { n3: {} });
    expect(bench.told()).toEqual(['n2 suspect', 'n2 dead']);
  });

  test('a loop that is always a little late still finds the dead, later', () => {
    const bench = settled();
    const from = bench.now;
    for (let i = 0; i < 40; i += 1) {
      bench.pass(40);
      bench.step({ kind: 'woke-late', byMs: 20 });
      bench.beat('n3');
    }
    const died = bench.effects.find((it) => it.kind === 'node-changed' && it.state === 'dead');
    expect(died?.at).toBeGreaterThan(from + D + H);
    expect(died?.at).toBeLessThanOrEqual(from + 3 * D);
  });

  test('a clock that stood still shows in the clocks of the peers', () => {
    const bench = settled();
    bench.pass(H);
    bench.beat('n2', { sentMs: bench.now + 700 });
    bench.beat('n3', { sentMs: bench.now + 700 });
    expect(bench.told('paused')).toEqual(['700']);
    bench.run(500, { n2: { sentMs: bench.now + 1_250 }, n3: {} });
    expect(bench.told()).toEqual([]);
  });

  test('also when the heartbeats that waited outside come in a burst, each one interval later', () => {
    const bench = settled();
    for (let i = 1; i <= 7; i += 1) bench.beat('n2', { sentMs: bench.now + i * H });
    const paused = bench.told('paused');
    expect(paused).toEqual([`${4 * H}`]);
    // The clocks of the others went on as long: their burst tells nothing new.
    for (let i = 1; i <= 7; i += 1) bench.beat('n3', { sentMs: bench.now + i * H });
    expect(bench.told('paused')).toEqual(paused);
  });

  test('slow and jittery heartbeats, and clocks that differ, show no pause', () => {
    const bench = new Bench(['n2']);
    for (let i = 0; i < 400; i += 1) {
      bench.pass(H);
      const delay = (i * 37) % 120;
      bench.beat('n2', { sentMs: bench.now * 1.001 - 5_000_000 - delay });
    }
    expect(bench.told('paused')).toEqual([]);
  });

  test('a pause is found by the clock of a peer that has spoken but once, over both interconnects', () => {
    const bench = settled(['n2']);
    bench.beat('n2', { incarnation: 2, sentMs: 7_000 });
    bench.pass(4 * H);
    bench.beat('n2', { incarnation: 2, sentMs: 7_000 + 8 * H });
    expect(bench.told('paused')).toEqual([`${4 * H}`]);
  });

  test.each([
    ['finds its pause', 0, ['700']],
    ['invents no pause', 700, []],
  ])('a lone node %s after the same pause of its peer', (_what, behindMs, told) => {
    const bench = settled(['n2']);
    bench.pass(700 + H);
    bench.beat('n2', { sentMs: bench.now - 700 });
    bench.pass(1_000);
    bench.beat('n2', { sentMs: bench.now - behindMs });
    expect(bench.told('paused')).toEqual(told);
  });

  test('a pause is found after hours of drift as well', () => {
    const bench = settled(['n2']);
    const peerClock = (now: number): number => now * 1.0005;
    for (let i = 0; i < 2_000; i += 1) {
      bench.pass(H);
      bench.beat('n2', { sentMs: peerClock(bench.now) });
    }
    bench.forget();
    bench.pass(H);
    bench.beat('n2', { sentMs: peerClock(bench.now) + 4 * H });
    expect(bench.told('paused')).toHaveLength(1);
  });

  test('a lone node finds a pause that is as long as the last one of its peer', () => {
    const bench = settled();
    bench.pass(20 * H);
    bench.beat('n2', { sentMs: bench.now - 16 * H });
    bench.pass(20 * H);
    expect(bench.told('paused')).toEqual([]);
    bench.beat('n2', { sentMs: bench.now });
    expect(bench.told('paused')).toHaveLength(1);
  });

  test('with the last connection the leases go', () => {
    const bench = settled();
    bench.close('n2');
    bench.close('n3', ['net-a']);
    bench.pass(2 * H);
    bench.beat('n3', { over: ['net-b'] });
    expect(bench.told('alone')).toEqual([]);
    bench.close('n3', ['net-b']);
    expect(bench.told('alone')).toEqual(['alone']);
  });

  test('also when others have come back meanwhile: that is newer than the last sign of the one that is lost', () => {
    const bench = settled();
    bench.close('n2');
    bench.pass(H / 4);
    bench.open('n2');
    const reconnectedMs = bench.now;
    bench.beat('n2');
    bench.pass(H);
    bench.beat('n2');
    bench.close('n3');
    expect(bench.effects.filter(({ kind }) => kind === 'alone')).toMatchObject([{ reconnectedMs }]);
    bench.forget();
    bench.open('n3');
    bench.close('n3');
    expect(bench.told('alone')).toEqual([]);
  });

  test('but not when one is lost that had been silent for long, and the others have come since', () => {
    const bench = settled(['n2', 'n3', 'n4']);
    bench.close('n2');
    bench.open('n2');
    for (let i = 0; i < 10; i += 1) {
      bench.pass(H);
      bench.beat('n2');
    }
    bench.close('n3');
    bench.close('n4');
    expect(bench.told('alone')).toEqual([]);
  });

  test('and when it was we who gave them up', () => {
    const bench = settled();
    bench.pass(D);
    expect(bench.told('reset-link')).toHaveLength(4);
    bench.close('n2');
    expect(bench.told('alone')).toEqual([]);
    bench.close('n3');
    expect(bench.told('alone')).toEqual(['alone']);
  });
});

describe('whom others hear', () => {
  const heard = (...nodes: readonly string[]) =>
    nodes.map((node) => ({ node, interconnect: 'lan-a' }));

  test('it is told when the last of them hears a silent node no more, and once', () => {
    const bench = settled();
    bench.run(D + 3 * H, { n3: { hears: heard('n1', 'n2') } });
    expect(bench.node('n2')).toMatchObject({ state: 'dead', heardByOthers: true });
    expect(bench.told('unheard')).toEqual([]);
    bench.run(3 * H, { n3: { hears: heard('n1') } });
    expect(bench.told('unheard')).toEqual(['n2']);
  });

  test('of a node that is heard again there is nothing to tell', () => {
    const bench = settled();
    bench.run(D + 3 * H, { n3: { hears: heard('n1', 'n2') } });
    bench.beat('n2');
    bench.run(H, { n2: {}, n3: { hears: heard('n1') } });
    expect(bench.told('unheard')).toEqual([]);
  });
});

describe('what a peer says of its groups', () => {
  const web = (epoch: number): Heartbeat['groups'] => [{ group: 'web', epoch, state: 'serving' }];

  test('is told when it is new, and once', () => {
    const bench = settled();
    bench.run(4 * H, { n2: { groups: web(1) }, n3: {} });
    expect(bench.told('said')).toEqual(['n2']);
    bench.run(4 * H, { n2: { groups: web(2) }, n3: {} });
    expect(bench.told('said')).toEqual(['n2', 'n2']);
  });
});

/** A peer that beats `times` times at one interval. */
type Rhythm = {
  readonly node: NodeId;
  readonly over: readonly Interconnect[];
  readonly everyMs: Millis;
  readonly times: number;
};

test('a heartbeat that changes nothing moves no verdict: a look at everything each time says the same', async () => {
  const rhythm: fc.Arbitrary<Rhythm> = fc.record({
    node: fc.constantFrom('n2', 'n2', 'n3'),
    over: fc.subarray([...BOTH], { minLength: 1 }),
    everyMs: fc.constantFrom(1, 7, H, 3 * H),
    times: fc.integer({ min: 1, max: 12 }),
  });
  const told = (rhythms: readonly Rhythm[], thorough: boolean): Bench['effects'] => {
    const bench = settled();
    for (const { node, over, everyMs, times } of rhythms) {
      for (let i = 0; i < times; i += 1) {
        bench.pass(everyMs);
        bench.beat(node, { over });
        if (thorough) bench.step({ kind: 'deadline' });
      }
    }
    bench.pass(2_000);
    return bench.effects;
  };
  await fc.assert(
    fc.property(fc.array(rhythm, { maxLength: 12 }), (rhythms) => {
      expect(told(rhythms, false)).toEqual(told(rhythms, true));
    }),
    { numRuns: 300 },
  );
});

test('a dark peer is dead at once, without proof, until its next heartbeat', () => {
  const bench = settled(['n2']);
  bench.step({ kind: 'dark', node: 'n2', silentMs: 100 });
  const dark = { state: 'dead', isDark: true, proofOfDeath: false, silentMs: 100 };
  expect(bench.node('n2')).toMatchObject(dark);
  bench.beat('n2');
  expect([bench.told(), bench.node('n2').isDark]).toEqual([['n2 dead', 'n2 alive'], undefined]);
});
