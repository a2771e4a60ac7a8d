/** What the servers do by themselves, and what they show. Reference: src/replica/port.ts; PostgreSQL's syncrep.c. */
import type { Server } from '../../../src/replica/port.ts';
import { flipped, type Machine, type Primary, type Scene, standing } from './world.ts';

/** A commit moves the position further than a few generations move their count. */
export const COMMIT_BYTES = 20;

export function primaryOf({ server }: Machine): Primary | null {
  return server?.kind === 'primary' ? server : null;
}

/** A primary that accepts sessions. */
export function readyOn(machine: Machine): Primary | null {
  const primary = primaryOf(machine);
  return primary?.phase === 'ready' ? primary : null;
}

/** A standby replays at once what it has flushed. */
export function lookAt({ server, data, isLoginOpen }: Machine): Server {
  if (server === null) return { kind: 'none' };
  if (server.kind === 'standby') return { kind: 'standby', pairing: server.pairing };
  const { required, loaded, stream, phase } = server;
  if (phase !== 'ready') return { kind: 'primary', required, sample: null };
  const sample = {
    atMs: 0,
    position: COMMIT_BYTES * data.wal.length,
    isInForce: loaded === required,
    isLoginOpen,
    stream: stream && {
      pairing: stream.pairing,
      isSynchronous: loaded === stream.pairing,
      flushed: COMMIT_BYTES * stream.flushed,
      replayed: COMMIT_BYTES * stream.flushed,
    },
  };
  return { kind: 'primary', required, sample };
}

/** Promotes the standby, or launches a primary. Its commits wait for no standby. */
export function becomePrimary(scene: Scene): void {
  const { world, me } = scene;
  const { isCurrent, isPeerCurrent } = standing(scene);
  if (!isCurrent || isPeerCurrent) world.harm = 'staleServes';
  endServer(scene);
  me.data = { ...me.data, holds: 'primary' };
  if (me.restored === 'unused') me.restored = 'passed';
  me.server = {
    kind: 'primary',
    phase: 'starting',
    required: null,
    loaded: null,
    waits: false,
    waiting: [],
    stream: null,
  };
}

/** The kernel closes the connection of a standby, unless its packets are lost. */
export function endServer({ me, other }: Scene): void {
  const primary = primaryOf(other);
  if (me.server?.kind === 'standby' && primary?.stream?.isCut === false) primary.stream = null;
  me.server = null;
}

export function cutStream({ me }: Scene): void {
  const primary = primaryOf(me);
  if (primary?.stream) primary.stream = { ...primary.stream, isCut: true };
}

/** Each password that was made for this node's login is out of date afterwards. */
export function setLogin({ world, me }: Scene, isOpen: boolean): void {
  me.isLoginOpen = isOpen;
  for (const { daemon, server } of world.machines) {
    if (daemon?.password === me.node) daemon.password = null;
    if (server?.kind === 'standby' && server.password === me.node) server.password = null;
  }
  world.mail = world.mail.map((message) =>
    message.kind === 'invitation' && message.password === me.node
      ? { ...message, password: null }
      : message,
  );
}

export function mayLogIn({ me: { server }, other }: Scene): boolean {
  return server?.kind === 'standby' && server.password === other.node && readyOn(other) !== null;
}

export function hasStream({ other }: Scene): boolean {
  return primaryOf(other)?.stream?.isCut === false;
}

export function connect({ world, me, other }: Scene): boolean {
  const primary = readyOn(other);
  if (primary === null || me.server?.kind !== 'standby' || me.server.pairing === null) return false;
  if (me.data.wal.some((commit, at) => other.data.wal[at] !== commit)) world.harm = 'diverged';
  primary.stream = { pairing: me.server.pairing, flushed: me.data.wal.length, isCut: false };
  return true;
}

/** The standby flushes the next commit, and tells the primary. */
export function flushNext({ me, other }: Scene): boolean {
  const primary = primaryOf(other);
  const commit = other.data.wal[me.data.wal.length];
  if (!primary?.stream || commit === undefined) return false;
  me.data = { ...me.data, wal: [...me.data.wal, commit] };
  primary.stream = { ...primary.stream, flushed: me.data.wal.length };
  return true;
}

export function write({ world, me }: Scene): boolean {
  const primary = readyOn(me);
  if (primary === null) return false;
  const commit = world.budget.writes;
  me.data = { ...me.data, wal: [...me.data.wal, commit] };
  primary.waiting = [...primary.waiting, commit];
  return true;
}

/** Acknowledges each commit as early as the server may, because a later moment can only be safer. */
export function acknowledge(scene: Scene): void {
  const { world, me, other } = scene;
  const primary = primaryOf(me);
  if (primary === null || primary.waiting.length === 0) return;
  const { waits, stream, loaded, waiting } = primary;
  const safe = waits ? (stream?.pairing === loaded ? stream.flushed : 0) : Infinity;
  const done = waiting.filter((commit) => me.data.wal.indexOf(commit) < safe);
  primary.waiting = waiting.slice(done.length);
  world.acknowledged = [...world.acknowledged, ...done];
  const isReplaced = primaryOf(other) !== null && standing(flipped(scene)).isCurrent;
  if (isReplaced && done.some((commit) => !other.data.wal.includes(commit)))
    world.harm = 'lateAcknowledgement';
}
