/** What `status`, `why` and a failed command advise. */
import { describe, expect, it } from 'vitest';
import { renderStatus } from '../../../src/cli/render/status.ts';
import { terminalOf } from '../../../src/cli/render/terminal.ts';
import { type SpaceUse, spaceUseText } from '../../../src/lib/space-use.ts';
import type { Answer, ClusterStatus, GroupStatus } from '../../../src/operator/api/operator.ts';
import { whyGroup, whyNode } from '../../../src/operator/explain/why.ts';
import { groupsFollowFile, keepingDefinitions } from '../../../src/operator/results/goals.ts';
import { INQUORATE, QUORATE, withVerdict } from '../server/fake-daemon.ts';

const withGroup = (change: Partial<GroupStatus>) =>
  withVerdict({ ...QUORATE, groups: QUORATE.groups.map((group) => ({ ...group, ...change })) });

function statusText(data: ClusterStatus): string {
  const answer = { clusterId: 'lab', data } as Answer<ClusterStatus>;
  return renderStatus(terminalOf({}, {}), answer).join(' ').replace(/\s+/g, ' ');
}

describe('without a majority', () => {
  const RECOVERY = /lost for good, run `holdfast cluster recover`.*split-brain/;

  it('status and why name the recovery, and its danger', () => {
    expect(statusText(INQUORATE)).toMatch(RECOVERY);
    expect(statusText({ ...INQUORATE, why: 'WITNESS_AHEAD: it is ahead' })).toMatch(RECOVERY);
    expect(whyGroup(INQUORATE, [], 'ledger')?.remedies.join()).toMatch(RECOVERY);
    expect(whyNode(INQUORATE, [], 'node3')?.remedies.join()).toMatch(RECOVERY);
  });

  it.each([
    ['an election', { ...QUORATE, quorate: false, why: 'no leader yet' }],
    ['a removed node', { ...INQUORATE, why: 'REMOVED: it was removed' }],
  ])('status names no recovery for %s', (_what, status) => {
    expect(statusText(status)).not.toContain('recover');
  });
});

describe('a new definition that fails', () => {
  const DOWN = { served: false, owner: null, phase: 'unowned', why: 'GIVEN_UP: no node' } as const;
  const told = (change: Partial<GroupStatus>, redefined = ['ledger']) =>
    keepingDefinitions(redefined, groupsFollowFile(['ledger'], redefined))(withGroup(change))[0]
      ?.text;

  it('and is not rolled back says so, and names the way back with its condition', () => {
    expect(told(DOWN)).toMatch(
      /keeps the new definition\n.*can still read the data, `holdfast apply --rollback ledger`/,
    );
  });

  it('names no way back if it is rolled back, or if the group is new', () => {
    const failure = { resource: 'server', code: 'APPLICATION_EXITED', detail: '' };
    const failedEdit = { revision: 2, failure, isRolledBack: true };
    expect(told({ failedEdit })).toContain('the edit is rolled back');
    expect([told({ failedEdit }), told(DOWN, [])].join()).not.toContain('--rollback');
  });
});

describe('a full disk', () => {
  const fullOf = (use: SpaceUse) => {
    const detail = `waits, because data is full: ${spaceUseText(use)}`;
    const resources = [
      { resource: 'data', type: 'filesystem', state: 'degraded', code: 'FILESYSTEM_FULL' },
      { resource: 'db', type: 'postgresql', state: 'preparing', code: null, detail },
    ];
    return withGroup({ served: false, why: 'node2 is restarting a resource', resources });
  };

  it.each<[SpaceUse, string]>([
    [{ kind: 'slot', percent: 95, slot: 'old_replica' }, 'pg_drop_replication_slot'],
    [{ kind: 'unarchived', percent: 80 }, 'archive_command'],
    [{ kind: 'wal', percent: 60 }, 'max_wal_size'],
    [{ kind: 'binary-log', percent: 70 }, 'PURGE BINARY LOGS'],
    [{ kind: 'path', percent: 50, path: 'pg_wal.tar' }, 'disk grow ledger'],
  ])('with %j is named by status, and why has the way out', (use, wayOut) => {
    const status = fullOf(use);
    expect(status.verdict.dangers[0]?.text).toBe(
      `ledger is not served, and data is full (${spaceUseText(use)}): ` +
        "add or free space on node2, but never delete a server's own files",
    );
    const remedies = whyGroup(status, [], 'ledger')?.remedies.join();
    expect(remedies).toContain(wayOut);
    expect(remedies).toContain("Never delete a server's own files");
  });
});
