import { describe, expect, test } from 'vitest';
import {
  applyAll,
  assign,
  definition,
  founded,
  servedByN2,
  serving,
  takingOver,
} from '../cluster/a-cluster.ts';
import { alive, dead, Leader, runs } from './a-plan.ts';

const eligible = alive({ eligible: ['web'] });
const owner = alive(runs(1));

describe('the owner dies', () => {
  test('with proof: the best eligible node takes over at once, after the rest of the lease', () => {
    const leader = new Leader(servedByN2, {
      n1: eligible,
      n2: dead(12, { proofOfDeath: true }),
      n3: eligible,
    });
    leader.ledger.granted('web', 1, leader.now - 40);
    expect(leader.plan()).toEqual(['assign web@1 to n1: failover, proof-of-death, wait 320']);
  });

  test('silent on every interconnect and heard by nobody: the same, with the silence as evidence', () => {
    const leader = new Leader(servedByN2, { n1: eligible, n2: dead(251), n3: eligible });
    expect(leader.command()).toMatchObject({
      node: 'n1',
      leaseRemainderMs: 0,
      evidence: { kind: 'silence', observer: 'n1', perInterconnectMs: { 'net-a': 251 } },
      timings: [
        { phase: 'detect', node: 'n1', startedMs: 99_749, durationMs: 251, incarnation: 7 },
      ],
    });
  });

  test('only suspect: nothing yet', () => {
    const leader = new Leader(servedByN2, {
      n1: eligible,
      n2: dead(210, { state: 'suspect' }),
      n3: eligible,
    });
    expect(leader.plan()).toEqual(['web waits: OWNER_SUSPECT']);
  });

  test('alive on one interconnect: nothing happens', () => {
    const half = alive({
      ...runs(1),
      links: {
        'net-a': { state: 'dead', silentMs: 900, hearsUs: false },
        'net-b': { state: 'alive', silentMs: 9, hearsUs: true },
      },
    });
    expect(new Leader(servedByN2, { n1: eligible, n2: half, n3: eligible }).plan()).toEqual([]);
  });

  test('still heard by another node: its lease is the judge', () => {
    const leader = new Leader(servedByN2, {
      n1: eligible,
      n2: dead(300, { heardByOthers: true }),
      n3: eligible,
    });
    leader.ledger.granted('web', 1, leader.now - 100);
    expect(leader.plan()).toEqual(['web waits: OWNER_HEARD_BY_OTHERS for 260']);
    leader.now += 260;
    expect(leader.plan()).toEqual(['assign web@1 to n1: failover, silence']);
  });

  test('never heard by a young leader: the boot grace, not a failover', () => {
    const leader = new Leader(servedByN2, { n1: eligible, n2: dead(null), n3: eligible });
    leader.leaderSinceMs = leader.now - 300;
    expect(leader.plan()).toEqual(['web waits: BOOT_GRACE for 1700']);
    leader.now += 1_700;
    expect(leader.plan()).toEqual(['assign web@1 to n1: failover, silence']);
  });

  test('and was the leader: detect and elect are told apart and add up', () => {
    const leader = new Leader(servedByN2, { n1: eligible, n2: dead(280), n3: eligible });
    leader.leaderSinceMs = leader.now - 20;
    leader.electionMs = 35;
    leader.appliedOwnTerm = false; // the decision travels with the no-op
    expect(leader.command()).toMatchObject({
      kind: 'assign',
      timings: [
        { phase: 'detect', startedMs: 99_720, durationMs: 245 },
        { phase: 'elect', startedMs: 99_945, durationMs: 35 },
      ],
    });
  });

  test('and nobody else reaches the disk: the group stays where it is', () => {
    const blind = alive({ ineligible: { web: 'DISK_MISSING' } });
    const leader = new Leader(servedByN2, { n1: blind, n2: dead(), n3: blind });
    expect(leader.plan()).toEqual(['web waits: NO_ELIGIBLE_NODE']);
  });

  test('twice: what is proposed already is not proposed again', () => {
    const leader = new Leader(servedByN2, { n1: eligible, n2: dead(), n3: eligible });
    leader.inFlight.add('assign:web');
    expect(leader.plan()).toEqual([]);
  });

  test('with two groups: each goes its own way in the same plan', () => {
    const two = applyAll(
      servedByN2,
      { kind: 'define-group', definition: definition('db', ['n3']), expectedRevision: 0, by: 'op' },
      assign('db', 0, 'n2'),
    );
    const both = alive({ eligible: ['web', 'db'] });
    const leader = new Leader(two, { n1: both, n2: dead(), n3: both });
    expect(leader.plan()).toEqual([
      'assign web@1 to n1: failover, silence',
      'assign db@2 to n3: failover, silence',
    ]);
  });

  test('during its takeover: the next one does not wait for it either', () => {
    const taking = applyAll(founded, assign('web', 0, 'n2'));
    const leader = new Leader(taking, { n1: eligible, n2: dead(), n3: eligible });
    expect(leader.plan()).toEqual(['assign web@1 to n1: failover, silence']);
  });
});

describe('the owner lives', () => {
  test('and serves: nothing to do', () => {
    expect(new Leader(serving, { n1: owner, n2: eligible, n3: eligible }).plan()).toEqual([]);
  });

  test.each(['starting', 'serving'] as const)('%s: it is left alone', (state) => {
    const leader = new Leader(takingOver, {
      n1: alive(runs(1, state)),
      n2: eligible,
      n3: eligible,
    });
    expect(leader.plan()).toEqual([]);
  });

  test.each([{ state: 'frozen' }, { state: 'starting', lacksLease: true }] as const)(
    '$state without a lease: it is left alone for a while, and then it has failed',
    (local) => {
      const owner = alive({ groups: [{ group: 'web', epoch: 1, ...local }] });
      const leader = new Leader(takingOver, { n1: owner, n2: eligible, n3: eligible });
      leader.now = leader.leaderSinceMs;
      expect(leader.plan()).toEqual([]);
      leader.now += 1_000;
      expect(leader.plan()).toEqual(['web waits: OWNER_WITHOUT_LEASE for 5000']);
      leader.now += 5_000;
      const failure = { kind: 'takeover-failed', node: 'n1', code: 'OWNER_WITHOUT_LEASE' };
      expect(leader.command()).toMatchObject(failure);
    },
  );

  test('and stops it by itself: it is waited for, and that is said', () => {
    const leader = new Leader(takingOver, {
      n1: alive(runs(1, 'stopping')),
      n2: eligible,
      n3: eligible,
    });
    expect(leader.plan()).toEqual(['web waits: OWNER_STOPPING']);
  });

  test('and reports that the group failed: another node, the same one only if nobody else can', () => {
    const bad = alive({ ...runs(1, 'failed'), eligible: ['web'] });
    expect(new Leader(servedByN2, { n1: eligible, n2: bad, n3: eligible }).plan()).toEqual([
      'assign web@1 to n1: failover, reported',
    ]);
    expect(new Leader(servedByN2, { n1: alive(), n2: bad, n3: alive() }).plan()).toEqual([
      'assign web@1 to n2: restart, reported',
    ]);
  });

  test('in a new life that does not run the group: a new epoch, preferably where it was', () => {
    const reborn = alive({ incarnation: 2, eligible: ['web'] });
    const leader = new Leader(servedByN2, { n1: eligible, n2: owner, n3: eligible });
    leader.plan();
    leader.seen = { n1: eligible, n2: reborn, n3: eligible };
    expect(leader.plan()).toEqual(['web waits: OWNER_NOT_RUNNING for 450']);
    leader.now += 450;
    expect(leader.plan()).toEqual(['assign web@1 to n2: restart, reported']);
  });

  test('in a new life that is not eligible: somebody else', () => {
    const reborn = alive({ incarnation: 2, ineligible: { web: 'MOUNT_LEFT' } });
    const leader = new Leader(servedByN2, { n1: eligible, n2: reborn, n3: eligible });
    leader.plan();
    leader.now += 450;
    expect(leader.plan()).toEqual(['assign web@1 to n1: failover, reported']);
  });

  test('and does not begin what it was given: the others come first, and the same one last', () => {
    const given = applyAll(founded, assign('web', 0, 'n2'));
    const leader = new Leader(given, { n1: eligible, n2: eligible, n3: eligible });
    leader.plan();
    leader.now += 450;
    expect(leader.plan()).toEqual(['assign web@1 to n1: failover, reported']);
    leader.seen = { n1: alive(), n2: eligible, n3: alive() };
    expect(leader.plan()).toEqual(['assign web@1 to n2: restart, reported']);
  });

  test('and was assigned only just now: it gets the time to say so', () => {
    const leader = new Leader(founded, { n1: eligible, n2: eligible, n3: eligible });
    leader.plan();
    leader.state = applyAll(founded, assign('web', 0, 'n2'));
    expect(leader.plan()).toEqual(['web waits: OWNER_NOT_RUNNING for 450']);
    leader.now += 400;
    leader.seen = { ...leader.seen, n2: alive(runs(1, 'starting')) };
    expect(leader.plan()).toEqual([]);
    leader.now += 10_000;
    expect(leader.plan()).toEqual([]);
  });

  test('and still brings an older epoch down: it gets the time that its resources may take', () => {
    const leader = new Leader(servedByN2, { n1: eligible, n2: owner, n3: eligible });
    leader.seen = { n1: eligible, n2: alive(runs(0, 'stopping')), n3: eligible };
    leader.plan();
    leader.now += 19_000;
    expect(leader.plan()).toEqual(['web waits: OWNER_NOT_RUNNING for 1450']);
  });
});

describe('a majority that has formed again', () => {
  const planAfter = (sinceMs: number, ofOwner: ReturnType<typeof dead>, outageMs = 15_000) => {
    const leader = new Leader(servedByN2, { n1: eligible, n2: ofOwner, n3: eligible });
    const regainedMs = leader.now - sinceMs;
    leader.majorityOutage = { lostMs: regainedMs - outageMs, regainedMs };
    return leader.plan();
  };
  const failover = [expect.stringMatching(/^assign web@1 to n1/)];

  test('counts the silence of the owner from its own beginning', () => {
    expect(planAfter(100, dead(15_000))).toEqual(['web waits: OWNER_MAY_RETURN for 150']);
    expect(planAfter(250, dead(15_000))).toEqual(failover);
  });

  test('takes no group while the majority is lost again', () => {
    const leader = new Leader(servedByN2, { n1: eligible, n2: dead(15_000), n3: eligible });
    leader.majorityOutage = { lostMs: leader.now - 15_000 };
    expect(leader.plan()).toEqual(['web waits: OWNER_MAY_RETURN for 250']);
  });

  test('waits less after a short outage', () => {
    expect(planAfter(0, dead(300), 20)).toEqual(['web waits: OWNER_MAY_RETURN for 70']);
  });

  test('waits for a frozen owner that does not hear the leader yet', () => {
    expect(planAfter(100, alive({ ...runs(1, 'frozen'), links: {} }))).toEqual([
      'web waits: OWNER_MAY_RETURN for 150',
    ]);
  });

  test('does not wait for an owner that has returned and failed again, or whose daemon is gone', () => {
    expect(planAfter(200, dead(100))).toEqual(failover);
    expect(planAfter(100, dead(15_000, { proofOfDeath: true }))).toEqual(failover);
  });
});
