/** Optional resources, and how little they can do to their group. */
import { describe, expect, test } from 'vitest';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import type { GroupResources } from '../../src/owner/group-resources.ts';
import type { RunEffect } from '../../src/owner/run-types.ts';
import { KILL_WITHIN_MS, STOP_WITHIN_MS } from '../../src/owner/supervisor.ts';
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
  play,
  playUntil,
  proposed,
  RESOURCES,
  resource,
  serving,
  states,
  wait,
  writesChecked,
} from './a-run.ts';

const WITH_EXPORTER = [...RESOURCES, EXPORTER];
const optional = (name: string, type: string, needs: readonly string[]): ResourceDefinition => ({
  ...resource(name, type, needs),
  critical: false,
});
const NOTIFY = optional('notify', 'ocf', ['ip']);

const without = (name: string, effects: readonly RunEffect[]) =>
  effects.filter((effect) => effect.kind !== 'act' || effect.resource !== name);
const resets = (effects: readonly RunEffect[]) => effects.some(({ kind }) => kind === 'self-fence');

describe('an optional resource that fails', () => {
  test('is stopped, and retried with pauses that double', () => {
    const run = serving(WITH_EXPORTER);
    const first = play(run, crash(run, 'exporter'));
    expect([acts(first), proposed(first)]).toEqual([['stop exporter'], ['repair']]);
    const pausesMs = [];
    for (let now = 0; pausesMs.length < 8;) {
      pausesMs.push(run.nextDeadlineMs - now);
      now = run.nextDeadlineMs;
      playUntil(run, wait(run), 'start exporter', now);
      expect(proposed(play(run, done(run, 'start', 'exporter', now, false), now))).toEqual([]);
    }
    expect(pausesMs.map((ms) => ms / 1_000)).toEqual([1, 2, 4, 8, 16, 32, 60, 60]);
    expect([run.phase, states(run)['ledger']]).toEqual(['serving', 'started']);
  });

  test('takes the optional ones along that need it, and brings them back', () => {
    const run = serving([...WITH_EXPORTER, optional('pusher', 'application', ['exporter'])]);
    expect(acts(play(run, crash(run, 'exporter')))).toEqual(['stop pusher', 'stop exporter']);
    const starts = acts(play(run, wait(run), 1_000)).filter((act) => act.startsWith('start'));
    expect(starts).toEqual(['start exporter', 'start pusher']);
  });

  test('does not start again on a mount that has lost writes', () => {
    const run = serving(WITH_EXPORTER);
    play(run, crash(run, 'exporter'));
    expect(acts(playUntil(run, wait(run), 'check-writes', 1_000))).toEqual([]);
    writesChecked(run, 'exporter', 'WRITES_LOST');
    expect(run.phase).toBe('killing');
  });

  test('leaves the storage in service while its writes are checked, and if that check fails', () => {
    const run = serving(WITH_EXPORTER);
    play(run, crash(run, 'exporter'));
    wait(run);
    expect(states(run)).toMatchObject({ lun: 'started', data: 'started' });
    expect(acts(play(run, writesChecked(run, 'exporter', 'INTERNAL', 1_000)))).toEqual([]);
    expect(acts(play(run, wait(run), 3_000))).toEqual(['prepare exporter', 'start exporter']);
    expect(run.phase).toBe('serving');
  });

  test('in maintenance is left alone', () => {
    const run = serving(WITH_EXPORTER);
    run.step({ kind: 'unmanaged', resources: ['exporter'] }, 0);
    expect(crash(run, 'exporter')).toEqual([]);
  });

  test('is critical if a critical one needs it', () => {
    const helper = optional('helper', 'application', []);
    const run = serving(changed([...RESOURCES, helper], 'ledger', { needs: ['helper', 'data'] }));
    playUntil(run, crash(run, 'helper'), 'start helper');
    expect(run.phase).toBe('starting');
    expect(proposed(play(run, done(run, 'start', 'helper', 0, false)))).toContain(
      'takeover-failed',
    );
  });
});

describe('the group waits for an optional resource', () => {
  test('not at all before it reports that it serves', () => {
    const { run, effects } = begin(0, WITH_EXPORTER);
    const all = [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)];
    expect(proposed(playUntil(run, all, 'prepare exporter'))).toContain('serving');
  });

  test.each([
    ['a crash', (run: GroupResources) => crash(run, 'ledger'), STOP_WITHIN_MS.failed],
    ['a move', (run: GroupResources) => run.step({ kind: 'stop' }, 0), STOP_WITHIN_MS.stopping],
    [
      'an edit',
      (run: GroupResources) =>
        edit(run, changed(WITH_EXPORTER, 'ledger', { parameters: { command: ['new'] } })),
      STOP_WITHIN_MS.stopping,
    ],
  ])(
    'for a fixed time after %s, although neither its stop nor its kill ends',
    (_, event, stopMs) => {
      const run = serving(WITH_EXPORTER);
      expect([acts(event(run)), run.nextDeadlineMs]).toEqual([['stop exporter'], stopMs]);
      expect([acts(wait(run)), run.nextDeadlineMs]).toEqual([
        ['kill exporter'],
        stopMs + KILL_WITHIN_MS,
      ]);
      expect(acts(wait(run))).toEqual(['stop ledger']);
    },
  );

  test('before it stops anything in a move, and then stops cleanly', () => {
    const run = serving([...RESOURCES, optional('mailer', 'application', [])]);
    expect(acts(run.step({ kind: 'stop' }, 0))).toEqual(['stop mailer']);
    const effects = play(run, wait(run), STOP_WITHIN_MS.stopping);
    expect(acts(effects).slice(0, 2)).toEqual(['kill mailer', 'stop ledger']);
    expect(effects.filter(({ kind }) => kind === 'propose')).toMatchObject([
      { command: { kind: 'stopped', clean: true } },
    ]);
  });

  test('not at all in a restart of something that it does not need', () => {
    const run = serving([...RESOURCES, NOTIFY]);
    expect(acts(play(run, crash(run, 'ledger'))).join()).not.toContain('notify');
  });
});

test.each([true, false])(
  'a lapse kills it, waits for no answer, and it returns with the lease (disk: %s)',
  (isDiskFenced) => {
    const run = serving([...RESOURCES, NOTIFY]);
    const lapse = playUntil(
      run,
      run.step({ kind: 'lease', state: 'suspend', isDiskFenced }, 0),
      'kill notify',
    );
    expect(acts(lapse)).toContain('kill notify');
    expect([isSilent(run), states(run)['ledger']]).toEqual([true, 'suspended']);
    expect(acts(done(run, 'kill', 'notify'))).toEqual([]);
    expect(acts(play(run, run.step({ kind: 'lease', state: 'resume' }, 0)))).toContain(
      'start notify',
    );
  },
);

describe('an optional application that cannot be stopped', () => {
  test.each([
    ['a move', { kind: 'stop' }],
    ['the loss of the lease', { kind: 'lease', state: 'lost' }],
  ] as const)('neither blocks nor resets in %s', (_, event) => {
    const run = serving([...RESOURCES, NOTIFY]);
    const effects = play(
      run,
      without('notify', [...run.step(event, 0), ...outlive(run, 'notify', 1)]),
    );
    expect([run.phase, proposed(effects), resets(effects)]).toEqual(['down', ['stopped'], false]);
  });

  test('starts again on this node only after a kill has succeeded', () => {
    const run = serving([...RESOURCES, NOTIFY]);
    run.step({ kind: 'restart-resource', resource: 'notify' }, 0);
    outlive(run, 'notify', 1);
    expect(run.restartOutcome('notify').kind).toBe('failed');
    expect(acts(play(run, wait(run), 1_000))).toEqual([
      'kill notify',
      'prepare notify',
      'start notify',
    ]);
  });

  test('can be removed, and delays no later edit', () => {
    const run = serving([...RESOURCES, NOTIFY]);
    edit(run, RESOURCES);
    outlive(run, 'notify', 1);
    expect([run.definitions, run.editOutcome.kind]).toEqual([RESOURCES, 'done']);
    play(run, edit(run, changed(RESOURCES, 'ledger', { parameters: { command: ['new'] } })));
    expect(run.phase).toBe('serving');
  });
});

test.each([
  ['an address', [...RESOURCES, optional('spare', 'floating-ip', [])]],
  [
    'an application on a volume',
    [resource('shared', 'volume', []), optional('spare', 'application', ['shared'])],
  ],
])(
  '%s that outlives its kills resets nothing, but the next owner gets no proof of a stop',
  (_, resources) => {
    const run = serving(resources);
    const effects = play(
      run,
      without('spare', [...run.step({ kind: 'stop' }, 0), ...outlive(run, 'spare', 3)]),
    );
    expect([run.phase, proposed(effects), resets(effects)]).toEqual([
      'down',
      ['takeover-failed'],
      false,
    ]);
  },
);
