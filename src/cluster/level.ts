/**
 * The feature level says which commands every member can apply. It lets releases be mixed during an
 * upgrade. The level is committed, and the leader raises it when every member has announced the higher one.
 *
 * A release that adds a command raises `FEATURE_LEVEL` and lists the command in `SINCE_LEVEL`. A release
 * that changes what a command does keeps the old result while `state.level` is lower. A new field or parameter
 * needs a case in `levelNeeded`, because an older release refuses it.
 */
import type { Command, CommandOf } from './command.ts';
import type { ResourceDefinition } from './definition.ts';
import { isMirror, mirrorSettings } from './mirror.ts';

export const FIRST_LEVEL = 1;

/** From this level on, the state refuses conflicting claims (`claims/`) and notes added addresses. */
export const CLAIMS_LEVEL = 2;

/** The highest level that this release knows. */
export const FEATURE_LEVEL = 3;

/** From this level on, the state has records of the services' data (`data-past.ts`). */
export const DATA_LEVEL = 2;

/** A daemon that announces this level asks for its peers on the clients' networks (`detector/reach.ts`). */
export const HELLO_LEVEL = 2;

/** From this level on, the nodes tell each other about the clients of their addresses (`daemon/clients/`). */
export const CLIENTS_LEVEL = 2;

/** From this level on, a timeline has the phase `recover`, and a database may have a `recovery-time`. */
export const RECOVERY_LEVEL = 2;

/** From this level on, a `release` may name groups that flush ahead of their own release. */
export const FLUSH_AHEAD_LEVEL = 2;

/** From this level on, every daemon knows the questions of `holdfast disk grow`. */
export const GROW_LEVEL = 2;

/** From this level on, a running group changes in place, and a resource may have `critical: false` (`edit.ts`). */
export const EDIT_LEVEL = 2;

/** From this level on, a group may have a mirror (`mirror.ts`). */
export const MIRROR_LEVEL = 2;

/** From this level on, a member that cannot unmount a volume stays mounted (`apply-generation.ts`). */
export const BUSY_MOUNT_LEVEL = 2;

/**
 * From this level on, the legs of a mirror have generations (`mirror-generation.ts`), a new mirror gets the second
 * version of the label, and a stale leg stays stale until a copy begins.
 */
export const GENERATION_LEVEL = 3;

const SINCE_LEVEL: Partial<Record<Command['kind'], number>> = {
  'record-data': DATA_LEVEL,
  'stamp-data': DATA_LEVEL,
  'judge-restart': DATA_LEVEL,
  'accept-data': DATA_LEVEL,
  edited: EDIT_LEVEL,
  'order-resource': EDIT_LEVEL,
  'order-done': EDIT_LEVEL,
  abandon: EDIT_LEVEL,
  'mirror-create': MIRROR_LEVEL,
  'mirror-alone': MIRROR_LEVEL,
  'mirror-join': MIRROR_LEVEL,
  'mirror-checkpoint': MIRROR_LEVEL,
  'mirror-synced': MIRROR_LEVEL,
  'mirror-forget': MIRROR_LEVEL,
  'mirror-replace': MIRROR_LEVEL,
  'mirror-trust': MIRROR_LEVEL,
  'mirror-delete': MIRROR_LEVEL,
  'mirror-copy': GENERATION_LEVEL,
  'mirror-generation': GENERATION_LEVEL,
  'mirror-grow': GENERATION_LEVEL,
};

/** The fields that the older commands about a mirror have got with `GENERATION_LEVEL`. */
const NEWER_MIRROR_FIELDS = ['generation', 'growth', 'lineage', 'over', 'rollback', 'version'];

/** The level that a release must know to apply the command. */
export function levelNeeded(command: Command): number {
  if (usesNewerMirror(command)) return GENERATION_LEVEL;
  if (command.kind === 'define-group' && command.definition.resources.some(replacesProbe)) return 2;
  if (command.kind === 'define-group' && command.definition.resources.some(setsHold))
    return CLIENTS_LEVEL;
  if (command.kind === 'define-group' && command.definition.resources.some(isMirror))
    return MIRROR_LEVEL;
  if (command.kind === 'release' && command.flushAhead !== undefined) return FLUSH_AHEAD_LEVEL;
  if (command.kind === 'define-group' && usesEdits(command)) return EDIT_LEVEL;
  if (command.kind === 'member-report' && command.report.kind === 'stays') return BUSY_MOUNT_LEVEL;
  if (namesRecovery(command)) return RECOVERY_LEVEL;
  if (command.kind !== 'set-level') return SINCE_LEVEL[command.kind] ?? FIRST_LEVEL;
  return Math.max(FIRST_LEVEL, Math.min(command.level, FEATURE_LEVEL));
}

function usesNewerMirror(command: Command): boolean {
  if (command.kind === 'define-group')
    return command.definition.resources.filter(isMirror).some((resource) => {
      const { interconnect, beforeCopy } = mirrorSettings(resource);
      return interconnect !== null || beforeCopy !== null;
    });
  return command.kind.startsWith('mirror-') && NEWER_MIRROR_FIELDS.some((key) => key in command);
}

/** At level 1, these types ignore the parameters `readiness` and `monitor`. */
const FIRST_SERVICES = ['postgresql', 'mariadb', 'redis', 'nginx', 'samba', 'opensmtpd'];

function replacesProbe({ type, parameters }: ResourceDefinition): boolean {
  return FIRST_SERVICES.includes(type) && ('readiness' in parameters || 'monitor' in parameters);
}

function setsHold({ type, parameters }: ResourceDefinition): boolean {
  return type === 'floating-ip' && 'hold-clients' in parameters;
}

function usesEdits({ inPlace, definition }: CommandOf<'define-group'>): boolean {
  const isNew = ({ critical, parameters }: ResourceDefinition) =>
    critical === false || Object.keys(parameters).some((key) => /^reload(@|$)/.test(key));
  return inPlace === true || definition.resources.some(isNew);
}

function namesRecovery(command: Command): boolean {
  if ('timings' in command) return command.timings.some(({ phase }) => phase === 'recover');
  if (command.kind !== 'define-group') return false;
  const { policy, resources } = command.definition;
  return policy?.budgetsMs.recover !== undefined || resources.some(hasRecoveryTarget);
}

function hasRecoveryTarget({ parameters }: ResourceDefinition): boolean {
  return 'recovery-time' in parameters || 'recovery-rate' in parameters;
}

/** Whether the command must wait until the level has been raised. */
export function isTooNew(state: { readonly level: number }, command: Command): boolean {
  return command.kind !== 'set-level' && levelNeeded(command) > state.level;
}
