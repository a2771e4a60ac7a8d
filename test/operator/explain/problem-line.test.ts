/** The one line about a group that is down. */
import { expect, it } from 'vitest';
import { lastOutputText } from '../../../src/lib/last-output.ts';
import type { GroupStatus } from '../../../src/operator/api/operator.ts';
import { isBlocked, outageLine, problemText } from '../../../src/operator/explain/problem-line.ts';
import { QUORATE } from '../server/fake-daemon.ts';

type Change = Partial<GroupStatus>;

const NODES = ['node1', 'node2', 'node3'];
const candidates = (...codes: readonly (string | null)[]) =>
  codes.map((code, at) => ({ node: `node${at + 1}`, code, why: '' }));
const exited = (node: string, at: number, output = 'FATAL: cannot bind (port 80)') => ({
  node,
  epoch: at + 1,
  code: 'APPLICATION_EXITED',
  detail: `start of app: the process ended with status 1${lastOutputText(output, '/var/log/app.log')}`,
});
const UNOWNED: Change = { owner: null, phase: 'unowned', candidates: candidates(null, null, null) };
const FAILED: Change = { ...UNOWNED, failures: NODES.map((node, at) => exited(node, at)) };
const RESTS: Change = { ...FAILED, why: 'GROUP_RESTS: (a long (nested) text)' };
const WORDS = '"FATAL: cannot bind (port 80)"';
const app = { resource: 'app', type: 'application', state: 'starting', code: null };

/** node1 is dead, and node2 owns the group unless `change` says otherwise. */
function lineOf(change: Change): string {
  const group = { ...QUORATE.groups[0], group: 'web', served: false, ...change } as GroupStatus;
  return problemText(outageLine(group, QUORATE.members));
}

it.each<[string, Change]>([
  [
    `web failed on all 3 nodes: ${WORDS}; next try in 12.0 s`,
    { ...RESTS, wait: { code: 'GROUP_RESTS', lastedMs: 18_000, leftMs: 12_000 } },
  ],
  [`web failed on all 3 nodes: ${WORDS}; another try follows`, { ...RESTS, servedEpoch: 3 }],
  [
    `web failed on all 3 nodes: ${WORDS}; no further try until you fix the cause`,
    { ...FAILED, why: 'GIVEN_UP: x' },
  ],
  [
    `web failed on node3: ${WORDS}; node2 tries now`,
    { phase: 'taking-over', failures: [exited('node3', 0)] },
  ],
  [
    'web failed on node1, node3, last on node1: MOUNT_FAILED: bad superblock; another try follows',
    {
      ...UNOWNED,
      failures: [
        exited('node3', 0),
        { node: 'node1', epoch: 2, code: 'MOUNT_FAILED', detail: 'bad\nsuperblock' },
      ],
    },
  ],
  [
    'web cannot start: COMMAND_NOT_FOUND (ngnix) on node1, node3; NODE_STANDBY on node2; ' +
      'it starts as soon as a node can run it',
    {
      ...UNOWNED,
      why: 'NO_ELIGIBLE_NODE: x',
      candidates: candidates('COMMAND_NOT_FOUND', 'NODE_STANDBY', 'COMMAND_NOT_FOUND').toReversed(),
      preflight: NODES.map((node) => {
        return { node, eligible: false, code: 'COMMAND_NOT_FOUND', detail: 'ngnix' };
      }),
    },
  ],
])('%s', (line, change) => {
  expect(lineOf(change)).toBe(line);
});

it.each<[string, Change]>([
  ['its owner node1 does not answer; it moves if that lasts', { owner: 'node1' }],
  [
    'its owner node1 does not answer; no other node can take it',
    { owner: 'node1', candidates: candidates('LINK_DOWN') },
  ],
  ['node2 waits for its storage; it moves if that lasts', { stalled: 'storage' }],
  ['node2 gets no lease; it moves if that lasts', { why: 'OWNER_WITHOUT_LEASE: x' }],
  ['node2 still has a long lease; no failover until it ends', { why: 'LEASE_EXTENDED: x' }],
  ['node2 cannot stop app (STOP_BLOCKED)', { why: 'STOP_BLOCKED: node2 cannot stop app' }],
  ['node2 is stopping it; it starts again after that', { phase: 'releasing' }],
  [
    'node2 is starting it; app: recovering, 62 %',
    { phase: 'taking-over', resources: [{ ...app, detail: 'recovering, 62 %' }] },
  ],
  [
    "node2 is starting it; the old owner's lease ends in 4.0 s",
    { phase: 'taking-over', ownerWait: { lastedMs: 2_000, leftMs: 4_000 } },
  ],
  [
    'node2 is starting app; app has taken 9.0 s so far',
    {
      resources: [app],
      ownerWait: { action: { verb: 'start', resource: 'app' }, lastedMs: 9_000, leftMs: null },
    },
  ],
  ['node2 does not report that it serves', {}],
  ['starts after db (WAITS_FOR_GROUP)', { ...FAILED, why: 'WAITS_FOR_GROUP: starts after db' }],
  [
    'the nodes are checking whether they can run it',
    { ...UNOWNED, why: 'NO_ELIGIBLE_NODE: x', candidates: candidates('PREFLIGHT_UNKNOWN') },
  ],
])('web is not served: %s', (cause, change) => {
  expect(lineOf(change)).toBe(`web is not served: ${cause}`);
});

it.each<[string, Change]>([
  ['from before the group last served', { ...FAILED, servedEpoch: 4 }],
  [
    'of a daemon that has restarted',
    { ...UNOWNED, failures: [{ node: 'node2', epoch: 6, code: 'OWNER_RESTARTED', detail: '' }] },
  ],
])('a failure %s is not blamed', (_what, change) => {
  expect(lineOf(change)).toBe('web is not served: the leader is choosing a node');
});

it('a program that says much is quoted only briefly', () => {
  const line = lineOf({ ...RESTS, failures: [exited('node1', 0, 'word '.repeat(150))] });
  expect(line).toMatch(/^web failed on node1: "[word ]{157}\.\.\."; another try follows$/);
});

it.each([
  ['SIGKILL', 'ready', 'SIGKILL after "ready"'],
  ['status 1', 'got SIGHUP, its last output: x', '"got SIGHUP, its last output: x"'],
])('a program that ends with %s after the words "%s"', (how, output, words) => {
  const detail = `the process ended with ${how}${lastOutputText(output, '/var/log/app.log')}`;
  const failures = [{ ...exited('node3', 0), detail }];
  expect(lineOf({ ...UNOWNED, failures })).toBe(
    `web failed on node3: ${words}; another try follows`,
  );
});

it.each<[boolean, Change]>([
  [true, RESTS],
  [true, { ...UNOWNED, why: 'NO_ELIGIBLE_NODE: x', candidates: candidates('LINK_DOWN') }],
  [false, { ...UNOWNED, why: 'NO_ELIGIBLE_NODE: x', candidates: candidates('PREFLIGHT_UNKNOWN') }],
  [false, { ...FAILED, why: 'GROUP_STANDBY: x' }],
])('the start is blocked: %s (%#)', (expected, change) => {
  expect(isBlocked({ ...QUORATE.groups[0], served: false, ...change } as GroupStatus)).toBe(
    expected,
  );
});
