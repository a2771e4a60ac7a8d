/**
 * The demo without privileges: three daemons on loopback, with an emulated disk and network. The contract suites
 * compare those emulations with the real thing.
 *
 * The nodes share one kernel, which always answers. So this stage has no power loss, and its faults hit processes.
 */
import type { Timeouts } from '../cluster/timing.ts';
import { parseEmulated } from '../fencing/devices/emulated/address.ts';
import { durationText } from '../lib/duration.ts';
import { diskOf, GROUP } from './cluster/embedded-config.ts';
import { type LocalCluster, PATIENCE_MS } from './cluster/local-cluster.ts';
import { signalAll, treeOf } from './cluster/processes.ts';
import { EmulatedDisk } from './disk/disk.ts';
import { LedgerClients } from './ledger/ledger-clients.ts';
import type { Fault, Finding, Stage } from './stage.ts';
import { lastLook, until } from './until.ts';

/** A block for the forbidden write, beyond those that the ledger uses in a demo. */
const FOREIGN_BLOCK = 60_000;

/** `cluster` is formed already, with these timeouts. */
export function embeddedStage(cluster: LocalCluster, timeouts: Timeouts): Stage {
  return {
    mode: 'embedded',
    groupText: `the group "${GROUP}": a disk, an address and a server that stores records`,
    // With a pause between their writes, the clients leave the CPU to the nodes.
    clients: new LedgerClients(cluster.load(['--think-ms', '5'])),
    crash: daemonKill(cluster),
    hang: processPause(cluster, timeouts),
    served: (options) => cluster.served(options),
    async timelines() {
      const { node } = await cluster.served();
      return (await cluster.clientOf(node).call('timelines', {})).data;
    },
    move: (owner) => move(cluster, owner),
    writeOfOldOwner: (node) => writeOfOldOwner(cluster.directory, node),
    released: (node) => released(cluster, node),
    async oneOwner() {
      const { node } = await cluster.served();
      const holder = await cluster.addressHolder();
      return { ok: holder === node, message: `the address leads to the owner, ${node}` };
    },
  };
}

function daemonKill(cluster: LocalCluster): Fault {
  return {
    name: 'daemon-kill',
    note: "No timeout was needed: the daemon's guardian process stopped the old server, and reported that.",
    describe: (node) => `The daemon of ${node} is killed (SIGKILL).`,
    inject: async (node) => void cluster.daemon(node).kill('SIGKILL'),
    describeEnd: (node) => `The daemon of ${node} starts again.`,
    async end(node) {
      cluster.startDaemon(node);
      await cluster.rejoined(node);
    },
  };
}

function processPause(cluster: LocalCluster, { leaseMs }: Timeouts): Fault {
  let paused: readonly number[] = [];
  return {
    name: 'pause',
    note: `Its kernel still answered, so the others had to wait for its lease (${durationText(leaseMs)}).`,
    describe: (node) => `All processes of ${node} are paused (SIGSTOP) while clients write.`,
    async inject(node) {
      paused = treeOf(cluster.pidOf(node));
      cluster.silent(node);
      signalAll(paused, 'SIGSTOP');
    },
    describeEnd: (node) => `${node} resumes, and tries to write to the disk.`,
    async end(node) {
      signalAll(paused, 'SIGCONT');
      cluster.heard(node);
    },
  };
}

/** The move is refused until the leader knows that another node is eligible. */
async function move(cluster: LocalCluster, owner: string): Promise<void> {
  const isAccepted = () =>
    cluster
      .clientOf(owner)
      .call('move', { group: GROUP })
      .catch(() => false);
  await until(isAccepted, { what: 'the move is accepted', limitMs: PATIENCE_MS, intervalMs: 250 });
}

async function writeOfOldOwner(directory: string, node: string): Promise<Finding> {
  const disk = new EmulatedDisk({
    ...parseEmulated(diskOf(directory)),
    initiator: node,
    timeoutMs: PATIENCE_MS,
  });
  const signal = AbortSignal.timeout(PATIENCE_MS);
  const outcome = await disk
    .writeBlock(FOREIGN_BLOCK, new Uint8Array(1), signal)
    .then(() => 'written', String);
  disk.close();
  if (outcome.includes('RESERVATION_CONFLICT'))
    return {
      ok: true,
      message: `the emulated disk refuses the write of ${node}: RESERVATION CONFLICT`,
    };
  return { ok: false, message: `no reservation conflict for ${node}: ${outcome}` };
}

async function released(cluster: LocalCluster, node: string): Promise<Finding> {
  const hasStopped = async () => {
    const group = await cluster.group(node);
    return group?.local.state === 'stopped' && group.owner !== node;
  };
  const isStopped = await lastLook(hasStopped, Boolean, { limitMs: PATIENCE_MS, intervalMs: 50 });
  const holder = await cluster.addressHolder();
  return {
    ok: isStopped && holder !== node,
    message: `${node} has stopped its server, and the address is at ${holder ?? 'no node'}`,
  };
}
