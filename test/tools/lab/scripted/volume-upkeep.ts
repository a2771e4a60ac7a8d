/** Two volumes under writers: the troubles that must cost no mount, and the two ways back after an expulsion. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DLM_PORT } from '../../../../src/volume/gfs2/lock-network.ts';
import { crashesAtWithdrawal } from '../../../../src/volume/gfs2/preflight.ts';
import { isolation } from '../faults/network.ts';
import { blockUdp, captured } from '../interconnect-tap.ts';
import { guestAddress } from '../kernel/index.ts';
import { tapOf } from '../kernel/network.ts';
import type { Machine } from '../lab.ts';
import { MESH_PORT, VOLUME } from '../lab-config.ts';
import type { Scenario } from '../scenario.ts';
import { awaitEndOfMount } from '../volume/expelled.ts';
import { longestStillMs } from '../volume/judges.ts';
import { killAll } from '../volume/round.ts';
import { User } from '../volume/user.ts';
import { holdfast, LIMIT_MS, VolumeLab } from '../volume/volume-lab.ts';
import { powerCycled } from './story.ts';

type Trouble = (room: VolumeLab, writers: readonly User[]) => Promise<unknown>;

const QUIET_MS = 1_000;
/** Longer than GFS2's usual 30 s between two updates of its statistics. */
const LONG_ISOLATION_MS = 35_000;
const RETURN_LIMIT_MS = 13 * 60_000;
/** Six unmounts take turns. Each starts Node, which takes a guest many seconds. */
const STOP_LIMIT_MS = 4 * LIMIT_MS;

function resetsOf({ lab }: VolumeLab, { name }: Machine): number {
  return (
    readFileSync(join(lab.directory, `${name}.console`), 'utf8').split('resets itself').length - 1
  );
}

/** From any volume. The part `reset` is the control. */
async function expulsionsSince(room: VolumeLab, sinceAt: number): Promise<number> {
  const history = await room.history(room.lab.guest(1));
  return history.filter(({ event, atMs = 0 }) => event === 'volume-expelled' && atMs >= sinceAt)
    .length;
}

function standStill(room: VolumeLab, users: readonly User[], forMs = QUIET_MS) {
  const isQuiet = ({ notes }: User) => Date.now() - (notes.at(-1)?.endedAt ?? 0) > forMs;
  return room.until(() => users.every(isQuiet), 'the programs are suspended', {
    limitMs: forMs + 30_000,
    intervalMs: 200,
  });
}

/** Waits until the locks of working writers are on the wire in this form, and in no other. */
function locksTravel(
  room: VolumeLab,
  writers: readonly User[],
  how: 'encrypted' | 'in clear text',
) {
  const isSeen = async (filter: string) =>
    (await captured(room.lab, () => room.goOn(writers), filter)).length > 0;
  const isSo = async () =>
    (await isSeen(`tcp port ${DLM_PORT}`)) === (how === 'in clear text') &&
    (await isSeen(`udp src port ${MESH_PORT} and greater 150`)) === (how === 'encrypted');
  return room.until(isSo, `the locks travel ${how}`);
}

const HARMLESS: Readonly<Record<string, Trouble>> = {
  async encryption(room, writers) {
    const { lab, report } = room;
    const guest = lab.guest(1);
    const isSeen = await captured(lab, () => room.goOn(writers), `tcp port ${DLM_PORT}`);
    report.check('encryption: by default, no lock is in clear text', isSeen.length === 0);
    await lab.guest(2).ok('ip xfrm state flush; ip xfrm policy flush');
    await locksTravel(room, writers, 'encrypted');
    await room.apply({ encrypt: false });
    await locksTravel(room, writers, 'in clear text');
    const left = await guest.ok(
      'ip xfrm policy; ls -l /proc/[0-9]*/fd/4 2>&1 | grep dlm-control; true',
    );
    report.check('encryption: `encrypt: false` leaves no policy and no holder', left === '', left);
    const openFirewall = await blockUdp(lab);
    await room.apply({});
    await room.until(
      async () => (await holdfast(guest, 'volumes')).includes('still in clear text'),
      'the cluster says why the locks have not changed over',
    );
    await room.goOn(writers);
    await openFirewall();
    await locksTravel(room, writers, 'encrypted');
  },
  async 'daemon-crash'(room, writers) {
    const node = room.all.cluster.node(2);
    await node.daemon.kill();
    await standStill(
      room,
      writers.filter(({ guest }) => guest === node.guest),
    );
    await node.start();
  },
  async restart({ all }) {
    const node = all.cluster.node(1);
    await node.daemon.makeWay();
    await node.start();
  },
  async 'lock-interconnect'(room, writers) {
    const { lab } = room;
    // As on RHEL.
    for (const guest of lab.nodes) await guest.ok('echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter');
    await lab.cut(...lab.nodes.map(({ id }) => ({ guest: id, network: 1 }) as const));
    await room.goOn(writers);
    await lab.restoreAll();
    for (const guest of lab.nodes)
      await room.until(
        async () => !(await guest.ok('ip rule')).includes('21064'),
        'the detour ends',
      );
  },
  async 'majority-loss'(room, writers) {
    const guest = room.lab.guest(1);
    await guest.ok(`mkdir -p /srv/${VOLUME}/below /srv/bound; echo 1 >/srv/${VOLUME}/below/digit`);
    const entries = [
      `cd /srv/${VOLUME}/below;`,
      `unshare -m sh -c 'mount --no-mtab --bind /srv/${VOLUME}/below /srv/bound; exec "$@"' -`,
    ];
    const readers = ['digit', '/srv/bound/digit'].map((file) => new User(guest, 'path', file));
    for (const [index, reader] of readers.entries()) {
      await reader.start(entries[index]);
      await room.goOn([reader]);
      await room.lab.cut(...isolation(1), ...isolation(2));
      await standStill(room, [...writers, reader]);
      await room.lab.restoreAll();
      await room.goOn([...writers, reader]);
      await reader.kill();
    }
  },
};

async function survive(room: VolumeLab, name: string, trouble: Trouble): Promise<void> {
  const generations = async () =>
    (await room.mountedOn(room.lab.nodes)).map((volume) => volume.generation).join();
  const before = await generations();
  const writers = await room.startWriters();
  const faultAt = Date.now();
  await trouble(room, writers);
  await room.goOn(writers);
  await room.all.whole();
  await killAll(writers);
  for (const [way, some] of Map.groupBy(writers, (writer) => writer.way))
    room.report.measure(
      `${name} ${way} stillMs`,
      Math.max(...some.map(({ notes }) => longestStillMs(notes, faultAt))),
    );
  room.report.check(
    `${name}: all writers go on in the same generation`,
    (await generations()) === before,
  );
}

/** Stops the daemons turn by turn, and those of one turn at once. Then it starts all of them again. */
async function stopInTurns(room: VolumeLab, turns: readonly (readonly number[])[], claim: string) {
  const { lab, all, report } = room;
  for (const turn of turns)
    await Promise.all(turn.map((id) => all.cluster.node(id).daemon.stop(STOP_LIMIT_MS)));
  const left = await Promise.all(lab.nodes.map((guest) => guest.ok('ls /sys/fs/gfs2')));
  report.check(claim, left.join('') === '');
  await all.cluster.startAll();
  await room.mountedOn(lab.nodes);
}

/** One node holds a flock, and the others wait for it. No signal ends that wait. */
async function contend(room: VolumeLab, holder: Machine, waiters: readonly Machine[]) {
  const lock = (guest: Machine) =>
    guest.ok(
      `setsid flock /srv/${VOLUME}/${holder.name}.lock sleep infinity </dev/null >/dev/null 2>&1 & echo $!`,
    );
  const holderId = (await lock(holder)).trim();
  const isHeld = async () => (await holder.exec(`pgrep -P ${holderId}`)).status === 0;
  await room.until(isHeld, `${holder.name} holds its flock`);
  for (const waiter of waiters) await lock(waiter);
  return { release: () => holder.ok(`kill -- -${holderId}`) };
}

/** Whichever member unmounts first, it has a process that waits for the flock of a peer. */
async function contendEverywhere(room: VolumeLab): Promise<void> {
  const { nodes } = room.lab;
  for (const holder of nodes) {
    const waiters = nodes.filter((node) => node !== holder);
    await contend(room, holder, waiters);
  }
}

/**
 * A node cannot unmount while its process waits for the flock of a peer. That costs nobody its membership. Neither does
 * a service on the other volume that is restarted after systemd's usual delay.
 */
async function standby(room: VolumeLab): Promise<void> {
  const { lab, report } = room;
  const [holder, other, waiter] = [lab.guest(1), lab.guest(2), lab.guest(3)];
  const beganAt = Date.now();
  const writers = await room.startWriters([holder, other]);
  const { release } = await contend(room, holder, [waiter]);
  const restarter = `while :; do (cd /srv/second/served && exec sleep 999); sleep 0.1; done`;
  await waiter.ok('mkdir -p /srv/second/served');
  const service = await waiter.ok(
    `setsid sh -c '${restarter}' </dev/null >/dev/null 2>&1 & echo $!`,
  );
  await holdfast(holder, `standby --no-wait ${waiter.name}`);
  const isNamed = async () => /is held by \d+ \(flock/.test(await holdfast(holder, 'volumes'));
  await room.until(isNamed, 'the cluster names the waiter', {
    limitMs: LIMIT_MS,
    intervalMs: 2_000,
  });
  await room.goOn(writers);
  // On a slow guest, the service is back before `umount` has started.
  const haveAllTried = async () =>
    (await room.all.status(holder.id))?.volumes?.every(({ nodes }) =>
      nodes.some(
        ({ node, epoch, code }) =>
          node === waiter.name && (epoch === null || code === 'VOLUME_BUSY'),
      ),
    );
  await room.until(haveAllTried, 'each volume is unmounted or busy', {
    limitMs: LIMIT_MS,
    intervalMs: 1_000,
  });
  await waiter.ok(`kill -- -${service.trim()}`);
  await release();
  await room.mountedOn([holder, other]);
  await holdfast(holder, `online --no-wait ${waiter.name}`);
  await room.mountedOn(lab.nodes);
  await killAll(writers);

  await contendEverywhere(room);
  await holdfast(holder, `standby --volume ${VOLUME}`);
  await holdfast(holder, `online --volume ${VOLUME}`);
  await room.mountedOn(lab.nodes);
  report.check(
    'standby: no waiter for a flock causes an expulsion',
    (await expulsionsSince(room, beganAt)) === 0,
  );
}

async function stop(room: VolumeLab): Promise<void> {
  await contendEverywhere(room);
  await room.startWriters();
  await stopInTurns(room, [[1, 2, 3]], 'stop: all daemons end at once, and leave no mount');
}

/** The last member has no majority. So its probe waits in fcntl, and the way to its inner mount is suspended. */
async function lastStop(room: VolumeLab): Promise<void> {
  const guest = room.lab.guest(1);
  const inner = `/srv/${VOLUME}/deep/inner`;
  await guest.ok(`mkdir -p ${inner}; mount --no-mtab --bind /srv/${VOLUME}/deep ${inner}`);
  const probe = new User(guest, 'probe', '/srv/second/probed');
  await probe.start();
  await room.goOn([probe, ...(await room.startWriters([guest]))]);
  await stopInTurns(room, [[2, 3], [1]], 'last-stop: the last member unmounts without a majority');
}

/** The node loses the disk of one volume. That expels it from both. */
async function reset(room: VolumeLab): Promise<void> {
  const guest = room.lab.guest(3);
  const writers = (await room.startWriters()).filter((writer) => writer.guest !== guest);
  const beganAt = Date.now();
  await guest.ok('echo offline >/sys/block/$(basename $(readlink /dev/lab/lun1))/device/state');
  await room.mountedOn(room.lab.nodes.slice(0, 2));
  await room.goOn(writers);
  await room.until(() => resetsOf(room, guest) > 0, 'node3 resets itself');
  await powerCycled(room.all, guest.id);
  await room.mountedOn(room.lab.nodes);
  await room.goOn(writers);
  await killAll(writers);
  room.report.check(
    'reset: the expelled node resets itself, and joins both volumes again',
    (await expulsionsSince(room, beganAt)) > 0,
  );
}

/** No member is left to fence. The first one that returns replays all journals. */
async function storageLoss(room: VolumeLab): Promise<void> {
  const { lab, all } = room;
  await room.startWriters();
  const resets = () => lab.nodes.map((guest) => resetsOf(room, guest));
  const before = resets();
  await lab.cut({ guest: 0, network: 0 });
  await room.until(
    () => resets().every((count, index) => count !== before[index]),
    'all nodes reset themselves',
  );
  await lab.restoreAll();
  await Promise.all(lab.nodes.map(({ id }) => powerCycled(all, id)));
  await room.mountedOn(lab.nodes);
  await killAll(await room.startWriters());
  room.report.check('storage-loss: all nodes mount again', true);
}

async function wait(room: VolumeLab): Promise<void> {
  const { lab, report } = room;
  const writers = await room.startWriters();
  await lab.cut(...isolation(3));
  await killAll(writers.filter(({ guest }) => guest.id !== 3));
  await standStill(room, writers, LONG_ISOLATION_MS);
  await lab.restoreAll();
  await awaitEndOfMount(room, lab.guest(3));
  if (crashesAtWithdrawal(room.kernel)) return await resetByHand(room);
  const hasMounted = async () =>
    (await lab.guest(3).exec('grep -q " gfs2 " /proc/mounts')).status === 0;
  await report.time('return', () =>
    room.until(hasMounted, 'node3 mounts again', { limitMs: RETURN_LIMIT_MS, intervalMs: 5_000 }),
  );
  await room.mountedOn(lab.nodes);
  await killAll(await room.startWriters());
  report.check('wait: the expelled node joins again without a reboot', true);
}

/** The steps of `docs/configure/volumes.md`. Before them, a new daemon finds the dead mounts. */
async function resetByHand(room: VolumeLab): Promise<void> {
  const node = room.all.cluster.node(3);
  const { guest } = node;
  await node.daemon.stop(LIMIT_MS);
  await node.start();
  await room.all.whole();
  await awaitEndOfMount(room, guest);
  await holdfast(guest, `standby ${guest.name}`);
  await powerCycled(room.all, guest.id);
  await holdfast(room.lab.guest(1), `online --no-wait ${guest.name}`);
  await room.mountedOn(room.lab.nodes);
  await killAll(await room.startWriters());
  room.report.check('wait: the expelled node joins again after a reset by hand', true);
}

/** The members are still in clear text. A node that returns must not stop their locks. */
async function blockedJoin(room: VolumeLab): Promise<void> {
  const { lab, report } = room;
  const [members, joiner] = [lab.nodes.slice(0, 2), lab.guest(3)];
  const beganAt = Date.now();
  const writers = await room.startWriters(members);
  await holdfast(lab.guest(1), `standby --no-wait ${joiner.name}`);
  await room.mountedOn(members);
  await room.apply({ encrypt: false });
  await locksTravel(room, writers, 'in clear text');
  const openFirewall = await blockUdp(lab);
  await room.apply({});
  await holdfast(lab.guest(1), `online --no-wait ${joiner.name}`);
  const isRefused = async () =>
    (await room.all.status(1))?.volumes?.every(({ nodes }) =>
      nodes.some(
        ({ node, epoch, code }) =>
          node === joiner.name && epoch === null && code === 'ENCRYPTION_BLOCKED',
      ),
    );
  await room.until(isRefused, 'the cluster says why the node stays out', {
    limitMs: LIMIT_MS,
    intervalMs: 1_000,
  });
  await room.goOn(writers);
  // The locks would need the spare interconnect only later, and hang then.
  const setMtu = async (bytes: number) => {
    await joiner.ok(`ip link set eth2 mtu ${bytes}`);
    await lab.atSwitch.run(['ip', 'link', 'set', tapOf(joiner.id, 2), 'mtu', String(bytes)]);
  };
  await setMtu(1_280);
  await openFirewall();
  await locksTravel(room, writers, 'encrypted');
  // An edit makes the node report its cause anew.
  await room.apply({ nodes: lab.nodes.map(({ name }) => name) });
  const blamesSpare = async () =>
    (await isRefused()) &&
    (await room.all.status(1))?.volumes?.every(({ nodes }) =>
      nodes.some(
        ({ node, why }) => node === joiner.name && why.includes(guestAddress(joiner.id, 2)),
      ),
    );
  await room.until(blamesSpare, 'the node stays out because of its spare interconnect', {
    limitMs: LIMIT_MS,
    intervalMs: 1_000,
  });
  await setMtu(1_500);
  await room.mountedOn(lab.nodes);
  await locksTravel(room, writers, 'encrypted');
  await killAll(writers);
  report.check(
    'blocked-join: the node joins once it can, and no member is expelled',
    (await expulsionsSince(room, beganAt)) === 0,
  );
}

const ENDS = {
  'blocked-join': blockedJoin,
  standby,
  stop,
  'last-stop': lastStop,
  reset,
  'storage-loss': storageLoss,
};
const USUAL = Object.keys({ ...HARMLESS, ...ENDS });

export const volumeUpkeep: Scenario = {
  name: 'volume-upkeep',
  about:
    'two volumes: lost daemons, networks and disks; `--only wait` takes twelve minutes on Linux 6.1',
  lab: { luns: 2 },
  parts: [...USUAL, 'wait'],
  provokes: /resets itself/,
  async run(context) {
    const { only = USUAL, report } = context;
    const onExpulsion = only.includes('wait') ? 'wait' : 'reset';
    const room = await VolumeLab.start(context, { names: [VOLUME, 'second'], onExpulsion });
    await context.record(room.all, []);
    for (const [name, trouble] of Object.entries(HARMLESS))
      if (only.includes(name)) await survive(room, name, trouble);
    for (const [name, part] of Object.entries({ ...ENDS, wait }))
      if (only.includes(name)) await part(room);
    const summary = await room.verdict();
    return { ...report.done(), summary };
  },
};
