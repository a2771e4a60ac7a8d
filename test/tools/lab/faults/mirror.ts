/** Faults of the local disks below a mirror, and of its export. */
import { whenDaemonWaits } from '../daemon-process.ts';
import type { Machine } from '../lab.ts';
import { type DiskState, EXPORT_PATTERN, setLocalDisks } from '../local-disks.ts';
import type { Site } from '../loop/site.ts';
import { ALWAYS, type Fault, IN_A_RESTART, IN_A_RESYNC, NOTHING_TO_HEAL } from './fault.ts';
import { groupRestart } from './operator.ts';
import { daemonKill } from './process.ts';

const ofMirrors = {
  reach: 'node',
  fits: ({ localDisks }) => localDisks !== 0,
} satisfies Partial<Fault>;

/** The first heal would end both of two faults of the same disks. */
const withFaultyDisks = new WeakSet<Machine>();

const disksAre =
  (state: DiskState): Fault['inject'] =>
  async ({ site, node, group }) => {
    if (group.legs === undefined || site.power.isAway(node) || withFaultyDisks.has(node))
      return null;
    withFaultyDisks.add(node);
    if (state.startsWith('failing')) site.hasHadIoErrors = true;
    const repair = site.power.inThisBoot(node, () => setLocalDisks(node, 'working'));
    await site.power.whileOn(node, () => setLocalDisks(node, state));
    return () => repair().finally(() => withFaultyDisks.delete(node));
  };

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
