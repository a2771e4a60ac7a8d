/** The log's rules for the members of a volume, one by one. The exploration tries them together. */
import { describe, expect, it } from 'vitest';
import type { Command, CommandOf, MemberReport } from '../../../src/cluster/command.ts';
import type { VolumeState } from '../../../src/cluster/state.ts';
import { BASE_LEVEL } from '../../../src/cluster/upgrade/levels.ts';
import { former, GENERATION, member, volume } from '../../volume/a-volume-state.ts';
import { applyAll, assign, founded, refusal } from '../a-cluster.ts';

const by = 'test';
const guard = { volume: 'shared', expectedGeneration: GENERATION };
const START: Command = { kind: 'start-generation', ...guard };
const STOPPED = { step: 'stopped' } as const;
const BUSY = { code: 'VOLUME_BUSY', detail: 'held' };
const OFFERS = { n3: { incarnation: 1, code: null, detail: '' } };
const RUNNING = volume('running', [member(1), member(2)]);
/** n3 has died. n1 must fence it, and n2 has not stopped yet. */
const STOPPING = volume('stopping', [member(1, STOPPED), member(2, { step: 'none' })], {
  gone: [former(3)],
  fencer: 'n1',
});
const RECOVERING = volume('recovering', [member(1, STOPPED), member(2, STOPPED)], {
  gone: [former(3, { isFenced: true })],
  offers: OFFERS,
});

const stateWith = (shared: VolumeState) => ({ ...founded, lastEpoch: 9, volumes: { shared } });
const changed = (shared: VolumeState, ...commands: readonly Command[]) =>
  applyAll(stateWith(shared), ...commands).volumes?.['shared'] ?? expect.fail('no volume');
const says = (epoch: number, report: MemberReport): Command => ({
  kind: 'member-report',
  volume: 'shared',
  epoch,
  report,
});
const fenced = (generation = GENERATION) => ({ kind: 'fenced', generation, timings: [] }) as const;
const RECOVERED = { kind: 'recovered', generation: GENERATION, timings: [] } as const;

function begin(change: CommandOf<'begin-generation'>['change'], node: string): Command {
  const { evidence } = assign('web', 0, node);
  return { kind: 'begin-generation', ...guard, change, node, evidence, timings: [] };
}

const interconnect = (addresses: Record<string, string> | null): Command => ({
  kind: 'set-interconnect',
  interconnect: 'net-a',
  addresses,
  by,
});

it.each<[string, VolumeState, Command, string]>([
  ['a start before all have stopped', { ...STOPPING, fencer: null }, START, 'WRONG_PHASE'],
  ['a start before the fence', { ...STOPPING, members: RECOVERING.members }, START, 'WRONG_PHASE'],
  ['a second start', RECOVERING, START, 'WRONG_PHASE'],
  ['a join during a recovery', RECOVERING, begin('join', 'n3'), 'WRONG_PHASE'],
  [
    'an unmount during a recovery',
    RECOVERING,
    { kind: 'order-unmount', ...guard, node: 'n1' },
    'WRONG_PHASE',
  ],
  ['the removal of a node that is no member', RUNNING, begin('remove', 'n3'), 'VOLUME_NOT_MOUNTED'],
  [
    'the deletion of a mounted volume',
    RUNNING,
    { kind: 'delete-volume', volume: 'shared', by },
    'VOLUME_IN_USE',
  ],
  [
    "a witness on a volume's disk",
    RUNNING,
    { kind: 'set-witness', address: 'disk:naa.6001', by },
    'WITNESS_DISK_SHARED',
  ],
  [
    "the removal of the locks' interconnect",
    RUNNING,
    interconnect(null),
    'VOLUME_NEEDS_INTERCONNECT',
  ],
  [
    "a new address for a member's locks",
    RUNNING,
    interconnect({ n2: '10.0.9.2:7000' }),
    'VOLUME_NEEDS_INTERCONNECT',
  ],
])('the log refuses %s', (_, shared, command, code) => {
  expect(refusal(stateWith(shared), command)).toBe(code);
});

it.each<[string, VolumeState, Command]>([
  ['a fence of an earlier generation', STOPPING, says(1, fenced(GENERATION - 1))],
  ['a fence by a member that is not the fencer', STOPPING, says(2, fenced())],
  ['a recovery before the start', STOPPING, says(1, RECOVERED)],
  ['a report of a dead member', STOPPING, says(3, fenced())],
  [
    'an offer for an earlier definition',
    { ...RUNNING, revision: 2 },
    { kind: 'offer-mount', volume: 'shared', revision: 1, node: 'n3', ...OFFERS.n3 },
  ],
])('the log ignores %s', (_, shared, command) => {
  expect(changed(shared, command)).toEqual(shared);
});

describe('the log remembers a dead member', () => {
  it('with its fence and its suspend', () => {
    expect(changed(STOPPING, says(1, fenced()), says(3, { kind: 'suspended' }))).toMatchObject({
      fencer: null,
      gone: [former(3, { isFenced: true, isSuspended: true })],
    });
  });

  it('until all members have recovered', () => {
    const half = changed(RECOVERING, says(1, RECOVERED));
    expect(half).toMatchObject({ phase: 'recovering', gone: RECOVERING.gone });
    expect(changed(half, says(2, RECOVERED))).toMatchObject({ phase: 'running', gone: [] });
  });

  it('if another member dies during the recovery', () => {
    expect(changed(RECOVERING, begin('remove', 'n2'))).toMatchObject({
      phase: 'stopping',
      fencer: 'n1',
      members: [{ node: 'n1', step: 'none' }],
      gone: [...RECOVERING.gone, former(2)],
    });
  });
});

it.each([
  [BASE_LEVEL, null, 'mounted'],
  [BASE_LEVEL, BUSY, 'mounted'],
  [BASE_LEVEL - 1, null, 'leaving'],
])('at level %i and after the warning %o, a busy mount is %s', (level, warning, status) => {
  const leaving = volume('running', [member(1, { status: 'leaving', warning }), member(2)]);
  const after = applyAll({ ...stateWith(leaving), level }, says(1, { kind: 'health', ...BUSY }));
  expect(after.volumes?.['shared']?.members[0]).toMatchObject({ status, warning: BUSY });
});
