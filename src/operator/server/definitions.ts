/**
 * Checks the definitions in the body of `apply`. The size of each comes first, so no huge one is examined.
 *
 * A definition has one of two forms. The written form is that of a file, and the reader of files checks it. The stored
 * form is that of the log, and has the key `group` or `volume` in the place of `name`. The command line sends that one,
 * so that the daemon need not read a large file again.
 */
import { setImmediate } from 'node:timers/promises';
import type { z } from 'zod';
import { checkCommand } from '../../cluster/codec.ts';
import {
  type GroupDefinition,
  type VolumeDefinition,
  volumeDefinitionSchema,
} from '../../cluster/definition.ts';
import { checkGroupsFile, type WantedGroups } from '../../config/groups-file.ts';
import { refusalOf, refusalOfVolume } from '../../config/refusal.ts';
import { bytesOf } from '../../config/size.ts';
import { assertDefined } from '../../lib/assert.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { NodeId } from '../../lib/ids.ts';
import { excessOf, LIMITS } from '../../lib/limits.ts';
import type { Daemon, REQUESTS, RequestOf } from '../api/operator.ts';
import { mapInSlices } from '../in-slices.ts';
import { badRequest, checked } from './http.ts';
import { textAsSent } from './json-body.ts';

export type ApplyBody = z.output<typeof REQUESTS.Apply>;

type Section = 'groups' | 'volumes';
type Unchecked = ApplyBody['groups'][number];

/** @throws {HoldfastError} BODY_TOO_LARGE, or BAD_REQUEST with the place of the first mismatch */
export async function withCheckedDefinitions(
  daemon: Pick<Daemon, 'members'>,
  body: ApplyBody,
): Promise<RequestOf<'apply'>> {
  const isAnyWritten =
    body.groups.some((group) => !('group' in group)) ||
    body.volumes?.some((volume) => !('volume' in volume));
  const members = isAnyWritten ? (await daemon.members({ current: false })).data : [];
  const nodes = members.map(({ node }) => node);
  const revisions = new Map(Object.entries(body.revisions ?? {}));
  const read = (section: Section, written: Unchecked, index: number): WantedGroups => {
    const wanted = readWritten({ section, index }, written, nodes);
    // As in a file, only its own `revision` counts for it.
    revisions.delete(String(written['name']));
    for (const [name, revision] of Object.entries(wanted.revisions ?? {}))
      revisions.set(name, revision);
    return wanted;
  };
  const groups = await mapInSlices(
    body.groups,
    (group, index) =>
      checkedGroup('group' in group ? group : read('groups', group, index).groups[0], index),
    setImmediate,
  );
  const volumes = await mapInSlices(
    body.volumes ?? [],
    (volume, index) =>
      checkedVolume(
        'volume' in volume ? volume : read('volumes', volume, index).volumes?.[0],
        index,
      ),
    setImmediate,
  );
  refuseDuplicates(groups, volumes);
  const isGuarded = body.revisions !== undefined || revisions.size > 0;
  return {
    ...body,
    groups,
    volumes: body.volumes && volumes,
    ...(isGuarded && { revisions: Object.fromEntries(revisions) }),
  };
}

/** Reads one definition as a file of its own. The state machine checks how it fits to the others. */
function readWritten(
  { section, index }: { readonly section: Section; readonly index: number },
  written: Unchecked,
  nodes: readonly NodeId[],
): WantedGroups {
  checkSize(written, `body.${section}.${index}`);
  const { wanted, faults } = checkGroupsFile('body', textAsSent({ [section]: [written] }), nodes);
  if (wanted !== null) return wanted;
  const issues = faults.map(({ path, code, subject, detail, remedy }) => {
    const inner = path.replace(/^\w+(\[0\])?/, '').replace(/\[(\d+)\]/g, '.$1');
    const expected = `${[subject, detail].filter(Boolean).join(': ')}; ${remedy} (${code})`;
    return { at: `body.${section}.${index}${inner}`, expected };
  });
  throw new HoldfastError('BAD_REQUEST', { issues });
}

function checkedGroup(definition: object | undefined, index: number): GroupDefinition {
  const at = `body.groups.${index}`;
  checkSize(assertDefined(definition, 'the group of a file without faults'), at);
  const result = checkCommand({ kind: 'define-group', definition, expectedRevision: 0, by: '' });
  if (!result.ok || result.value.kind !== 'define-group') {
    throw badRequest(at, result.ok ? '' : result.error.detail);
  }
  const refusal = refusalOf(result.value.definition);
  if (refusal !== null) throw badRequest(at, refusal);
  return result.value.definition;
}

function checkedVolume(unchecked: object | undefined, index: number): VolumeDefinition {
  const at = `body.volumes.${index}`;
  checkSize(assertDefined(unchecked, 'the volume of a file without faults'), at);
  const definition = checked(volumeDefinitionSchema, unchecked, at);
  const refusal = refusalOfVolume(definition);
  if (refusal !== null) throw badRequest(at, refusal);
  return definition;
}

function checkSize(definition: object, at: string): void {
  const detail = excessOf(LIMITS.definitionBytes, bytesOf(definition));
  if (detail !== null) throw new HoldfastError('BODY_TOO_LARGE', { at, detail });
}

/** Groups and volumes share one name space. */
function refuseDuplicates(
  groups: readonly GroupDefinition[],
  volumes: readonly VolumeDefinition[],
): void {
  const places = new Map<string, string>();
  for (const { name, at } of [
    ...groups.map(({ group }, index) => ({ name: group, at: `body.groups.${index}` })),
    ...volumes.map(({ volume }, index) => ({ name: volume, at: `body.volumes.${index}` })),
  ]) {
    const first = places.getOrInsert(name, at);
    if (first !== at) throw badRequest(at, `another name, because ${first} defines ${name} too`);
  }
}
