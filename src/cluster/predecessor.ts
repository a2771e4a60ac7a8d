/** What a new owner learns about earlier owners. The group's state keeps it, and these functions keep it current. */
import type { Epoch } from '../lib/ids.ts';
import {
  type DiskPast,
  diskPasts,
  withCleanWriter,
  withUnknownWriters,
  withWriter,
} from './disk-past.ts';
import { formerDefinitions } from './edit.ts';
import { openEditOf } from './open-edit.ts';
import { lookup } from './queries.ts';
import type { GroupState } from './state.ts';

/** What earlier owners have left to this one. */
export type LeftBehind = {
  /** Whether the last owner that served has left the data consistent; null: unknown. */
  readonly clean: boolean | null;
  /** Whether the takeover of every disk by the epoch before this one was verified and committed. */
  readonly predecessorFenced: boolean;
  /** The epoch of that takeover; undefined: there was none, or it is unknown. */
  readonly predecessor: Epoch | undefined;
  readonly diskPasts: Readonly<Record<string, DiskPast>>;
};

export function leftBehind(group: GroupState): LeftBehind {
  const { previousEpoch, fencedEpoch, foundClean } = group;
  const pasts = diskPasts(group);
  const isFenced = (disk: string) => (lookup(fencedEpoch, disk) ?? 0) >= previousEpoch;
  return {
    clean: foundClean,
    predecessorFenced: previousEpoch > 0 && Object.keys(pasts).every(isFenced),
    predecessor: previousEpoch > 0 ? previousEpoch : undefined,
    diskPasts: pasts,
  };
}

/** The group at the beginning of a new epoch. */
export function inNextEpoch(group: GroupState, epoch: Epoch): GroupState {
  const { mayLackEpochs, epochUpTo: _, orders: __, edit, ...known } = group;
  return {
    ...known,
    ...(edit !== undefined && {
      edit: {
        ...edit,
        former: formerDefinitions(group),
        failure: openEditOf(group).lastingFailure,
      },
    }),
    ...(group.upTo !== undefined && { epochUpTo: group.upTo }),
    epoch,
    previousEpoch: mayLackEpochs ? 0 : group.epoch,
    foundClean: group.leftClean,
    leftClean: false,
    diskWriters: withWriter(group, epoch),
  };
}

/** An owner that stops before it has served may not have repaired anything. It leaves the data as it found them. */
export function afterCleanStop(group: GroupState, epoch: Epoch): GroupState {
  const diskWriters = withCleanWriter(group, epoch);
  if (epoch !== group.epoch) return { ...group, diskWriters };
  return { ...group, diskWriters, leftClean: group.servedEpoch === epoch || group.foundClean };
}

/** A lost majority may have given out epochs that this state lacks. */
export function afterUnknownEpochs(group: GroupState): GroupState {
  return {
    ...group,
    mayLackEpochs: true,
    foundClean: group.foundClean && null,
    leftClean: group.leftClean && null,
    diskWriters: withUnknownWriters(group),
  };
}
