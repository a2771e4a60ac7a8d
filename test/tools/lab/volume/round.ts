/**
 * One fault under writers on all nodes. A victim that stays alive also reads a digit in three ways, and writes stamps
 * below the file system. A survivor changes the digit, and appends to the victim's files.
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import type { HistoryEntry } from '../../../../src/cluster/state.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { isolation } from '../faults/network.ts';
import type { Lab, Machine } from '../lab.ts';
import { VOLUME } from '../lab-config.ts';
import { LogTail } from '../recording/log-tail.ts';
import { powerCycled } from '../scripted/story.ts';
import { awaitEndOfMount, startUdev } from './expelled.ts';
import { longestStillMs, staleReads } from './judges.ts';
import { User, type Way } from './user.ts';
import { holdfast, LIMIT_MS, type VolumeLab } from './volume-lab.ts';

export const FAULTS = [
  'freeze',
  'power-loss',
  'storage-cut',
  'leave-and-join',
  'isolate',
  'two-deaths',
] as const;
export type Fault = (typeof FAULTS)[number];

const DIGIT = `/srv/${VOLUME}/digit`;
const READERS: readonly Way[] = ['read', 'map', 'path'];
const BLOCK_BYTES = 4096;
const HARMLESS = { staleReads: 0, lateWrites: 0, staleAfterThawMs: 0 };

type Cast = {
  readonly victim: Machine;
  /** Survives each fault. */
  readonly heir: Machine;
  readonly survivors: readonly Machine[];
  readonly writers: readonly User[];
};
export type RoundResult = Awaited<ReturnType<typeof playRound>>;

/** Begins with all nodes mounted. `mend` brings the victims back. */
export async function playRound(room: VolumeLab, fault: Fault, victim: Machine) {
  const others = room.lab.nodes.filter((guest) => guest !== victim);
  const heir = assertDefined(others[0], 'a second node');
  const survivors = fault === 'two-deaths' ? [heir] : others;
  const cast = { victim, heir, survivors, writers: await room.startWriters() };
  const staysAlive = ['freeze', 'storage-cut', 'isolate'].includes(fault);
  const probes = staysAlive ? await startProbes(room, victim) : [];
  if (fault === 'leave-and-join')
    await killAll(cast.writers.filter(({ guest }) => guest === victim));
  const tail = new LogTail(heir);
  const faultAt = Date.now();
  await strike(room, fault, cast);
  // The change waits for the victim's lock. A victim that still hears the heir would hand it over at once.
  const change = fault === 'freeze' || fault === 'isolate' ? setDigit(heir, 2) : null;
  change?.catch(() => {}); // Awaited below.
  const hasStarted = () => tail.read().some(({ event }) => event === 'history: volume-started');
  await room.until(hasStarted, 'the next generation starts', { limitMs: LIMIT_MS, intervalMs: 5 });
  const stampAtStart = stampOnDisk(room.lab);
  const changedAt = staysAlive ? await (change ?? setDigit(heir, 2)) : 0;
  const surviving = cast.writers.filter(({ guest }) => survivors.includes(guest));
  await room.goOn(surviving);
  if (fault === 'leave-and-join') {
    await holdfast(victim, `online --no-wait ${victim.name}`);
    await room.mountedOn(room.lab.nodes);
    await room.goOn(surviving);
  }
  const notes = surviving.map((user) => user.notes);
  await killAll(surviving);
  const { decidedAt, ...phases } = await phasesSince(room, heir, faultAt);
  const still = (fromAt: number) => Math.max(...notes.map((note) => longestStillMs(note, fromAt)));
  const harm = staysAlive
    ? await letVictimReturn(room, fault, { ...cast, probes, changedAt, stampAtStart })
    : HARMLESS;
  return {
    fault,
    victim: victim.name,
    stillMs: still(decidedAt),
    stillFromFaultMs: still(faultAt),
    ...phases,
    ...harm,
  };
}

export async function mend(room: VolumeLab, fault: Fault, victim: Machine): Promise<void> {
  if (fault !== 'leave-and-join' && fault !== 'two-deaths') await powerCycled(room.all, victim.id);
  await room.mountedOn(room.lab.nodes);
}

async function strike(room: VolumeLab, fault: Fault, { victim, heir }: Cast): Promise<unknown> {
  const { lab, all } = room;
  switch (fault) {
    case 'freeze':
      return victim.freeze();
    case 'power-loss':
      return await victim.powerOff();
    case 'storage-cut':
      return await lab.cut({ guest: victim.id, network: 0 });
    case 'isolate':
      return await lab.cut(...isolation(victim.id));
    case 'leave-and-join':
      return await holdfast(victim, `standby ${victim.name}`);
    case 'two-deaths':
      // The majority is lost too. So the survivor is paused until the others have booted.
      return await Promise.all(
        lab.nodes.filter((guest) => guest !== heir).map(({ id }) => powerCycled(all, id)),
      );
  }
}

async function startProbes(room: VolumeLab, victim: Machine): Promise<readonly User[]> {
  await startUdev(room, victim);
  await setDigit(victim, 1);
  const readers = READERS.map((way) => new User(victim, way, DIGIT));
  const draft = new User(victim, 'draft', `/srv/${VOLUME}/draft-${room.writers.length}.lines`);
  const probes = [...readers, draft, new User(victim, 'stamp', '/dev/lab/lun0')];
  await Promise.all(probes.map((probe) => probe.start()));
  await room.goOn(probes);
  return probes;
}

/** Returns a time by which the change was complete. */
async function setDigit(guest: Machine, digit: number): Promise<number> {
  await guest.ok(`printf ${digit} 1<>${DIGIT}`, LIMIT_MS);
  return Date.now();
}

type Watched = Cast & {
  readonly probes: readonly User[];
  readonly changedAt: number;
  readonly stampAtStart: number;
};

async function letVictimReturn(
  room: VolumeLab,
  fault: Fault,
  watched: Watched,
): Promise<typeof HARMLESS> {
  const { victim, heir, writers, probes, changedAt, stampAtStart } = watched;
  const stampers = probes.filter(({ way }) => way === 'stamp');
  const successors = [...writers, ...probes]
    .filter(({ guest, way }) => guest === victim && (way === 'append' || way === 'draft'))
    .map(({ file }) => new User(heir, 'append', file));
  room.writers.push(...successors);
  await Promise.all(successors.map((successor) => successor.start()));
  await room.goOn(successors);
  await killAll(successors);
  // An isolated victim does not know of its expulsion yet, and writes its old version after the heir's.
  for (const { file } of fault === 'isolate' ? successors : []) {
    const inode = Number(await heir.ok(`stat -c %i ${file}`));
    for (const guest of [heir, victim]) {
      await writeBack(guest, inode);
      await room.goOn(stampers);
    }
  }
  const returnAt = Date.now();
  if (fault === 'freeze') victim.thaw();
  else await room.lab.restoreAll();
  await room.goOn(stampers);
  await awaitEndOfMount(room, victim);
  const reads = probes.flatMap(({ way, notes }) => (READERS.includes(way) ? notes : []));
  const staleSince = (sinceAt: number) => staleReads(reads, { value: 2, sinceAt });
  return {
    staleReads: staleSince(
      fault === 'freeze' ? returnAt + 1.5 * room.all.timeouts.detectionMs : changedAt,
    ).length,
    lateWrites: stampOnDisk(room.lab) - stampAtStart,
    staleAfterThawMs: Math.max(0, ...staleSince(returnAt).map(({ beganAt }) => beganAt - returnAt)),
  };
}

/** Makes the kernel write a cached file back and drop it, as a lack of memory does at any time. */
async function writeBack(guest: Machine, inode: number): Promise<void> {
  await guest.ok(`echo 2:${inode} EX | tee /sys/fs/gfs2/*/demote_rq`);
}

/** The decision is the moment at which the leader proposed the first new generation. */
async function phasesSince(room: VolumeLab, guest: Machine, faultAt: number) {
  const history = await room.history(guest);
  const first = (...events: readonly HistoryEntry['event'][]) =>
    Math.min(
      ...history.flatMap(({ event, atMs = 0 }) =>
        events.includes(event) && atMs >= faultAt ? atMs : [],
      ),
    );
  const decidedAt = first('volume-expelled', 'volume-left');
  return {
    decidedAt,
    decisionMs: decidedAt - faultAt,
    startedMs: first('volume-started') - decidedAt,
    recoveredMs: first('volume-running') - decidedAt,
  };
}

/** From the target's image on the host, so no guest can hide a write. */
function stampOnDisk({ directory }: Lab): number {
  const file = openSync(join(directory, 'disks/lun0'), 'r');
  const stamp = Buffer.alloc(4);
  readSync(file, stamp, 0, stamp.length, fstatSync(file).size - BLOCK_BYTES);
  closeSync(file);
  return stamp.readUInt32LE();
}

export async function killAll(users: readonly User[]): Promise<void> {
  await Promise.all(users.map((user) => user.kill()));
}
