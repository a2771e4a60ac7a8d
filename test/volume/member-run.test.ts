/** What one member asks of its kernel and tells the log. The exploration tries all orders of these events. */
import { describe, expect, it } from 'vitest';
import type { VolumeMember, VolumeState } from '../../src/cluster/state.ts';
import {
  type MemberEffect,
  type MemberEvent,
  type MemberFacts,
  MemberRun,
  type RunCall,
} from '../../src/volume/member-run.ts';
import { former, GENERATION, member, volume } from './a-volume-state.ts';

const LOST = { code: 'DISK_PATHS_LOST', detail: 'no path' };
const BUSY = { code: 'VOLUME_BUSY', detail: 'held' };
const REFUSED = { kind: 'done', verb: 'unmount', failure: null, warning: BUSY } as const;
const JOINING = { status: 'joining', step: 'none' } as const;

/** The run of n1. Each method returns the effects in words. */
class Run {
  readonly #run: MemberRun;
  #facts: MemberFacts = { volume: null, hasLease: true, mustLeave: false, hasGroup: false };

  constructor(phase: 'joining' | 'adopting' | 'expelled', epoch = 1) {
    this.#run = new MemberRun(epoch, phase);
  }

  get isDetached(): boolean {
    return this.#run.isDetached;
  }

  sees(volume: VolumeState, more: Partial<MemberFacts> = {}): string {
    this.#facts = { ...this.#facts, volume, ...more };
    return this.gets({ kind: 'look' });
  }

  ends(verb: RunCall['verb'], failure: typeof LOST | null = null): string {
    return this.gets({ kind: 'done', verb, failure });
  }

  gets(event: MemberEvent): string {
    return this.#run.step(event, this.#facts).map(asText).join(', ');
  }
}

function asText(effect: MemberEffect): string {
  if (effect.kind === 'suspend') return 'suspend';
  const [word, about] =
    effect.kind === 'call'
      ? [effect.call.verb, effect.call]
      : [`say ${effect.report.kind}`, effect.report];
  if ('isFenced' in about) return `${word} ${about.isFenced ? 'fenced' : 'unfenced'}`;
  if (!('generation' in about)) return word;
  const { generation } = about;
  return `${word} ${typeof generation === 'number' ? generation : generation.number}`;
}

const both = (
  phase: VolumeState['phase'],
  self: Partial<VolumeMember> = {},
  change: Partial<VolumeState> = {},
) => volume(phase, [member(1, self), member(2)], change);

function mounted(): Run {
  const run = new Run('adopting');
  expect([run.sees(both('running')), run.ends('adopt')]).toEqual(['adopt', '']);
  return run;
}

/** It has registered, and has stopped for its first generation. */
function joiner(): Run {
  const run = new Run('joining');
  expect([run.sees(both('stopping', JOINING)), run.ends('join'), run.ends('stop')]).toEqual([
    'join 5',
    'stop 5',
    'say stopped 5',
  ]);
  return run;
}

describe('a new generation', () => {
  it('makes the fencer stop, then fence, then start, each once', () => {
    const run = mounted();
    expect(run.sees(both('stopping', {}, { fencer: 'n1' }))).toBe('stop 5');
    expect(run.ends('stop')).toBe('say stopped 5, fence 5');
    expect(run.ends('fence')).toBe('say fenced 5');
    expect(run.sees(both('recovering'))).toBe('start 5');
    expect(run.ends('start')).toBe('');
    expect(run.gets({ kind: 'recovered', generation: GENERATION })).toBe('say recovered 5');
  });

  it('does not get the report of a stop that began in the one before', () => {
    const run = mounted();
    run.sees(both('stopping'));
    expect(run.sees(both('stopping', {}, { generation: 7 }))).toBe('');
    expect(run.ends('stop')).toBe('say stopped 5, stop 7');
  });

  it('stops no member until the joiner has registered', () => {
    const run = mounted();
    const joining = (step: VolumeMember['step']) =>
      volume('stopping', [member(1), member(2, { ...JOINING, step })]);
    expect(run.sees(joining('none'))).toBe('');
    expect(run.sees(joining('stopped'))).toBe('stop 5');
  });

  it('starts a joiner only with a lease', () => {
    const run = joiner();
    const recovering = both('recovering', { status: 'mounting', step: 'stopped' });
    expect(run.sees(recovering, { hasLease: false })).toBe('');
    expect(run.sees(recovering, { hasLease: true })).toBe('start 5');
  });

  it('unblocks a survivor once another member has replayed the journals', () => {
    const run = mounted();
    const withDeath = (phase: VolumeState['phase'], step: VolumeMember['step']) =>
      volume(phase, [member(1, { step: 'stopped' }), member(2, { step })], { gone: [former(3)] });
    run.sees(withDeath('stopping', 'none'));
    run.ends('stop');
    expect([run.sees(withDeath('recovering', 'stopped')), run.ends('start')]).toEqual([
      'start 5',
      '',
    ]);
    expect(run.sees(withDeath('recovering', 'recovered'))).toBe('unblock 5');
    expect(run.ends('unblock', LOST)).toBe('');
  });
});

it.each([
  ['recovering', false, 'say stalled 5'],
  ['running', true, 'say stalled 5'],
  ['running', false, ''],
  ['stopping', true, 'stop 5'],
] as const)(
  'a new daemon in the phase %s (lock manager stopped: %s)',
  (phase, isStopped, expected) => {
    const run = new Run('adopting');
    run.sees(both(phase));
    expect(run.gets({ kind: 'done', verb: 'adopt', failure: null, isStopped })).toBe(expected);
  },
);

it('a member makes one defence at a time, and none while the members stop', () => {
  const run = mounted();
  const tick = () => run.gets({ kind: 'interval' });
  expect([tick(), tick(), run.ends('defend'), tick()]).toEqual(['defend 5', '', '', 'defend 5']);
  run.ends('defend');
  run.sees(both('stopping'));
  expect(tick()).toBe('');
});

describe('a daemon that ends', () => {
  it('asks once, and unmounts after the order, but not during a recovery', () => {
    const run = mounted();
    expect(run.sees(both('running'), { mustLeave: true })).toBe('say wants-to-leave');
    expect(run.sees(both('recovering', { status: 'leaving' }))).toBe('');
    expect(run.sees(both('running', { status: 'leaving' }))).toBe('unmount');
    expect(run.ends('unmount')).toBe('say left, clear unfenced');
  });

  it('stays a member if its mount is busy, and unmounts again only after a new order', () => {
    const run = mounted();
    run.sees(both('running', { status: 'leaving' }), { mustLeave: true });
    expect(run.gets(REFUSED)).toBe('say health');
    expect(run.sees(both('running', { wantsToLeave: true, warning: BUSY }))).toBe(
      'say wants-to-leave',
    );
    expect(run.sees(both('running', { status: 'leaving' }))).toBe('unmount');
  });

  it('tries again at once on the last member', () => {
    const run = mounted();
    run.sees(volume('running', [member(1, { status: 'leaving' })]), { mustLeave: true });
    expect(run.gets(REFUSED)).toBe('say health, unmount');
  });

  it.each<[string, (run: Run) => unknown]>([
    ['its port says so', (run) => run.gets({ kind: 'detached' })],
    ['it has unmounted', (run) => run.ends('unmount')],
  ])('counts as detached once %s', (_, finish) => {
    const run = mounted();
    run.sees(volume('running', [member(1)]), { mustLeave: true });
    expect(run.isDetached).toBe(false);
    finish(run);
    expect(run.isDetached).toBe(true);
  });

  it('asks while a group still stops, and unmounts only after that', () => {
    const run = mounted();
    const alone = volume('running', [member(1)]);
    expect(run.sees(alone, { mustLeave: true, hasGroup: true })).toBe('say wants-to-leave');
    expect(run.sees(alone, { hasGroup: false })).toBe('unmount');
  });

  it('asks also after it has taken back the request of an earlier daemon', () => {
    const run = mounted();
    const asked = both('running', { wantsToLeave: true });
    expect([run.sees(asked), run.sees(asked)]).toEqual(['say stays', '']);
    expect(run.sees(asked, { mustLeave: true })).toBe('say wants-to-leave');
  });

  it('needs no order on the last member', () => {
    const alone = volume('running', [member(1)]);
    expect(mounted().sees(alone, { mustLeave: true })).toBe('say wants-to-leave, unmount');
  });
});

describe('an expelled member', () => {
  const without = (isFenced: boolean) =>
    volume('stopping', [member(2)], { gone: [former(1, { isFenced })] });

  it('suspends at once, and clears its mount only after the fence', () => {
    const run = mounted();
    expect(run.gets({ kind: 'broken', ...LOST })).toBe('suspend, say failed');
    expect(run.gets({ kind: 'recovered', generation: GENERATION })).toBe('');
    expect(run.sees(without(false))).toBe('');
    expect(run.sees(without(true))).toBe('clear fenced');
  });

  it('tries a failed clearing again in the next interval', () => {
    const run = mounted();
    expect(run.sees(without(true))).toBe('suspend, clear fenced');
    expect(run.ends('clear', LOST)).toBe('');
    expect(run.gets({ kind: 'interval' })).toBe('clear fenced');
    expect([run.ends('clear'), run.gets({ kind: 'interval' })]).toEqual(['', '']);
  });

  it('claims no fence if no member is left', () => {
    expect(mounted().sees(volume('unmounted', [], { gone: [former(1)] }))).toBe(
      'suspend, clear unfenced',
    );
  });

  it('claims no fence if it was never started', () => {
    expect(joiner().sees(volume('stopping', [member(2)]))).toBe('suspend, clear unfenced');
  });

  it('of an unknown epoch waits for the fence of each dead member', () => {
    const run = new Run('expelled', 0);
    expect([run.sees(without(false)), run.sees(without(true))]).toEqual(['', 'clear fenced']);
  });
});
