/** A world of the exploration: the committed state, and for each machine its daemon, its kernel and its key. */
import type { apply } from '../../../src/cluster/apply/apply.ts';
import type { Command } from '../../../src/cluster/command.ts';
import type { ClusterState, VolumeState } from '../../../src/cluster/state.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { MemberRun, RunCall } from '../../../src/volume/member-run.ts';
import type { planVolumes } from '../../../src/volume/plan.ts';

/** The real code, or the real code without one rule. */
export type Protocol = {
  readonly apply: typeof apply;
  readonly planVolumes: typeof planVolumes;
  readonly MemberRun: typeof MemberRun;
};

export type Harm =
  | 'early-start'
  | 'late-write'
  | 'stale-read'
  | 'no-replay'
  | 'member-fenced'
  | 'two-owners'
  | 'stuck';

/** `suspicion`: the leader takes a machine for dead, which runs on. `timeout`: all its waits are over at once. */
export type Incident =
  | 'suspicion'
  | 'power-loss'
  | 'timeout'
  | 'reboot'
  | 'crash'
  | 'disk-loss'
  | 'leave'
  | 'busy-mount'
  | 'join'
  | 'defence'
  | 'assign';

export type Kernel = {
  readonly epoch: number;
  /** The generation of the last start, and the epochs of its members. */
  readonly started: number;
  readonly members: readonly number[];
  readonly isRunning: boolean;
  readonly recovered: number;
  readonly lease: 'unregistered' | 'valid' | 'over';
};

export type Machine = {
  readonly node: string;
  /** Its replica, which may be behind. Null without a run. */
  readonly seen: VolumeState | null;
  readonly run: MemberRun | null;
  readonly lastEpoch: number;
  readonly mustLeave: boolean;
  /** Calls of the port that have not taken effect yet. */
  readonly calls: readonly (RunCall | { readonly verb: 'suspend' })[];
  /** On their way to the log, in any order. */
  readonly reports: readonly Command[];
  readonly kernel: Kernel | null;
  /** The epoch with which the disk knows this machine. 0: none. */
  readonly key: number;
};

export type World = {
  readonly state: ClusterState;
  readonly machines: readonly Machine[];
  /** Epochs whose writes may still reach the disk. Only a fence or an unmount ends that. */
  readonly writers: readonly number[];
  /** Epochs whose journal is in use or not replayed. */
  readonly journals: readonly number[];
  /** The membership through which the owner of the group writes. It never stops by itself. */
  readonly ownerEpoch: number;
  /** Each entry allows one of its incidents, at any moment. */
  readonly budget: readonly (readonly Incident[])[];
  readonly harm?: Harm;
};

export function volumeIn({ state }: World): VolumeState {
  return assertDefined(state.volumes?.['shared'], 'the volume');
}

export function withMachine(world: World, machine: Machine): World {
  return {
    ...world,
    machines: world.machines.map((other) => (other.node === machine.node ? machine : other)),
  };
}
