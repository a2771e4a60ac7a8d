/** Reads `volumes:`, and checks them against the rest of the file. `docs/configure/volumes.md` explains the keys. */
import { resolve } from 'node:path';
import type { VolumeDefinition } from '../cluster/definition.ts';
import { lockNameFault } from '../cluster/name.ts';
import { VOLUME_DISK } from '../resources/storage/disk/manifest.ts';
import type { Path } from './fault.ts';
import { warnOfWeakFence } from './groups.ts';
import { checkNode, type Nodes } from './members.ts';
import { actionTimeouts, glance, readParameters } from './resources.ts';
import { volumeSchema } from './schema.ts';
import { choice, listAt, readPart, textAt, valueAt } from './shape.ts';
import { bytesOf, isTooLarge } from './size.ts';
import type { Source } from './source.ts';
import type { Uses } from './uses.ts';
import { notInFile } from './wording.ts';

/** Undefined: the file has no `volumes:`. */
export function readVolumes(
  source: Source,
  uses: Uses,
  nodes: Nodes,
): readonly VolumeDefinition[] | undefined {
  checkReferences(source);
  if (valueAt(source.value, 'volumes') === undefined) return undefined;
  const volumes: VolumeDefinition[] = [];
  listAt(source.value, 'volumes').forEach((raw, index) => {
    const path = ['volumes', index];
    const { name } = glance(raw);
    if (name !== null && !uses.use('DUPLICATE_NAME', 'name', name, [...path, 'name'])) return;
    const volume = readVolume(source, path, raw, nodes);
    if (volume === null || isTooLarge(source, path, bytesOf(volume))) return;
    checkName(source, [...path, 'name'], volume.volume);
    checkInterconnect(source, [...path, 'interconnect'], volume, volumes[0] ?? volume);
    volumes.push(volume);
  });

  return volumes;
}

function readVolume(
  source: Source,
  path: Path,
  raw: unknown,
  members: Nodes,
): VolumeDefinition | null {
  const read = readPart(source, path, raw, volumeSchema);
  if (read === null) return null;
  const { nodes = [], interconnect } = read;
  if (!nodes.every((node, at) => checkNode(source, [...path, 'nodes', at], node, members)))
    return null;
  const hosts = { nodes: members, owners: read.nodes ?? members };
  const parameters = readParameters(source, [...path, 'disk'], read.disk, VOLUME_DISK, hosts);
  if (parameters === null) return null;
  warnOfWeakFence(source, [...path, 'disk'], parameters);
  const { type, directory, options = [] } = read['cluster-filesystem'];
  return {
    volume: read.name,
    disk: {
      name: 'disk',
      type: 'disk',
      needs: [],
      parameters,
      ...actionTimeouts(read, VOLUME_DISK),
    },
    filesystem: { type, directory: resolve(directory), options },
    nodes: [...new Set(nodes)],
    interconnect,
    onExpulsion: read['on-expulsion'],
    ...(!read.encrypt && { encrypt: false }),
  };
}

function checkName(source: Source, path: Path, name: string): void {
  const fault = lockNameFault(name);
  if (fault !== null) source.error('CONFIG_INVALID', path, fault, 'choose another name');
}

function checkInterconnect(
  source: Source,
  path: Path,
  { interconnect }: VolumeDefinition,
  first: VolumeDefinition,
): void {
  const known = listAt(source.value, 'interconnects').map(String);
  if (known.length > 0 && !known.includes(interconnect)) {
    source.error(
      'CONFIG_INVALID',
      path,
      `there is no interconnect ${interconnect}`,
      choice(interconnect, known, 'add it'),
    );
  } else if (interconnect !== first.interconnect) {
    const detail = 'the kernel sends the locks of all volumes over one interconnect';
    source.error('CONFIG_INVALID', path, detail, `use the same one as volume ${first.volume}`);
  }
}

/** Only warns, because a group may use a volume that the cluster has already. */
function checkReferences(source: Source): void {
  const known = listAt(source.value, 'volumes').flatMap((raw) => glance(raw).name ?? []);
  listAt(source.value, 'groups').forEach((group, index) => {
    listAt(group, 'resources').forEach((resource, at) => {
      const name = textAt(resource, 'volume');
      if (glance(resource).type !== 'volume' || name === null || known.includes(name)) return;
      const path = ['groups', index, 'resources', at, 'volume'];
      source.warn(
        path,
        notInFile('volume', name),
        choice(name, known, 'check that the cluster has it'),
      );
    });
  });
}
