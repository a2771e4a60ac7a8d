/** The node's lease alone. `test/daemon/owner/` has it together with the groups. */
import { describe, expect, test } from 'vitest';
import { type LeaseEvent, NodeLease } from '../../src/lease/node-lease.ts';
import type { Millis } from '../../src/lib/ids.ts';

const [L, R, W] = [360, 50, 60];
const TERMS = { leaseMs: L, teardownMs: W };
const WEB = ['web', 3] as const;
const DB = ['db', 4] as const;

/** It runs `web`, and has made request 1 at 1000 ms. */
class Holder {
  readonly lease = new NodeLease();
  now: Millis = 1_000;

  constructor() {
    this.step({ kind: 'add', subject: WEB });
    this.ask(0);
  }

  step(event: LeaseEvent) {
    return this.lease.step(event, this.now);
  }

  ask(afterMs: Millis = R) {
    this.now += afterMs;
    if (afterMs >= R) this.step({ kind: 'due' });
    return this.step({ kind: 'ask', againInMs: R });
  }

  grant(requestId: number, ...refused: string[]) {
    return this.step({ kind: 'granted', requestId, terms: TERMS, refused });
  }

  acknowledge(requestId: number, ...refused: string[]) {
    return this.step({ kind: 'renewed', requestId, refused });
  }

  /** Returns the names that are covered afterwards. */
  renew(requestId: number, ...refused: string[]): readonly string[] {
    this.grant(requestId, ...refused);
    this.acknowledge(requestId);
    return this.covered;
  }

  get covered(): readonly string[] {
    return [WEB, DB].flatMap(([name, epoch]) => (this.lease.covers(epoch, this.now) ? name : []));
  }
}

/** Both groups are covered until 1300, and request 3 of 1050 is under way. */
function withTwo(): Holder {
  const holder = new Holder();
  holder.step({ kind: 'add', subject: DB });
  holder.ask(0);
  holder.renew(2);
  holder.ask();
  return holder;
}

describe('a request', () => {
  test('is not made while no epoch runs', () => {
    const holder = new Holder();
    holder.step({ kind: 'remove', epoch: 3 });
    expect([holder.ask(), holder.lease.nextDeadlineMs]).toEqual([[], Infinity]);
  });

  test('follows a new epoch at once, and names all', () => {
    const holder = new Holder();
    expect([holder.ask(1), holder.lease.nextDeadlineMs]).toEqual([[], 1_000 + R]);
    holder.step({ kind: 'add', subject: DB });
    expect(holder.ask(0)).toEqual([{ kind: 'request', requestId: 2, subjects: [WEB, DB] }]);
  });

  test('waits for the heartbeat, and is repeated sooner only after one got no answer', () => {
    const holder = withTwo();
    expect([holder.ask(R - 1), holder.ask(1)]).toEqual([[], []]);
    holder.step({ kind: 'due' });
    expect([0, R - 1, 1].map((afterMs) => holder.ask(afterMs).length)).toEqual([1, 0, 1]);
  });

  test('dates the lease until a later one has replaced it', () => {
    const holder = withTwo();
    holder.grant(3);
    expect(holder.lease.oldestRequest).toEqual({ kind: 'made', atMs: 1_000 });
    holder.acknowledge(3);
    expect(holder.lease.oldestRequest).toEqual({ kind: 'made', atMs: 1_050 });
  });

  test('dates the lease before its answer, and no longer after `void`', () => {
    const holder = new Holder();
    holder.ask();
    expect(holder.lease.oldestRequest).toEqual({ kind: 'made', atMs: 1_000 });
    holder.step({ kind: 'void' });
    expect(holder.lease.oldestRequest).toEqual({ kind: 'none' });
  });

  test('is forgotten after 64 later ones', () => {
    const holder = new Holder();
    for (let i = 0; i < 64; i += 1) holder.ask();
    expect([1, 2].map((id) => holder.lease.subjectsOf(id))).toEqual([[], [WEB]]);
  });
});

describe('a grant', () => {
  test('counts from the request, and only after the guardian has acknowledged it', () => {
    const holder = new Holder();
    holder.now += 40;
    const end = { serveUntilMs: 1_000 + L - W, downByMs: 1_000 + L };
    expect(holder.grant(1)).toEqual([{ kind: 'renew', requestId: 1, ...end, subjects: [WEB] }]);
    expect(holder.covered).toEqual([]);
    expect(holder.acknowledge(1)).toContainEqual({ kind: 'lease-changed', subjects: [WEB] });
    expect([1_299.9, 1_300].map((now) => holder.lease.covers(3, now))).toEqual([true, false]);
  });

  test('counts for nothing if it or its acknowledgement comes after its end', () => {
    const [late, slow] = [new Holder(), new Holder()];
    slow.grant(1);
    for (const holder of [late, slow]) holder.now += L - W;
    expect([late.grant(1), slow.acknowledge(1)]).toEqual([[], []]);
  });

  test('needs a request, and an acknowledgement needs a grant', () => {
    const holder = new Holder();
    expect([holder.acknowledge(1), holder.grant(77), holder.acknowledge(77)].flat()).toEqual([]);
  });

  test('that only moves the end tells no group', () => {
    const holder = withTwo();
    holder.grant(3);
    expect(holder.acknowledge(3)).toMatchObject([{ kind: 'lease-renewed' }]);
    expect(holder.lease.remainingMs(holder.now)).toBe(L - W);
  });

  test('covers no epoch that began after its request', () => {
    const holder = new Holder();
    holder.step({ kind: 'add', subject: DB });
    expect(holder.renew(1)).toEqual(['web']);
  });

  test('names no epoch to the guardian that has ended since its request', () => {
    const holder = withTwo();
    holder.step({ kind: 'remove', epoch: 3 });
    expect(holder.grant(3)).toMatchObject([{ subjects: [DB] }]);
  });

  test('ends the lease of an epoch that the leader refuses, until a later one covers it', () => {
    const holder = withTwo();
    expect(holder.grant(3, 'db')).toMatchObject([{ subjects: [WEB] }]);
    expect(holder.acknowledge(3)).toContainEqual({ kind: 'lease-changed', subjects: [DB] });
    expect(holder.covered).toEqual(['web']);
    holder.ask();
    expect(holder.renew(4)).toEqual(['web', 'db']);
  });

  test('ends the lease of an epoch that the guardian refuses', () => {
    const holder = withTwo();
    holder.grant(3);
    holder.acknowledge(3, 'web');
    expect(holder.covered).toEqual(['db']);
  });

  test('that a later one has overtaken changes nothing', () => {
    const holder = withTwo();
    holder.ask();
    holder.renew(4, 'db');
    expect(holder.grant(3)).toEqual([]);
  });
});

test('a refusal of all epochs leaves the lease as it is', () => {
  const holder = withTwo();
  expect(holder.renew(3, 'web', 'db')).toEqual(['web', 'db']);
  expect(holder.lease.remainingMs(holder.now)).toBe(L - W - R);
});

test('the first news after a gap does not hide that the lease has run out', () => {
  const holder = withTwo();
  holder.now += L;
  expect(holder.grant(3)).toEqual([{ kind: 'lease-changed', subjects: [WEB, DB] }]);
});

test('after `void`, only a new request brings the lease back', () => {
  const holder = withTwo();
  holder.ask();
  holder.grant(3);
  expect(holder.step({ kind: 'void' })).toEqual([{ kind: 'lease-changed', subjects: [WEB, DB] }]);
  holder.ask(0);
  expect([3, 4, 5].map((id) => holder.renew(id))).toEqual([[], [], ['web', 'db']]);
});

describe('an extension', () => {
  const EXTEND = { kind: 'extend', downByMs: 60_000 } as const;

  test('lengthens no grant of an earlier request', () => {
    const holder = withTwo();
    holder.step(EXTEND);
    expect(holder.grant(3)).toEqual([]);
    holder.ask(0);
    expect(holder.grant(4)).toMatchObject([{ downByMs: 60_000 }]);
  });

  test('that gets no grants keeps renewing the packet filter, with unchanged deadlines', () => {
    const holder = withTwo();
    holder.step(EXTEND);
    holder.ask(0);
    holder.renew(4, 'db');
    const renewals = (afterMs: Millis) =>
      holder.ask(afterMs).filter(({ kind }) => kind === 'renew');
    const held = [{ serveUntilMs: 60_000 - W, downByMs: 60_000, subjects: [WEB] }];
    expect([R, R, R, 60_000].map(renewals)).toMatchObject([[], held, held, []]);
  });

  test('does not come back with a repetition after the guardian has got the short deadline', () => {
    const holder = withTwo();
    holder.step(EXTEND);
    holder.ask(0);
    holder.renew(4);
    holder.step({ kind: 'extend', downByMs: null });
    holder.ask(0);
    holder.grant(5);
    holder.ask();
    expect(holder.ask()[0]).toMatchObject({ kind: 'renew', downByMs: 1_050 + L });
  });
});

test('the earliest inherited deadline holds for all inherited epochs', () => {
  const holder = new Holder();
  holder.step({ kind: 'add', subject: DB });
  holder.step({
    kind: 'inherit',
    epoch: 3,
    serveUntilMs: 1_200,
    downByMs: 1_260,
    isExtended: false,
  });
  holder.step({
    kind: 'inherit',
    epoch: 4,
    serveUntilMs: 9_000,
    downByMs: 9_060,
    isExtended: true,
  });
  expect(holder.covered).toEqual(['web', 'db']);
  expect([holder.lease.remainingMs(1_000), holder.lease.isExtended]).toEqual([200, false]);
  expect(holder.lease.oldestRequest).toEqual({ kind: 'inherited' });
});
