/** A volume shares neither its disk nor its directory. File checks and the state machine both ask here. */
import type { GroupDefinition, ResourceDefinition, VolumeDefinition } from './definition.ts';
import type { ClusterState } from './state.ts';
import { allVolumes } from './volume-queries.ts';

type Neighbours = {
  readonly groups?: readonly GroupDefinition[];
  readonly volumes?: readonly VolumeDefinition[];
  readonly witness?: string | null | undefined;
};
type Conflict = { readonly over: 'disk' | 'directory'; readonly detail: string };

/** GFS2 keeps `CLUSTER:VOLUME` in its superblock (mkfs.gfs2(8)). */
const LONGEST_NAME = 30;

/** Why GFS2 cannot use this name. Null: it can. */
export function lockNameFault(name: string): string | null {
  if (/^[\w-]+$/.test(name) && name.length <= LONGEST_NAME) return null;
  return `GFS2 allows at most ${LONGEST_NAME} letters, digits, dashes or underscores in the name of a volume`;
}

export function conflictOf(
  { volume, disk, filesystem: { directory } }: VolumeDefinition,
  { groups = [], volumes = [], witness }: Neighbours,
): Conflict | null {
  const users = [
    { who: 'the witness', disks: [witness?.replace(/^disk:/, '')], directories: [] },
    ...groups.map(({ group, resources }) => ({
      who: `group ${group}`,
      disks: resources.flatMap(diskNames),
      directories: resources.flatMap(({ type, parameters }) =>
        type === 'filesystem' || type === 'bind' ? String(parameters['directory']) : [],
      ),
    })),
    ...volumes
      .filter((one) => one.volume !== volume)
      .map((one) => ({
        who: `volume ${one.volume}`,
        disks: diskNames(one.disk),
        directories: [one.filesystem.directory],
      })),
  ];
  for (const { who, disks, directories } of users) {
    const shared = diskNames(disk).find((one) => disks.includes(one));
    if (shared !== undefined)
      return { over: 'disk', detail: `volume ${volume} and ${who} use the same disk` };
    if (directories.some((one) => holds(one, directory) || holds(directory, one)))
      return {
        over: 'directory',
        detail: `${who} mounts at, above or below ${directory} of volume ${volume}`,
      };
  }
  return null;
}

/** Why a new group does not fit beside the volumes. Null: it fits. */
export function conflictWithVolumes(state: ClusterState, added: GroupDefinition): string | null {
  const [first] = allVolumes(state).flatMap(
    (one) => conflictOf(one.definition, { groups: [added] }) ?? [],
  );
  return first?.detail ?? null;
}

export function neighboursIn(state: ClusterState): Neighbours {
  return {
    groups: Object.values(state.groups).flatMap(({ definition, pending }) =>
      pending ? [definition, pending.definition] : definition,
    ),
    volumes: allVolumes(state).map(({ definition }) => definition),
  };
}

/** The identity of a disk, and the devices that all nodes use for it. */
export function diskNames({
  type,
  parameters: { identity, device },
}: ResourceDefinition): string[] {
  return type === 'disk' ? [identity ?? [], device ?? []].flat().map(String) : [];
}

function holds(outer: string, inner: string): boolean {
  const plain = (path: string) => `${path}/`.replace(/\/(\.?\/)+/g, '/');
  return plain(inner).startsWith(plain(outer));
}
