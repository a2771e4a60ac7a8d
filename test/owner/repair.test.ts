/** What a run does about a broken address or mount. */
import { describe, expect, it } from 'vitest';
import type { GroupResources } from '../../src/owner/group-resources.ts';
import {
  acts,
  begin,
  done,
  play,
  proposed,
  RESOURCES,
  resource,
  serving,
  watching,
} from './a-run.ts';

describe('a repair in place', () => {
  const breaks = (run: GroupResources, name: string, code: string, now = 0) =>
    run.step({ kind: 'broken', resource: name, code, detail: '' }, now);

  it.each(['NOT_RUNNING', 'LINK_DOWN'])(
    'puts the addresses back after %s, and touches nothing else',
    (code) => {
      const run = serving();
      const begun = breaks(run, 'ip', code);
      expect(breaks(run, 'ledger', 'APPLICATION_NOT_ANSWERING')).toEqual([]);
      const all = play(run, begun);
      expect(acts(all)).toEqual(['repair mac', 'repair ip']);
      expect(watching(all).slice(-3)).toEqual(['watch mac', 'watch ip', 'watch ledger']);
      expect([run.phase, ...proposed(all)]).toEqual(['serving', 'repair']);
    },
  );

  it('is made until the addresses have vanished a hundred times in a minute', () => {
    const run = serving();
    for (let now = 0; now < 100; now += 1) play(run, breaks(run, 'ip', 'NOT_RUNNING', now), now);
    expect(run.phase).toBe('serving');
    breaks(run, 'ip', 'NOT_RUNNING', 2_005);
    expect(run.phase).toBe('stopping');
  });

  it('pauses without a lease', () => {
    const run = serving();
    breaks(run, 'ip', 'LINK_DOWN');
    expect(acts(play(run, run.step({ kind: 'lease', state: 'suspend' }, 0)))).toEqual([
      'suspend mac',
      'suspend ip',
      'suspend ledger',
    ]);
    expect(acts(play(run, run.step({ kind: 'lease', state: 'resume' }, 0)))).toEqual([
      'resume mac',
      'resume ip',
      'repair mac',
      'resume ledger',
      'repair ip',
    ]);
  });

  it('that fails does not spoil an orderly stop', () => {
    const run = serving();
    breaks(run, 'ip', 'LINK_DOWN');
    const stopping = [...run.step({ kind: 'stop' }, 0), ...done(run, 'repair', 'mac', 0, false)];
    expect(proposed(play(run, stopping))).toEqual(['stopped']);
  });

  it('mounts again only after an orderly stop, and on a disk that is still ours', () => {
    const run = serving();
    expect(acts(play(run, breaks(run, 'data', 'NOT_RUNNING')))).toEqual([
      'kill ledger',
      'stop data',
      'start lun',
      'prepare ledger',
      'start data',
      'start ledger',
    ]);
    expect(run.phase).toBe('serving');
  });

  it('is not tried if a mount would start before the application that it needs', () => {
    const { run, effects } = begin(0, [...RESOURCES, resource('inner', 'filesystem', ['ledger'])]);
    play(run, [...effects, ...run.step({ kind: 'lease', state: 'serve' }, 0)]);
    expect(run.phase).toBe('serving');
    breaks(run, 'data', 'NOT_RUNNING');
    expect(run.phase).toBe('killing');
  });

  it.each([
    ['ip', 'GATEWAY_SILENT', 'stopping'],
    ['data', 'FILESYSTEM_READ_ONLY', 'killing'],
    ['lun', 'NOT_RUNNING', 'killing'],
  ])('is not tried for %s with %s', (name, code, phase) => {
    const run = serving();
    breaks(run, name, code);
    expect(run.phase).toBe(phase);
  });
});
