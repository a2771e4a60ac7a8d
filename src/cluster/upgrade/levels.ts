/**
 * The feature levels up to `MINIMUM_LEVEL`, and the commands that each of them has brought. Every running cluster has
 * reached them. A stored log may still begin below them, and its replay must refuse what was refused then.
 */
import type { Command } from '../command.ts';
import type { ResourceDefinition } from '../definition.ts';
import { isMirror, mirrorSettings } from '../mirror.ts';

/** The level at which every log begins. */
export const FIRST_LEVEL = 1;

/** From this level on, the log has mirrors, edits of running groups, and the records of a service's data. */
export const BASE_LEVEL = 2;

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
};

/** The fields that the older commands about a mirror have got with `GENERATION_LEVEL`. */
const NEWER_MIRROR_FIELDS = ['generation', 'growth', 'lineage', 'over', 'rollback', 'version'];

/** `levelNeeded` for a command that has nothing of a level above the minimum. */
export function olderLevelNeeded(command: Command): number {
  if (usesNewerMirror(command)) return GENERATION_LEVEL;
  if (command.kind === 'define-group' && command.isDown) return ROLLBACK_LEVEL;
  if (namesProgram(command)) return PROGRAM_LEVEL;
  if (hasKeyRouted(command)) return ROUTED_LEVEL;
  if ('unservedMs' in command) return OUTAGE_LEVEL;
  if (usesBaseFields(command)) return BASE_LEVEL;
  return SINCE_LEVEL[command.kind] ?? FIRST_LEVEL;
}

function usesNewerMirror(command: Command): boolean {
  if (command.kind === 'define-group')
    return command.definition.resources.filter(isMirror).some((resource) => {
      const { interconnect, beforeCopy } = mirrorSettings(resource);
      return interconnect !== null || beforeCopy !== null;
    });
  return command.kind.startsWith('mirror-') && NEWER_MIRROR_FIELDS.some((key) => key in command);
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

function hasKeyRouted(command: Command): boolean {
  if (command.kind !== 'define-group') return false;
  return command.definition.resources.some(
    ({ type, parameters }) => type === 'floating-ip' && 'routed' in parameters,
  );
}

/** These commands are refused at the first level, and every replay of a log must refuse the same. */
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
