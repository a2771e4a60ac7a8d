/**
 * The only claims that feature level 1 knows: a volume shares neither its disk nor its directory.
 * A stored log may still begin with definitions at that level, also with refused ones. Its replay must give
 * the same state on every node, so this rule and its spellings must never change.
 */
import { type Refused, refuse } from '../apply/result.ts';
import type { Command } from '../command.ts';
import type { GroupDefinition, VolumeDefinition } from '../definition.ts';
import type { ClusterState } from '../state.ts';
import { allVolumes, diskNames } from '../volume-queries.ts';

type Storage = {
  readonly name: string;
  readonly disks: readonly string[];
  readonly directories: readonly string[];
};

export function refuseVolumeConflict(state: ClusterState, command: Command): Refused | null {
  if (command.kind !== 'define-group' && command.kind !== 'define-volume') return null;
  const volumes = allVolumes(state).map(({ definition }) => ofVolume(definition));
  if (command.kind === 'define-group') return refuseOverlap(ofGroup(command.definition), volumes);
  const groups = Object.values(state.groups).flatMap(({ definition, pending }) =>
    pending ? [definition, pending.definition] : definition,
  );
  return refuseOverlap(ofVolume(command.definition), [...groups.map(ofGroup), ...volumes]);
}

function refuseOverlap(wanted: Storage, others: readonly Storage[]): Refused | null {
  const isNested = (path: string) =>
    wanted.directories.some((own) => holds(own, path) || holds(path, own));
  const other = others.find(
    ({ name, disks, directories }) =>
      name !== wanted.name &&
      (disks.some((disk) => wanted.disks.includes(disk)) || directories.some(isNested)),
  );
  if (other === undefined) return null;
  const detail = `${wanted.name} and ${other.name} share a disk or a directory`;
  return refuse('INVALID_DEFINITION', detail);
}

function ofGroup({ group, resources }: GroupDefinition): Storage {
  const mounts = resources.filter(({ type }) => type === 'filesystem' || type === 'bind');
  const directories = mounts.map(({ parameters }) => String(parameters['directory']));
  return { name: `group ${group}`, disks: resources.flatMap(diskNames), directories };
}

function ofVolume({ volume, disk, filesystem }: VolumeDefinition): Storage {
  return { name: `volume ${volume}`, disks: diskNames(disk), directories: [filesystem.directory] };
}

function holds(outer: string, inner: string): boolean {
  const plain = (path: string) => `${path}/`.replace(/\/(\.?\/)+/g, '/');
  return plain(inner).startsWith(plain(outer));
}
