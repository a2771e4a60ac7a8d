/** Edits in place, and the restart of one resource. */
import { describe, expect, test } from 'vitest';
import { SETTLE_MS } from '../../src/owner/change.ts';
import type { GroupResources } from '../../src/owner/group-resources.ts';
import { restsAfterFailure } from '../../src/owner/run-view.ts';
import {
  acts,
  begin,
  changed,
  crash,
  done,
  EXPORTER,
  edit,
  isSilent,
  outlive,
  PROOF,
  play,
  playUntil,
  proposed,
  RESOURCES,
  resource,
  SIDECAR,
  serving,
  states,
  wait,
  watching,
  writesChecked,
} from './a-run.ts';

const WITH_EXPORTER = [...RESOURCES, EXPORTER];
const WITH_SIDECAR = [...RESOURCES, SIDECAR];
const NEW_COMMAND = { parameters: { command: ['new'] } };
const BACK = { isProven: true };

const definitionOf = (run: GroupResources, name: string) =>
  run.definitions.find((known) => known.name === name);

describe('an edit', () => {
  test.each([
    ['stopping', { kind: 'stop' }],
    ['killing', { kind: 'lease', state: 'lost' }],
  ] as const)('does not revive a run that is %s', (phase, event) => {
    const run = serving();
    const ending = [...crash(run, 'ledger'), ...run.step(event, 0)];
    const edited = edit(run, changed(RESOURCES, 'ledger', { stopTimeoutMs: 9_000 }));
    expect(run.phase).toBe(phase);
    expect(acts(play(run, [...ending, ...edited])).join()).not.toContain('start');
    expect(run.phase).toBe('down');
  });

  test('of a timeout or a probe only renews the monitor', () => {
    const run = serving();
    const change = { stopTimeoutMs: 9_000, parameters: { readiness: ['tcp', 'h:1'] } };
    const effects = edit(run, changed(RESOURCES, 'ledger', change));
    expect([acts(effects), watching(effects)]).toEqual([[], ['watch ledger']]);
    expect(run.editOutcome).toEqual({ kind: 'done' });
    const stop = run.step({ kind: 'stop' }, 0).find(({ kind }) => kind === 'act');
    expect(stop).toMatchObject({ resource: 'ledger', timeoutMs: 9_000 });
  });

  test('tells the guardian of an added resource first, and starts it while the group serves', () => {
    const run = serving();
    const effects = play(run, edit(run, WITH_SIDECAR));
    expect(effects[0]).toMatchObject({ kind: 'redefined' });
    expect(acts(effects)).toEqual(['prepare sidecar', 'start sidecar']);
    expect(effects.filter(({ kind }) => kind === 'state')).toEqual([]);
    expect([run.editOutcome.kind, run.nextDeadlineMs]).toEqual(['pending', SETTLE_MS]);
    wait(run);
    expect(run.editOutcome.kind).toBe('done');
  });

  test('whose added resource cannot start takes nothing down, even if a running one needs it', () => {
    const run = serving();
    const helper = resource('helper', 'application', ['data']);
    const wanted = changed([...RESOURCES, helper], 'ledger', { needs: ['helper', 'ip'] });
    playUntil(run, edit(run, wanted), 'start helper');
    const effects = play(run, done(run, 'start', 'helper', 0, false));
    expect(acts(effects)).toEqual(['stop helper', ...PROOF]);
    expect([run.phase, states(run)['ledger']]).toEqual(['serving', 'started']);
    expect(run.editOutcome).toMatchObject({ kind: 'failed', failure: { resource: 'helper' } });
    expect(acts(play(run, edit(run, RESOURCES, BACK)))).toEqual([]);
    expect([run.editOutcome.kind, run.definitions]).toEqual(['done', RESOURCES]);
  });

  test('keeps a removed resource known until it has stopped', () => {
    const run = serving(WITH_SIDECAR);
    expect(acts(edit(run, RESOURCES))).toEqual(['stop sidecar']);
    expect([run.phase, run.hasLeftovers]).toEqual(['serving', true]);
    expect(definitionOf(run, 'sidecar')).toBeDefined();
    expect(done(run, 'stop', 'sidecar')).toEqual([{ kind: 'redefined', resources: RESOURCES }]);
    expect(run.editOutcome.kind).toBe('done');
  });

  test('stops a changed resource by its old definition, and starts it after the proof of the storage', () => {
    const run = serving(WITH_EXPORTER);
    const wanted = changed(WITH_EXPORTER, 'ledger', NEW_COMMAND);
    expect(acts(playUntil(run, edit(run, wanted), 'stop ledger'))).toEqual([
      'stop exporter',
      'stop ledger',
    ]);
    expect([run.phase, definitionOf(run, 'ledger')?.parameters]).toEqual(['starting', {}]);
    const starts = acts(play(run, done(run, 'stop', 'ledger'))).filter((act) => /^start/.test(act));
    expect(starts).toEqual([...PROOF, 'start ledger', 'start exporter']);
    expect([run.phase, run.definitions]).toEqual(['serving', wanted]);
  });

  test('starts a renamed optional resource only when the old one is down', () => {
    const run = serving(WITH_EXPORTER);
    expect(acts(edit(run, [...RESOURCES, { ...EXPORTER, name: 'metrics' }]))).toEqual([
      'stop exporter',
    ]);
    expect(done(run, 'stop', 'exporter')).toContainEqual({
      kind: 'check-writes',
      resource: 'metrics',
    });
    expect(acts(writesChecked(run, 'metrics', null))).toEqual(['prepare metrics']);
    expect(run.phase).toBe('serving');
  });

  test('that renames a critical resource serves again only when the new one is up, or the old one is back', () => {
    const run = serving();
    const effects = edit(run, changed(RESOURCES, 'ledger', { name: 'books' }));
    expect(run.phase).toBe('starting');
    expect(acts(playUntil(run, effects, 'start books'))).toEqual(expect.arrayContaining(PROOF));
    play(run, done(run, 'start', 'books', 0, false));
    expect([run.phase, run.editOutcome.kind]).toEqual(['starting', 'failed']);
    play(run, edit(run, RESOURCES, BACK));
    expect([run.phase, states(run)['ledger'], run.editOutcome.kind]).toEqual([
      'serving',
      'started',
      'done',
    ]);
  });

  test('fails if its resource ends within seconds, and no longer after them', () => {
    const outcomes = [SETTLE_MS - 1, SETTLE_MS].map((atMs) => {
      const run = serving();
      play(run, edit(run, changed(RESOURCES, 'ledger', NEW_COMMAND)));
      run.step({ kind: 'deadline' }, atMs);
      play(run, crash(run, 'ledger', atMs), atMs);
      return run.editOutcome.kind;
    });
    expect(outcomes).toEqual(['failed', 'done']);
  });

  test('back to the proven definition gives the group up if that fails too', () => {
    const run = serving();
    playUntil(run, edit(run, changed(RESOURCES, 'ledger', NEW_COMMAND)), 'start ledger');
    const failed = done(run, 'start', 'ledger', 0, false);
    playUntil(run, [...failed, ...edit(run, RESOURCES, BACK)], 'start ledger');
    expect(proposed(play(run, done(run, 'start', 'ledger', 0, false)))).toContain(
      'takeover-failed',
    );
  });

  test('of feature level 2 does not keep a new owner down with a resource that has never worked', () => {
    const { run, effects } = begin(0, WITH_SIDECAR, 1, { dispensable: ['sidecar'] });
    playUntil(
      run,
      [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)],
      'start sidecar',
    );
    play(run, done(run, 'start', 'sidecar', 0, false));
    expect([run.phase, run.editOutcome.kind]).toEqual(['serving', 'failed']);
  });

  test('of the order alone stops nothing, also later', () => {
    const run = serving(WITH_SIDECAR);
    const first = { ...SIDECAR, needs: ['data', 'ip'] };
    const wanted = changed([...RESOURCES, first], 'ledger', { needs: ['sidecar'] });
    expect(acts([...edit(run, wanted), ...edit(run, wanted)])).toEqual([]);
    expect(run.nextDeadlineMs).toBe(Infinity);
  });

  test('of `critical` alone stops nothing, and hands the resource over', () => {
    const run = serving(WITH_SIDECAR);
    expect(acts(edit(run, changed(WITH_SIDECAR, 'sidecar', { critical: false })))).toEqual([]);
    expect(run.states().at(-1)).toMatchObject({ state: 'started', isOptional: true });
    expect(acts(edit(run, WITH_SIDECAR))).toEqual([]);
    wait(run);
    crash(run, 'sidecar', SETTLE_MS);
    expect(run.phase).toBe('starting');
  });

  test('waits for the end of a maintenance', () => {
    const run = serving(WITH_EXPORTER);
    run.step({ kind: 'unmanaged', resources: ['exporter'] }, 0);
    expect(acts(edit(run, RESOURCES))).toEqual([]);
    expect(acts(run.step({ kind: 'unmanaged', resources: [] }, 0))).toEqual(['stop exporter']);
  });
});

describe('a critical resource that an edit cannot stop', () => {
  const steps = { ...SIDECAR, parameters: { stop: ['wrong'] } };

  function stuck(): GroupResources {
    const run = serving([...RESOURCES, steps]);
    edit(run, RESOURCES);
    outlive(run, 'sidecar', 3);
    expect([run.phase, run.editOutcome.kind, run.hasLeftovers]).toEqual([
      'serving',
      'failed',
      true,
    ]);
    return run;
  }

  test('is killed again when its stop command is corrected', () => {
    const run = stuck();
    const corrected = { ...steps, parameters: { stop: ['right'] } };
    expect(acts(edit(run, [...RESOURCES, corrected]))).toEqual(['kill sidecar']);
    expect(definitionOf(run, 'sidecar')).toEqual(corrected);
  });

  test('lets no later edit stop the application', () => {
    const run = stuck();
    expect(acts(edit(run, changed(RESOURCES, 'ledger', NEW_COMMAND)))).toEqual(['kill sidecar']);
  });

  test('holds up no restart after a crash, and no freeze', () => {
    const run = stuck();
    expect(acts(play(run, crash(run, 'ledger')))).toContain('start ledger');
    play(run, run.step({ kind: 'lease', state: 'suspend', isDiskFenced: true }, 0));
    expect(isSilent(run)).toBe(true);
  });

  test('moves the group if no other application serves', () => {
    const run = serving();
    edit(run, changed(RESOURCES, 'ledger', NEW_COMMAND));
    const effects = outlive(run, 'ledger', 3).filter(
      (effect) => acts([effect])[0] !== 'kill ledger',
    );
    expect(proposed(play(run, effects))).toContain('takeover-failed');
  });
});

describe('an ordered restart', () => {
  const order = (run: GroupResources, name = 'ledger') =>
    run.step({ kind: 'restart-resource', resource: name }, 0);

  test('that fails keeps the storage mounted, and is tried again', () => {
    const run = serving();
    playUntil(run, order(run), 'start ledger');
    const effects = play(run, done(run, 'start', 'ledger', 0, false));
    expect(proposed(effects)).toEqual(['repair']);
    expect([run.phase, states(run)['data']]).toEqual(['starting', 'started']);
    expect(run.restartOutcome('ledger').kind).toBe('failed');
    play(run, wait(run), 1_000);
    expect(run.phase).toBe('serving');
  });

  test('that has worked for a while no longer keeps a failing group in place', () => {
    const run = serving();
    play(run, order(run));
    expect(run.restartOutcome('ledger').kind).toBe('done');
    wait(run);
    playUntil(run, crash(run, 'ledger', SETTLE_MS), 'start ledger', SETTLE_MS);
    const effects = play(run, done(run, 'start', 'ledger', SETTLE_MS, false), SETTLE_MS);
    expect(proposed(effects)).toContain('takeover-failed');
  });

  test('of an address that does not come back gives the group up', () => {
    const run = serving();
    playUntil(run, order(run, 'ip'), 'start ip');
    expect(proposed(play(run, done(run, 'start', 'ip', 0, false)))).toContain('takeover-failed');
  });
});

test('a restart of the daemon ends the fresh try of a failing resource, and begins no other', () => {
  const run = serving(WITH_SIDECAR);
  play(run, edit(run, changed(WITH_SIDECAR, 'sidecar', NEW_COMMAND)));
  play(run, crash(run, 'sidecar'));
  play(run, wait(run), 1_000);
  expect([run.phase, restsAfterFailure(run.run.situation)]).toEqual(['serving', false]);
  const effects = play(run, run.step({ kind: 'daemon-restarts' }, 1_050), 1_050);
  expect(acts(effects)).toEqual(['stop sidecar', ...PROOF]);
  expect(restsAfterFailure(run.run.situation)).toBe(true);
  expect(run.inheritance).toEqual({ changed: ['sidecar'], idle: ['sidecar'] });
});
