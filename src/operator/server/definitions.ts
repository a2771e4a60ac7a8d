/** Checks the definitions in the body of `apply`. The size of each comes first, so no huge one is examined. */
import type { z } from 'zod';
import { checkCommand } from '../../cluster/codec.ts';
import type { GroupDefinition, VolumeDefinition } from '../../cluster/definition.ts';
import { refusalOf, refusalOfVolume } from '../../config/refusal.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { REQUESTS, RequestOf } from '../api/operator.ts';
import { badRequest } from './http.ts';

export type ApplyBody = z.output<typeof REQUESTS.Apply>;

/** Each group is one log entry, which must fit into a frame that another member can relay. */
const MAX_DEFINITION_BYTES = 48 * 1024;

/** @throws {HoldfastError} BODY_TOO_LARGE, or BAD_REQUEST with the place of the first mismatch */
export function withCheckedDefinitions(body: ApplyBody): RequestOf<'apply'> {
  const groups = body.groups.map(checkedGroup);
  return { ...body, groups, volumes: body.volumes?.map(checkedVolume) };
}

function checkedGroup(definition: { readonly group: string }): GroupDefinition {
  checkSize(definition, { group: definition.group });
  const result = checkCommand({ kind: 'define-group', definition, expectedRevision: 0, by: '' });
  if (!result.ok || result.value.kind !== 'define-group') {
    throw badRequest('body.groups', result.ok ? '' : result.error.detail);
  }
  const refusal = refusalOf(result.value.definition);
  if (refusal !== null) throw badRequest('body.groups', refusal);
  return result.value.definition;
}

function checkedVolume(definition: VolumeDefinition): VolumeDefinition {
  checkSize(definition, { volume: definition.volume });
  const refusal = refusalOfVolume(definition);
  if (refusal !== null) throw badRequest('body.volumes', refusal);
  return definition;
}

function checkSize(definition: object, about: object): void {
  const bytes = Buffer.byteLength(JSON.stringify(definition));
  if (bytes <= MAX_DEFINITION_BYTES) return;
  throw new HoldfastError('BODY_TOO_LARGE', { ...about, bytes, limit: MAX_DEFINITION_BYTES });
}
