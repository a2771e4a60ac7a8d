/**
 * Which file system holds a service, and how it is mounted for one that needs `sync` only with some settings. Pure.
 *
 * An operator may give nginx such settings at any moment, and a mount cannot read them. So the mount takes precautions.
 * It gets `sync` unless that would slow down another program. Otherwise the owner adds the option when it sees such
 * settings (`services/sync-mount.ts`). On XFS, that remount covers only the content of files. So XFS is mounted with
 * `wsync`, which covers their names, and leaves a database's writes to its files alone.
 *
 * Reference: xfs(5), "wsync"; XFS_FEAT_WSYNC in Linux fs/xfs/xfs_super.c.
 */
import type { ResourceDefinition } from '../cluster/definition.ts';
import { withNeeds } from '../cluster/dependencies.ts';
import { isWithin } from '../linux/mounts.ts';
import { classOf, MANIFESTS } from './manifests.ts';
import { mountPointOf } from './storage/below.ts';

type Resources = readonly ResourceDefinition[];

const serviceOf = ({ type }: ResourceDefinition) => MANIFESTS.get(type)?.service;

export function mountOptionsOf({ parameters }: ResourceDefinition): readonly string[] {
  return [parameters['options'] ?? []].flat().map(String);
}

/** `mount` is the nearest one above the service's directory. `home` is the file system or the volume behind it. */
export function mountsAround(service: ResourceDefinition, needed: Resources) {
  const mount = needed.findLast((resource) => {
    const point = mountPointOf(resource);
    return point !== null && isWithin(String(service.parameters['directory']), point);
  });
  const bound = needed.find(({ name }) => name === mount?.parameters['filesystem']);
  return { mount, home: bound ?? mount ?? needed.find(({ type }) => type === 'volume') };
}

export function homeIn(all: Resources, service: ResourceDefinition) {
  return mountsAround(service, withNeeds(all, service.needs)).home;
}

/** The programs on this file system that have no use for the option `sync`. */
export function slowedPrograms(filesystem: ResourceDefinition, all: Resources): Resources {
  return all.filter((other) => {
    const service = serviceOf(other);
    if (service === undefined)
      return classOf(other) === 'application' && withNeeds(all, other.needs).includes(filesystem);
    const isSyncing = !service.needsSyncMount && !service.mayNeedSyncMount;
    return isSyncing && homeIn(all, other) === filesystem;
  });
}

/** Whether the file system of this service gets `sync` whatever the service's settings are. */
export function syncsAsPrecaution(all: Resources, serviceName: string): boolean {
  const service = all.find(({ name }) => name === serviceName);
  if (service === undefined || !serviceOf(service)?.mayNeedSyncMount) return false;
  const home = homeIn(all, service);
  return (
    home?.type === 'filesystem' &&
    !mountOptionsOf(home).includes('async') &&
    slowedPrograms(home, all).length === 0
  );
}

/**
 * The options that a mount adds to those of its definition.
 *
 * @param fstype what the disk has
 */
export function precautionsFor(all: Resources, filesystemName: string, fstype: string): string[] {
  const isThis = (resource?: ResourceDefinition) => resource?.name === filesystemName;
  const users = all.filter(
    (user) => serviceOf(user)?.mayNeedSyncMount && withNeeds(all, user.needs).some(isThis),
  );
  const residents = all.filter((user) => serviceOf(user) && isThis(homeIn(all, user)));
  const own = users.filter((user) => residents.includes(user));
  // Btrfs does not sync a rename with any option.
  if (fstype !== 'btrfs' && own.some(({ name }) => syncsAsPrecaution(all, name))) return ['sync'];
  // Settings may also lead uploads to a further disk, but hardly to that of another service.
  const mayGetUploads = own.length > 0 || (users.length > 0 && residents.length === 0);
  return fstype === 'xfs' && mayGetUploads ? ['wsync'] : [];
}
