/** `holdfast status` with a group, and as a monitoring plugin. */
import { expect, it } from 'vitest';
import { checkOf } from '../../../src/cli/inspect/check.ts';
import { status } from '../../../src/cli/inspect/status.ts';
import type { ClusterStatus, GroupStatus } from '../../../src/operator/api/operator.ts';
import { INQUORATE, QUORATE, withVerdict } from '../../operator/server/fake-daemon.ts';
import { aContext } from '../a-context.ts';

const ledger = QUORATE.groups[0] as GroupStatus;
const members = QUORATE.members.map((member) => ({
  ...member,
  state: 'alive' as const,
  links: [],
}));
const HEALTHY = { ...QUORATE, members };
const web: GroupStatus = {
  ...ledger,
  group: 'web',
  served: false,
  owner: null,
  phase: 'unowned',
  failures: [{ node: 'node2', epoch: 7, code: 'STEP_FAILED', detail: 'one | two' }],
};
const WEB_DOWN = { ...HEALTHY, groups: [ledger, web] };

async function run(cluster: ClusterStatus, group: string | undefined, check = false) {
  const { context, printed } = aContext(() => withVerdict(cluster));
  return { exitCode: await status(context, group, { check }), printed };
}

it.each<[number, string, ClusterStatus]>([
  [
    0,
    'OK - 1 of 1 groups served, 3 of 3 nodes alive | groups_served=1;;;0;1 nodes_alive=3;;;0;3',
    HEALTHY,
  ],
  [
    1,
    'WARNING - redundancy lost: node1 is dead -> holdfast why node1 | groups_served=1;;;0;1 nodes_alive=2;;;0;3',
    QUORATE,
  ],
  [
    2,
    'CRITICAL - web failed on node2: STEP_FAILED: one / two; another try follows -> holdfast why web ' +
      '| groups_served=1;;;0;2 nodes_alive=3;;;0;3',
    WEB_DOWN,
  ],
  [
    2,
    'CRITICAL - only 1 of 3 voters is heard; 2 are needed -> holdfast problems NO_QUORUM (and 2 more) ' +
      '| groups_served=0;;;0;1 nodes_alive=1;;;0;3',
    INQUORATE,
  ],
  [
    1,
    'WARNING - ledger is not served: node2 cannot stop db (STOP_BLOCKED) -> holdfast why ledger ' +
      '| groups_served=0;;;0;1 nodes_alive=3;;;0;3',
    {
      ...HEALTHY,
      groups: [
        { ...ledger, mode: 'standby', served: false, why: 'STOP_BLOCKED: node2 cannot stop db' },
      ],
    },
  ],
  [
    2,
    'CRITICAL - ledger waits for its storage on node2; it moves if that lasts -> holdfast why ledger ' +
      '| groups_served=0;;;0;1 nodes_alive=3;;;0;3',
    { ...HEALTHY, groups: [{ ...ledger, stalled: 'storage' }] },
  ],
])('a check exits with %d: %s', async (exitCode, line, cluster) => {
  expect(await run(cluster, undefined, true)).toEqual({ exitCode, printed: [`HOLDFAST ${line}`] });
});

it('a good answer that no majority has confirmed is unknown', () => {
  const answer = { clusterId: 'lab', answeredBy: 'node3', appliedIndex: 1, stale: true };
  expect(checkOf({ ...answer, data: withVerdict(HEALTHY) }).exitCode).toBe(3);
});

it('the status of one group leaves the others and their alerts out', async () => {
  expect((await run(WEB_DOWN, 'ledger')).printed.join('\n')).not.toContain('web');
  expect((await run(WEB_DOWN, 'web')).printed.join('\n')).not.toContain('ledger');
  expect((await run(WEB_DOWN, 'ledger', true)).exitCode).toBe(0);
  expect((await run(WEB_DOWN, 'web', true)).exitCode).toBe(2);
});

it.each([
  ['legder', { group: 'legder', 'did you mean': 'ledger' }],
  ['mail', { group: 'mail' }],
])('the unknown group %s is refused with %j', async (group, context) => {
  const error = await run(HEALTHY, group).catch((thrown) => thrown);
  expect([error.code, error.context]).toEqual(['UNKNOWN_GROUP', context]);
});
