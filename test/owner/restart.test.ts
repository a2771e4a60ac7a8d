/** A run kills at once only without a lease or without its storage, and resets the machine only for safety. */
import { describe, expect, it } from 'vitest';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import type { GroupResources } from '../../src/owner/group-resources.ts';
import { BLOCKED_RETRY_MS } from '../../src/owner/kills.ts';
import type { RunEffect } from '../../src/owner/run-types.ts';
import {
  acts,
  begin,
  blockerOf,
  done,
  isSilent,
  play,
  playUntil,
  proposed,
  RESOURCES,
  resource,
  serving,
  states,
} from './a-run.ts';

const slow = (givenResource: ResourceDefinition) => ({ ...givenResource, stopTimeoutMs: 90_000 });
const WITH_WEB = [...RESOURCES, slow(resource('web', 'application', ['ledger']))];
/** No disk makes it harmless. */
const POOL = [slow(resource('pool', 'ocf', []))];

const breaks = (
  run: GroupResources,
  name: string,
  code = 'APPLICATION_NOT_ANSWERING',
  detail = '',
) => run.step({ kind: 'broken', resource: name, code, detail }, 0);
const commands = (effects: readonly RunEffect[]) =>
  effects.flatMap((effect) => (effect.kind === 'propose' ? effect.command : []));
const timeouts = (effects: readonly RunEffect[]) =>
  effects.flatMap((effect) => (effect.kind === 'act' ? effect.timeoutMs : []));
const resets = (effects: readonly RunEffect[]) => effects.some(({ kind }) => kind === 'self-fence');
const failsThrice = (run: GroupResources, name: string) =>
  [1, 2, 3].flatMap(() => done(run, 'kill', name, 0, false));

describe('a restart in place', () => {
  it('after a shutdown by hand leaves the restarts for crashes, but not for ever', () => {
    const { run, effects } = begin(0, RESOURCES, 1);
    play(run, [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)]);
    const phaseAfter = (code: string) => {
      play(run, breaks(run, 'ledger', code));
      return run.phase;
    };
    for (let times = 0; times < 10; times += 1)
      expect(phaseAfter('APPLICATION_STOPPED')).toBe('serving');
    expect(phaseAfter('APPLICATION_EXITED')).toBe('serving');
    expect(phaseAfter('APPLICATION_STOPPED')).toBe('down');
  });

  it('stops the dependents first, each with its own timeout', () => {
    const run = serving(WITH_WEB);
    const all = play(run, breaks(run, 'ledger'));
    expect(acts(all).slice(0, 3)).toEqual(['stop web', 'stop ledger', 'start lun']);
    expect(timeouts(all).slice(0, 2)).toEqual([90_000, 1_000]);
    expect([run.phase, ...proposed(all)]).toEqual(['serving', 'repair', 'serving']);
  });

  it.each([
    ['gives the group up if it hangs again soon after each start', 59_500, 'stopping'],
    ['forgets a restart when the group has served for the window', 59_000, 'starting'],
  ])('%s', (_, lastedMs, phase) => {
    const { run, effects } = begin(0, RESOURCES, 1);
    play(run, [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)]);
    const hangs = {
      kind: 'broken',
      resource: 'ledger',
      code: 'MONITOR_TIMED_OUT',
      detail: '',
      lastedMs,
    } as const;
    play(run, run.step(hangs, 60_000), 120_000);
    run.step(hangs, 180_000);
    expect(run.phase).toBe(phase);
  });

  it('kills only what has not stopped, and goes on', () => {
    const run = serving(WITH_WEB);
    breaks(run, 'ledger');
    const all = play(run, done(run, 'stop', 'web', 0, false));
    expect(acts(all).slice(0, 2)).toEqual(['kill web', 'stop ledger']);
    expect(run.phase).toBe('serving');
  });

  it('interrupts the start of a dependent, which would wait in vain', () => {
    const { run, effects } = begin(0, WITH_WEB);
    playUntil(run, [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)], 'start web');
    expect(acts(breaks(run, 'ledger'))).toEqual(['stop web']);
  });

  it('thaws no application for its stop, and goes on after the renewal', () => {
    const run = serving(WITH_WEB);
    breaks(run, 'ledger');
    const lapse = run.step({ kind: 'lease', state: 'suspend' }, 0);
    expect([acts(lapse), isSilent(run)]).toEqual([
      ['suspend mac', 'suspend ip', 'suspend ledger'],
      false,
    ]);
    expect(acts(done(run, 'stop', 'web'))).toEqual([]);
    play(run, lapse);
    expect([states(run)['ledger'], isSilent(run)]).toEqual(['suspended', true]);
    expect(acts(play(run, run.step({ kind: 'lease', state: 'resume' }, 0)))).toContain(
      'stop ledger',
    );
    expect(run.phase).toBe('serving');
  });

  it('proves the storage again if a second writer ends during the proof', () => {
    const { run, effects } = begin(0, [...RESOURCES, resource('mail', 'application', ['data'])], 2);
    play(run, [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)]);
    playUntil(run, breaks(run, 'ledger'), 'start data');
    breaks(run, 'mail');
    expect(acts(done(run, 'start', 'data'))).toEqual([]);
    const starts = acts(play(run, done(run, 'stop', 'mail'))).filter((act) => /^start/.test(act));
    expect(starts).toEqual(['start lun', 'start data', 'start ledger', 'start mail']);
  });

  it("reports the probe's words in a short line", () => {
    const run = serving();
    const words = `too many clients ${'é'.repeat(5_000)}`;
    const [report] = commands(breaks(run, 'ledger', 'OCF_FAILED', words));
    expect(report).toMatchObject({ resource: 'ledger', action: 'restart', code: 'OCF_FAILED' });
    expect(report).toMatchObject({
      detail: expect.stringMatching(/^too many clients é{9,400} \[\.{3}\] é{9,400}$/),
    });
  });

  it('reports the repair of an address only when it has succeeded', () => {
    const run = serving();
    expect(proposed(playUntil(run, breaks(run, 'ip', 'LINK_DOWN'), 'repair ip'))).toEqual([]);
    expect(proposed(done(run, 'repair', 'ip'))).toEqual(['repair']);
  });

  it('reports a remount, and one repair for each incident of the network', () => {
    const run = serving();
    const all = ['ip', 'mac', 'data'].flatMap((name) =>
      play(run, breaks(run, name, 'NOT_RUNNING')),
    );
    expect(commands(all)).toMatchObject([
      { resource: 'ip', action: 'put-back' },
      { resource: 'data', action: 'remount' },
      { kind: 'serving' },
    ]);
  });
});

describe('a group that is given back', () => {
  const IN_ORDER = ['stop ledger', 'stop data', 'stop ip', 'stop lun', 'stop mac'];

  it('stops in order when its restarts are used up, and counts as unclean', () => {
    const run = serving();
    play(run, breaks(run, 'ledger'));
    const all = play(run, breaks(run, 'ledger'));
    expect(acts(all)).toEqual(IN_ORDER);
    expect(commands(all)).toMatchObject([{ clean: false }, { code: 'APPLICATION_NOT_ANSWERING' }]);
  });

  it('stops in order when an address is lost, and counts as clean', () => {
    const run = serving();
    const all = play(run, breaks(run, 'ip', 'ADDRESS_DUPLICATE'));
    expect(acts(all)).toEqual(IN_ORDER);
    expect(commands(all)).toMatchObject([{ clean: true }, { code: 'ADDRESS_DUPLICATE' }]);
  });

  it('stops a database in order when the start of its dependent fails', () => {
    const { run, effects } = begin(0, WITH_WEB);
    playUntil(run, [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)], 'start web');
    expect(acts(play(run, done(run, 'start', 'web', 0, false)))).toEqual(['stop web', ...IN_ORDER]);
  });

  function afterFailedProof(code: string) {
    const run = serving([resource('mail', 'application', ['data']), ...RESOURCES]);
    playUntil(run, breaks(run, 'ledger'), 'start data');
    const end = { ok: false, code, detail: '', startedMs: 0, endedMs: 0, spawnedMs: null };
    return {
      run,
      first: run.step({ kind: 'action-done', resource: 'data', verb: 'start', end }, 0),
    };
  }

  it('kills a healthy application only if the proof finds a loss', () => {
    const { run, first } = afterFailedProof('WRITES_LOST');
    expect(acts(first).toSorted()).toEqual(['kill ip', 'kill ledger', 'kill mac', 'kill mail']);
    expect(commands(play(run, first))).toMatchObject([{ clean: false }, { code: 'WRITES_LOST' }]);
  });

  it('replaces an adopted mount, which cannot give its proof, and keeps the group', () => {
    const { run, first } = afterFailedProof('OWNER_RESTARTED');
    const all = play(run, first);
    expect(acts(all).filter((act) => /^(stop|start|kill) (mail|data|lun)/.test(act))).toEqual([
      'stop mail',
      'stop data',
      'start data',
      'start mail',
    ]);
    expect(acts(all).indexOf('start ledger')).toBeGreaterThan(acts(all).indexOf('start data'));
    expect([run.phase, ...proposed(all)]).toEqual(['serving', 'serving']);
  });

  it('gives the group up if the adopted mount cannot be unmounted', () => {
    const { run, first } = afterFailedProof('OWNER_RESTARTED');
    playUntil(run, first, 'stop data');
    const all = play(run, done(run, 'stop', 'data', 0, false));
    expect(acts(all).filter((act) => act.startsWith('start'))).toEqual([]);
    expect(proposed(all)).toContain('takeover-failed');
  });

  it('kills the storage below a mount that has not stopped', () => {
    const run = serving();
    playUntil(run, run.step({ kind: 'stop' }, 0), 'stop data');
    expect(acts(play(run, done(run, 'stop', 'data', 0, false)))).toEqual(['kill data', 'kill lun']);
  });
});

it.each([
  ['a restart', 'ledger', 'OCF_FAILED'],
  ['a failure', 'ip', 'ADDRESS_DUPLICATE'],
])('a lost lease, epoch or disk ends the stop after %s with a kill', (_, name, code) => {
  for (const loss of [
    { kind: 'lease', state: 'lost' },
    { kind: 'superseded' },
    { kind: 'broken', resource: 'lun', code: 'DISK_FENCED', detail: '' },
  ] as const) {
    const run = serving();
    expect(acts(breaks(run, name, code))).toEqual(['stop ledger']);
    expect(acts(run.step(loss, 0))).toEqual(['kill mac', 'kill ip', 'kill ledger']);
  }
});

describe('the kills of an application', () => {
  it('share its whole stop timeout, also after a lost lease', () => {
    const run = serving(POOL);
    expect(timeouts(run.step({ kind: 'lease', state: 'lost' }, 0))).toEqual([91_000]);
    expect(timeouts(done(run, 'kill', 'pool', 500, false))).toEqual([90_500]);
    const last = done(run, 'kill', 'pool', 91_000, false);
    expect([timeouts(last), resets(last)]).toEqual([[1_000], false]);
    expect(resets(done(run, 'kill', 'pool', 92_000, false))).toBe(true);
  });

  it('do not delay the failover if the next owner fences its disk', () => {
    const run = serving(RESOURCES.map(slow));
    playUntil(run, breaks(run, 'lun', 'DISK_PATHS_LOST'), 'kill ledger');
    expect([run.phase, run.nextDeadlineMs]).toEqual(['killing', 3_000]);
    const all = play(run, run.step({ kind: 'deadline' }, 3_000));
    expect([proposed(all), resets(all)]).toEqual([['stopped', 'takeover-failed'], false]);
  });
});

describe('an application without a disk that outlives its stop and its kills', () => {
  function blocked(): GroupResources {
    const run = serving(POOL);
    breaks(run, 'pool');
    done(run, 'stop', 'pool', 0, false);
    const all = failsThrice(run, 'pool');
    expect([blockerOf(run), resets(all), proposed(all)]).toEqual(['pool', false, []]);
    expect(all).not.toContainEqual({ kind: 'lease', verb: 'end' });
    return run;
  }

  it('blocks its group under the lease, until a later kill succeeds', () => {
    const run = blocked();
    for (const [round, ok] of [false, true].entries()) {
      const now = (round + 1) * BLOCKED_RETRY_MS;
      expect(run.nextDeadlineMs).toBe(now);
      expect(timeouts(run.step({ kind: 'deadline' }, now))).toEqual([91_000]);
      expect(blockerOf(run)).toBe('pool');
      const end = done(run, 'kill', 'pool', now, ok);
      expect(proposed(end)).toEqual(ok ? ['stopped', 'takeover-failed'] : []);
    }
  });

  it.each([{ kind: 'lease', state: 'lost' }, { kind: 'superseded' }] as const)(
    'resets the machine when another node may start it: $kind',
    (loss) => {
      const all = blocked().step(loss, 0);
      expect(resets(all)).toBe(true);
      expect(proposed(all)).not.toContain('stopped');
    },
  );
});

it('a route that cannot be removed resets no machine', () => {
  const run = serving([resource('way', 'route', [])]);
  run.step({ kind: 'superseded' }, 0);
  expect([resets(failsThrice(run, 'way')), run.phase]).toEqual([false, 'down']);
});
