/** The planner's rules for a group that uses a volume. */
import { describe, expect, it } from 'vitest';
import type { ClusterState, VolumeState } from '../../src/cluster/state.ts';
import { applyAll, assign, founded } from '../cluster/a-cluster.ts';
import { aVolume, usingVolume } from '../volume/a-volume.ts';
import { former, member, volume } from '../volume/a-volume-state.ts';
import { alive, dead, Leader, runs, type Seen } from './a-plan.ts';

const eligible = { eligible: ['web'] };
const ELIGIBLE = { n1: alive(eligible), n2: alive(eligible), n3: alive(eligible) };
const BOTH = volume('running', [member(1), member(2)]);
const on = (state: ClusterState, shared: VolumeState) => ({ ...state, volumes: { shared } });

/** `web` uses the volume, and prefers n2. Its first epoch will be 10. */
const unowned = applyAll(on({ ...founded, lastEpoch: 9 }, BOTH), {
  kind: 'define-group',
  definition: { group: 'web', preferred: ['n2'], resources: [usingVolume()] },
  expectedRevision: 1,
  by: 'test',
});

describe('a first start', () => {
  function booting(change: Partial<VolumeState> = {}): Leader {
    const leader = new Leader(on(unowned, volume('running', [member(1)], change)), ELIGIBLE);
    leader.now = leader.leaderSinceMs + 5_000;
    return leader;
  }

  it('waits for the mount of the best node, but not for ever', () => {
    const leader = booting();
    expect(leader.plan()).toEqual(['web waits: VOLUME_NOT_MOUNTED for 15000']);
    leader.now += 15_000;
    expect(leader.command()).toMatchObject({ kind: 'assign', node: 'n1' });
  });

  it('waits as long after a standby of the volume, however long that was', () => {
    const leader = booting({ mode: 'standby' });
    leader.now += 3_600_000;
    leader.plan();
    leader.state = booting().state;
    expect(leader.plan()).toEqual(['web waits: VOLUME_NOT_MOUNTED for 20000']);
    leader.now += 20_000;
    expect(leader.command()).toMatchObject({ kind: 'assign', node: 'n1' });
  });

  it.each<[string, Partial<VolumeState>]>([
    ['cannot mount', { offers: { n2: { incarnation: 1, code: 'DISK_NOT_FOUND', detail: '' } } }],
    ['may not mount', { definition: aVolume({ nodes: ['n1'] }) }],
  ])('does not wait for a node that %s', (_, change) => {
    expect(booting(change).command()).toMatchObject({ kind: 'assign', node: 'n1' });
  });
});

describe('a group that n2 serves', () => {
  const serving = applyAll(unowned, assign('web', 0, 'n2'), {
    kind: 'serving',
    group: 'web',
    expectedEpoch: 10,
    node: 'n2',
    timings: [],
  });
  const plan = (shared: VolumeState, n2: Seen = alive({ ...eligible, ...runs(10) })) =>
    new Leader(on(serving, shared), { ...ELIGIBLE, n2 }).plan();
  const failover = [expect.stringMatching(/^assign web@10 to n1: failover/)];

  it('stays while n2 is a member', () => {
    expect(plan(BOTH)).toEqual([]);
  });

  it('fails over only when the disk refuses the dead n2', () => {
    const expelled = (isFenced: boolean) =>
      volume('stopping', [member(1)], { gone: [former(2, { isFenced })] });
    expect(plan(BOTH, dead())).toEqual(['web waits: VOLUME_NOT_FENCED']);
    expect(plan(expelled(false), dead())).toEqual(['web waits: VOLUME_NOT_FENCED']);
    expect(plan(expelled(true), dead())).toEqual(failover);
  });

  it('fails over if n2 was expelled, although n2 says that it serves', () => {
    expect(plan(volume('running', [member(1)]))).toEqual(failover);
  });

  it('starts again if n2 was expelled and has joined again', () => {
    const rejoined = volume('running', [member(1), member(2, { epoch: 11 })]);
    expect(plan(rejoined)).toEqual(['assign web@10 to n2: restart, reported']);
  });

  it('moves in order if the volume no longer names n2', () => {
    const definition = aVolume({ nodes: ['n1'] });
    expect(plan({ ...BOTH, definition })).toEqual(['release web@10 to n1']);
  });
});
