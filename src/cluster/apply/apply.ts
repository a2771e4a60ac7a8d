/**
 * The replicated state machine. Every node applies the same commands in the same order, with the same result.
 *
 * Every command has an answer in every state. A command that does not fit is refused with a code and
 * changes nothing. No rule reads a clock or a disk: the proposer writes what it observed into the command.
 *
 * References: src/lease/README.md, "Ownership and lease"; Raft §5.3.
 */

import { isEqual } from '../../lib/equal.ts';
import type { Epoch } from '../../lib/ids.ts';
import { refuseConflict } from '../claims/rule.ts';
import type { Command, CommandEnvelope } from '../command.ts';
import { lastServed, repair, report, resumed, withLine } from '../history.ts';
import { inheritInitiators, setInitiators } from '../initiators.ts';
import { isTooNew, levelNeeded } from '../level.ts';
import { withOutagesRecorded, withServiceConfirmed } from '../outages/records.ts';
import { extensionOf, groupOf, memberOf } from '../queries.ts';
import { withRepairCounted } from '../repairs.ts';
import { type ClusterState, HISTORY_LIMIT, type MemberState } from '../state.ts';
import { refuseVolumeConflict } from '../upgrade/level-1-claims.ts';
import { abandon } from '../upgrade/level-2-edits.ts';
import { BASE_LEVEL } from '../upgrade/levels.ts';
import { unfencedOwners } from '../volume-queries.ts';
import { acceptData, judgeRestart, recordData, stampData } from './data.ts';
import { edited, orderDone, orderResource } from './edits.ts';
import * as extension from './extension.ts';
import * as groups from './groups.ts';
import { pinImage } from './images.ts';
import * as members from './members.ts';
import * as mirrors from './mirrors.ts';
import * as ownership from './ownership.ts';
import * as policy from './policy.ts';
import { booted, reboot } from './reboot.ts';
import {
  type ApplyResult,
  accept,
  type GroupRule,
  type Refused,
  type Rule,
  type RuleOn,
  refuse,
} from './result.ts';
import * as settings from './settings.ts';
import { defineVolume, ruleOnVolume } from './volumes.ts';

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
  if (command.kind === 'still-served')
    return { state: withServiceConfirmed(state, command, atMs), outcome };
  if (line === null || ('by' in command && isEqual(before, state))) return { state, outcome };
  const dated = 'unservedMs' in command ? { ...line, unservedMs: command.unservedMs } : line;
  const counted = withRepairCounted({ before, after: state }, command, atMs);
  const after = withLine(counted, dated, { index, atMs, limit: historyLimit });
  return { state: withOutagesRecorded({ before, after }, command), outcome };
}

/** Applies a command without a date, to see what it would do. */
export function apply(state: ClusterState, index: number, command: Command): Transition {
  return applyEntry(state, index, { command });
}

type GroupCommand = Extract<Command, { group: string }>;
type OtherKind = Exclude<Command, GroupCommand | { volume: string }>['kind'];

const RULES: { readonly [K in OtherKind]: Rule<K> } = {
  'create-cluster': members.createCluster,
  invite: members.invite,
  'revoke-invitation': members.revokeInvitation,
  'admit-member': members.admitMember,
  'set-witness': members.setWitness,
  recover: members.recover,
  'define-group': groups.defineGroup,
  'set-mode': policy.setMode,
  'set-level': policy.setLevel,
  'forget-failures': policy.forgetFailures,
  returned: settings.returned,
  'still-served': (state) => accept(state),
  'set-timeouts': settings.setTimeouts,
  'advance-timeouts': settings.advanceTimeouts,
  'set-interconnect': settings.setInterconnect,
  'extension-held': extension.extensionHeld,
  'end-extension': extension.endExtension,
  'owner-silent': extension.ownerSilent,
  vouch: extension.vouch,
  'extensions-counted': extension.extensionsCounted,
  disarm: extension.disarm,
  arm: extension.arm,
  'define-volume': defineVolume,
  'set-role': onMember(members.setRole),
  'remove-member': onMember(members.removeMember),
  'set-initiators': onMember(setInitiators),
  booted: onMember(booted),
  'inherit-initiators': onMember(inheritInitiators),
  reboot: onMember(reboot),
  'set-capacity': onMember(policy.setCapacity),
  extend: onMember(extension.extend),
};

const GROUP_RULES: { readonly [K in GroupCommand['kind']]: GroupRule<K> } = {
  'delete-group': groups.deleteGroup,
  'clear-location-preference': policy.clearLocationPreference,
  'set-up-to': policy.setUpTo,
  assign: ownership.assign,
  release: ownership.release,
  'teardown-hash': ownership.noteTeardownHash,
  vacated: extension.vacated,
  fenced: ownership.fenced,
  'power-fenced': ownership.powerFenced,
  'record-data': recordData,
  'stamp-data': stampData,
  'judge-restart': judgeRestart,
  'pin-image': pinImage,
  'accept-data': acceptData,
  'mirror-create': mirrors.createMirror,
  'mirror-alone': mirrors.goAlone,
  'mirror-join': mirrors.joinMirror,
  'mirror-copy': mirrors.beginCopy,
  'mirror-checkpoint': mirrors.checkpointCopy,
  'mirror-synced': mirrors.mirrorSynced,
  'mirror-generation': mirrors.advanceGeneration,
  'mirror-grow': mirrors.growMirror,
  'mirror-forget': mirrors.forgetMark,
  'mirror-replace': mirrors.replaceLeg,
  'mirror-trust': mirrors.trustLeg,
  'mirror-delete': mirrors.deleteMirror,
  serving: ownership.serving,
  edited,
  'order-resource': orderResource,
  'order-done': orderDone,
  abandon,
  report,
  repair,
  resumed,
  'last-served': lastServed,
  'takeover-failed': ownership.takeoverFailed,
  stopped: ownership.stopped,
  expired: ownership.expired,
};

function rule(state: ClusterState, command: Command): ApplyResult {
  if (command.kind !== 'create-cluster' && state.clusterId === null) {
    return refuse('NO_CLUSTER', `${command.kind} before create-cluster`);
  }
  if (isTooNew(state, command)) {
    const detail = `needs feature level ${levelNeeded(command)}; this is ${state.level}`;
    return refuse('FEATURE_LEVEL_LOW', detail);
  }
  if ('volume' in command) return ruleOnVolume(state, command);
  if ('group' in command) return ruleOnGroup(state, command);
  const result = (RULES[command.kind] as Rule<OtherKind>)(state, command);
  if (!result.ok) return result;
  const refuseClaims = state.level < BASE_LEVEL ? refuseVolumeConflict : refuseConflict;
  return refuseClaims(state, command) ?? result;
}

function onMember<C extends { readonly node: string }>(inner: RuleOn<MemberState, C>) {
  return (state: ClusterState, command: C) => {
    const member = memberOf(state, command.node);
    return member ? inner(state, member, command) : refuse('UNKNOWN_NODE', `node ${command.node}`);
  };
}

function ruleOnGroup(state: ClusterState, command: GroupCommand): ApplyResult {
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
  return (GROUP_RULES[command.kind] as GroupRule<GroupCommand['kind']>)(state, group, command);
}
