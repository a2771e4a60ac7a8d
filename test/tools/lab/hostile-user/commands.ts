/** The shell commands with which root lets the hostile user into a node, and removes all that the user has left. */
import { BAIT } from '../recording/root-files.ts';
import { HOME, type Plant, PUBLIC } from './plants.ts';

export const FUSE_SERVER = 'hanging-fuse';

/**
 * Users may mount with FUSE, as on Debian, and also with `allow_other`. The node's /dev is a tmpfs with copies of the
 * host's device files, and the first line makes sure of that. Most machines have a utab.lock that all users can read.
 */
const ADMIT = `[ "$(findmnt -no SOURCE,FSTYPE -r /dev | tail -n 1)" = 'dev tmpfs' ]
  chmod 666 /dev/fuse
  echo user_allow_other > /etc/fuse.conf
  [ -e /run/mount/utab.lock ] || install -Dm644 /dev/null /run/mount/utab.lock
  mkdir -m 1777 ${HOME}
  install /lab/${FUSE_SERVER} $HOLDFAST_ROOT/test/tools/lab/hostile-user/plant.sh ${HOME}`;

/** Removes the user's links and pipes in these directories, and its folder on each of these file systems. */
const removeFiles = (directories: readonly string[], mountPoints: readonly string[]) =>
  `rm -rf ${mountPoints.map((point) => `${point}/${PUBLIC}`).join(' ')}
    for top in ${[...directories, ...mountPoints].join(' ')}; do
      [ ! -d $top ] ||
        find $top -ignore_readdir_race -xdev -maxdepth 2 \\( -lname '${BAIT}/*' -o -type p ! -user root \\) -delete
    done`;

/**
 * Fails unless each plant is in place. All processes share one session, by which the removal finds them even if
 * Holdfast has moved them to another cgroup. A fault of a later round can undo a removal on a group's disk, so this
 * repeats that removal first.
 *
 * @param mounted the mount points of the groups that the node serves
 */
export function plantCommand(plants: readonly Plant[], mounted: readonly string[]): string {
  const lines = plants.map(([user, ...argv]) => {
    const asUser = `setpriv --reuid=${user} --regid=$(id -g ${user}) --clear-groups`;
    return `env -i PATH=/usr/bin:/bin HOME=${HOME} BAIT=${BAIT} ${asUser} sh ${HOME}/plant.sh ${argv.join(' ')} ||
      { echo "${user} could not plant: ${argv.join(' ')}"; exit 1; }`;
  });
  return `set -e
    ${ADMIT}
    ${removeFiles([], mounted)}
    for point in ${mounted.join(' ')}; do mountpoint -q $point; install -dm1777 $point/${PUBLIC}; done
    setsid -w sh -c 'echo $$ > ${HOME}/session
    ${lines.join('\n')}'`;
}

/** Also removes a part of the plants, and those that another node has left on a group's file system. */
export function removeCommand(mountPoints: readonly string[]): string {
  return `set -e
    if [ -e ${HOME}/session ]; then
      read session < ${HOME}/session
      while ps -o stat= -s $session | grep -qv Z; do pkill -KILL -s $session || :; sleep 0.02; done
    fi
    for point in $(awk '$3 == "fuse.${FUSE_SERVER}" { print $2 }' /proc/mounts); do umount -cil $point; done
    rm -rf ${HOME}
    ${removeFiles(['/tmp', '/run/holdfast.*/'], mountPoints)}`;
}
