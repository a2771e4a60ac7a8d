/** One ownership between run, lease and guardian: what the guardian is told, and when. */
import { expect, it } from 'vitest';
import { firstState } from '../../../src/cluster/state.ts';
import type { Effect } from '../../../src/node/effects.ts';
import { OwnedGroup, type OwnedGroupEvent } from '../../../src/node/owner/owned-group.ts';
import { founded } from '../../cluster/a-cluster.ts';
import { groupNamed } from '../a-group.ts';
import { aNode, ofKind, TIMES } from '../a-node.ts';

const OWN = { group: 'g', epoch: 5 };
const END = { ok: true, code: null, detail: '', startedMs: 0, endedMs: 0, spawnedMs: null };
const GRANTED = {
  kind: 'lease-answer',
  ...OWN,
  answer: { kind: 'granted', terms: TIMES, requestId: 1 },
  waitMs: null,
} as const;
const ARMED = { kind: 'armed', ...OWN, requestId: 1 } as const;
const SOFT_MS = 100 + TIMES.leaseMs - TIMES.teardownMs;

/** Begins at 100 ms. */
function anOwner() {
  const node = aNode({ config: { node: 'n1' }, replica: { state: founded }, groups: {} });
  const owned = new OwnedGroup(node, { ...firstState(groupNamed('g', [])), epoch: 5 }, 0);
  const actions = ofKind([], 'act');
  const step = (event: OwnedGroupEvent, now: number): readonly Effect[] => {
    const effects = owned.step(event, now);
    actions.push(...ofKind(effects, 'act'));
    return effects;
  };
  /** Lets every action succeed, also those that follow. */
  const finish = (now: number): readonly Effect[] => {
    const action = actions.shift();
    if (action === undefined) return [];
    const done = { ...OWN, resource: action.definition.name, verb: action.verb, end: END };
    return [...step({ kind: 'action-done', ...done }, now), ...finish(now)];
  };
  return { owned, step, finish, first: step({ kind: 'begin' }, 100) };
}

it('the guardian is told what to undo before anything is done', () => {
  const order = anOwner().first.filter(({ kind }) => ['guard', 'arm', 'act'].includes(kind));
  expect(order.slice(0, 3)).toMatchObject([
    { kind: 'guard' },
    { kind: 'arm', epoch: 5, serveUntilMs: 100 },
    { kind: 'act' },
  ]);
});

it('a grant counts when the guardian has acknowledged it, and not before', () => {
  const { owned, step, finish } = anOwner();
  finish(100);
  expect(step(GRANTED, 110)).toMatchObject([{ kind: 'arm', requestId: 1, serveUntilMs: SOFT_MS }]);
  expect(owned.lease.remainingMs(110)).toBe(null);
  step(ARMED, 110);
  expect(owned.lease.remainingMs(110)).toBe(SOFT_MS - 110);
  finish(110);
  expect(owned.run.phase).toBe('serving');
});

it('the guardian may wait for the hard expiry once everything visible is silent', () => {
  const { owned, step, finish } = anOwner();
  step(GRANTED, 110);
  step(ARMED, 110);
  finish(110);
  expect(ofKind(step({ kind: 'deadline' }, SOFT_MS), 'arm')).toEqual([]);
  expect(owned.run.suspended).toBe(true);
  expect(ofKind(finish(SOFT_MS), 'arm')).toMatchObject([
    { serveUntilMs: SOFT_MS, downByMs: SOFT_MS + 2 * TIMES.teardownMs + 2_000 },
  ]);
});

it('a run that is down disarms its guardian and asks for nothing more', () => {
  const { owned, step, finish } = anOwner();
  step({ kind: 'superseded' }, 110);
  expect(finish(110)).toContainEqual({ kind: 'disarm', ...OWN });
  expect(owned.run.phase).toBe('down');
  expect(step({ kind: 'heartbeat-due' }, 10_000)).toEqual([]);
  expect(owned.nextDeadlineMs).toBe(Infinity);
});

it.each(['prepare', 'start'])(
  'the guardian hears what a %s made before the next action',
  (wanted) => {
    const { step, first } = anOwner();
    const { definition, verb } =
      ofKind(first, 'act').find((one) => one.verb === wanted) ?? expect.fail();
    const done = {
      kind: 'action-done',
      ...OWN,
      resource: definition.name,
      verb,
      end: END,
    } as const;
    expect(step(done, 101)[0]).toEqual({ kind: 'update-teardown', ...OWN });
  },
);

it('a grant that the guardian got before the grace thaws nothing, and the next one does', () => {
  const { step, finish } = anOwner();
  step(GRANTED, 110);
  step(ARMED, 110);
  finish(110);
  const grantFor = (effects: readonly Effect[]) => {
    const { requestId } = ofKind(effects, 'ask-lease')[0] ?? expect.fail('it asks for no lease');
    step({ ...GRANTED, answer: { ...GRANTED.answer, requestId } }, SOFT_MS);
    return { ...ARMED, requestId };
  };
  const overtaken = grantFor(step({ kind: 'deadline' }, SOFT_MS));
  const frozen = finish(SOFT_MS);
  expect(ofKind(frozen, 'arm')).toMatchObject([{ requestId: null }]);
  expect(ofKind(step(overtaken, SOFT_MS), 'act')).toEqual([]);
  const thawed = ofKind(step(grantFor(frozen), SOFT_MS), 'act');
  expect(new Set(thawed.map(({ verb }) => verb))).toEqual(new Set(['resume']));
});

it('an extension that gets no grants keeps renewing the packet filter, with unchanged deadlines', () => {
  const { owned, step, finish } = anOwner();
  const downByMs = 60_000;
  owned.lease.step({ kind: 'extend', downByMs }, 100);
  step(GRANTED, 110);
  step(ARMED, 110);
  finish(110);
  const arms = (now: number) => ofKind(step({ kind: 'deadline' }, now), 'arm');
  expect(arms(1_000)).toEqual([]);
  const held = { serveUntilMs: downByMs - TIMES.teardownMs, downByMs, requestId: null };
  expect(arms(2_000)).toMatchObject([held]);
  expect(arms(3_000)).toMatchObject([held]);
  expect(arms(held.serveUntilMs)).toEqual([]);
});
