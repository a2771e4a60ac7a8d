/**
 * Tells the kernel's lock manager (DLM) who is a member. configfs holds the addresses (`comms`) and the members of each
 * lockspace (`spaces`). sysfs stops a lockspace, and starts it with the members that configfs lists at that moment.
 *
 * All lockspaces share the addresses. Removing an address closes the connection, and marks the node as dead: GFS2
 * replays the journal of a departed member only if its address was removed.
 *
 * Reference: Linux fs/dlm/config.c, member.c, lockspace.c.
 */
import {
  closeSync,
  constants,
  existsSync,
  mkdirSync,
  openSync,
  rmdirSync,
  writeSync,
} from 'node:fs';
import { HoldfastError } from '../../lib/error.ts';
import { holdDlmMonitor } from '../../linux/disk/gfs2.ts';
import { mkdir, rmdir, writeFile } from '../../linux/files.ts';
import { namesIn, textOf } from '../../linux/kernel-files.ts';
import { KeyedMutex } from '../../linux/keyed-mutex.ts';
import { familyNumber, parseAddress } from '../../linux/network/address.ts';

export const DLM_CONFIG = '/sys/kernel/config/dlm';
const CLUSTER = `${DLM_CONFIG}/cluster`;
const LOCKSPACES = '/sys/kernel/dlm';
/** DLM_RS_DONE */
const RECOVERED = 0x40;
const ECANCELED = 125;

export type Peer = { readonly number: number; readonly host: string };

export class Dlm {
  readonly #mutex = new KeyedMutex();
  /** The members of each lockspace's next start. Their connections must stay. */
  readonly #expected = new Map<string, readonly number[]>();

  get lockspaces(): readonly string[] {
    return namesIn(LOCKSPACES);
  }

  /** A new lockspace gets its files a moment after its directory. */
  takesOrders(name: string): boolean {
    return existsSync(`${LOCKSPACES}/${name}/id`);
  }

  /** Before a mount. The kernel keeps its own number and address until the next reboot. */
  configure(clusterName: string, self: Peer): Promise<void> {
    return this.#change(async () => {
      holdDlmMonitor();
      const local = numbersIn(`${CLUSTER}/comms`).find(isLocal);
      if (local !== undefined) {
        const [name, host] = [
          textOf(`${CLUSTER}/cluster_name`),
          textOf(`${CLUSTER}/comms/${local}/addr_list`),
        ];
        const isSame = socketAddress(host.replace(/^AF_\w+\s/, '')).equals(
          socketAddress(self.host),
        );
        if (isSame && local === self.number && name === clusterName) return;
        refuse(`the kernel is node ${local} of ${name} at ${host}`);
      }
      await mkdir(CLUSTER, { recursive: true });
      await write(`${CLUSTER}/cluster_name`, clusterName);
      // GFS2 then learns of dead members from the lock manager, and replays their journals by itself.
      await write(`${CLUSTER}/recover_callbacks`, 1);
      await addAddress(self);
      await write(`${CLUSTER}/comms/${self.number}/local`, 1);
    });
  }

  /**
   * Stops the lockspace, and sets the addresses for its next start. Each member does so before any member starts,
   * because the kernel turns an unknown node away for five seconds.
   */
  prepare(name: string, peers: readonly Peer[], dead: readonly number[]): Promise<void> {
    return this.#change(async () => {
      const inUse = this.#inUse();
      this.#expected.set(
        name,
        peers.map(({ number }) => number),
      );
      // GFS2 crashes the kernel if it sends a request to a removed address. Each of these gets a new generation.
      const hasDead = (other: string) =>
        this.membersOf(other).some((member) => dead.includes(member));
      for (const lockspace of this.lockspaces)
        if (lockspace === name || hasDead(lockspace)) await this.stop(lockspace);
      for (const number of dead) await removeAddress(number);
      for (const peer of peers) {
        // The node may have rebooted since it left. The old connection would expect old sequence numbers.
        if (!inUse.has(peer.number)) await removeAddress(peer.number);
        if (!existsSync(`${CLUSTER}/comms/${peer.number}`)) await addAddress(peer);
      }
    });
  }

  /** Closes the connections that no lockspace needs. An unmount waits three minutes for a silent one. */
  disconnectUnused(): Promise<void> {
    return this.#change(async () => {
      const inUse = this.#inUse();
      for (const number of numbersIn(`${CLUSTER}/comms`)) {
        if (!isLocal(number) && !inUse.has(number)) await removeAddress(number);
      }
    });
  }

  /** When it resolves, this node grants no lock. It also interrupts a recovery. */
  stop(name: string): Promise<void> {
    return order(name, 'control', 0);
  }

  /** `moment`: the lockspace starts as soon as it resolves. None of these writes waits, so none needs a thread. */
  start(name: string, members: readonly number[], moment?: Promise<void>): Promise<void> {
    return this.#change(async () => {
      setMembers(name, members);
      await moment;
      const path = `${LOCKSPACES}/${name}/control`;
      try {
        writeNow(path, 1);
      } catch (cause) {
        if (existsSync(path)) throw cause;
      }
    });
  }

  /** Requests for fcntl locks carry this number. */
  setId(name: string, id: number): Promise<void> {
    return order(name, 'id', id);
  }

  /** A mount and an unmount wait for this answer. A refusal fails the mount, and lets the unmount go on. */
  answer(name: string, isAllowed: boolean): Promise<void> {
    return order(name, 'event_done', isAllowed ? 0 : -ECANCELED);
  }

  forget(name: string): Promise<void> {
    return this.#change(async () => {
      this.#expected.delete(name);
      if (!existsSync(`${CLUSTER}/spaces/${name}`)) return;
      setMembers(name, []);
      await rmdir(`${CLUSTER}/spaces/${name}`);
    });
  }

  /** The members of the last start. */
  membersOf(name: string): readonly number[] {
    return numbersIn(`${CLUSTER}/spaces/${name}/nodes`);
  }

  /** Whether this node has rebuilt its locks since the last stop. */
  isRunning(name: string): boolean {
    const status = Number.parseInt(textOf(`${LOCKSPACES}/${name}/recover_status`), 16);
    return (status & RECOVERED) !== 0;
  }

  #inUse(): ReadonlySet<number> {
    const started = this.lockspaces.map((name) => this.membersOf(name));
    return new Set([...started, ...this.#expected.values()].flat());
  }

  #change(work: () => Promise<void>): Promise<void> {
    return this.#mutex.run(CLUSTER, work).catch(refuse);
  }
}

/** `struct sockaddr_storage`. The kernel fills the port in. */
export function socketAddress(host: string): Buffer {
  const address = parseAddress(host);
  const bytes = Buffer.alloc(128);
  bytes.writeUInt16LE(familyNumber(address), 0);
  bytes.set(address.bytes, address.family === 6 ? 8 : 4);
  return bytes;
}

function isLocal(number: number): boolean {
  return textOf(`${CLUSTER}/comms/${number}/local`) === '1';
}

async function addAddress({ number, host }: Peer): Promise<void> {
  const directory = `${CLUSTER}/comms/${number}`;
  await mkdir(directory);
  await write(`${directory}/nodeid`, number);
  await write(`${directory}/addr`, socketAddress(host));
}

async function removeAddress(number: number): Promise<void> {
  if (existsSync(`${CLUSTER}/comms/${number}`)) await rmdir(`${CLUSTER}/comms/${number}`);
}

function setMembers(name: string, members: readonly number[]): void {
  const nodes = `${CLUSTER}/spaces/${name}/nodes`;
  if (!existsSync(nodes)) mkdirSync(`${CLUSTER}/spaces/${name}`);
  const before = numbersIn(nodes);
  for (const number of before) if (!members.includes(number)) rmdirSync(`${nodes}/${number}`);
  for (const number of members.filter((member) => !before.includes(member))) {
    mkdirSync(`${nodes}/${number}`);
    writeNow(`${nodes}/${number}/nodeid`, number);
  }
}

/** A lockspace that is gone needs no order. */
async function order(name: string, attribute: string, value: number): Promise<void> {
  const path = `${LOCKSPACES}/${name}/${attribute}`;
  await write(path, value).catch((cause: unknown) => existsSync(path) && refuse(cause));
}

function write(path: string, value: string | number | Buffer): Promise<void> {
  const data = typeof value === 'number' ? String(value) : value;
  return writeFile(path, data, { flag: constants.O_WRONLY });
}

function writeNow(path: string, value: number): void {
  const fd = openSync(path, constants.O_WRONLY);
  try {
    writeSync(fd, String(value));
  } finally {
    closeSync(fd);
  }
}

function numbersIn(directory: string): readonly number[] {
  return namesIn(directory).map(Number);
}

function refuse(cause: unknown): never {
  if (cause instanceof HoldfastError) throw cause;
  throw new HoldfastError('LOCK_MANAGER_REFUSED', { detail: String(cause) }, { cause });
}
