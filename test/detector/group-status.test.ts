import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type GroupStatus,
  GroupStatusReceiver,
  GroupStatusSender,
} from '../../src/detector/group-status.ts';
import type { Heartbeat } from '../../src/detector/heartbeat.ts';
import { encodeHeartbeat } from '../../src/mesh/wire/codec.ts';

const BEAT_MS = 20;

function statusOf(count: number, epoch = 1): GroupStatus {
  const names = Array.from({ length: count }, (_, i) => `group${i}`);
  return {
    preflight: names.map((group) => ({ group, eligible: true, code: null, ageMs: 0 })),
    groups: names.map((group) => ({ group, epoch, state: 'serving' })),
  };
}

function beat(report: Partial<Heartbeat>): Heartbeat {
  return {
    from: 'n2',
    incarnation: 1,
    sequence: 1,
    sentMs: 0,
    hears: [],
    level: 1,
    lateMs: 0,
    preflight: [],
    groups: [],
    ...report,
  };
}

function next(sender: GroupStatusSender, status: GroupStatus, now: number) {
  const source = { revision: epochs(status).join(), read: () => status };
  return sender.next(source, { heartbeatMs: BEAT_MS, preflightIntervalMs: 1_000 }, now);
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
      receiver.hear(beat({ ...statusOf(length), piece: { round: 1, at, of } }), 0);
      expect(receiver).toEqual(new GroupStatusReceiver());
    }
  });

  it('is said twice, and then now and then', () => {
    const teller = new GroupStatusSender();
    const report = Array.from({ length: 25 }, (_, i) => next(teller, statusOf(3), i * BEAT_MS));
    const spoken = report.flatMap(({ groups }, i) => (groups.length > 0 ? [i] : []));
    expect(spoken).toEqual([0, 1, 11, 21]);
  });

  it('is repeated less often if it is long, but once in each preflight interval', () => {
    const teller = new GroupStatusSender();
    const status = statusOf(1000);
    const report = Array.from({ length: 200 }, (_, i) => next(teller, status, i * BEAT_MS));
    const begun = report.flatMap(({ piece }, i) => (piece.of > 0 && piece.at === 0 ? [i] : []));
    expect(begun).toEqual([0, 10, 60, 110, 160]);
  });

  it('is said at once when it changes, or when somebody has come', () => {
    const teller = new GroupStatusSender();
    for (let i = 0; i < 5; i += 1) next(teller, statusOf(3), 0);
    expect(next(teller, statusOf(3, 2), 0).groups).toHaveLength(3);
    for (let i = 0; i < 5; i += 1) next(teller, statusOf(3, 2), 0);
    teller.again();
    expect(next(teller, statusOf(3, 2), 0).groups).toHaveLength(3);
  });

  it('a thousand groups with long names eligible, piece by piece', () => {
    const long = statusOf(1000);
    const named = <T extends { readonly group: string }>(entry: T): T => ({
      ...entry,
      group: entry.group.padEnd(63, '-'),
    });
    const report = { preflight: long.preflight.map(named), groups: long.groups.map(named) };
    const teller = new GroupStatusSender();
    const listener = new GroupStatusReceiver();
    for (let i = 0; i < 10; i += 1) {
      const heartbeat = beat(next(teller, report, i * BEAT_MS));
      expect(encodeHeartbeat(heartbeat).byteLength).toBeLessThan(32_768);
      listener.hear(heartbeat, i * BEAT_MS);
    }
    expect(listener.report(9 * BEAT_MS).groups).toEqual(report.groups);
  });

  it('ages go on between the reports', () => {
    const teller = new GroupStatusSender();
    const listener = new GroupStatusReceiver();
    const old = { groups: [], preflight: [{ group: 'a', eligible: true, code: null, ageMs: 100 }] };
    listener.hear(beat(next(teller, old, 0)), 5_000);
    listener.hear(beat(teller.nothing()), 5_040);
    expect(listener.report(5_050).preflight).toEqual([{ ...old.preflight[0], ageMs: 150 }]);
  });

  it('a release that says everything each time is understood', () => {
    const listener = new GroupStatusReceiver();
    listener.hear(beat(statusOf(2)), 0);
    listener.hear(beat({}), 0);
    expect(listener.report(0).groups).toEqual([]);
  });

  it('whatever is lost, what is known was said once, and in the end it is the newest', async () => {
    const step = fc.record({ changes: fc.boolean(), lost: fc.boolean() });
    await fc.assert(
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
            const report = beat(next(teller, statusOf(n, epoch), now));
            if (!lost) listener.hear(report, now);
            const known = listener.report(now);
            expect(epochs(known).length).toBeLessThanOrEqual(1);
            expect([0, n]).toContain(known.groups.length);
          };
          for (const { changes, lost } of steps) {
            if (changes) epoch += 1;
            turn(lost);
          }
          for (let i = 0; i < 45; i += 1) turn(false);
          expect(epochs(listener.report(now))).toEqual([epoch]);
        },
      ),
    );
  });
});

describe('the news about a group', () => {
  /** A sender and a receiver. Each group is in epoch 1 until `change` is called. */
  function pair(count: number) {
    const [sender, receiver] = [new GroupStatusSender(), new GroupStatusReceiver()];
    const running = new Map(statusOf(count).groups.map((group) => [group.group, group]));
    const read = (only: readonly string[] = [...running.keys()]) => ({
      preflight: [],
      groups: only.flatMap((group) => running.get(group) ?? []),
    });
    const times = { heartbeatMs: BEAT_MS, preflightIntervalMs: 10_000 };
    const send = () => beat(sender.next({ revision: '', read }, times, 0));
    const pass = (beats: number) =>
      Array.from({ length: beats }, () => receiver.hear(send(), 0)).flat();
    const change = (group: string, epoch: number | null) => {
      if (epoch === null) running.delete(group);
      else running.set(group, { group, epoch, state: 'serving' });
      sender.changed(group);
    };
    const epochOf = (group: string) => receiver.report(0, [group]).groups[0]?.epoch ?? null;
    return { send, pass, change, epochOf };
  }

  it('names no other group, and arrives though nine heartbeats are lost', () => {
    const { send, pass, change, epochOf } = pair(1000);
    pass(50);
    change('group1', 2);
    change('group2', null);
    for (let i = 0; i < 9; i += 1)
      expect(send()).toMatchObject({ groups: [], news: { length: 2 } });
    expect(pass(1)).toEqual(['group1', 'group2']);
    expect(['group1', 'group2', 'group3'].map(epochOf)).toEqual([2, null, 1]);
    expect(send().news).toBeUndefined();
  });

  it('outlasts a round that says something older', () => {
    const { pass, change, epochOf } = pair(2000);
    pass(21);
    change('group1', 2);
    expect(pass(19)).toEqual(['group1']);
    expect(epochOf('group1')).toBe(2);
  });

  it('gives way to a round if many groups change', () => {
    const { pass, change } = pair(1000);
    pass(50);
    for (let i = 0; i < 200; i += 1) change(`group${i}`, 2);
    expect(pass(10)).toHaveLength(200);
  });

  it('cannot fill the memory of the receiver', () => {
    const receiver = new GroupStatusReceiver();
    const { groups } = statusOf(8_000);
    for (const local of groups) {
      receiver.hear(
        beat({ piece: { round: 1, at: 0, of: 0 }, news: [{ group: local.group, local }] }),
        0,
      );
    }
    expect(receiver.report(0).groups).toHaveLength(6_400);
  });
});
