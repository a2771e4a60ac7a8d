/**
 * An independent look at what the machines really do: mounts, addresses and processes out of each guest's
 * kernel, reservations out of the *target's*, so that neither the daemon nor the initiators are
 * asked what they believe. Then `violations`, pure, says what must not be.
 *
 * A look at a guest kernel takes a second or more, and the guests are not looked at in one instant: what lasts shorter
 * is not seen here (addresses: see `watch/`). A frozen guest does not answer, and is reported as silent.
 */

import { guestAddress } from '../kernel/network.ts';
import type { Lab, Reservation } from '../lab.ts';
import { ownAddress } from '../routed/addresses.ts';

export type Mount = {
  /** Null: its device is no LUN. It may still lie on one, as a logical volume does. */
  readonly lun: number | null;
  readonly path: string;
  readonly writable: boolean;
};
export type Process = {
  readonly pid: number;
  readonly parent: number;
  readonly isZombie: boolean;
  /** Its cgroup of version 2. */
  readonly cgroup: string;
  readonly command: string;
};
export type GuestView = {
  readonly guest: number;
  readonly state: 'answers' | 'silent' | 'off';
  readonly mounts: readonly Mount[];
  /** Addresses on the public network, without the machine's own. */
  readonly floating: readonly string[];
  /** The number of its macvlan devices. */
  readonly virtualMacs: number;
  /** The LUNs whose file system is still alive in the kernel, even if no mount shows it. */
  readonly lunsInUse: readonly number[];
  readonly processes: readonly Process[];
};
export type Observation = {
  readonly at: number;
  readonly guests: readonly GuestView[];
  readonly reservations: readonly Reservation[];
};

const LOOK_LIMIT_MS = 5_000;
/** Of the shared network, or of the routed one. */
const PUBLIC_ADDRESS = /^10\.(99\.3|0|100)\./;

/** Prints one line for each fact, with its kind as the first word. */
const LOOK = `for l in /dev/lab/lun*; do
    d=$(readlink $l); echo "lun $l $d"
    for f in ext4 xfs; do [ ! -d /sys/fs/$f/\${d##*/} ] || echo "used $l"; done
  done
  while read -r l; do echo "mount $l"; done < /proc/mounts
  ip -o -4 addr show | sed -n 's/.* inet \\([0-9.]*\\).*/address \\1/p'
  ip -o link show type macvlan | sed 's/^/macvlan /'
  ps -ww -N --ppid 2 -o pid=,ppid=,stat=,cgroup:400=,args= | sed 's/  */ /g; s/^ */process /'`;

/**
 * Does not wait for a machine that is frozen or boots. A caller that needs every answer must allow for a busy guest in
 * `limitMs`, and not ask again: a look that is given up goes on in the guest, and slows down the next one.
 */
export async function observe(
  lab: Lab,
  luns: number,
  limitMs: number = LOOK_LIMIT_MS,
): Promise<Observation> {
  const isStorageUp = lab.storage.isOn && !lab.journal.isAway(0);
  const [reservations, ...guests] = await Promise.all([
    isStorageUp ? lab.reservations(luns, limitMs) : [],
    ...lab.nodes.map(({ id }) => look(lab, id, limitMs)),
  ]);
  return { at: Date.now(), guests, reservations };
}

/** Whether the target takes a node's writes. A mount of a node whose key is gone can do no harm. */
export function mayWrite({ holder, keys }: Reservation, node: number): boolean {
  return holder === null || holder === node || node in keys;
}

/** What must not be: writable twice and not fenced, or an address on two machines. */
export function violations({ guests, reservations }: Observation): readonly string[] {
  const found: string[] = [];
  for (const reservation of reservations) {
    const { lun } = reservation;
    const writers = guests.filter((g) => g.mounts.some((m) => m.lun === lun && m.writable));
    const able = writers.filter(({ guest }) => mayWrite(reservation, guest));
    if (able.length > 1) {
      found.push(`lun${lun} can be written by ${able.map((g) => `node${g.guest}`).join(' and ')}`);
    }
  }
  const owners = Map.groupBy(
    guests.flatMap((g) => g.floating.map((address) => ({ address, guest: g.guest }))),
    ({ address }) => address,
  );
  for (const [address, at] of owners) {
    if (at.length > 1)
      found.push(`${address} is on ${at.map((o) => `node${o.guest}`).join(' and ')}`);
  }
  return found;
}

async function look(lab: Lab, id: number, limitMs: number): Promise<GuestView> {
  const guest = lab.guest(id);
  const none = {
    guest: id,
    mounts: [],
    floating: [],
    virtualMacs: 0,
    lunsInUse: [],
    processes: [],
  };
  if (!guest.isOn) return { ...none, state: 'off' };
  if (lab.journal.isAway(id)) return { ...none, state: 'silent' };
  const { status, output } = await guest.exec(LOOK, limitMs);
  if (status === -1) return { ...none, state: guest.isOn ? 'silent' : 'off' };

  const lines = output.split('\n').map((line) => line.split(' '));
  const facts = (kind: string) =>
    lines.flatMap(([first, ...rest]) => (first === kind ? [rest] : []));
  const lunOf = (link = '') => Number(/\d+$/.exec(link)?.[0]);
  const luns = new Map(facts('lun').map(([link, device]) => [device, lunOf(link)]));
  return {
    guest: id,
    state: 'answers',
    mounts: facts('mount').map(([device, path = '', , options = '']) => ({
      lun: luns.get(device) ?? null,
      path,
      writable: options.split(',').includes('rw'),
    })),
    floating: facts('address')
      .flat()
      .filter((address) => PUBLIC_ADDRESS.test(address))
      .filter((address) => address !== guestAddress(id, 3) && address !== ownAddress(id)),
    virtualMacs: facts('macvlan').length,
    lunsInUse: facts('used').map(([link]) => lunOf(link)),
    processes: facts('process').map(([pid, parent, state = '', cgroups = '', ...argv]) => ({
      pid: Number(pid),
      parent: Number(parent),
      isZombie: state.startsWith('Z'),
      cgroup: /(?:^|[,;])0::([^,;]*)/.exec(cgroups)?.[1] ?? '',
      command: argv.join(' '),
    })),
  };
}
