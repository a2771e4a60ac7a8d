/** The committed state of a volume, told in few words. */
import { firstVolumeState, type VolumeMember, type VolumeState } from '../../src/cluster/state.ts';
import { aVolume } from './a-volume.ts';

export const GENERATION = 5;

/** Node `nN`, whose epoch is N. Without a change, it has mounted and recovered. */
export function member(number: number, change: Partial<VolumeMember> = {}): VolumeMember {
  return {
    node: `n${number}`,
    number,
    epoch: number,
    addresses: {},
    status: 'mounted',
    step: 'recovered',
    isSuspended: false,
    wantsToLeave: false,
    failure: null,
    ...change,
  };
}

/** A former member. Without a change, it is dead and not fenced yet. */
export function former(number: number, change: Partial<VolumeState['gone'][number]> = {}) {
  const { node, epoch, addresses, isSuspended } = member(number);
  return { node, number, epoch, addresses, isSuspended, isDead: true, isFenced: false, ...change };
}

export function volume(
  phase: VolumeState['phase'],
  members: readonly VolumeMember[],
  change: Partial<VolumeState> = {},
): VolumeState {
  const first = firstVolumeState(aVolume({ interconnect: 'net-a' }), 1);
  return { ...first, phase, members, generation: GENERATION, newestEpoch: 3, ...change };
}
