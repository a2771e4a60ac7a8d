/** Edits in place, optional resources, and the restart of one resource. */
import { describe, expect, test } from 'vitest';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import type { GroupRun } from '../../../src/resources/run/group-run.ts';
import type { RunEffect } from '../../../src/resources/run/run-types.ts';
import { MAKE_WAY_MS, TRIAL_MS } from '../../../src/resources/run/setbacks.ts';
import {
  acts,
  begin,
  done,
  play,
  playUntil,
  proposed,
  RESOURCES,
  resource,
  serving,
  states,
  watching,
  writesChecked,
} from './a-run.ts';

const CRITICAL_EXPORTER = resource('exporter', 'application', ['ledger']);
const EXPORTER = { ...CRITICAL_EXPORTER, critical: false } as const;
const WITH_EXPORTER = [...RESOURCES, EXPORTER];
const PROOF = ['start lun', 'start data'];

const edit = (run: GroupRun, resources: readonly ResourceDefinition[], now = 0) =>
  run.step({ kind: 'edit', resources, restarts: { count: 1, windowMs: 1_000 } }, now);
const crash = (run: GroupRun, name: string, now = 0) =>
  run.step({ kind: 'broken', resource: name, code: 'APPLICATION_EXITED', detail: 'status 1' }, now);
const wait = (run: GroupRun) => run.step({ kind: 'deadline' }, run.nextDeadlineMs);
const changed = (all: readonly ResourceDefinition[], name: string, change: object) =>
  all.map((known) => (known.name === name ? { ...known, ...change } : known));
const definitionOf = (run: GroupRun, name: string) =>
  run.definitions.find((known) => known.name === name);

function fail(run: GroupRun, name: string, code: string) {
  const end = { ok: false, code, detail: '', startedMs: 0, endedMs: 0, spawnedMs: null };
  return run.step({ kind: 'action-done', resource: name, verb: 'start', end }, 0);
}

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
    const effects = play(run, edit(run, [...RESOURCES, CRITICAL_EXPORTER]));
    expect(effects[0]).toMatchObject({ kind: 'redefined' });
    expect(acts(effects)).toEqual(['prepare exporter', 'start exporter']);
    expect(effects.filter(({ kind }) => kind === 'state')).toEqual([]);
    expect([run.editOutcome.kind, run.nextDeadlineMs]).toEqual(['pending', TRIAL_MS]);
    wait(run);
    expect(run.editOutcome.kind).toBe('done');
  });

  test('whose added resource cannot start takes nothing down, even if a running one needs it', () => {
    const run = serving();
    const helper = resource('helper', 'application', ['data']);
    const wanted = changed([...RESOURCES, helper], 'ledger', { needs: ['helper', 'ip'] });
    playUntil(run, edit(run, wanted), 'start helper');
    const effects = play(run, done(run, 'start', 'helper', 0, false));
    expect(acts(effects)).toEqual(['stop helper']);
    expect([run.phase, states(run)['ledger']]).toEqual(['serving', 'started']);
    expect(run.editOutcome).toMatchObject({ kind: 'failed', failure: { resource: 'helper' } });
  });

  test('keeps a removed resource known until it has stopped', () => {
    const run = serving([...RESOURCES, CRITICAL_EXPORTER]);
    expect(acts(edit(run, RESOURCES))).toEqual(['stop exporter']);
    expect([run.phase, run.hasLeftovers]).toEqual(['serving', true]);
    expect(definitionOf(run, 'exporter')).toBeDefined();
    expect(done(run, 'stop', 'exporter')).toEqual([{ kind: 'redefined', resources: RESOURCES }]);
    expect(run.editOutcome.kind).toBe('done');
  });

  test('stops a changed resource by its old definition, and starts it after the proof of the storage', () => {
    const run = serving(WITH_EXPORTER);
    const wanted = changed(WITH_EXPORTER, 'ledger', { parameters: { command: ['new'] } });
    expect(acts(playUntil(run, edit(run, wanted), 'stop ledger'))).toEqual([
      'stop exporter',
      'stop ledger',
    ]);
    expect([run.phase, definitionOf(run, 'ledger')?.parameters]).toEqual(['starting', {}]);
    const starts = acts(play(run, done(run, 'stop', 'ledger'))).filter((act) => /^start/.test(act));
    expect(starts).toEqual([...PROOF, 'start ledger', 'start exporter']);
    expect([run.phase, run.definitions]).toEqual(['serving', wanted]);
  });

  test('starts a renamed resource only when the old one is down', () => {
    const run = serving(WITH_EXPORTER);
    const effects = edit(run, [...RESOURCES, { ...EXPORTER, name: 'metrics' }]);
    expect(acts(effects)).toEqual(['stop exporter']);
    expect(done(run, 'stop', 'exporter')).toContainEqual({
      kind: 'check-writes',
      resource: 'metrics',
    });
    expect(acts(writesChecked(run, 'metrics', null))).toEqual(['prepare metrics']);
    expect(run.phase).toBe('serving');
  });

  test('that renames a critical resource serves again only when the new one is up', () => {
    const run = serving();
    const effects = edit(run, changed(RESOURCES, 'ledger', { name: 'books' }));
    expect(run.phase).toBe('starting');
    expect(acts(playUntil(run, effects, 'start books'))).toEqual(expect.arrayContaining(PROOF));
    play(run, done(run, 'start', 'books', 0, false));
    expect([run.phase, run.editOutcome.kind]).toEqual(['starting', 'failed']);
    play(run, edit(run, RESOURCES));
    expect([run.phase, states(run)['ledger']]).toEqual(['serving', 'started']);
  });

  test('of an earlier epoch does not keep the group down with a resource that has never worked', () => {
    const all = [...RESOURCES, CRITICAL_EXPORTER];
    const { run, effects } = begin(0, all, 1, { dispensable: ['exporter'] });
    playUntil(
      run,
      [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)],
      'start exporter',
    );
    play(run, done(run, 'start', 'exporter', 0, false));
    expect([run.phase, run.editOutcome.kind]).toEqual(['serving', 'failed']);
  });

  test('of the order alone stops nothing, also later', () => {
    const run = serving([...RESOURCES, CRITICAL_EXPORTER]);
    const first = { ...CRITICAL_EXPORTER, needs: ['data', 'ip'] };
    const wanted = changed([...RESOURCES, first], 'ledger', { needs: ['exporter'] });
    expect(acts([...edit(run, wanted), ...edit(run, wanted)])).toEqual([]);
    expect(run.nextDeadlineMs).toBe(Infinity);
  });

  test('may correct the stop command of a resource that does not stop', () => {
    const steps = { ...CRITICAL_EXPORTER, parameters: { stop: ['wrong'] } };
    const run = serving([...RESOURCES, steps]);
    edit(run, RESOURCES);
    done(run, 'stop', 'exporter', 0, false);
    for (let kills = 0; kills < 3; kills += 1) done(run, 'kill', 'exporter', 0, false);
    expect([run.phase, run.editOutcome.kind, run.hasLeftovers]).toEqual([
      'serving',
      'failed',
      true,
    ]);
    const corrected = { ...steps, parameters: { stop: ['right'] } };
    expect(acts(edit(run, [...RESOURCES, corrected]))).toEqual(['kill exporter']);
    expect(definitionOf(run, 'exporter')).toEqual(corrected);
  });

  test('waits for the end of a maintenance', () => {
    const run = serving(WITH_EXPORTER);
    run.step({ kind: 'unmanaged', resources: ['exporter'] }, 0);
    expect(acts(edit(run, RESOURCES))).toEqual([]);
    expect(acts(run.step({ kind: 'unmanaged', resources: [] }, 0))).toEqual(['stop exporter']);
  });
});

describe('an optional resource', () => {
  test('is stopped after a failure, and retried with pauses that double', () => {
    const run = serving(WITH_EXPORTER);
    const first = play(run, crash(run, 'exporter'));
    expect([acts(first), proposed(first)]).toEqual([['stop exporter'], ['repair']]);
    const pausesMs = [];
    for (let now = 0; pausesMs.length < 8; ) {
      pausesMs.push(run.nextDeadlineMs - now);
      now = run.nextDeadlineMs;
      playUntil(run, wait(run), 'start exporter', now);
      expect(proposed(play(run, done(run, 'start', 'exporter', now, false), now))).toEqual([]);
    }
    expect(pausesMs.map((ms) => ms / 1_000)).toEqual([1, 2, 4, 8, 16, 32, 60, 60]);
    expect([run.phase, states(run)['ledger']]).toEqual(['serving', 'started']);
  });

  test('does not delay the report that the group serves', () => {
    const { run, effects } = begin(0, WITH_EXPORTER);
    const all = [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)];
    expect(proposed(playUntil(run, all, 'start exporter'))).toContain('serving');
  });

  test('is critical if a critical one needs it', () => {
    const helper = { ...resource('helper', 'application', []), critical: false } as const;
    const run = serving(changed([...RESOURCES, helper], 'ledger', { needs: ['helper', 'data'] }));
    playUntil(run, crash(run, 'helper'), 'start helper');
    expect(run.phase).toBe('starting');
    expect(proposed(play(run, done(run, 'start', 'helper', 0, false)))).toContain(
      'takeover-failed',
    );
  });

  test('does not start again on a mount that has lost writes', () => {
    const run = serving(WITH_EXPORTER);
    playUntil(run, crash(run, 'exporter'), 'check-writes');
    expect(acts(wait(run))).toEqual([]);
    writesChecked(run, 'exporter', 'WRITES_LOST');
    expect(run.phase).toBe('killing');
  });

  test('leaves the storage in service while its writes are checked, and if that check fails', () => {
    const run = serving(WITH_EXPORTER);
    playUntil(run, crash(run, 'exporter'), 'check-writes');
    expect(states(run)).toMatchObject({ lun: 'started', data: 'started' });
    expect(acts(play(run, writesChecked(run, 'exporter', 'INTERNAL')))).toEqual([]);
    expect(acts(play(run, wait(run), 2_000))).toEqual(['prepare exporter', 'start exporter']);
    expect(run.phase).toBe('serving');
  });

  test('that ignores its stop does not hold back the restart after a crash', () => {
    const run = serving(WITH_EXPORTER);
    expect(acts(crash(run, 'ledger'))).toEqual(['stop exporter']);
    expect(run.nextDeadlineMs).toBe(MAKE_WAY_MS.afterFailure);
    play(run, wait(run), MAKE_WAY_MS.afterFailure);
    expect([run.phase, states(run)['exporter']]).toEqual(['serving', 'stopping']);
    expect(acts(play(run, done(run, 'stop', 'exporter', 900), 900))).toContain('start exporter');
  });

  test('that is stopping does not hold back an ordered restart', () => {
    const run = serving(WITH_EXPORTER);
    edit(run, RESOURCES);
    run.step({ kind: 'restart-resource', resource: 'ledger' }, 0);
    expect(run.restartOutcome('ledger').kind).toBe('pending');
    play(run, wait(run), MAKE_WAY_MS.planned);
    expect([run.phase, run.restartOutcome('ledger').kind]).toEqual(['serving', 'done']);
  });

  test('is killed if it holds back a move, and the rest stops cleanly', () => {
    const run = serving(WITH_EXPORTER);
    expect(acts(run.step({ kind: 'stop' }, 0))).toEqual(['stop exporter']);
    expect(run.nextDeadlineMs).toBe(MAKE_WAY_MS.planned);
    const effects = play(run, wait(run), MAKE_WAY_MS.planned);
    expect(acts(effects).slice(0, 2)).toEqual(['kill exporter', 'stop ledger']);
    expect(effects.filter(({ kind }) => kind === 'propose')).toMatchObject([
      { command: { kind: 'stopped', clean: true } },
    ]);
  });

  test('whose start cannot be frozen is killed alone when the lease lapses', () => {
    const run = serving();
    playUntil(run, edit(run, WITH_EXPORTER), 'start exporter');
    const effects = play(run, run.step({ kind: 'lease', state: 'suspend' }, 0));
    expect(acts(effects)).toContain('kill exporter');
    expect([run.silent, states(run)['ledger']]).toEqual([true, 'suspended']);
  });
});

describe('a resource that cannot be stopped in a move', () => {
  const NOTIFY = { ...resource('notify', 'ocf', ['ip']), critical: false } as const;
  const ABANDONED = { notify: { node: 'n9' } };
  const isAboutOthers = (effect: RunEffect) =>
    effect.kind !== 'act' || effect.resource !== 'notify';

  function move(extra: ResourceDefinition) {
    const run = serving([...RESOURCES, extra]);
    const end = { ok: false, code: null, detail: '', startedMs: 0, endedMs: 0, spawnedMs: null };
    const stop = run.step({ kind: 'stop' }, 0);
    const failures = (['stop', 'kill', 'kill', 'kill'] as const).flatMap((verb) =>
      run.step({ kind: 'action-done', resource: 'notify', verb, end }, 0),
    );
    return { run, reports: proposed(play(run, [...stop, ...failures].filter(isAboutOthers))) };
  }

  test('leaves the rest of the group in service while its stop and its kills last', () => {
    const run = serving([...RESOURCES, { ...NOTIFY, needs: [] }]);
    expect(acts(run.step({ kind: 'stop' }, 0))).toEqual(['stop notify']);
    expect(acts(wait(run))).toEqual(['kill notify']);
    expect(acts(done(run, 'kill', 'notify', MAKE_WAY_MS.planned))).toEqual(['stop ledger']);
  });

  test('blocks the group if it is critical', () => {
    const { run, reports } = move(resource('notify', 'ocf', ['ip']));
    expect([run.blockedBy, reports]).toEqual(['notify', []]);
  });

  test('is abandoned if it is optional, and the group stops once the log says so', () => {
    const { run, reports } = move(NOTIFY);
    expect([run.blockedBy, run.phase, reports]).toEqual([undefined, 'stopping', ['abandon']]);
    expect(proposed(run.step({ kind: 'abandoned', resources: ABANDONED }, 0))).toEqual(['stopped']);
  });

  test('resets the machine if the lease is lost before that', () => {
    const effects = move(NOTIFY).run.step({ kind: 'lease', state: 'lost' }, 0);
    expect(effects).toContainEqual(expect.objectContaining({ kind: 'self-fence' }));
  });

  test('resets no machine if it is only steps', () => {
    const { run } = move({ ...NOTIFY, type: 'steps' });
    const lost = run.step({ kind: 'lease', state: 'lost' }, 0);
    expect(lost.map(({ kind }) => kind)).not.toContain('self-fence');
    expect(proposed(play(run, lost))).not.toContain('stopped');
    expect(run.phase).toBe('down');
  });

  test.each([NOTIFY, resource('notify', 'ocf', ['ip'])])(
    'is not started by a new daemon that has not read the log (critical: $critical)',
    (notify) => {
      const inherited = { adopts: true, dispensable: ['notify'], idle: ['notify'] } as const;
      const { run } = begin(0, [...RESOURCES, notify], 1, { ...inherited, abandoned: null });
      const adoption = [
        ...done(run, 'start', 'lun'),
        ...run.step({ kind: 'lease', state: 'serve' }, 0),
      ];
      play(run, adoption);
      expect([run.phase, states(run)['notify']]).toEqual(['serving', 'stopped']);
      play(run, run.step({ kind: 'abandoned', resources: {} }, 0));
      expect(states(run)['notify']).toBe('started');
    },
  );

  test('stays down on the next owner until the log releases it', () => {
    const run = serving(RESOURCES);
    run.step({ kind: 'abandoned', resources: ABANDONED }, 0);
    expect(acts(play(run, edit(run, [...RESOURCES, NOTIFY])))).toEqual([]);
    const failure = { code: 'RESOURCE_ABANDONED', detail: 'it may still run on n9' };
    expect(run.resources().at(-1)).toMatchObject({ failure });
    expect(run.editOutcome).toMatchObject({ failure });
    const restart = run.step({ kind: 'restart-resource', resource: 'ip' }, 0);
    expect(acts(play(run, restart))).not.toContain('start notify');
    const release = run.step({ kind: 'abandoned', resources: {} }, 0);
    expect(acts(play(run, release))).toContain('start notify');
  });
});

describe('an ordered restart', () => {
  const order = (run: GroupRun) => run.step({ kind: 'restart-resource', resource: 'ledger' }, 0);

  test('that fails keeps the storage mounted, and is tried again', () => {
    const run = serving();
    playUntil(run, order(run), 'start ledger');
    const effects = play(run, done(run, 'start', 'ledger', 0, false));
    expect(proposed(effects)).toEqual(['repair']);
    expect([run.phase, states(run)['data']]).toEqual(['starting', 'started']);
    expect([run.restartOutcome('ledger').kind, run.editOutcome.kind]).toEqual(['failed', 'done']);
    play(run, wait(run), 1_000);
    expect(run.phase).toBe('serving');
  });

  test('that has worked for a while no longer keeps a failing group in place', () => {
    const run = serving();
    play(run, order(run));
    expect(run.restartOutcome('ledger').kind).toBe('done');
    playUntil(run, crash(run, 'ledger', TRIAL_MS), 'start ledger', TRIAL_MS);
    const effects = play(run, done(run, 'start', 'ledger', TRIAL_MS, false), TRIAL_MS);
    expect(proposed(effects)).toContain('takeover-failed');
  });
});

test('a restart of the daemon ends the fresh try of a failing resource, and begins no other', () => {
  const all = [...RESOURCES, CRITICAL_EXPORTER];
  const run = serving(all);
  play(run, edit(run, changed(all, 'exporter', { parameters: { command: ['typo'] } })));
  play(run, crash(run, 'exporter'));
  play(run, wait(run), 1_000);
  expect([run.phase, run.lacksOnlyTrials]).toEqual(['serving', false]);
  const effects = play(run, run.step({ kind: 'daemon-restarts' }, 1_050), 1_050);
  expect(acts(effects)).toEqual(['stop exporter', ...PROOF]);
  expect([run.lacksOnlyTrials, run.idle]).toEqual([true, ['exporter']]);
});

describe('after an adoption', () => {
  function adopted(resources = WITH_EXPORTER): GroupRun {
    const { run } = begin(0, resources, 1, { adopts: true });
    play(run, [...done(run, 'start', 'lun'), ...run.step({ kind: 'lease', state: 'serve' }, 0)]);
    expect(run.phase).toBe('serving');
    return run;
  }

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

  test('the old mount waits for an optional resource that the restart has passed, and kills it', () => {
    const run = adopted();
    crash(run, 'ledger');
    playUntil(run, wait(run), 'start data', 500);
    expect(acts(fail(run, 'data', 'MOUNT_ADOPTED'))).not.toContain('stop data');
    expect(acts(play(run, wait(run), 5_000))).toEqual(
      expect.arrayContaining(['kill exporter', 'stop data', 'start ledger']),
    );
  });

  test('a changed resource is still on trial, so its failures never give the group up', () => {
    const { run } = begin(0, [...RESOURCES, CRITICAL_EXPORTER], 0, {
      adopts: true,
      changed: ['exporter'],
    });
    play(run, [...done(run, 'start', 'lun'), ...run.step({ kind: 'lease', state: 'serve' }, 0)]);
    expect(run.changed).toEqual(['exporter']);
    play(run, crash(run, 'exporter'));
    expect([run.phase, states(run)['ledger']]).toEqual(['starting', 'started']);
  });

  test('a crashed optional application is retried', () => {
    const run = adopted();
    play(run, crash(run, 'exporter'));
    expect(acts(play(run, wait(run), 1_000))).toContain('start exporter');
  });

  test('a crashed optional service spares the group, and waits for the operator', () => {
    const run = adopted(changed(WITH_EXPORTER, 'exporter', { type: 'redis' }));
    play(run, crash(run, 'exporter'));
    expect([run.phase, run.nextDeadlineMs]).toEqual(['serving', Infinity]);
    expect(run.resources().at(-1)?.failure?.code).toBe('MOUNT_ADOPTED');
    play(run, run.step({ kind: 'restart-resource', resource: 'exporter' }, 0));
    // This process has only written under the new daemon.
    play(run, crash(run, 'exporter'));
    expect(acts(play(run, wait(run), 1_000))).toContain('start exporter');
  });
});
