/**
 * An extension is one long lease, granted by a commit. It carries a group through a restart of its daemon, or through
 * a disarm. While it stands, no `assign` and no `expired` is accepted (`apply.ts`). So every later leader honours it.
 *
 * An extension is never replaced, because a late command could then shorten it. It ends with `end-extension`, with its
 * epoch (`stopped`), or on an operator's word. Reference: src/README.md, "Restart and disarm".
 */

import { durationText } from '../lib/duration.ts';
import type { Epoch, GroupId } from '../lib/ids.ts';
import { withChangedMember } from './apply-generation.ts';
import type { CommandOf } from './command.ts';
import { withoutFormerOwners } from './power-duty.ts';
import { extensionOf, groupOf } from './queries.ts';
import { accept, acceptGroup, type Line, type Ruling, refuse, withVolume } from './ruling.ts';
import type { ClusterState, Extension, GroupState, VolumeState } from './state.ts';
import { allVolumes } from './volume-queries.ts';

export function extend(
  state: ClusterState,
  group: GroupState,
  command: CommandOf<'extend'>,
): Ruling {
  const { node, id, purpose, forMs } = command;
  if (group.owner !== node) return refuse('NOT_OWNER', `${node} does not own ${command.group}`);
  if (group.phase !== 'serving')
    return refuse('WRONG_PHASE', `group ${command.group} is ${group.phase}`);
  if (extensionOf(group) !== null) return refuse('LEASE_EXTENDED', `group ${command.group}`);
  return acceptGroup(
    state,
    withExtension(group, { id, purpose, forMs, isHeld: false, isSilent: false }),
  );
}

export function extensionHeld(
  state: ClusterState,
  group: GroupState,
  { node, id }: CommandOf<'extension-held'>,
): Ruling {
  const extension = extensionOf(group);
  if (extension?.id !== id || extension.isHeld) return acceptGroup(state, group);
  const detail = `${durationText(extension.forMs)}, for a ${extension.purpose}`;
  const held = withExtension(group, { ...extension, isHeld: true });
  return acceptGroup(state, held, { event: 'extended', node, detail });
}

export function endExtension(
  state: ClusterState,
  group: GroupState,
  { node, id, detail }: CommandOf<'end-extension'>,
): Ruling {
  if (extensionOf(group)?.id !== id) return acceptGroup(state, group);
  return acceptGroup(state, withExtension(group, null), { event: 'extension-ended', node, detail });
}

export function ownerSilent(
  state: ClusterState,
  group: GroupState,
  { isSilent }: CommandOf<'owner-silent'>,
): Ruling {
  const extension = extensionOf(group);
  if (extension === null || extension.isSilent === isSilent) return acceptGroup(state, group);
  const line = isSilent ? ({ event: 'owner-silent', node: group.owner } as const) : undefined;
  return acceptGroup(state, withExtension(group, { ...extension, isSilent }), line);
}

/** An epoch belongs to one group or one membership. A late copy names a longer rest, and changes nothing. */
export function extensionsCounted(
  state: ClusterState,
  { left }: CommandOf<'extensions-counted'>,
): Ruling {
  const byEpoch = new Map(left.map((one) => [one.epoch, one]));
  const shortened = (epoch: Epoch, extension: Extension | null): Extension | null => {
    const counted = byEpoch.get(epoch);
    if (extension === null || counted?.id !== extension.id) return null;
    const { leftMs } = counted;
    return leftMs < (extension.leftMs ?? extension.forMs) ? { ...extension, leftMs } : null;
  };
  const groups = Object.entries(state.groups).map(([name, group]) => {
    const extension = shortened(group.epoch, extensionOf(group));
    return [name, extension === null ? group : withExtension(group, extension)];
  });
  const volumes = allVolumes(state).map((volume): VolumeState => {
    const members = volume.members.map((one) => {
      const extension = shortened(one.epoch, one.extension);
      return extension === null ? one : { ...one, extension };
    });
    return { ...volume, members };
  });
  return accept(volumes.reduce(withVolume, { ...state, groups: Object.fromEntries(groups) }));
}

export function disarm(state: ClusterState, command: CommandOf<'disarm'>): Ruling {
  const { groups, forMs, expiresAtMs, by } = command;
  const line = { event: 'disarmed', detail: `for ${durationText(forMs)}, by ${by}` } as const;
  return changeGroups(state, groups, line, (group) => {
    // An earlier extension does not fulfil this wish.
    const earlier = extensionOf(group);
    const waiting = withExtension(group, earlier && { ...earlier, isHeld: false });
    return { ...waiting, disarmed: { forMs, expiresAtMs, by } };
  });
}

export function arm(state: ClusterState, command: CommandOf<'arm'>): Ruling {
  const { groups, force, expiredByMs = Infinity, by } = command;
  const line = { event: 'armed', detail: `${force ? 'with force, ' : ''}by ${by}` } as const;
  const before = force ? groups.reduce(withoutOwnersExtensions, state) : state;
  return changeGroups(before, groups, line, (group) => {
    const { disarmed, ...armed } = group;
    if (disarmed !== undefined && disarmed.expiresAtMs > expiredByMs) return group;
    if (!force) return armed;
    // The next start needs no power fence, so the group must not rest for it. Level 1 keeps the failures.
    const failures = armed.failures.filter(
      ({ code }) => state.level < 2 || code !== 'POWER_FENCE_FAILED',
    );
    return withoutFormerOwners(withExtension({ ...armed, failures }, null));
  });
}

/** The owner is off, so its mounts need no long lease either. */
function withoutOwnersExtensions(state: ClusterState, group: GroupId): ClusterState {
  const known = groupOf(state, group);
  const owner = known && extensionOf(known) && known.owner;
  if (!owner) return state;
  return allVolumes(state)
    .map((volume) => withChangedMember(volume, owner, { extension: null }))
    .reduce(withVolume, state);
}

function changeGroups(
  state: ClusterState,
  names: readonly GroupId[],
  line: Line,
  change: (group: GroupState) => GroupState,
): Ruling {
  const groups = { ...state.groups };
  for (const name of names) {
    const group = groupOf(state, name);
    if (group === null) return refuse('UNKNOWN_GROUP', `group ${name}`);
    groups[name] = change(group);
  }
  const [only = null] = names.length === 1 ? names : [];
  return accept({ ...state, groups }, { ...line, group: only });
}

function withExtension(group: GroupState, extension: Extension | null): GroupState {
  const unfinished = group.unfinished.map(({ extension: _, ...one }) =>
    extension !== null && one.epoch === group.epoch ? { ...one, extension } : one,
  );
  return { ...group, unfinished };
}
