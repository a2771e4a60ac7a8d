/** A run that inherits its resources from an earlier daemon. */
import { describe, expect, test } from 'vitest';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import type { GroupResources } from '../../src/owner/group-resources.ts';
import type { Inheritance } from '../../src/owner/run-types.ts';
import {
  acts,
  begin,
  changed,
  crash,
  done,
  EXPORTER,
  edit,
  play,
  playUntil,
  proposed,
  RESOURCES,
  SIDECAR,
  states,
  wait,
} from './a-run.ts';

const WITH_EXPORTER = [...RESOURCES, EXPORTER];

/** `open` is the action that stays under way. */
function adopting(resources: readonly ResourceDefinition[], open = '', left: Inheritance = {}) {
  const { run, effects } = begin(0, resources, 1, { adopts: { canFreeze: true }, ...left });
  const all = playUntil(run, [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)], open);
  return { run, all, kinds: all.map(({ kind }) => kind) };
}

function adopted(
  resources: readonly ResourceDefinition[] = WITH_EXPORTER,
  left: Inheritance = {},
): GroupResources {
  const { run, kinds } = adopting(resources, '', left);
  expect([run.phase, kinds.includes('adopted')]).toEqual(['serving', true]);
  return run;
}

function fail(run: GroupResources, name: string, code: string) {
  const end = { ok: false, code, detail: '', startedMs: 0, endedMs: 0, spawnedMs: null };
  return run.step({ kind: 'action-done', resource: name, verb: 'start', end }, 0);
}

describe('an adoption', () => {
  test('starts nothing, and does not wait for an optional resource', () => {
    const { run, all, kinds } = adopting(WITH_EXPORTER, 'adopt exporter');
    expect(acts(all)).toEqual(
      ['lun', 'mac', 'data', 'ip', 'ledger', 'exporter'].map((name) => `adopt ${name}`),
    );
    expect([run.phase, kinds.lastIndexOf('adopt') < kinds.indexOf('adopted')]).toEqual([
      'serving',
      true,
    ]);
    expect(acts(fail(run, 'exporter', 'NOT_RUNNING'))).toEqual(['stop exporter']);
  });

  test('that misses a critical resource leaves the proof of the stop to the guardian', () => {
    const { run } = adopting(RESOURCES, 'adopt ip');
    const effects = play(run, fail(run, 'ip', 'NOT_RUNNING'));
    expect(effects[0]).toMatchObject({ kind: 'adoption-failed' });
    expect([run.phase, proposed(effects)]).toEqual(['down', ['takeover-failed']]);
  });

  test('delays a stop until its end', () => {
    const { run } = adopting(RESOURCES, 'adopt ledger');
    expect(run.step({ kind: 'stop' }, 0)).toEqual([]);
    expect(acts(done(run, 'start', 'ledger'))).toEqual(['stop ledger']);
  });

  test('ends without a resource of a failed edit that is down, and tries that again', () => {
    const { run, all } = adopting([...RESOURCES, SIDECAR], 'start sidecar', {
      dispensable: ['sidecar'],
      idle: ['sidecar'],
    });
    expect([run.phase, acts(all).slice(-2)]).toEqual([
      'serving',
      ['prepare sidecar', 'start sidecar'],
    ]);
  });
});

describe('after an adoption', () => {
  test('a healthy resource restarts in place', () => {
    const run = adopted();
    playUntil(run, run.step({ kind: 'restart-resource', resource: 'ledger' }, 0), 'start data');
    expect(acts(play(run, fail(run, 'data', 'MOUNT_ADOPTED')))).toContain('start ledger');
    expect(run.phase).toBe('serving');
  });

  test('a crashed critical resource needs a new mount', () => {
    const run = adopted();
    playUntil(run, crash(run, 'ledger'), 'start data');
    const effects = play(run, fail(run, 'data', 'MOUNT_ADOPTED'));
    expect(acts(effects).filter((act) => /data|start ledger/.test(act))).toEqual([
      'stop data',
      'start data',
      'start ledger',
    ]);
  });

  test('so does the resource that an edit puts in its place', () => {
    const run = adopted(RESOURCES);
    const effects = [
      ...crash(run, 'ledger'),
      ...edit(run, changed(RESOURCES, 'ledger', { name: 'books' })),
    ];
    playUntil(run, effects, 'start data');
    expect(acts(fail(run, 'data', 'MOUNT_ADOPTED'))).toContain('stop books');
  });

  test('the failure of a changed resource still spares the group', () => {
    const run = adopted([...RESOURCES, SIDECAR], { changed: ['sidecar'] });
    expect(run.inheritance).toEqual({ changed: ['sidecar'] });
    play(run, crash(run, 'sidecar'));
    expect([run.phase, states(run)['ledger']]).toEqual(['starting', 'started']);
  });

  test('an added resource that fails does not cost the application its mount', () => {
    const run = adopted([...RESOURCES, SIDECAR], { dispensable: ['sidecar'] });
    playUntil(run, crash(run, 'sidecar'), 'start data');
    expect(acts(play(run, fail(run, 'data', 'MOUNT_ADOPTED')))).toEqual([]);
  });

  test('a crashed optional application is retried', () => {
    const run = adopted();
    play(run, crash(run, 'exporter'));
    expect(acts(play(run, wait(run), 1_000))).toContain('start exporter');
  });

  test('a crashed optional service spares the group, and waits for the operator', () => {
    const run = adopted(changed(WITH_EXPORTER, 'exporter', { type: 'redis' }));
    play(run, crash(run, 'exporter'));
    play(run, wait(run), 1_000);
    expect([run.phase, run.nextDeadlineMs]).toEqual(['serving', Infinity]);
    expect(run.states().at(-1)?.failure?.code).toBe('MOUNT_ADOPTED');
    play(run, run.step({ kind: 'restart-resource', resource: 'exporter' }, 0));
    // This process has only written under the new daemon.
    play(run, crash(run, 'exporter'));
    expect(acts(play(run, wait(run), 1_000))).toContain('start exporter');
  });
});
