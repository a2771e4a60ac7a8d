/** The pulse alone. All times are ticks. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  beatTicksOf,
  type Ping,
  Pulse,
  type PulseEvent,
  type PulseLevel,
  type PulsePacket,
  silenceUntilDarkMs,
} from '../../src/detector/pulse.ts';

/** Incarnation 1 watches incarnation 2, or the reverse. */
class End {
  readonly pulse: Pulse;
  readonly sent: Ping[] = [];
  readonly told: string[] = [];
  level: PulseLevel = 'lost';
  tick = 0;
  readonly nextTick: Extract<PulseEvent, { kind: 'tick' }>;

  constructor(incarnation = 1, beatTicks = 4) {
    this.nextTick = { kind: 'tick', isLate: false, beatTicks };
    this.pulse = new Pulse(incarnation);
    this.watch(3 - incarnation);
  }

  watch(incarnation: number): void {
    this.step({ kind: 'peers', peers: [{ node: 'peer', incarnation, addresses: ['a', 'b'] }] });
  }

  step(event: PulseEvent): readonly Ping[] {
    const { length } = this.sent;
    if (event.kind === 'tick') this.tick += this.pulse.ticksAhead;
    for (const effect of this.pulse.step(event)) {
      if (effect.kind === 'pulse') this.level = effect.level;
      if (effect.kind === 'ping') this.sent.push(effect.ping);
      else this.told.push(effect.kind === 'marked' ? 'marked' : `${this.level} ${this.tick}`);
    }
    return this.sent.slice(length);
  }

  /** Without changes, this is a ping of the peer. */
  receive(changes: Partial<PulsePacket> = {}): this {
    const ping = { isEcho: false, from: 2, to: 1, tick: 77, link: 0, mark: 0 };
    this.step({ kind: 'packet', packet: { ...ping, ...changes } });
    return this;
  }

  runTo(tick: number, isAnswered = (_: Ping) => false): this {
    while (this.tick < tick)
      for (const ping of this.step(this.nextTick).filter(isAnswered))
        this.receive({ ...ping, isEcho: true });
    return this;
  }

  forget(): this {
    this.sent.length = this.told.length = 0;
    return this;
  }
}

const always = () => true;
/** The ping of tick 20 got the last answer. */
const steady = () => new End().receive().runTo(20, always).forget();
const ECHO = { isEcho: true, from: 1, to: 2 };
const SILENCE = ['late 28', 'lost 30', 'dark 34'];

it('a peer that answers costs one ping in four ticks', () => {
  const end = steady().runTo(32, always);
  expect(end.sent.map(({ tick }) => tick)).toEqual([24, 28, 32]);
  expect([end.told, end.pulse.ticksAhead]).toEqual([[], 4]);
});

it('a silent peer is late, lost and dark, and in the end is asked less often', () => {
  const end = steady().runTo(700);
  expect([end.told, end.pulse.ticksAhead]).toEqual([SILENCE, 4]);
});

it.each([
  [100, 4, 140],
  [200, 2, 240],
  [1_000, 1, 1_100],
  [6_000, 1, 6_600],
])('a `detection` of %i ms has a beat of %i, and darkness within %i ms', (ms, beat, darkMs) => {
  expect(beatTicksOf(ms)).toBe(beat);
  expect(silenceUntilDarkMs(ms)).toBeCloseTo(darkMs);
  const end = new End(1, beat).receive().runTo(20, always).forget().runTo(40);
  expect(end.told).toEqual(['late 28', 'lost 30', `dark ${30 + beat}`]);
});

it('a cut link loses no peer, and the pings stay on the other link', () => {
  const end = steady().runTo(60, ({ link }) => link === 1);
  expect(end.told).toEqual(['late 28', 'answers 29']);
});

it('a peer that has never sent a ping is never dark', () => {
  expect(new End().runTo(20, always).runTo(60).level).toBe('lost');
});

it('a ping ends the darkness at once, but is no answer', () => {
  const end = steady().runTo(40).forget().receive({ tick: 78 }).runTo(60);
  expect(end.told).toEqual(['lost 40', 'dark 51']);
});

it.each([
  ['ping', {}],
  ['echo', { ...ECHO, tick: 20 }],
])('a repeated %s does not keep a dead peer from being dark', (_, packet) => {
  const end = steady().runTo(30).receive(packet).runTo(40).receive(packet);
  expect(end.told).toEqual(SILENCE);
});

it('a late echo counts from when its ping left', () => {
  const end = steady().runTo(29);
  expect(end.receive({ ...ECHO, tick: 24 }).runTo(36).told).toEqual([
    'late 28',
    'answers 30',
    'late 32',
    'lost 34',
  ]);
});

it.each([
  ['a replayed echo', { ...ECHO, tick: 4 }],
  ['an echo of a future ping', { ...ECHO, tick: 99 }],
  ['a mark of a future ping', { mark: 99 }],
])('%s changes nothing', (_, packet) => {
  expect(steady().receive(packet).runTo(40).told).toEqual(SILENCE);
});

it.each([{ ...ECHO, from: 9 }, { ...ECHO, to: 9 }, { from: 9 }, { to: 9 }])(
  'a packet with a wrong incarnation is ignored: %j',
  (packet) => {
    const end = steady().runTo(28);
    expect(end.receive({ ...packet, tick: 28, mark: 28 }).runTo(40).told).toEqual(SILENCE);
  },
);

it('the pings to a dark peer carry its newest tick, until one of them is answered', () => {
  const end = steady().receive({ tick: 5 }).runTo(40);
  end
    .receive({ ...ECHO, tick: 24 })
    .forget()
    .runTo(44, always);
  expect(end.sent.map(({ mark }) => mark)).toEqual([77, 77, 0]);
});

it('the pings to a peer that is lost but not yet dark carry no mark', () => {
  const end = steady().runTo(33);
  expect(end.level).toBe('lost');
  expect(end.sent.filter(({ mark }) => mark !== 0)).toEqual([]);
});

it('a mark is reported once, and only by a node that has missed the silence', () => {
  expect(steady().receive({ mark: 20 }).receive({ mark: 20 }).told).toEqual(['marked']);
  expect(steady().runTo(40).receive({ mark: 20 }).told).not.toContain('marked');
  expect(steady().runTo(40).receive({ mark: 40 }).told).toContain('marked');
});

it('a process that has stood still accuses no peer, and looks for a mark at the next tick', () => {
  const end = steady();
  end.step({ ...end.nextTick, isLate: true });
  expect([end.told, end.pulse.ticksAhead]).toEqual([[], 1]);
});

it('a new list of peers keeps the count of the same daemon only', () => {
  const [same, other] = [steady(), steady()];
  same.watch(2);
  other.watch(3);
  expect([same.runTo(40).told, other.runTo(40).told]).toEqual([SILENCE, []]);
});

it('under any loss and delay, a node has lost its peer before that peer finds it dark', async () => {
  const delay = fc.oneof(
    fc.constantFrom(0, Infinity),
    fc.nat(150).map((tenths) => tenths / 10),
  );
  // A spell lasts seven ticks, and has some delays for each direction.
  const delays = fc.array(delay, { minLength: 1, maxLength: 2 });
  const weather = fc.array(fc.tuple(delays, delays), { minLength: 12, maxLength: 12 });
  let darkTicks = 0;
  // Each side chooses its own beat, so the two may differ.
  const beats = fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 2, maxLength: 2 });
  const property = fc.property(weather, fc.nat(39), beats, (spells, phase, beatTicks) => {
    const side = (index: number, start: number) => {
      return {
        index,
        start,
        end: new End(index + 1, beatTicks[index]),
        inbox: new Map<PulsePacket, number>(),
      };
    };
    const [a, b] = [side(0, 0), side(1, phase / 10 + 0.05)];
    const next = ({ start, end }: typeof a) => start + end.tick + end.pulse.ticksAhead;
    let packets = 0;
    const carry = (to: typeof a, packet: PulsePacket, at: number) => {
      const some = spells[Math.floor(at / 7)]?.[to.index] ?? [];
      const arrival = at + (some[packets++ % some.length] ?? Infinity);
      if (arrival < Infinity) to.inbox.set(packet, arrival);
      return arrival;
    };
    while (next(a) < 100) {
      const [first, other] = next(a) < next(b) ? [a, b] : [b, a];
      const now = next(first);
      for (const [packet, at] of first.inbox)
        if (at <= now && first.inbox.delete(packet)) first.end.receive(packet);
      for (const ping of first.end.step(first.end.nextTick))
        carry(first, { ...ping, isEcho: true }, carry(other, { ...ping, isEcho: false }, now));
      if (first.end.level !== 'dark') continue;
      darkTicks += 1;
      if (!['lost', 'dark'].includes(other.end.level)) return false;
    }
    return true;
  });
  await fc.assert(property, { numRuns: 200 });
  expect(darkTicks).toBeGreaterThan(200);
});
