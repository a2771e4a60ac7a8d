/** Faults of the local disks below a mirror, and of its export. */
import { statSync } from 'node:fs';
import { ownMapName } from '../../../../src/linux/disk/map-names.ts';
import { geometryOf, MIB } from '../../../../src/mirror/geometry.ts';
import { whenDaemonWaits } from '../daemon-process.ts';
import type { Machine } from '../lab.ts';
import { LegImage } from '../leg-images.ts';
import {
  type DiskState,
  EXPORT_PATTERN,
  localImage,
  setLocalDisks,
  spoilBlock,
} from '../local-disks.ts';
import type { Site, SiteGroup } from '../loop/site.ts';
import { MIRROR } from '../setups/mirror.ts';
import {
  ALWAYS,
  type Fault,
  type Heal,
  IN_A_FAILOVER,
  IN_A_RESTART,
  IN_A_RESYNC,
  NOTHING_TO_HEAL,
  type Target,
} from './fault.ts';
import { groupRestart } from './operator.ts';
import { daemonKill } from './process.ts';

const ofMirrors = {
  reach: 'node',
  fits: ({ localDisks }) => localDisks !== 0,
} satisfies Partial<Fault>;

/** The first heal would end both of two faults of the same disks. */
const withFaultyDisks = new WeakSet<Machine>();

async function changeDisks(
  { site, node, group }: Target,
  change: () => Promise<unknown>,
): Promise<Heal | null> {
  if (group.legs === undefined || site.power.isAway(node) || withFaultyDisks.has(node)) return null;
  withFaultyDisks.add(node);
  const repair = site.power.inThisBoot(node, () => setLocalDisks(node, 'working'));
  await site.power.whileOn(node, change);
  return () => repair().finally(() => withFaultyDisks.delete(node));
}

const disksAre =
  (state: DiskState): Fault['inject'] =>
  (target) =>
    changeDisks(target, () => {
      if (state.startsWith('failing')) target.site.hasHadIoErrors = true;
      return setLocalDisks(target.node, state);
    });

const diskOf = ({ legs = [] }: SiteGroup, { id }: Machine): number => legs[id - 1] ?? 0;

export const diskErrors: Fault = {
  ...ofMirrors,
  name: 'disk-errors',
  weight: 3,
  canStay: true,
  leadsTo: ['assigned', ...IN_A_RESYNC],
  inject: disksAre('failing'),
};

/** Reads and writes still succeed. */
export const flushErrors: Fault = {
  ...diskErrors,
  name: 'flush-errors',
  inject: disksAre('failing-flushes'),
};

/** Reads and flushes still succeed, as on a worn SSD. */
export const writeErrors: Fault = {
  ...diskErrors,
  name: 'write-errors',
  weight: 2,
  inject: disksAre('failing-writes'),
};

/** Each request takes seconds, but not long enough to count as a hang. */
export const diskCrawl: Fault = {
  ...ofMirrors,
  name: 'disk-crawl',
  weight: 2,
  leadsTo: IN_A_RESYNC,
  inject: disksAre('crawling'),
};

/** With a deep queue, it still finishes many requests in each second. */
export const diskSluggish: Fault = {
  ...diskCrawl,
  name: 'disk-sluggish',
  inject: disksAre('sluggish'),
};

export const diskHang: Fault = {
  ...diskErrors,
  name: 'disk-hang',
  leadsTo: IN_A_RESYNC,
  inject: disksAre('hanging'),
};

const THROTTLE = '/sys/module/dm_mirror/parameters/raid1_resync_throttle';

/** A copy from this node takes as long as on a large disk, so that it has checkpoints. */
export const slowCopy: Fault = {
  ...ofMirrors,
  name: 'slow-copy',
  weight: 3,
  bearableMs: ALWAYS,
  async inject({ site, node }) {
    if (site.power.isAway(node)) return null;
    const repair = site.power.inThisBoot(node, () => node.ok(`echo 50 > ${THROTTLE}`));
    await site.power.whileOn(node, () => node.ok(`echo 5 > ${THROTTLE}`));
    return repair;
  },
};

/** False: none of these nodes has an export. */
async function signalExports(site: Site, nodes: readonly Machine[], signal: 'KILL' | 'STOP') {
  const answers = await Promise.all(
    nodes
      .filter((node) => !site.power.isAway(node))
      .map((node) => node.exec(`pkill -${signal} -f '${EXPORT_PATTERN}'`)),
  );
  return answers.some(({ status }) => status === 0);
}

/** Kills the exports of all mirrors, wherever they run. */
export const exportKill: Fault = {
  ...ofMirrors,
  name: 'export-kill',
  reach: 'cluster',
  weight: 4,
  isInstant: true,
  bearableMs: ALWAYS,
  isBearableOnlyAlone: true,
  leadsTo: IN_A_RESYNC,
  async inject({ site }) {
    return (await signalExports(site, site.lab.nodes, 'KILL')) ? NOTHING_TO_HEAL : null;
  },
};

/** Whether the ext4 on this device uses none of the 4 KiB at this offset. False if the disk hangs. */
async function isFreeSpace(node: Machine, device: string, offset: number): Promise<boolean> {
  const { output } = await node.exec(
    `(size=$(dumpe2fs -h ${device} | sed -n 's/^Block size: *//p')
      debugfs -n -R "testb $((${offset} / size)) $((4096 / size))" ${device}) >/run/free-space 2>&1 </dev/null &
    for _ in $(seq 50); do kill -0 $! 2>/dev/null || break; sleep 0.1; done; cat /run/free-space`,
  );
  return output.includes('not in use') && !output.includes('marked in use');
}

/**
 * A block in the free space of a leg cannot be read. The owner writes to that block, and then loses its link. So the
 * next copy from that leg meets the block. No write of the application may fail, so `hasHadIoErrors` stays false.
 */
export const badSector: Fault = {
  ...ofMirrors,
  name: 'bad-sector',
  reach: 'cluster',
  weight: 5,
  bearableMs: ALWAYS,
  isBearableOnlyAlone: true,
  leadsTo: IN_A_RESYNC,
  async inject(target) {
    const { site, node, group } = target;
    const disk = diskOf(group, node);
    const legBytes = statSync(localImage(site.lab, node.id, disk)).size;
    const { dataAt, dataBytes } = geometryOf({ version: 2, legBytes });
    const offset = dataBytes - MIB;
    const owner = site.lab.guest(site.ownerOf(group).node);
    const top = `/dev/mapper/${ownMapName(group.name, MIRROR)}`;
    // The write would otherwise destroy a part of a file.
    if (site.power.isAway(owner) || !(await isFreeSpace(owner, top, offset))) return null;
    const repair = await changeDisks(target, () =>
      spoilBlock(node, disk, dataAt + offset, 'reads'),
    );
    if (repair === null) return null;
    const write = `dd if=/dev/urandom of=${top} bs=4096 count=1`;
    // Another fault may keep this write waiting.
    if (!site.power.isAway(owner))
      await owner.exec(
        `${write} seek=${offset} oflag=direct,seek_bytes conv=nocreat >/dev/null 2>&1 &
        for _ in $(seq 20); do kill -0 $! || break; sleep 0.1; done`,
      );
    await signalExports(site, site.lab.nodes, 'KILL');
    return repair;
  },
};

/**
 * A node loses its power, and returns with the snapshots that were taken when this fault was first drawn. It keeps
 * a leg whose loss would need an operator, and one that falls under the exception of docs/install/mirror.md.
 */
export const restoredLeg: Fault = {
  ...ofMirrors,
  name: 'restored-leg',
  weight: 6,
  leadsTo: IN_A_FAILOVER,
  async inject({ site, node }) {
    const imageOf = (group: SiteGroup, of: Machine) =>
      new LegImage(site.lab, of, diskOf(group, of));
    const images = site.groups.flatMap((group) => site.lab.nodes.map((of) => imageOf(group, of)));
    for (const image of images) if (!image.hasSnapshot) image.takeSnapshot();
    const boot = await site.power.cut(node);
    if (boot === null) return null;
    return async () => {
      const groups = (await site.currentStatus())?.groups ?? [];
      for (const group of site.groups) {
        const legs = groups.find((status) => status.group === group.name)?.mirrors?.[0]?.legs ?? [];
        const current = legs.filter(({ state }) => state === 'current').map((leg) => leg.node);
        const image = imageOf(group, node);
        const isNoticed =
          !current.includes(node.name) || (await image.isSnapshotOfEarlierPairing());
        if (isNoticed && current.some((other) => other !== node.name)) image.restore();
      }
      await boot();
    };
  },
};

/**
 * A stop syncs in a thread of the daemon. The daemon is killed while that thread waits for the other leg, and then
 * that leg is lost. So the mirror holds the write, and the daemon cannot exit without the guardian's help.
 */
export const stuckDaemon: Fault = {
  ...ofMirrors,
  name: 'stuck-daemon',
  weight: 2,
  hitsOnlyOwner: true,
  // The order to restart may arrive after the failover.
  followsGroup: true,
  isInstant: true,
  leadsTo: IN_A_RESTART,
  async inject(target) {
    const { site, node } = target;
    const others = site.lab.nodes.filter((other) => other !== node);
    if (site.power.isAway(node) || !(await signalExports(site, others, 'STOP'))) return null;
    const restarted = await groupRestart.inject(target);
    await site.power.whileOn(node, () => whenDaemonWaits(node));
    const killed = await daemonKill.inject(target);
    await signalExports(site, others, 'KILL');
    return () => Promise.all([restarted?.(), killed?.()]);
  },
};
