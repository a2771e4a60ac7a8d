/**
 * The replicated state machine. Every node applies the same commands in the same order, with the same result.
 *
 * Every command has an answer in every state. A command that does not fit is refused with a code and
 * changes nothing. No rule reads a clock or a disk: the proposer writes what it observed into the command.
 *
 * References: src/README.md, "Ownership and lease"; Raft §5.3.
 */

import { unreachable } from '../lib/assert.ts';
import { isEqual } from '../lib/equal.ts';
import type { Epoch } from '../lib/ids.ts';
import * as extension from './apply-extension.ts';
import * as groups from './apply-groups.ts';
import * as members from './apply-members.ts';
import * as ownership from './apply-ownership.ts';
import * as policy from './apply-policy.ts';
import { booted, reboot } from './apply-reboot.ts';
import { type ApplyResult, type Refused, refuse } from './apply-result.ts';
import * as settings from './apply-settings.ts';
import { defineVolume, ruleOnVolume } from './apply-volumes.ts';
import type { Command, CommandEnvelope } from './command.ts';
import { repair, report, withLine } from './history.ts';
import { inheritInitiators, setInitiators } from './initiators.ts';
import { isTooNew, levelNeeded } from './level.ts';
import { extensionOf, groupOf } from './queries.ts';
import { type ClusterState, HISTORY_LIMIT } from './state.ts';
import { unfencedOwners } from './volume-queries.ts';

/** `epoch` is the group's epoch afterwards, or null if the command is not about one group. */
export type Applied = { readonly ok: true; readonly epoch: Epoch | null } | Refused;

/** After a refusal, `state` is the same object as before. */
export type Transition = { readonly state: ClusterState; readonly outcome: Applied };

/**
 * Applies the log entry at `index`, and adds its line to the history. An order that changes nothing gets no line, so
 * that it cannot push other lines out. `historyLimit` must be the same on all nodes.
 */
export function applyEntry(
  before: ClusterState,
  index: number,
  { command, atMs }: Pick<CommandEnvelope, 'command' | 'atMs'>,
  historyLimit = HISTORY_LIMIT,
): Transition {
  const result = rule(before, command);
  if (!result.ok) return { state: before, outcome: result };
  const { state, line, ...outcome } = result;
  if (line === null || ('by' in command && isEqual(before, state))) return { state, outcome };
  return { state: withLine(state, line, { index, atMs, limit: historyLimit }), outcome };
}

/** Applies a command without a date, to see what it would do. */
export function apply(state: ClusterState, index: number, command: Command): Transition {
  return applyEntry(state, index, { command });
}

function rule(state: ClusterState, command: Command): ApplyResult {
  if (command.kind !== 'create-cluster' && state.clusterId === null) {
    return refuse('NO_CLUSTER', `${command.kind} before create-cluster`);
  }
  if (isTooNew(state, command)) {
    const detail = `needs feature level ${levelNeeded(command)}; this is ${state.level}`;
    return refuse('FEATURE_LEVEL_LOW', detail);
  }
  switch (command.kind) {
    case 'create-cluster':
      return members.createCluster(state, command);
    case 'invite':
      return members.invite(state, command);
    case 'revoke-invitation':
      return members.revokeInvitation(state, command);
    case 'admit-member':
      return members.admitMember(state, command);
    case 'set-role':
      return members.setRole(state, command);
    case 'set-witness':
      return members.setWitness(state, command);
    case 'remove-member':
      return members.removeMember(state, command);
    case 'recover':
      return members.recover(state, command);
    case 'define-group':
      return groups.defineGroup(state, command);
    case 'set-mode':
      return policy.setMode(state, command);
    case 'set-level':
      return policy.setLevel(state, command);
    case 'forget-failures':
      return policy.forgetFailures(state, command);
    case 'returned':
      return settings.returned(state, command);
    case 'set-timeouts':
      return settings.setTimeouts(state, command);
    case 'advance-timeouts':
      return settings.advanceTimeouts(state, command);
    case 'set-initiators':
      return setInitiators(state, command);
    case 'booted':
      return booted(state, command);
    case 'inherit-initiators':
      return inheritInitiators(state, command);
    case 'reboot':
      return reboot(state, command);
    case 'set-interconnect':
      return settings.setInterconnect(state, command);
    case 'set-capacity':
      return policy.setCapacity(state, command);
    case 'extend':
      return extension.extend(state, command);
    case 'extension-held':
      return extension.extensionHeld(state, command);
    case 'end-extension':
      return extension.endExtension(state, command);
    case 'owner-silent':
      return extension.ownerSilent(state, command);
    case 'vouch':
      return extension.vouch(state, command);
    case 'extensions-counted':
      return extension.extensionsCounted(state, command);
    case 'disarm':
      return extension.disarm(state, command);
    case 'arm':
      return extension.arm(state, command);
    case 'define-volume':
      return defineVolume(state, command);
    default:
      return 'volume' in command ? ruleOnVolume(state, command) : ruleOnGroup(state, command);
  }
}

function ruleOnGroup(
  state: ClusterState,
  command: Extract<Command, { group: string }>,
): ApplyResult {
  const group = groupOf(state, command.group);
  if (group === null) return refuse('UNKNOWN_GROUP', `group ${command.group}`);
  // Of two commands that were planned on one state, only the first may win. `stopped` may end an earlier epoch.
  const isGuarded = 'expectedEpoch' in command && command.kind !== 'stopped';
  if (isGuarded && command.expectedEpoch !== group.epoch) {
    const detail = `group ${command.group} is in epoch ${group.epoch}, not ${command.expectedEpoch}`;
    return refuse('STALE_EPOCH', detail);
  }
  if (command.kind === 'assign' || command.kind === 'expired') {
    // The leader may have planned these before the extension was applied.
    if (extensionOf(state, group) !== null)
      return refuse('LEASE_EXTENDED', `group ${command.group}`);
    const [writer] = unfencedOwners(state, group);
    if (writer)
      return refuse('VOLUME_NOT_FENCED', `${writer.node} can still write to ${writer.volume}`);
  }
  switch (command.kind) {
    case 'delete-group':
      return groups.deleteGroup(state, group, command);
    case 'clear-location-preference':
      return policy.clearLocationPreference(state, group, command);
    case 'set-up-to':
      return policy.setUpTo(state, group, command);
    case 'assign':
      return ownership.assign(state, group, command);
    case 'release':
      return ownership.release(state, group, command);
    case 'teardown-hash':
      return ownership.noteTeardownHash(state, group, command);
    case 'vacated':
      return extension.vacated(state, group, command);
    case 'fenced':
      return ownership.fenced(state, group, command);
    case 'power-fenced':
      return ownership.powerFenced(state, group, command);
    case 'serving':
      return ownership.serving(state, group, command);
    case 'report':
      return report(state, group, command);
    case 'repair':
      return repair(state, group, command);
    case 'takeover-failed':
      return ownership.takeoverFailed(state, group, command);
    case 'stopped':
      return ownership.stopped(state, group, command);
    case 'expired':
      return ownership.expired(state, group, command);
    default:
      return unreachable(command);
  }
}
