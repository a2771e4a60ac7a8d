/** Finds the data of a container that would stay behind on this node when its group moves. */
import { resolve } from 'node:path';
import { realpath } from '../../../linux/files.ts';
import { trustedPath } from '../../../linux/host/trusted-path.ts';
import { isWithin, mounts, visibleMount } from '../../../linux/mounts.ts';
import { type ActionContext, OK, type Outcome } from '../../agent.ts';
import { failed } from '../../outcome.ts';
import { mountsOf } from '../../prerequisites/survey.ts';
import type { ContainerParameters } from './engines.ts';
import { dataPlaces, type Layout, type Mapping, plannedLayout } from './mappings.ts';

export type Subject = Omit<ActionContext, 'signal'> & { readonly parameters: ContainerParameters };

/** Every node can mount these at once, so their files need not move. */
const SHARED_FILE_SYSTEM = /^(nfs4?|cifs|smb3|ceph|lustre|gfs2|ocfs2|fuse\.(glusterfs|ceph-fuse))$/;

export async function strandedIn(layout: Layout, subject: Subject): Promise<readonly Mapping[]> {
  const places = dataPlaces(layout, subject.parameters.disposable);
  const moving = await Promise.all(
    places.map(({ kind, source }) => kind === 'node' && movesWithGroup(source, subject)),
  );
  return places.filter((_, at) => !moving[at]);
}

/** Whether a container with this definition may start from an image with these volumes. */
export async function judgeVolumes(
  imageVolumes: readonly string[],
  subject: Subject,
): Promise<Outcome> {
  const stranded = await strandedIn(plannedLayout(subject.parameters, imageVolumes), subject);
  if (stranded.length === 0) return OK;
  const remedy =
    "map exactly that path to the group's storage in `volumes`, or list it in `disposable`";
  const detail = `${placesText(stranded)} would not move with the group; ${remedy}`;
  const missing = stranded.map(({ directory }) => directory).join(' ');
  return { ...failed('CONTAINER_VOLUME_UNMAPPED', detail), missing };
}

export function placesText(places: readonly Mapping[]): string {
  return places
    .map(({ directory, source }) => (source === '' ? directory : `${directory} (in ${source})`))
    .join(' and ');
}

export function movingMounts(subject: Subject): readonly string[] {
  return [...mountsOf(subject), ...(subject.dataRecords?.mountsBeside?.() ?? [])];
}

async function movesWithGroup(source: string, subject: Subject): Promise<boolean> {
  const path = await withoutLinks(source);
  const resolved = await Promise.all(movingMounts(subject).map(withoutLinks));
  if (resolved.some((point) => isWithin(path, point))) return true;
  return SHARED_FILE_SYSTEM.test(visibleMount(path, mounts())?.type ?? '');
}

/** On a standby, the path and the target of a link do not exist yet. */
function withoutLinks(path: string): Promise<string> {
  return realpath(path)
    .catch(() => trustedPath(path))
    .catch(() => resolve(path));
}
