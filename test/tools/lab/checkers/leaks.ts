/**
 * After the recovery, each node has exactly what belongs to its groups: addresses, mounts, processes and keys.
 * It also has one daemon and one guardian.
 */
import { DAEMON_PATTERN, GUARDIAN_PATTERN } from '../daemon-command.ts';
import type { Reservation } from '../lab.ts';
import { EXPORT_PATTERN } from '../local-disks.ts';
import type { GuestView, Observation, Process } from '../recording/observer.ts';
import {
  type Assignment,
  assignmentsOf,
  type Recording,
  type WatchedGroup,
} from '../recording/record.ts';
import { LEG_NODES, REPLICATED } from '../setups/replicated.ts';
import type { Checker } from './checker.ts';

type Ownership = Pick<Recording, 'groups' | 'assignments'>;

const [DAEMON, GUARDIAN] = [new RegExp(DAEMON_PATTERN), new RegExp(GUARDIAN_PATTERN)];
const isExport = ({ command }: Process): boolean => new RegExp(EXPORT_PATTERN).test(command);

export const leaks: Checker = {
  name: 'leaks',
  // `recovery` reports a cluster that has not come to rest.
  check: (record) => (record.last === null ? [] : leaksIn(record.last, record)),
};

export function leaksIn(
  { guests, reservations }: Observation,
  ownership: Ownership,
): readonly string[] {
  const owned = ownership.groups.map((group) => ({
    group,
    owner: assignmentsOf(ownership, group.name).at(-1),
  }));
  const ofNodes = guests.flatMap((view) => {
    if (view.state !== 'answers') return `deaf: node${view.guest} does not answer`;
    const isOwner = (owner: Assignment | undefined) => owner?.node === view.guest;
    const groupCount = owned.filter(({ owner }) => isOwner(owner)).length;
    const findings = [
      ...owned.flatMap(({ group, owner }) => partsOf(group, view, isOwner(owner))),
      ...strayProcesses(
        view,
        groupCount > 0 || owned.some(({ group, owner }) => isStandby(group, view, isOwner(owner))),
      ),
      ...wrongExports(
        view,
        owned.filter(({ group, owner }) => group.legs && !isOwner(owner)).length,
      ),
      ...(view.virtualMacs > groupCount
        ? [`has ${view.virtualMacs} virtual MACs for ${groupCount} groups`]
        : []),
    ];
    return findings.map((finding) => `node${view.guest} ${finding}`);
  });
  const ofDisks = owned.flatMap(({ group, owner }) =>
    group.luns.flatMap((lun) =>
      wrongHolder(
        lun,
        reservations.find((disk) => disk.lun === lun),
        owner,
      ),
    ),
  );
  return [...ofNodes, ...ofDisks];
}

function partsOf(group: WatchedGroup, view: GuestView, isOwner: boolean): readonly string[] {
  const { addresses, directories, program, luns } = group;
  if (isStandby(group, view, isOwner)) return partsOfStandby(group, view);
  const parts = [
    ...addresses.map((address) => ({
      part: `the address ${address}`,
      isThere: view.floating.includes(address),
    })),
    ...directories.map((directory) => ({
      part: `a mount at ${directory}`,
      isThere: view.mounts.some(({ path }) => `${path}/`.startsWith(`${directory}/`)),
    })),
    ...(program === null ? [] : [new RegExp(program)]).map((pattern) => ({
      part: `the application of ${group.name}`,
      isThere: view.processes.some(({ command }) => pattern.test(command)),
    })),
  ];
  if (isOwner)
    return parts.flatMap(({ part, isThere }) =>
      isThere ? [] : `owns ${group.name}, and lacks ${part}`,
    );
  return [
    ...parts.flatMap(({ part, isThere }) => (isThere ? `still has ${part}` : [])),
    ...view.processes
      .filter(({ cgroup }) => cgroup.endsWith(`@${group.name}`))
      .map(({ command }) => `still runs ${command} for ${group.name}`),
    ...luns
      .filter((lun) => view.lunsInUse.includes(lun))
      .map((lun) => `still uses the file system on lun${lun}`),
  ];
}

function isStandby(
  { isReplicated }: WatchedGroup,
  { guest }: GuestView,
  isOwner: boolean,
): boolean {
  return isReplicated === true && !isOwner && LEG_NODES.includes(guest);
}

/** It runs the same program as the owner, but in the cgroup of the resource `replicated`. */
function partsOfStandby(group: WatchedGroup, view: GuestView): readonly string[] {
  const isOfStandby = ({ cgroup }: Process) => cgroup.endsWith(`/${REPLICATED}@${group.name}`);
  const others = { ...view, processes: view.processes.filter((process) => !isOfStandby(process)) };
  const { isReplicated: _, ...plain } = group;
  const lack = view.processes.some(isOfStandby) ? [] : [`runs no standby of ${group.name}`];
  return [...lack, ...partsOf(plain, others, false)];
}

function strayProcesses({ processes }: GuestView, ownsGroups: boolean): readonly string[] {
  const counts = Object.entries({ daemons: DAEMON, guardians: GUARDIAN }).flatMap(
    ([what, pattern]) => {
      const { length } = processes.filter(({ command }) => pattern.test(command));
      return length === 1 ? [] : `has ${length} ${what}`;
    },
  );
  const isHoldfast = ({ command }: Process) => DAEMON.test(command) || GUARDIAN.test(command);
  const zombies = processes.filter(
    ({ isZombie, parent }) =>
      isZombie && processes.some((process) => process.pid === parent && isHoldfast(process)),
  );
  const strangers = processes.filter(
    (process) =>
      !ownsGroups &&
      process.cgroup.includes('holdfast.service') &&
      !isHoldfast(process) &&
      !isExport(process),
  );
  return [
    ...counts,
    ...zombies.map(({ command }) => `has the zombie ${command}`),
    ...strangers.map(({ command }) => `owns nothing, and runs ${command}`),
  ];
}

/** A node exports the leg of each mirror that the other node owns. */
function wrongExports({ processes }: GuestView, expected: number): readonly string[] {
  const { length } = processes.filter(isExport);
  return length === expected ? [] : [`has ${length} exports, and should have ${expected}`];
}

function wrongHolder(
  lun: number,
  disk: Reservation | undefined,
  owner: Assignment | undefined,
): readonly string[] {
  if (disk === undefined) return [`deaf: the target says nothing of lun${lun}`];
  if (disk.holder === null) return [`no node holds lun${lun}`];
  // The lower half of a reservation key is the epoch.
  const epoch = Number.parseInt((disk.keys[disk.holder] ?? '0').slice(-8), 16);
  const others = Object.keys(disk.keys).filter((node) => Number(node) !== disk.holder);
  if (disk.holder === owner?.node && epoch === owner.epoch)
    return others.map((node) => `node${node} still has a key on lun${lun}`);
  return [
    `node${disk.holder} holds lun${lun} in epoch ${epoch}, but the owner is node${owner?.node} in ${owner?.epoch}`,
  ];
}
