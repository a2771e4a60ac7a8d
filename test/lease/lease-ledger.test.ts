import { describe, expect, test } from 'vitest';
import { LeaseLedger } from '../../src/lease/lease-ledger.ts';
import { applyAll, assign, founded, group, serving, takingOver } from '../cluster/a-cluster.ts';

const OPTIONS = { leaseMs: 300, clockDrift: 0.01, epsilonMs: 4 };
/** L(1 + 2ρ) + ε. */
const LONGEST = 310;

function leading(horizonMs = 0): LeaseLedger {
  const ledger = new LeaseLedger(OPTIONS);
  ledger.becameLeader(horizonMs);
  return ledger;
}

const code = (result: ReturnType<LeaseLedger['mayGrant']>): string =>
  result.ok ? 'granted' : `${result.error.code} ${result.error.newestEpoch}`;

describe('to whom a lease may be granted', () => {
  test('the owner of the current epoch, while this node leads', () => {
    const ledger = new LeaseLedger(OPTIONS);
    expect(code(ledger.mayGrant('web', 1, serving, 'n1'))).toBe('NOT_LEADER 1');
    ledger.becameLeader(0);
    expect(code(ledger.mayGrant('web', 1, serving, 'n1'))).toBe('granted');
    expect(code(ledger.mayGrant('web', 1, takingOver, 'n1'))).toBe('granted');
    ledger.lostLeadership();
    expect(code(ledger.mayGrant('web', 1, serving, 'n1'))).toBe('NOT_LEADER 1');
  });

  test('nobody else', () => {
    const moved = applyAll(serving, assign('web', 1, 'n2'));
    const ledger = leading();
    expect(code(ledger.mayGrant('web', 1, moved, 'n1'))).toBe('STALE_EPOCH 2');
    expect(code(ledger.mayGrant('web', 2, moved, 'n1'))).toBe('NOT_OWNER 2');
    expect(code(ledger.mayGrant('web', 0, founded, 'n1'))).toBe('NOT_OWNER 0');
    expect(code(ledger.mayGrant('mail', 1, moved, 'n1'))).toBe('UNKNOWN_GROUP 0');
  });

  test('nobody from the moment the next assignment is proposed until it is applied', () => {
    const ledger = leading();
    ledger.close('web');
    expect(code(ledger.mayGrant('web', 1, serving, 'n1'))).toBe('ASSIGN_PENDING 1');
    ledger.reopen('web');
    expect(code(ledger.mayGrant('web', 1, serving, 'n1'))).toBe('granted');
  });

  test('the owner again, if the proposal is from an earlier term of this leader', () => {
    const ledger = leading();
    ledger.close('web');
    ledger.lostLeadership();
    ledger.becameLeader(100);
    expect(code(ledger.mayGrant('web', 1, serving, 'n1'))).toBe('granted');
  });
});

describe('what the next owner waits for', () => {
  const web = group(serving);

  test('nothing, when every earlier epoch is proven down or none was given out', () => {
    const ledger = leading(1_000);
    ledger.granted('web', 1, 1_000);
    expect(ledger.remainderMs(group(founded), 1_000)).toBe(0);
    expect(ledger.remainderMs({ ...web, unfinished: [] }, 1_000)).toBe(0);
  });

  test('its own lease is none of them: only what was granted to earlier epochs counts', () => {
    const ledger = leading(0);
    ledger.granted('web', 1, 1_000);
    const moved = group(applyAll(serving, assign('web', 1, 'n2', { leaseRemainderMs: 300 })));
    ledger.granted('web', 2, 1_200);
    expect(ledger.predecessorsMs(moved, 1_200)).toBe(1_000 + LONGEST - 1_200);
    expect(ledger.remainderMs(moved, 1_200)).toBe(LONGEST);
    expect(ledger.predecessorsMs(moved, 1_000 + LONGEST)).toBe(0);
    expect(ledger.predecessorsMs(web, 1_000)).toBe(0);
  });

  test('the longest lease from the latest grant', () => {
    const ledger = leading(0);
    ledger.granted('web', 1, 1_000);
    ledger.granted('web', 1, 1_050);
    ledger.granted('web', 1, 1_020); // answered late: grants are not in order
    expect(ledger.remainderMs(web, 1_060)).toBe(LONGEST - 10);
    expect(ledger.remainderMs(web, 1_050 + LONGEST)).toBe(0);
    expect(ledger.remainderMs(web, 9_999)).toBe(0);
  });

  test('the longest lease from the horizon, for what earlier leaders granted', () => {
    const ledger = leading(5_000);
    expect(ledger.remainderMs(web, 5_100)).toBe(LONGEST - 100);
    ledger.granted('web', 1, 5_060);
    expect(ledger.remainderMs(web, 5_100)).toBe(LONGEST - 40);
  });

  test('every unfinished epoch counts, not only the last one', () => {
    const ledger = leading(0);
    ledger.granted('web', 1, 1_000);
    const twice = group(applyAll(serving, assign('web', 1, 'n2', { leaseRemainderMs: 250 })));
    expect(ledger.remainderMs(twice, 1_100)).toBe(LONGEST - 100);
    ledger.granted('web', 2, 1_090);
    expect(ledger.remainderMs(twice, 1_100)).toBe(LONGEST - 10);
  });

  test('a node that does not lead knows no bound that is shorter than all of it', () => {
    expect(new LeaseLedger(OPTIONS).remainderMs(web, 123)).toBe(LONGEST);
  });

  test('grants of a leadership that was lost in between are not forgotten', () => {
    const ledger = leading(0);
    ledger.granted('web', 1, 1_000);
    ledger.lostLeadership();
    ledger.becameLeader(900);
    expect(ledger.remainderMs(web, 1_100)).toBe(LONGEST - 100);
  });
});

test('a grant is forgotten only after twice the longest lease', () => {
  const ledger = leading();
  ledger.granted('web', 1, 0);
  const keptAt = (nowMs: number) => {
    ledger.granted('web', 2, nowMs);
    return ledger.lastGrantMs('web', 1);
  };
  expect([2 * LONGEST, 2 * LONGEST + 1].map(keptAt)).toEqual([0, null]);
});

describe('the short wait, after n1 has voided all that it asked for up to 1000 ms', () => {
  const N1 = { epoch: 1, node: 'n1' };

  /** The leader learns that at 1010 ms, so n1 is silent at 1060 ms. */
  function voided({ horizonMs = 0, grantMs = 1_000 } = {}): LeaseLedger {
    const ledger = leading(horizonMs);
    ledger.limit({ ...OPTIONS, shortWaitMs: 50 });
    ledger.granted('web', 1, grantMs);
    ledger.voided('n1', 1_000, 1_010);
    return ledger;
  }

  test('lasts until that node is silent', () => {
    const waits = [1_020, 1_060, 2_000].map((now) => voided().shortWaitOfMs('web', [N1], now));
    expect(waits).toEqual([40, 0, 0]);
  });

  test('needs no grant of this leader', () => {
    expect(voided({ horizonMs: 1_000 }).shortWaitOfMs('mail', [N1], 1_020)).toBe(40);
  });

  test('is never longer than the rest of the lease', () => {
    expect(voided({ grantMs: 1_030 - LONGEST }).shortWaitOfMs('web', [N1], 1_020)).toBe(10);
  });

  test.each([{ grantMs: 1_001 }, { horizonMs: 1_001 }])('does not apply with %j', (later) => {
    expect(voided(later).shortWaitOfMs('web', [N1], 1_020)).toBe(1_001 + LONGEST - 1_020);
  });

  test('does not shorten the lease of another node', () => {
    const ledger = voided();
    ledger.granted('web', 2, 900);
    const unfinished = [N1, { epoch: 2, node: 'n2' }];
    expect(ledger.shortWaitOfMs('web', unfinished, 1_020)).toBe(900 + LONGEST - 1_020);
  });

  test('does not apply once this node no longer leads', () => {
    const ledger = voided();
    ledger.lostLeadership();
    expect(ledger.shortWaitOfMs('web', [N1], 1_020)).toBe(LONGEST);
  });
});
