/**
 * The feature level says which commands every member can apply. It lets releases be mixed during an
 * upgrade. The level is committed, and the leader raises it when every member has announced the higher one.
 *
 * A release that adds a command raises `FEATURE_LEVEL` and lists the command in `SINCE_LEVEL`. A release
 * that changes what a command does keeps the old result while `state.level` is lower. A new field or parameter
 * needs a case in `levelNeeded`, because an older release refuses it.
 */
import { isEqual } from '../lib/equal.ts';
import type { Command } from './command.ts';
import { isMirror, isReplicated } from './mirror.ts';
import { hasRecordFields } from './outages/older-members.ts';
import { withoutRights } from './service-data.ts';
import type { ClusterState } from './state.ts';
import { FIRST_LEVEL, olderLevelNeeded } from './upgrade/levels.ts';

export { FIRST_LEVEL };

/**
 * The level of the previous release, which is the oldest that may be a member. A cluster is raised to it before
 * anything else is committed. Only `upgrade/` and the rules of the log know what came before.
 */
export const MINIMUM_LEVEL = 3;

/** The highest level that this release knows. */
export const FEATURE_LEVEL = 4;

/** From this level on, no rollback returns to a program that an edit has replaced (`new-programs.ts`). */
export const NEW_PROGRAM_LEVEL = 4;

/** From this level on, a duration in a file needs a unit (`bare-timeouts.ts`). */
export const UNIT_LEVEL = 4;

/**
 * From this level on, a record of data says how they sort text, where their server has listened, and which rights it
 * needs at local paths. An operator can accept a node that sorts differently.
 */
export const COLLATION_LEVEL = 4;

/** From this level on, a container may have `disposable`, and the log knows its image and its stranded data. */
export const CONTAINER_LEVEL = 4;

/** From this level on, a new cluster has an identity, and an older one records its keys (`identity.ts`). */
export const IDENTITY_LEVEL = 4;

/** From this level on, a disk may have its `wwid` as its name, even if level 3 knows another (`disk-names.ts`). */
export const WWID_LEVEL = 4;

/** From this level on, the data of mirrors and the locks of volumes are encrypted (`encryption.ts`). */
export const ENCRYPTION_LEVEL = 4;

/** From this level on, a group may have a `replicated` database, and a mirror's record may describe one. */
export const REPLICATED_LEVEL = 4;

/** From this level on, a group counts its repairs, and `holdfast cleanup` forgets them (`repairs.ts`). */
export const REPAIRS_LEVEL = 4;

/** From this level on, the nodes compare their local files, and a resource may have `files`. */
export const FILES_LEVEL = 4;

/** A daemon that knows this level can be asked to send a trial alert. */
export const TRIAL_LEVEL = 4;

/** From this level on, a database may be declared as a read replica, and the planner lets it yield. */
export const READ_REPLICA_LEVEL = 4;

/** From this level on, the report of a stop names the holders of a file system that it has killed. */
export const KILLED_LEVEL = 4;

/**
 * From this level on, a command can expect a group's pending definition, a deletion can expect a revision, and a group
 * that is created again continues its revisions (`wanted/revisions.ts`).
 */
export const GUARD_LEVEL = 4;

/** From this level on, each group has a record of its outages, and the reports of owners name their resources. */
export const RECORD_LEVEL = 4;

const SINCE_LEVEL: Partial<Record<Command['kind'], number>> = {
  'pin-image': CONTAINER_LEVEL,
  'still-served': RECORD_LEVEL,
};

/** The level that a release must know to apply the command. */
export function levelNeeded(command: Command): number {
  if (usesNewerRecord(command)) return COLLATION_LEVEL;
  if (hasKeyDisposable(command) || 'renewsImages' in command) return CONTAINER_LEVEL;
  if (command.kind === 'set-witness' && command.address?.startsWith('disk:iqn.')) return WWID_LEVEL;
  if ('withRepairs' in command) return REPAIRS_LEVEL;
  if (hasNewerGuard(command)) return GUARD_LEVEL;
  if (hasRecordFields(command)) return RECORD_LEVEL;
  if ('killed' in command) return KILLED_LEVEL;
  if (namesReplicated(command)) return REPLICATED_LEVEL;
  if (namesReadReplica(command)) return READ_REPLICA_LEVEL;
  if (hasKeyFiles(command)) return FILES_LEVEL;
  if (namesEncryption(command)) return ENCRYPTION_LEVEL;
  if (command.kind !== 'set-level') return SINCE_LEVEL[command.kind] ?? olderLevelNeeded(command);
  return Math.max(FIRST_LEVEL, Math.min(command.level, FEATURE_LEVEL));
}

function hasNewerGuard(command: Command): boolean {
  const isDeletion = command.kind === 'delete-group' || command.kind === 'delete-volume';
  return 'expectedPending' in command || (isDeletion && 'expectedRevision' in command);
}

function namesReplicated(command: Command): boolean {
  if (command.kind !== 'define-group') return 'isReplicated' in command;
  return command.definition.resources.some(isReplicated);
}

function namesReadReplica(command: Command): boolean {
  if (command.kind !== 'define-group') return false;
  return command.definition.resources.some(
    ({ type, parameters }) =>
      type === 'postgresql' && ('role' in parameters || 'max-lag' in parameters),
  );
}

function namesEncryption(command: Command): boolean {
  if (command.kind === 'define-volume') return 'encrypt' in command.definition;
  if (command.kind !== 'define-group') return 'isEncrypted' in command;
  return command.definition.resources.some(
    (resource) => isMirror(resource) && 'encrypt' in resource.parameters,
  );
}

function usesNewerRecord(command: Command): boolean {
  if (command.kind !== 'record-data') return 'collationOf' in command;
  const { needs = [] } = command.record;
  if (!isEqual(needs, withoutRights(needs))) return true;
  return ['sorting', 'collationOf', 'ips'].some((key) => key in command.record);
}

function hasKeyFiles(command: Command): boolean {
  return command.kind === 'define-group' && command.definition.resources.some(({ files }) => files);
}

function hasKeyDisposable(command: Command): boolean {
  if (command.kind !== 'define-group') return false;
  return command.definition.resources.some(
    ({ type, parameters }) => type === 'container' && 'disposable' in parameters,
  );
}

/** The highest level that this release and all these daemons know. Undefined stands for a daemon that was not heard. */
export function commonLevel(announced: readonly (number | undefined)[]): number {
  if (announced.length === 0) return 0;
  return Math.min(FEATURE_LEVEL, ...announced.map((level) => level ?? 0));
}

/** The cluster has neither got its first level nor had an epoch. */
export function isFounding({ level, firstEpoch, lastEpoch }: ClusterState): boolean {
  return level === FIRST_LEVEL && lastEpoch < firstEpoch;
}

/** An old release has run the cluster. One that has never had an epoch gets its level from `planner/bootstrap.ts`. */
export function isOutdated({ level, firstEpoch, lastEpoch, clusterId }: ClusterState): boolean {
  return level < MINIMUM_LEVEL && clusterId !== null && lastEpoch >= firstEpoch;
}

/** Whether the command must wait until the level has been raised. */
export function isTooNew(state: { readonly level: number }, command: Command): boolean {
  return command.kind !== 'set-level' && levelNeeded(command) > state.level;
}
