/** Answers that have misled an operator. */
import { expect, it } from 'vitest';
import type { HistoryEntry } from '../../../src/cluster/state.ts';
import { STOPPED_GRACEFULLY } from '../../../src/lib/give-back.ts';
import { verdictOf } from '../../../src/operator/api/alerts.ts';
import type { GroupStatus } from '../../../src/operator/api/operator.ts';
import { entryText } from '../../../src/operator/explain/entry.ts';
import { whyGroup } from '../../../src/operator/explain/why.ts';
import { pauseAdvice } from '../../../src/operator/explain/why-timeouts.ts';
import { QUORATE } from '../server/fake-daemon.ts';
import { HISTORY } from '../server/fake-history.ts';

const assigned = HISTORY.find(({ event }) => event === 'assigned') as HistoryEntry;
const members = QUORATE.members.map((member) => ({ ...member, state: 'alive' as const }));

function alertsAbout(change: Partial<GroupStatus>): readonly string[] {
  const groups = QUORATE.groups.map((group) => ({ ...group, ...change }));
  const { dangers } = verdictOf({ ...QUORATE, members, groups });
  return dangers.filter(({ kind }) => kind === 'group').map(({ text }) => text);
}

it('one ineligible standby of two is an alert, unless the policy bars that node anyway', () => {
  const preflight = [
    { node: 'node1', eligible: false, code: 'DISK_NOT_FOUND' },
    { node: 'node3', eligible: true, code: null },
  ];
  const barredBy = (code: string) => ({
    preflight,
    candidates: [{ node: 'node1', code, why: '' }],
  });
  expect(alertsAbout(barredBy('DISK_NOT_FOUND'))).toEqual([
    'node1 cannot take ledger: DISK_NOT_FOUND',
  ]);
  expect(alertsAbout(barredBy('NODE_NOT_ALLOWED'))).toEqual([]);
});

it('a previous owner that is reachable again is not said to be still running the group', () => {
  const before = { ...assigned, index: 900, epoch: 5, node: 'node1' };
  const answer = JSON.stringify(whyGroup({ ...QUORATE, members }, [before, ...HISTORY], 'ledger'));
  expect(answer).toContain('node1 did not report the end of epoch 5, and is reachable now.');
  expect(answer).not.toContain('may still be running');
});

it('a graceful stop of a daemon is no failover, and a group does not move to its own node', () => {
  const detail = `node1 ${STOPPED_GRACEFULLY}`;
  const evidence = { kind: 'reported', observer: 'node3', perInterconnectMs: {}, detail } as const;
  expect(entryText({ ...assigned, evidence })).toMatch(/^switchover: node1 -> node2/);
  expect(entryText({ ...assigned, reason: 'move', from: 'node2' })).toMatch(/^restart: /);
});

it('the advice to raise the detection time names its price', () => {
  const returned = { ...assigned, event: 'returned', silentMs: 3_000 } as const;
  const [advice] = pauseAdvice([returned], { detectionMs: 100, leaseMs: 6_000 });
  expect(advice?.text).toContain('would then take 5.9 s longer');
});
