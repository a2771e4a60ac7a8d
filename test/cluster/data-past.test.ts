/** No change of a group or of the cluster lets a service create its data a second time. */
import { describe, expect, it } from 'vitest';
import { decodeState, encodeState } from '../../src/cluster/codec.ts';
import type { Command } from '../../src/cluster/command.ts';
import { expectedData, servicesOf } from '../../src/cluster/data-past.ts';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import { COLLATION_LEVEL, levelNeeded } from '../../src/cluster/level.ts';
import { restoredState } from '../../src/cluster/restored.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { BASE_LEVEL } from '../../src/cluster/upgrade/levels.ts';
import { MANIFESTS } from '../../src/resources/manifests.ts';
import {
  applyAll,
  assign,
  definition,
  founded,
  group,
  member,
  mode,
  onN1,
  refusal,
  resource,
  stoppedN1,
} from './a-cluster.ts';

const by = 'op';
const record = { identity: 'first', version: '15', accounts: ['postgres=104:110'] };
const RECORDED = { kind: 'recorded', record };
const ANY = { kind: 'any' };
const ANY_OR_NONE = { kind: 'any-or-none' };

const raise: Command = { kind: 'set-level', level: BASE_LEVEL };
const begin = assign('web', 0, 'n1');
const serve: Command = { kind: 'serving', ...onN1, timings: [] };
const remove: Command = { kind: 'delete-group', group: 'web', by };
const commit = { kind: 'record-data', ...onN1, resource: 'db', record } as const;
const accept = {
  kind: 'accept-data',
  group: 'web',
  resource: null,
  mayBeEmpty: false,
  by,
} as const;

const database = (name: string) => resource(name, 'postgresql', ['data']);
const db = database('db');
const expected = (state: ClusterState, name = 'db') => expectedData(state, group(state), name);
const recover = (state: ClusterState) =>
  applyAll(state, { kind: 'recover', survivors: ['n1'], epochJump: 9, by });
const restore = (state: ClusterState) =>
  restoredState(state, { founder: member(1), epochJump: 9, by }).state;

function define(state: ClusterState, ...services: readonly ResourceDefinition[]): ClusterState {
  const web = definition('web');
  return applyAll(state, {
    kind: 'define-group',
    definition: { ...web, resources: [...web.resources, ...services] },
    expectedRevision: state.groups['web']?.revision ?? 0,
    whenDown: true,
    by,
  });
}

const fresh = define(applyAll(founded, raise), db);
const starting = applyAll(fresh, begin);
const running = applyAll(starting, commit, serve);
const stopped = applyAll(running, stoppedN1);

it('knows each type of service', () => {
  const resources = [...MANIFESTS.keys()].map((type) => resource(type, type));
  const services = resources.filter(({ type }) => MANIFESTS.get(type)?.service !== undefined);
  expect(servicesOf({ ...definition('web'), resources })).toEqual(services);
});

describe('the acceptance of a collation', () => {
  const ofN2 = { ...accept, collationOf: 'n2' };
  const newest = (state: ClusterState) =>
    applyAll(state, { kind: 'set-level', level: COLLATION_LEVEL });
  const accepted = { kind: 'recorded', record: { ...record, collationOf: 'n2' } };

  it('keeps the record and the stamp of a service that runs', () => {
    const stamp = { atMs: 5 };
    const stamping = {
      kind: 'stamp-data',
      group: 'web',
      expectedEpoch: onN1.expectedEpoch,
      resource: 'db',
      identity: 'first',
      stamp,
    } as const;
    expect(expected(applyAll(newest(running), stamping, ofN2))).toEqual({ ...accepted, stamp });
  });

  it('outlives the acceptance and the adoption of other data, and ends with a record without it', () => {
    const adopted = applyAll(newest(starting), ofN2, accept, commit);
    expect(expected(adopted)).toEqual(accepted);
    expect(expected(applyAll(adopted, commit))).toEqual(RECORDED);
  });

  it('needs a member, and a level at which all members know it', () => {
    expect(refusal(newest(running), { ...accept, collationOf: 'n9' })).toBe('UNKNOWN_NODE');
    const sorting = { libc: '2.36', icu: '', orders: {}, uses: [] };
    const commands = [ofN2, { ...commit, record: { ...record, sorting } }, accept];
    expect(commands.map(levelNeeded)).toEqual([COLLATION_LEVEL, COLLATION_LEVEL, BASE_LEVEL]);
  });
});

describe('a stamp', () => {
  const stampAt = (atMs: number, identity = 'first') => ({
    kind: 'stamp-data' as const,
    group: 'web',
    expectedEpoch: 1,
    resource: 'db',
    identity,
    stamp: { atMs },
  });
  const stamped = applyAll(running, stampAt(5));

  it('only grows, outlives a change of the record, and leaves the history alone', () => {
    const newer = { ...commit, record: { ...record, version: '16' } };
    expect(stamped.history).toEqual(running.history);
    expect(expected(applyAll(stamped, stampAt(4), newer))).toMatchObject({ stamp: { atMs: 5 } });
    expect(expected(applyAll(stamped, stampAt(6)))).toMatchObject({ stamp: { atMs: 6 } });
  });

  it('counts for no other data, and does not undo an acceptance by coming late', () => {
    expect(expected(applyAll(running, stampAt(5, 'second')))).toEqual(RECORDED);
    expect(expected(applyAll(stamped, stoppedN1, accept, stampAt(6)))).toEqual(ANY);
  });

  it('loses its seal with the next record, and no line is written for that', () => {
    const sealed = applyAll(running, { ...stampAt(5), stamp: { atMs: 5, seal: [1] } });
    const { history } = sealed;
    expect(expected(applyAll(sealed, commit))).toEqual({ ...RECORDED, stamp: { atMs: 5 } });
    expect(applyAll(sealed, commit).history).toEqual(history);
  });

  it('of an earlier owner is refused', () => {
    expect(refusal(applyAll(stamped, assign('web', 1, 'n2')), stampAt(6))).toBe('STALE_EPOCH');
  });
});

describe('a record', () => {
  it('ends the right to create data, which an interrupted first start does not', () => {
    expect(expected(applyAll(starting, assign('web', 1, 'n2')))).toEqual(ANY_OR_NONE);
    expect(expected(applyAll(starting, commit))).toEqual(RECORDED);
  });

  it('gets one line in the history, however often it is sent', () => {
    const { history } = applyAll(running, commit);
    expect(history.filter(({ event }) => event === 'data-recorded')).toMatchObject([
      { node: 'n1', detail: 'db, version 15' },
    ]);
  });

  it.each([
    ['STALE_EPOCH', { expectedEpoch: 0 }],
    ['NOT_OWNER', { node: 'n2' }],
    ['UNKNOWN_RESOURCE', { resource: 'app' }],
    ['SERVICE_DATA_DIFFERENT', { record: { ...record, identity: 'second' } }],
  ])('is refused with %s', (code, change) => {
    expect(refusal(running, { ...commit, ...change })).toBe(code);
  });

  it('may change everything but its identity', () => {
    const newer = { ...record, version: '16' };
    expect(expected(applyAll(running, { ...commit, record: newer }))).toMatchObject({
      record: newer,
    });
  });

  it.each<[string, () => ClusterState]>([
    ['another directory', () => define(stopped, { ...db, parameters: { directory: '/other' } })],
    ['the removal of the resource', () => define(define(stopped), db)],
    ['another type under its name', () => define(define(stopped, resource('db', 'redis')), db)],
    ['the deletion of the group', () => define(applyAll(stopped, remove), db)],
    ['a recovery', () => recover(running)],
    ['a restore', () => restore(running)],
  ])('outlives %s', (_, change) => {
    expect(expected(change())).toEqual(RECORDED);
  });

  it('outlives a snapshot', () => {
    expect(decodeState(encodeState(running))).toEqual({ ok: true, value: running });
  });

  it('follows a resource through many names, in one entry', () => {
    let state = stopped;
    for (let at = 1; at <= 20; at += 1) state = define(define(state), database(`db${at}`));
    expect(group(state).serviceData).toMatchObject([{ resource: 'db20', expected: RECORDED }]);
  });

  it('does not bind a second service, or one of another type', () => {
    expect(expected(define(stopped, database('new'), db), 'new')).toEqual(ANY_OR_NONE);
    expect(expected(define(stopped, resource('db', 'redis')))).toEqual(ANY_OR_NONE);
  });
});

describe('a service without a record creates nothing', () => {
  it('if it may be a renamed one', () => {
    const state = define(stopped, database('a'), database('b'));
    expect([expected(state, 'a'), expected(state, 'b')]).toEqual([ANY, ANY]);
  });

  it('if only the name of its deleted group is left', () => {
    expect(expected(define({ ...applyAll(stopped, remove), restorable: [] }, db))).toEqual(ANY);
  });

  it.each([recover, restore])('if lost members may have started it: %o', (lose) => {
    expect(expected(lose(fresh))).toEqual(ANY);
    const pending = define(running, db, database('new'));
    expect(group(lose(pending)).serviceData).toContainEqual({
      resource: 'new',
      type: 'postgresql',
      expected: ANY,
    });
  });
});

describe('an operator who accepts data', () => {
  it('allows empty data only on request, and only once', () => {
    expect(expected(applyAll(stopped, accept))).toEqual(ANY);
    const allowed = applyAll(stopped, { ...accept, mayBeEmpty: true });
    expect(expected(allowed)).toEqual(ANY_OR_NONE);
    expect(
      expected(applyAll(allowed, assign('web', 1, 'n1'), { ...commit, expectedEpoch: 2 })),
    ).toEqual(RECORDED);
  });

  it('must name one of several services, and the others keep their records', () => {
    const two = define(stopped, db, database('new'));
    expect(refusal(two, accept)).toBe('UNKNOWN_RESOURCE');
    const state = applyAll(two, { ...accept, resource: 'new' });
    expect([expected(state), expected(state, 'new')]).toEqual([RECORDED, ANY]);
  });

  it('is refused while the service runs, unless it is in maintenance', () => {
    expect(refusal(running, accept)).toBe('SERVICE_RUNNING');
    for (const subject of [
      { kind: 'group', group: 'web' },
      { kind: 'resource', group: 'web', resource: 'db' },
    ] as const) {
      expect(expected(applyAll(running, mode(subject, 'maintenance'), accept))).toEqual(ANY);
    }
  });
});

describe('a log that begins at the first level', () => {
  const defined = define(founded, db);
  const first = applyAll(defined, begin);
  const served = applyAll(first, serve, stoppedN1);

  it.each([
    ['never started', defined, ANY_OR_NONE],
    ['in its first start', first, ANY_OR_NONE],
    ['serving', applyAll(first, serve), ANY],
    ['started before, without a report', applyAll(first, assign('web', 1, 'n2')), ANY],
    ['deleted and defined again', define(applyAll(served, remove), db), ANY],
    ['restored', restore(served), ANY],
  ])('judges a group that is %s alike before and after the upgrade', (_, state, wanted) => {
    expect([expected(state), expected(applyAll(state, raise))]).toEqual([wanted, wanted]);
    expect(JSON.stringify(state)).not.toContain('serviceData');
  });

  it('gets no new command or field', () => {
    for (const command of [commit, accept])
      expect(refusal(first, command)).toBe('FEATURE_LEVEL_LOW');
    expect(JSON.stringify(applyAll(served, remove))).not.toContain('serviceData');
  });

  it('remembers what was removed or deleted before the upgrade', () => {
    expect(expected(define(applyAll(define(served), raise), db))).toEqual(ANY);
    expect(expected(define(applyAll(served, remove, raise), db))).toEqual(ANY);
  });

  it('creates nothing after a first start during which the level rose', () => {
    expect(expected(applyAll(first, raise, serve))).toEqual(ANY);
  });
});
