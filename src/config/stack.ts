/** Checks that the layers on the disks of a group fit together. */
import type { ResourceDefinition } from '../cluster/definition.ts';
import { isMirror } from '../cluster/mirror.ts';
import { MAX_MAP_NAME, ownMapName } from '../linux/disk/map-names.ts';
import { LAYERS, namesBelow } from '../resources/storage/below.ts';
import type { PlacedResource } from './resources.ts';
import type { Source } from './source.ts';
import { Uses } from './uses.ts';

/** The types that name their maps after group and resource, each with its longest suffix. */
const MAP_SUFFIXES = new Map([
  ['partition', ''],
  ['luks', ''],
  ['mirror', '+export'],
]);

export function checkStack(
  source: Source,
  group: string,
  resources: readonly PlacedResource[],
): void {
  const uses = new Uses(source);
  for (const { path, definition } of resources) {
    if (definition.type !== 'partition') continue;
    // Partitions share their disk with each other, and with nothing else.
    uses.claim('disk', String(definition.parameters['disk']), [...path, 'disk']);
  }
  for (const placed of resources) {
    const { name, type } = placed.definition;
    const suffix = MAP_SUFFIXES.get(type);
    if (suffix !== undefined && ownMapName(group, name).length + suffix.length > MAX_MAP_NAME) {
      const detail = 'the names of group and resource are too long for a device name';
      source.error('CONFIG_INVALID', [...placed.path, 'name'], detail, 'shorten one of them');
    }
    for (const lower of namesBelow(placed.definition)) {
      const below = resources.find(({ definition }) => definition.name === lower);
      if (below !== undefined) checkPlace(source, uses, placed, below.definition);
    }
  }
}

function checkPlace(
  source: Source,
  uses: Uses,
  { path, definition: { type, parameters } }: PlacedResource,
  below: ResourceDefinition,
): void {
  const { volume, number, size, uuid } = parameters;
  const reference = type === 'volume-group' ? 'disks' : 'disk';
  const at = (key: string) => [...path, key];
  const refuse = (key: string, detail: string, remedy: string) =>
    source.error('CONFIG_INVALID', at(key), detail, remedy);
  if (String(below.parameters['device']).startsWith('emulated:')) {
    refuse(reference, `${below.name} is emulated, and has no device`, 'use a real disk');
  } else if (type === 'partition') {
    uses.use('DUPLICATE_ADDRESS', 'partition', `${number} of ${below.name}`, at('number'));
  } else if (below.type !== 'volume-group' || type === 'volume-group') {
    uses.use('DUPLICATE_ADDRESS', 'disk', below.name, at(reference));
    const detail = `${below.name} is not a volume group, and is used as a whole`;
    if (volume !== undefined) refuse('volume', detail, 'remove `volume`');
    else if (size !== undefined) refuse('size', detail, 'remove `size`');
  } else if (volume === undefined) {
    const remedy = 'add `volume:` with the name of a logical volume';
    refuse(reference, `${below.name} is a volume group`, remedy);
  } else {
    uses.use('DUPLICATE_ADDRESS', 'volume', `${volume} of ${below.name}`, at('volume'));
  }
  const refusesCopies = parameters['fstype'] === 'xfs' || parameters['fstype'] === 'btrfs';
  const isHiddenFromStandby = LAYERS.includes(below.type) || isMirror(below);
  if (refusesCopies && uuid === undefined && isHiddenFromStandby) {
    const detail = 'a standby cannot read this UUID, so it would overlook a mounted snapshot';
    source.warn(at('fstype'), detail, 'add `uuid:` as `blkid` prints it on the owner');
  }
}
