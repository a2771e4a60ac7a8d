import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type GroupStatus,
  GroupStatusReceiver,
  GroupStatusSender,
} from '../../src/failure-detection/group-status.ts';
import type { Heartbeat } from '../../src/failure-detection/heartbeat.ts';
import { encodeHeartbeat } from '../../src/mesh/wire/codec.ts';

const BEAT_MS = 20;

function words(count: number, epoch = 1): GroupStatus {
  const names = Array.from({ length: count }, (_, i) => `group${i}`);
  return {
    fitness: names.map((group) => ({ group, fit: true, code: null, ageMs: 0 })),
    groups: names.map((group) => ({ group, epoch, state: 'serving' })),
  };
}

function beat(said: Partial<Heartbeat>): Heartbeat {
  return {
    ...{ from: 'n2', incarnation: 1, sequence: 1, sentMs: 0, hears: [], level: 1, lateMs: 0 },
    ...{ fitness: [], groups: [] },
    ...said,
  };
}

function next(sender: GroupStatusSender, status: GroupStatus, now: number) {
  const source = { revision: epochs(status).join(), read: () => status };
  return sender.next(source, { heartbeatMs: BEAT_MS, fitnessIntervalMs: 1_000 }, now);
}

const epochs = ({ groups }: GroupStatus): readonly number[] => [
  ...new Set(groups.map(({ epoch }) => epoch)),
];

describe('what heartbeats say of the groups', () => {
  it.each([
    ['too many pieces', 65, 100],
    ['overfull pieces', 2, 101],
  ])('is not collected from %s', (_what, of, length) => {
    const receiver = new GroupStatusReceiver();
    for (let at = 0; at < of; at += 1) {
      receiver.hear(beat({ ...words(length), piece: { round: 1, at, of } }), 0);
      expect(receiver).toEqual(new GroupStatusReceiver());
    }
  });

  it('is said twice, and then now and then', () => {
    const teller = new GroupStatusSender();
    const said = Array.from({ length: 25 }, (_, i) => next(teller, words(3), i * BEAT_MS));
    const spoken = said.flatMap(({ groups }, i) => (groups.length > 0 ? [i] : []));
    expect(spoken).toEqual([0, 1, 11, 21]);
  });

  it('is repeated less and less often if it is long, but once in each fitness interval', () => {
    const teller = new GroupStatusSender();
    const status = words(1000);
    const said = Array.from({ length: 200 }, (_, i) => next(teller, status, i * BEAT_MS));
    const begun = said.flatMap(({ piece }, i) => (piece.of > 0 && piece.at === 0 ? [i] : []));
    expect(begun).toEqual([0, 10, 20, 40, 80, 130, 180]);
  });

  it('is said at once when it changes, or when somebody has come', () => {
    const teller = new GroupStatusSender();
    for (let i = 0; i < 5; i += 1) next(teller, words(3), 0);
    expect(next(teller, words(3, 2), 0).groups).toHaveLength(3);
    for (let i = 0; i < 5; i += 1) next(teller, words(3, 2), 0);
    teller.again();
    expect(next(teller, words(3, 2), 0).groups).toHaveLength(3);
  });

  it('a thousand groups with long names fit, piece by piece', () => {
    const long = words(1000);
    const named = <T extends { readonly group: string }>(one: T): T => ({
      ...one,
      group: one.group.padEnd(63, '-'),
    });
    const said = { fitness: long.fitness.map(named), groups: long.groups.map(named) };
    const teller = new GroupStatusSender();
    const listener = new GroupStatusReceiver();
    for (let i = 0; i < 10; i += 1) {
      const one = beat(next(teller, said, i * BEAT_MS));
      expect(encodeHeartbeat(one).byteLength).toBeLessThan(32_768);
      listener.hear(one, i * BEAT_MS);
    }
    expect(listener.words(9 * BEAT_MS).groups).toEqual(said.groups);
  });

  it('ages go on between the words', () => {
    const teller = new GroupStatusSender();
    const listener = new GroupStatusReceiver();
    const old = { groups: [], fitness: [{ group: 'a', fit: true, code: null, ageMs: 100 }] };
    listener.hear(beat(next(teller, old, 0)), 5_000);
    listener.hear(beat(teller.nothing()), 5_040);
    expect(listener.words(5_050).fitness).toEqual([{ ...old.fitness[0], ageMs: 150 }]);
  });

  it('a release that says everything each time is understood', () => {
    const listener = new GroupStatusReceiver();
    listener.hear(beat(words(2)), 0);
    listener.hear(beat({}), 0);
    expect(listener.words(0).groups).toEqual([]);
  });

  it('whatever is lost, what is known was said once, and in the end it is the newest', () => {
    const step = fc.record({ changes: fc.boolean(), lost: fc.boolean() });
    fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 350 }),
        fc.array(step, { maxLength: 80 }),
        (n, steps) => {
          const teller = new GroupStatusSender();
          const listener = new GroupStatusReceiver();
          let epoch = 1;
          let now = 0;
          const turn = (lost: boolean) => {
            now += BEAT_MS;
            const said = beat(next(teller, words(n, epoch), now));
            if (!lost) listener.hear(said, now);
            const known = listener.words(now);
            expect(epochs(known).length).toBeLessThanOrEqual(1);
            expect([0, n]).toContain(known.groups.length);
          };
          for (const { changes, lost } of steps) {
            if (changes) epoch += 1;
            turn(lost);
          }
          for (let i = 0; i < 45; i += 1) turn(false);
          expect(epochs(listener.words(now))).toEqual([epoch]);
        },
      ),
    );
  });
});
