/**
 * The feature level says which commands every member can apply. It lets releases be mixed during an
 * upgrade. The level is committed, and the leader raises it when every member has announced the higher one.
 *
 * A release that adds a command raises `FEATURE_LEVEL` and lists the command in `SINCE_LEVEL`. A release
 * that changes what a command does keeps the old result while `state.level` is lower. A new field or parameter
 * needs a case in `levelNeeded`, because an older release refuses it.
 */
import type { Command } from './command.ts';
import type { ResourceDefinition } from './definition.ts';
import { isMirror, mirrorSettings } from './mirror.ts';
import type { ClusterState } from './state.ts';

/** The level at which every log begins. */
export const FIRST_LEVEL = 1;

/**
 * The level of the previous release, 0.3.0, which is the oldest that may be a member. A cluster is raised to it before
 * anything else is committed. Only the state machine knows the rules below it, for the replay of stored entries.
 */
export const MINIMUM_LEVEL = 3;

/** The level of release 0.2.0. */
export const BASE_LEVEL = 2;

/** The highest level that this release knows. */
export const FEATURE_LEVEL = 4;

/**
 * From this level on, the legs of a mirror have generations (`mirror-generation.ts`), a new mirror gets the second
 * version of the label, and a stale leg stays stale until a copy begins.
 */
export const GENERATION_LEVEL = 3;

/** From this level on, an edit that fails is rolled back (`rollback.ts`). */
export const ROLLBACK_LEVEL = 3;

/**
 * From this level on, a record of data names its program and its needs, the type `mysql` exists, and a service may have
 * the parameters `program` and `user`.
 */
export const PROGRAM_LEVEL = 3;

/** From this level on, one interconnect is enough, and a floating address may be `routed`. */
export const ROUTED_LEVEL = 3;

/** From this level on, the history records when each outage began, and the interruptions within an epoch. */
export const OUTAGE_LEVEL = 3;

/** From this level on, no rollback returns to a program that an edit has replaced (`new-programs.ts`). */
export const NEW_PROGRAM_LEVEL = 4;

/** From this level on, a duration in a file needs a unit (`bare-timeouts.ts`). */
export const UNIT_LEVEL = 4;

/**
 * From this level on, a record of data says how they sort text and where their server has listened. An operator can
 * accept a node that sorts differently.
 */
export const COLLATION_LEVEL = 4;

/** From this level on, a container may have `disposable`, and the log knows its image and its stranded data. */
export const CONTAINER_LEVEL = 4;

/** From this level on, a new cluster has an identity, and an older one records its keys (`identity.ts`). */
export const IDENTITY_LEVEL = 4;

/** From this level on, a disk may have its `wwid` as its name, even if 0.3.0 knows another (`disk-names.ts`). */
export const WWID_LEVEL = 4;

/** From this level on, the data of mirrors and the locks of volumes are encrypted (`encryption.ts`). */
export const ENCRYPTION_LEVEL = 4;

const SINCE_LEVEL: Partial<Record<Command['kind'], number>> = {
  'record-data': BASE_LEVEL,
  'stamp-data': BASE_LEVEL,
  'judge-restart': BASE_LEVEL,
  'accept-data': BASE_LEVEL,
  edited: BASE_LEVEL,
  'order-resource': BASE_LEVEL,
  'order-done': BASE_LEVEL,
  abandon: BASE_LEVEL,
  'mirror-create': BASE_LEVEL,
  'mirror-alone': BASE_LEVEL,
  'mirror-join': BASE_LEVEL,
  'mirror-checkpoint': BASE_LEVEL,
  'mirror-synced': BASE_LEVEL,
  'mirror-forget': BASE_LEVEL,
  'mirror-replace': BASE_LEVEL,
  'mirror-trust': BASE_LEVEL,
  'mirror-delete': BASE_LEVEL,
  'mirror-copy': GENERATION_LEVEL,
  'mirror-generation': GENERATION_LEVEL,
  'mirror-grow': GENERATION_LEVEL,
  'pin-image': CONTAINER_LEVEL,
};

/** The fields that the older commands about a mirror have got with `GENERATION_LEVEL`. */
const NEWER_MIRROR_FIELDS = ['generation', 'growth', 'lineage', 'over', 'rollback', 'version'];

/** The level that a release must know to apply the command. */
export function levelNeeded(command: Command): number {
  if (usesNewerRecord(command)) return COLLATION_LEVEL;
  if (hasKeyDisposable(command) || 'renewsImages' in command) return CONTAINER_LEVEL;
  if (command.kind === 'set-witness' && command.address?.startsWith('disk:iqn.')) return WWID_LEVEL;
  if (namesEncryption(command)) return ENCRYPTION_LEVEL;
  if (usesNewerMirror(command)) return GENERATION_LEVEL;
  if (command.kind === 'define-group' && command.isDown) return ROLLBACK_LEVEL;
  if (namesProgram(command)) return PROGRAM_LEVEL;
  if (hasKeyRouted(command)) return ROUTED_LEVEL;
  if ('unservedMs' in command) return OUTAGE_LEVEL;
  if (usesBaseFields(command)) return BASE_LEVEL;
  if (command.kind !== 'set-level') return SINCE_LEVEL[command.kind] ?? FIRST_LEVEL;
  return Math.max(FIRST_LEVEL, Math.min(command.level, FEATURE_LEVEL));
}

function namesEncryption(command: Command): boolean {
  if (command.kind === 'define-volume') return 'encrypt' in command.definition;
  if (command.kind !== 'define-group') return 'isEncrypted' in command;
  return command.definition.resources.some(
    (resource) => isMirror(resource) && 'encrypt' in resource.parameters,
  );
}

function usesNewerMirror(command: Command): boolean {
  if (command.kind === 'define-group')
    return command.definition.resources.filter(isMirror).some((resource) => {
      const { interconnect, beforeCopy } = mirrorSettings(resource);
      return interconnect !== null || beforeCopy !== null;
    });
  return command.kind.startsWith('mirror-') && NEWER_MIRROR_FIELDS.some((key) => key in command);
}

function usesNewerRecord(command: Command): boolean {
  if (command.kind !== 'record-data') return 'collationOf' in command;
  return ['sorting', 'collationOf', 'ips'].some((key) => key in command.record);
}

function namesProgram(command: Command): boolean {
  if (command.kind === 'record-data')
    return 'program' in command.record || 'needs' in command.record;
  if (command.kind !== 'define-group') return false;
  return command.definition.resources.some(
    ({ type, parameters }) =>
      type === 'mysql' ||
      (FIRST_SERVICES.includes(type) && ('program' in parameters || 'user' in parameters)),
  );
}

function hasKeyDisposable(command: Command): boolean {
  if (command.kind !== 'define-group') return false;
  return command.definition.resources.some(
    ({ type, parameters }) => type === 'container' && 'disposable' in parameters,
  );
}

function hasKeyRouted(command: Command): boolean {
  if (command.kind !== 'define-group') return false;
  return command.definition.resources.some(
    ({ type, parameters }) => type === 'floating-ip' && 'routed' in parameters,
  );
}

/** Release 0.2.0 refuses these commands at the first level, and all replicas must refuse the same. */
function usesBaseFields(command: Command): boolean {
  if (command.kind === 'release' && command.flushAhead !== undefined) return true;
  if (command.kind === 'member-report') return command.report.kind === 'stays';
  if ('timings' in command) return command.timings.some(({ phase }) => phase === 'recover');
  if (command.kind !== 'define-group') return false;
  const { policy, resources } = command.definition;
  if (command.inPlace === true || policy?.budgetsMs.recover !== undefined) return true;
  return resources.some(isBaseResource);
}

/** At the first level, these types ignore the parameters `readiness` and `monitor`. */
const FIRST_SERVICES = ['postgresql', 'mariadb', 'redis', 'nginx', 'samba', 'opensmtpd'];

function isBaseResource(resource: ResourceDefinition): boolean {
  const { type, critical, parameters } = resource;
  return (
    isMirror(resource) ||
    critical === false ||
    (FIRST_SERVICES.includes(type) && ('readiness' in parameters || 'monitor' in parameters)) ||
    (type === 'floating-ip' && 'hold-clients' in parameters) ||
    'recovery-time' in parameters ||
    'recovery-rate' in parameters ||
    Object.keys(parameters).some((key) => /^reload(@|$)/.test(key))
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
