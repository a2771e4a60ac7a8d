/** The commands about volumes. This file defines and deletes them; `volume-generation.ts` changes their members. */

import { unreachable } from '../../lib/assert.ts';
import type { Command } from '../command.ts';
import type { VolumeDefinition } from '../definition.ts';
import { NO_LOCKS } from '../file-locks/schema.ts';
import { withExtraPass, withRequest } from '../file-locks/table.ts';
import { isName, lockNameFault, NAME_RULE } from '../name.ts';
import { groupOf, lookup, memberOf, membersInOrder } from '../queries.ts';
import { type ClusterState, DELETED_LIMIT, firstVolumeState } from '../state.ts';
import { allVolumes, membershipOf, volumeOf, volumesUsedBy } from '../volume-queries.ts';
import { onWitnessDisk } from '../witness-disk.ts';
import {
  type ApplyResult,
  accept,
  acceptVolume,
  clipped,
  type Rule,
  refuse,
  type VolumeRule,
  without,
} from './result.ts';
import * as generation from './volume-generation.ts';

export const defineVolume: Rule<'define-volume'> = (state, command) => {
  const { definition, expectedRevision, by } = command;
  const { volume: name } = definition;
  const freeId = Math.max(0, ...allVolumes(state).map((volume) => volume.lockspaceId)) + 1;
  const before = volumeOf(state, name) ?? firstVolumeState(definition, freeId);
  if (before.revision !== expectedRevision) {
    const detail = `volume ${name} has revision ${before.revision}, not ${expectedRevision}`;
    return refuse('REVISION_MISMATCH', detail);
  }
  const fault = faultOf(state, definition) ?? lockNameFault(name);
  if (fault !== null) return refuse('INVALID_DEFINITION', `volume ${name}: ${fault}`);
  if (onWitnessDisk(state.witness, [definition.disk]))
    return refuse('WITNESS_DISK_SHARED', `volume ${name}`);
  if (before.members.length > 0 && mountedPart(before.definition) !== mountedPart(definition)) {
    const detail = `volume ${name} is mounted, so only \`nodes\`, \`encrypt\` and \`on-expulsion\` can change`;
    return refuse('VOLUME_IN_USE', detail);
  }
  const revision = before.revision + 1;
  return acceptVolume(
    { ...state, deleted: state.deleted.filter((other) => other !== name) },
    { ...before, definition, revision, offers: {} },
    { event: 'volume-defined', detail: `revision ${revision}, by ${by}` },
  );
};

export function ruleOnVolume(
  state: ClusterState,
  command: Extract<Command, { volume: string }>,
): ApplyResult {
  const volume = volumeOf(state, command.volume);
  if (volume === null) return refuse('UNKNOWN_VOLUME', `volume ${command.volume}`);
  if ('expectedGeneration' in command && command.expectedGeneration !== volume.generation) {
    return refuse('STALE_EPOCH', `volume ${command.volume} is in generation ${volume.generation}`);
  }
  switch (command.kind) {
    case 'delete-volume':
      return deleteVolume(state, volume, command);
    case 'set-volume-mode': {
      const { mode, by } = command;
      return acceptVolume(
        state,
        { ...volume, mode },
        { event: 'volume-mode', detail: `${mode}, by ${by}` },
      );
    }
    case 'offer-mount':
      return offerMount(state, volume, command);
    case 'begin-generation':
      return generation.begin(state, volume, command);
    case 'start-generation':
      return generation.start(state, volume);
    case 'order-unmount':
      return generation.orderUnmount(state, volume, command);
    case 'member-report':
      return generation.memberReport(state, volume, command);
    case 'file-lock':
      return fileLock(state, volume, command);
    case 'grant-locks': {
      const locks = withExtraPass(volume.locks ?? NO_LOCKS, command.extraPasses);
      return acceptVolume(state, { ...volume, locks });
    }
    default:
      return unreachable(command);
  }
}

const deleteVolume: VolumeRule<'delete-volume'> = (state, { members, revision }, command) => {
  const { volume, expectedRevision = revision, by } = command;
  if (revision !== expectedRevision) {
    const detail = `volume ${volume} has revision ${revision}, not ${expectedRevision}`;
    return refuse('REVISION_MISMATCH', detail);
  }
  const user = Object.values(state.groups)
    .flatMap(({ definition, pending }) => [definition, pending?.definition ?? definition])
    .find((definition) => volumesUsedBy(definition).includes(volume));
  if (user !== undefined) return refuse('VOLUME_IN_USE', `group ${user.group} uses ${volume}`);
  if (members[0] !== undefined)
    return refuse('VOLUME_IN_USE', `${members[0].node} has mounted ${volume}`);
  const deleted = [...state.deleted, volume].slice(-DELETED_LIMIT);
  const after = { ...state, volumes: without(state.volumes ?? {}, volume), deleted };
  return accept(after, { event: 'volume-deleted', volume, detail: `by ${by}` });
};

const offerMount: VolumeRule<'offer-mount'> = (state, volume, command) => {
  const { node, incarnation, code, revision } = command;
  if (memberOf(state, node) === null) return refuse('UNKNOWN_NODE', `node ${node}`);
  if (revision !== volume.revision || membershipOf(volume, node) !== null) return accept(state);
  const offer = { incarnation, code, detail: clipped(command.detail) };
  return acceptVolume(state, { ...volume, offers: { ...volume.offers, [node]: offer } });
};

const fileLock: VolumeRule<'file-lock'> = (state, volume, { epoch, request }) => {
  const member = volume.members.find((candidate) => candidate.epoch === epoch);
  if (member === undefined) return accept(state);
  const locks = withRequest(volume.locks ?? NO_LOCKS, { epoch, number: member.number, request });
  return acceptVolume(state, { ...volume, locks });
};

function faultOf(state: ClusterState, { volume, interconnect }: VolumeDefinition): string | null {
  if (!isName(volume)) return NAME_RULE;
  if (groupOf(state, volume) !== null) return 'a group has this name';
  if (membersInOrder(state).every(({ member }) => lookup(member.addresses, interconnect) === null))
    return `there is no interconnect ${interconnect}`;
  const other = allVolumes(state).find(
    ({ definition, members }) =>
      members.length > 0 &&
      definition.volume !== volume &&
      definition.interconnect !== interconnect,
  )?.definition;
  return other
    ? `all volumes need one interconnect, and ${other.volume} uses ${other.interconnect}`
    : null;
}

/** What a mount depends on, as a text in which the order of keys does not matter. */
function mountedPart({ disk, filesystem, interconnect }: VolumeDefinition): string {
  const sorted = (table: object) => Object.entries(table).sort(([a], [b]) => (a < b ? -1 : 1));
  return JSON.stringify([sorted(disk.parameters), sorted(filesystem), interconnect]);
}
