/**
 * P4 against an adversary. An owner and a leader, each with a clock of its own: different zero,
 * different rate within the drift bound. Messages are delayed, lost and reordered; the owner's process
 * is frozen at any moment; leaders change. Real time is known only to the adversary, who notes until
 * when the owner may be seen and from when the next owner may be. They must never overlap.
 *
 * The owner is seen while its guardian lets it be: until the last acknowledged deadline, down by
 * t + L on the owner's clock. The next owner starts to count when the assignment reaches it, at the
 * earliest at once.
 */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { LeaseLedger } from '../../src/lease/lease-ledger.ts';
import { NodeLease } from '../../src/lease/node-lease.ts';
import { seededRandom } from '../../src/lib/random.ts';
import { group, serving } from '../cluster/a-cluster.ts';
import { outcomeOf } from '../tools/property-outcome.ts';

const LEASE = { leaseMs: 360, heartbeatMs: 50, teardownMs: 60 };
const DRIFT = 0.02;
const STEP = 1;

type ClockOf = (realMs: number) => number;
const clock =
  (zero: number, rate: number): ClockOf =>
  (realMs) =>
    zero + realMs * rate;

/** What is switched off, so that the check can be seen to fail. */
type Wrong =
  'nothing' | 'count-from-grant' | 'no-drift' | 'forget-earlier-leader' | 'grant-after-close';

type Fate = {
  readonly seed: number;
  readonly ownerRate: number;
  readonly leaderRate: number;
  readonly nextRate: number;
  readonly assignAtMs: number;
  /** When leadership changes hands before that; 0: never. */
  readonly electionAtMs: number;
  readonly maxDelayMs: number;
};

/** Overlap in real milliseconds: how long both could be seen at once; 0 is what is promised. */
function overlap(fate: Fate, wrong: Wrong): number {
  const random = seededRandom(fate.seed);
  const owner = clock(-70_000, fate.ownerRate);
  const leader = clock(1_000_000, fate.leaderRate);
  const options = {
    leaseMs: LEASE.leaseMs,
    clockDrift: wrong === 'no-drift' ? 0 : DRIFT,
    epsilonMs: wrong === 'no-drift' ? 0 : 1,
  };
  let ledger = new LeaseLedger(options);
  ledger.becameLeader(Number.NEGATIVE_INFINITY);
  const lease = new NodeLease();
  const mail: { at: number; deliver: (realMs: number) => void }[] = [];
  const delay = (): number => random.below(fate.maxDelayMs);
  let lastRoundReal = -1;
  let seenUntilReal = 0;
  let frozenUntil = 0;

  const arm = (realMs: number, requestId: number, downByMs: number): void => {
    const end = wrong === 'count-from-grant' ? owner(realMs) + LEASE.leaseMs : downByMs;
    // The guardian and the kernel hold the deadline, frozen owner or not.
    seenUntilReal = Math.max(seenUntilReal, (end - owner(0)) / fate.ownerRate);
    perform(realMs, { kind: 'renewed', requestId, refused: [] });
  };
  const request = (realMs: number, requestId: number): void => {
    if (random.below(5) === 0) return; // lost
    mail.push({
      at: realMs + delay(),
      deliver: (receivedReal) => {
        if (!ledger.mayGrant('web', 1, serving, 'n1').ok) return;
        const receivedMs = leader(receivedReal);
        const asked = ledger;
        mail.push({
          at: receivedReal + delay(), // the quorum round
          deliver: (roundReal) => {
            // A leader that was deposed meanwhile gets no quorum.
            if (ledger !== asked || !ledger.mayGrant('web', 1, serving, 'n1').ok) return;
            ledger.granted('web', 1, receivedMs);
            lastRoundReal = Math.max(lastRoundReal, receivedReal);
            mail.push({
              at: roundReal + delay(),
              deliver: (at) =>
                perform(at, { kind: 'granted', terms: LEASE, requestId, refused: [] }),
            });
          },
        });
      },
    });
  };
  function perform(realMs: number, event: Parameters<NodeLease['step']>[0]): void {
    for (const effect of lease.step(event, owner(realMs))) {
      if (effect.kind === 'request') request(realMs, effect.requestId);
      if (effect.kind === 'renew') arm(realMs, effect.requestId, effect.downByMs);
    }
  }

  perform(0, { kind: 'add', subject: ['web', 1] });
  let nextSeenReal = Number.POSITIVE_INFINITY;
  for (let real = 0; real < fate.assignAtMs + 2_000; real += STEP) {
    if (random.below(400) === 0) frozenUntil = real + random.below(600);
    // (Afterwards, a leader has applied the assignment before it may grant: `STALE_EPOCH`.)
    if (real === fate.electionAtMs && real < fate.assignAtMs) {
      // The tightest horizon that is true: a voter answered the last round as soon as it began.
      const heard = wrong !== 'forget-earlier-leader' && lastRoundReal >= 0;
      ledger = new LeaseLedger(options);
      ledger.becameLeader(heard ? leader(lastRoundReal) : Number.NEGATIVE_INFINITY);
    }
    if (real === fate.assignAtMs) {
      const remainderMs = ledger.remainderMs(group(serving), leader(real));
      if (wrong !== 'grant-after-close') ledger.close('web');
      nextSeenReal = real + remainderMs / fate.nextRate;
    }
    if (real < frozenUntil) continue;
    const due = mail.filter(({ at }) => at <= real);
    for (const timer of due) {
      mail.splice(mail.indexOf(timer), 1);
      timer.deliver(real);
    }
    if (real % LEASE.heartbeatMs === 0) perform(real, { kind: 'due' });
    perform(real, { kind: 'ask', againInMs: LEASE.heartbeatMs });
  }
  return Math.max(0, seenUntilReal - nextSeenReal);
}

/** Any two clocks differ by DRIFT at most, the widest that the bound allows. */
const rate = fc.constantFrom(1 - DRIFT / 2, 1, 1 + DRIFT / 2);
const fate: fc.Arbitrary<Fate> = fc.record({
  seed: fc.nat(),
  ownerRate: rate,
  leaderRate: rate,
  nextRate: rate,
  assignAtMs: fc.integer({ min: 50, max: 1_500 }),
  electionAtMs: fc.constantFrom(0, 0, 40, 300, 700).map((at) => (at === 0 ? -1 : at)),
  maxDelayMs: fc.constantFrom(2, 20, 120),
});

describe('two clocks, one lease', () => {
  test('the next owner is never seen while the last one may be (pain 17: a duplicate address)', async () => {
    await fc.assert(
      fc.property(fate, (it) => {
        expect(overlap(it, 'nothing')).toBe(0);
      }),
      { numRuns: 150 },
    );
  });

  const wrongs: readonly Wrong[] = [
    'count-from-grant',
    'no-drift',
    'forget-earlier-leader',
    'grant-after-close',
  ];
  test.each(wrongs)('negative control: %s is found', async (wrong) => {
    const outcome = await outcomeOf(
      fc.property(fate, (it) => overlap(it, wrong) === 0),
      { numRuns: 4_000, endOnFailure: true },
    );
    expect(outcome.failed).toBe(true);
  });

  test('the wait is no longer than it must be: a lease, its drift and a little', () => {
    const ledger = new LeaseLedger({ leaseMs: 360, clockDrift: DRIFT, epsilonMs: 1 });
    ledger.becameLeader(0);
    ledger.granted('web', 1, 1_000);
    expect(ledger.remainderMs(group(serving), 1_000)).toBeCloseTo(360 * (1 + 2 * DRIFT) + 1);
  });
});
