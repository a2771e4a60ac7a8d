/** When a command that waits succeeds, fails or goes on waiting. */
import { expect, it } from 'vitest';
import type { GroupStatus } from '../../../src/operator/api/operator.ts';
import { awaitResult } from '../../../src/operator/results/await-result.ts';
import {
  allSettles,
  type Goal,
  groupMoves,
  groupRestarts,
  groupStarts,
  groupStops,
  groupsFollowFile,
  groupsVanish,
  nodeEmpties,
  unlessRefused,
} from '../../../src/operator/results/goals.ts';
import { SURVEY_AGAIN_MS } from '../../../src/resources/prerequisites/prerequisites.ts';
import { aContext } from '../../cli/a-context.ts';
import { QUORATE } from '../server/fake-daemon.ts';

type Change = Partial<GroupStatus>;
const SERVED = ['ledger is served on node2'];
const failures = [{ epoch: 6, node: 'node3', code: 'USER_UNKNOWN', detail: 'no user pg' }];
const down = (why: string): Change => ({ phase: 'unowned', owner: null, served: false, why });
const refused = (...codes: readonly string[]): Change => ({
  ...down('NO_ELIGIBLE_NODE: x'),
  candidates: codes.map((code, at) => ({ node: `node${at + 1}`, code, why: code })),
});
const starting: Change = { phase: 'taking-over', served: false, why: 'it recovers' };

/** The group differs from a served one until `untilMs`. */
function wait(change: Change, untilMs = Infinity, goal: Goal = allSettles()) {
  const { context, progress } = aContext((_name, nowMs) => ({
    ...QUORATE,
    groups: QUORATE.groups.map((group) => (nowMs < untilMs ? { ...group, ...change } : group)),
  }));
  return { result: awaitResult(context, { wait: true, timeout: 60_000 }, goal), progress };
}

it('a slow start is awaited, and each step is printed once', async () => {
  const { result, progress } = wait(starting, 50_000);
  expect([await result, progress]).toEqual([SERVED, ['ledger: it recovers']]);
});

it('the check of a new definition, and the proof of the storage, are told as what they are', async () => {
  const goal = groupsFollowFile(['ledger']);
  const edit = { failure: null };
  const trial = wait({ edit }, 1_000, goal);
  const resources = [{ resource: 'lun0', type: 'disk', state: 'starting', code: null }];
  const proof = wait({ edit, resources }, 1_000, goal);
  await Promise.all([trial.result, proof.result]);
  expect([trial.progress, proof.progress]).toEqual([
    ['ledger: node2 checks that the new definition works'],
    ['ledger: checking lun0'],
  ]);
});

it.each([
  [
    { resource: 'web', code: 'APPLICATION_EXITED', detail: 'oops' },
    true,
    /web.*oops.*rolled back.*is served/s,
  ],
  [null, true, /lost its owner.*repeat the command/],
  [
    { resource: 'mail', code: 'OCF_FAILED', detail: '' },
    false,
    /keeps the new definition.*retries mail/,
  ],
])(
  'an edit that has failed for %j fails only its own command',
  async (failure, isRolledBack, says) => {
    const change = { failedEdit: { revision: 2, failure, isRolledBack } };
    const own = wait(change, Infinity, groupsFollowFile(['ledger'], ['ledger']));
    await expect(own.result).rejects.toMatchObject({
      context: { detail: expect.stringMatching(says) },
    });
    expect(await wait(change, Infinity, groupsFollowFile(['ledger'])).result).toEqual(SERVED);
  },
);

it.each([
  ['PREFLIGHT_UNKNOWN', 'ledger: waiting for the nodes to check that they can run it'],
  ['LINK_DOWN', 'ledger cannot start: LINK_DOWN on node1'],
])('the progress while the only node has %s', async (code, expected) => {
  const candidates = [{ node: 'node1', code, why: 'no' }];
  const { result, progress } = wait({ ...down('NO_ELIGIBLE_NODE: node1: no'), candidates }, 500);
  expect([await result, progress]).toEqual([SERVED, [expected]]);
});

it('a restart is not complete while the old epoch still serves', async () => {
  const { result, progress } = wait({ epoch: 1 }, 1_000, groupRestarts('ledger', 1));
  expect([await result, progress]).toEqual([SERVED, ['ledger has not stopped yet']]);
});

it.each<[string, Change, Goal]>([
  ['stopped ledger', { mode: 'standby' }, groupStarts('ledger')],
  ['started ledger again', {}, groupStops('ledger')],
  ['deleted ledger', { group: 'other' }, groupRestarts('ledger', 1)],
])('a wait ends with an error if another command has %s', async (what, change, goal) => {
  await expect(wait(change, Infinity, goal).result).rejects.toMatchObject({
    code: 'COMMAND_OVERTAKEN',
    context: { detail: `another command has ${what}` },
  });
});

it.each<[string, Change, number]>([
  ['a rest that another try ends', down('GROUP_RESTS: x'), 1_000],
  ['nodes that have not reported yet', down('NO_ELIGIBLE_NODE: x'), 10_000],
  [
    'the pull of an image',
    { ...down(''), preflight: [{ node: 'node2', eligible: false, code: 'IMAGE_MISSING' }] },
    50_000,
  ],
])('no failure: %s', async (_what, change, untilMs) => {
  expect(await wait(change, untilMs).result).toEqual(SERVED);
});

it.each<[string, Change, Goal]>([
  ['no user pg', { ...down('GIVEN_UP: x'), failures }, allSettles()],
  ['DISK_NOT_FOUND', refused('DISK_NOT_FOUND'), allSettles()],
  ['about to stop', { pending: true }, allSettles()],
  ['is stopping on node2', { mode: 'standby' }, allSettles()],
  ['and not on node3', { failures }, groupMoves('ledger', 'node1', 'node3')],
  ['and not on another node', {}, groupMoves('ledger', 'node2', null)],
  ['still on node2', {}, nodeEmpties('node2', [])],
  ['GROUP_RESTS', down('GROUP_RESTS: x'), nodeEmpties('node1', ['ledger'])],
])('a failure names its cause: %s', async (cause, change, goal) => {
  await expect(wait(change, Infinity, goal).result).rejects.toMatchObject({
    code: 'RESULT_NOT_REACHED',
    context: { detail: expect.stringContaining(cause) },
  });
});

it('an application that exits right after its start has not come up', async () => {
  const { context } = aContext((_name, nowMs) => {
    const change = [starting, {}][Math.floor(nowMs / 1_000)] ?? down('GROUP_RESTS: it exited');
    return { ...QUORATE, groups: QUORATE.groups.map((group) => ({ ...group, ...change })) };
  });
  const result = awaitResult(context, { wait: true, timeout: 60_000 }, allSettles());
  await expect(result).rejects.toMatchObject({ code: 'RESULT_NOT_REACHED' });
});

/** When the wait for `goal` fails, beside a group `other` that starts again and again. */
async function failureBesideAnother(
  change: Change,
  goal = unlessRefused(['ledger'], groupsFollowFile(['ledger'])),
) {
  const { context } = aContext((_name, nowMs) => ({
    ...QUORATE,
    groups: QUORATE.groups.flatMap((group) => [
      { ...group, ...change },
      { ...group, ...starting, group: 'other', epoch: 7 + Math.floor(nowMs / 1_000) },
    ]),
  }));
  const error = await awaitResult(context, { wait: true, timeout: 60_000 }, goal).catch((e) => e);
  return [error.code, context.clock.now()];
}

it.each<[string[], string, number]>([
  [['COMMAND_NOT_FOUND', 'COMMAND_NOT_FOUND'], 'RESULT_NOT_REACHED', 3_000],
  [['DISK_NOT_FOUND', 'NODE_STANDBY'], 'RESULT_NOT_REACHED', 3_000],
  [['DISK_NOT_FOUND', 'PREFLIGHT_UNKNOWN'], 'RESULT_NOT_REACHED', 15_000],
  [['DISK_NOT_FOUND', 'NODE_DEAD'], 'RESULT_NOT_REACHED', 15_000],
  [['LINK_DOWN', 'LINK_DOWN'], 'RESULT_NOT_REACHED', 15_000],
  [['DISK_NOT_FOUND', 'NOT_WITH_GROUP'], 'WAIT_TIMED_OUT', 60_000],
])('the refusals %j end a wait with %s after %d ms', async (codes, ...expected) => {
  expect(await failureBesideAnother(refused(...codes))).toEqual(expected);
});

it('one group that has failed ends the wait for several', async () => {
  const goal = groupsFollowFile(['ledger', 'other']);
  expect(await failureBesideAnother(down('GIVEN_UP: x'), goal)).toEqual([
    'RESULT_NOT_REACHED',
    3_000,
  ]);
});

it('a refusal that the next check of the nodes takes back is no failure', async () => {
  const goal = unlessRefused(['ledger'], allSettles());
  expect(await wait(refused('DISK_NOT_FOUND'), 2_500, goal).result).toEqual(SERVED);
});

it('a command right after a repair waits until the nodes have checked again', async () => {
  const goal = unlessRefused([], allSettles());
  const stale = wait(refused('COMMAND_NOT_FOUND'), SURVEY_AGAIN_MS + 3_000, goal);
  expect(await stale.result).toEqual(SERVED);
});

it.each<[string, Change, boolean]>([
  ['whose owner is dead', { ...starting, owner: 'node1' }, true],
  ['without a majority', starting, false],
])('the wait for a start %s fails before its timeout', async (_what, change, quorate) => {
  const groups = QUORATE.groups.map((group) => ({ ...group, ...change }));
  const { context } = aContext(() => ({ ...QUORATE, quorate, groups }));
  const result = awaitResult(context, { wait: true, timeout: 60_000 }, allSettles());
  await expect(result).rejects.toMatchObject({ code: 'RESULT_NOT_REACHED' });
});

it('a timeout says what is missing', async () => {
  await expect(wait(starting).result).rejects.toMatchObject({
    code: 'WAIT_TIMED_OUT',
    context: { detail: 'ledger: it recovers' },
  });
});

it.each([
  ['standby', 'ledger is stopped'],
  ['maintenance', 'ledger stays as it is until the maintenance ends'],
] as const)('a group in %s need not come up', async (mode, line) => {
  expect(await wait({ ...down(''), mode }).result).toEqual([line]);
});

it('a deleted group is awaited until it has stopped', async () => {
  const blocked = wait({ why: 'STOP_BLOCKED: x' }, Infinity, groupsVanish(['ledger']));
  await expect(blocked.result).rejects.toThrow('ledger is stopping');
  expect(await wait({}, 0, groupsVanish(['web'])).result).toEqual(['web is deleted']);
});
