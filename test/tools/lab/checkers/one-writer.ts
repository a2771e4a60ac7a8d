/**
 * P2, as the target sees it: two nodes never have a writable mount of one disk while the target takes the writes of
 * both.
 *
 * The machines and the target are not asked in one instant, and a takeover is faster than one look. So a state counts
 * only if two looks in a row show it.
 */
import { mayWrite, type Observation } from '../recording/observer.ts';
import type { Recording, WatchedGroup } from '../recording/record.ts';
import { type Checker, moment } from './checker.ts';

export const oneWriter: Checker<Recording> = {
  name: 'one-writer',
  lacks: ({ groups }) =>
    groups.some(mountsSharedDisk) ? null : 'no group mounts a disk of its own',
  check: (record) =>
    record.groups.filter(mountsSharedDisk).flatMap((group) => checkGroup(record, group)),
};

/** No target stands between a node and a mirror. There, `lost-writes` and `equal-legs` show a second writer. */
function mountsSharedDisk({ directories, legs }: WatchedGroup): boolean {
  return directories.length > 0 && legs === undefined;
}

function checkGroup(record: Recording, group: WatchedGroup): readonly string[] {
  const looks = record.observations.map((look) => ({ at: look.at, nodes: writers(look, group) }));
  if (looks.every(({ nodes }) => nodes.length === 0))
    return [`deaf: no look has shown a node that can write the disk of ${group.name}`];
  const double = looks.find(
    ({ nodes }, index) => nodes.length > 1 && nodes.join() === looks[index + 1]?.nodes.join(),
  );
  if (double === undefined) return [];
  const names = double.nodes.map((node) => `node${node}`).join(' and ');
  return [`${names} can both write the disk of ${group.name} at ${moment(record, double.at)}`];
}

function writers({ guests, reservations }: Observation, group: WatchedGroup): readonly number[] {
  const disks = reservations.filter(({ lun }) => group.luns.includes(lun));
  return guests
    .filter(({ mounts }) =>
      mounts.some(({ path, writable }) => writable && group.directories.includes(path)),
    )
    .map(({ guest }) => guest)
    .filter((node) => disks.some((disk) => mayWrite(disk, node)));
}
