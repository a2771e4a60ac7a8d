/** Builds what the agents on this node are told about a group, from the committed state. */
import { uniqueNameOf } from '../../cluster/identity.ts';
import { recordAbout } from '../../cluster/issued-keys.ts';
import { newAddressesOf } from '../../cluster/new-addresses.ts';
import { resolveGroup } from '../../cluster/parameters.ts';
import { leftBehind } from '../../cluster/predecessor.ts';
import type { GroupState } from '../../cluster/state.ts';
import { volumeDirectoriesOf } from '../../cluster/volume-queries.ts';
import { withTimeToStart } from '../../owner/start-time.ts';
import type { Context } from '../context.ts';
import type { GroupContext } from '../effects.ts';
import type { Handover } from './handover.ts';

/** It assumes nothing about earlier owners, so it also serves a node that does not own the group. */
export function contextOf(
  { config, replica }: Context<'config' | 'replica'>,
  group: GroupState,
): GroupContext {
  const { identity, issuedKeys } = replica.state;
  return {
    group: group.definition.group,
    node: config.node,
    nodeNumber: replica.state.members[config.node]?.member.number ?? 0,
    clusterId: config.clusterId,
    ...(identity !== undefined && { uniqueName: uniqueNameOf(replica.state) }),
    ...(issuedKeys && { issuedKeys: recordAbout(issuedKeys, group.definition) }),
    epoch: group.epoch,
    reason: group.reason,
    previousOwner: group.previousOwner,
    resources: resolveGroup(group.definition, config.node).resources,
    ...volumeDirectoriesOf(replica.state, group.definition),
    predecessorFenced: false,
    lastEpoch: replica.state.lastEpoch,
  };
}

/**
 * Adds what an owner knows at the beginning of its epoch to the result of `contextOf`. `inherited` says what the
 * replica of a new daemon does not know yet.
 */
export function ownersContextOf(
  configured: GroupContext,
  group: GroupState,
  inherited: Handover | undefined,
): GroupContext {
  const { nodeNumber, uniqueName, volumeDirectories } = inherited ?? configured;
  return {
    ...configured,
    nodeNumber,
    ...(uniqueName !== undefined && { uniqueName }),
    ...(volumeDirectories && { volumeDirectories }),
    resources: withTimeToStart(configured.resources, group),
    ...(inherited ? { clean: group.foundClean } : leftBehind(group)),
    ...(!inherited && { newAddresses: newAddressesOf(group) }),
  };
}
