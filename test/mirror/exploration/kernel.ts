/** The data path of one machine: what the tables of `port.ts` do with a write, a flush and a copy. */
import type { Facts } from '../../../src/mirror/port.ts';
import { type Core, DETECTION_MS } from './core.ts';
import {
  type Disk,
  type Io,
  type Machine,
  type Operation,
  otherOf,
  type Part,
  type Stack,
  type World,
} from './world.ts';

/** A machine in the world that a move changes. */
export type Scene = { readonly core: Core; readonly world: World; readonly me: Machine };

export function isLinkWorking({ world, me }: Scene): boolean {
  const exported = otherOf(world, me).export;
  return (
    me.link?.isOpen === true &&
    exported?.state === 'connected' &&
    exported.pairing === me.link.pairing
  );
}

export function isCurrent({ core, world }: Scene, { node }: Machine): boolean {
  return core.standing(world.log, node).isCurrent;
}

/** A dead link shows as unanswered packets. The core's `hang-up` closes it at any later time. */
export function factsOf(scene: Scene): Facts {
  const { stack, link, export: exported } = scene.me;
  return {
    export: exported === null ? 'none' : exported.state === 'ended' ? 'ended' : 'running',
    stack: stack && {
      table: stack.table,
      isSuspended: stack.isSuspended,
      uncopiedBytes: stack.uncopied.length,
      hasOwnLegFailed: stack.hasOwnLegFailed,
      hasOtherLegFailed: stack.hasOtherLegFailed,
      ...(stack.isUnreadable && { isSourceUnreadable: true }),
      guard: stack.guard,
      top: stack.top,
      isPaused: stack.isPaused,
      isOpen: stack.openedIn !== null,
      writes: 0,
    },
    link: link && {
      pairing: link.pairing,
      isOpen: link.isOpen,
      inFlight: 0,
      finished: 0,
      unansweredMs: isLinkWorking(scene) ? 0 : DETECTION_MS,
    },
    hasRemains: stack !== null || link !== null,
  };
}

export function beginOperation(
  scene: Scene,
  stack: Stack,
  { ios, by, syncs }: Pick<Operation, 'ios' | 'by' | 'syncs'>,
): void {
  const beganOnStaleLeg = by === 'group' && !isCurrent(scene, scene.me);
  const unsent = { isOnOwnLeg: false, isOnOtherLeg: false, isHeld: false };
  stack.operation = { ios, ...unsent, by, syncs, beganOnStaleLeg };
  if (by === 'task') stack.hasError = false;
}

/** The first write to the chunk in an era is noted before it is sent. */
export function write(scene: Scene, { flushes }: { readonly flushes: boolean }): boolean {
  const { stack, disk } = scene.me;
  if (stack?.openedIn == null || stack.operation !== null || stack.isPaused) return false;
  const { era, chunkEra } = disk.cached.notes;
  const value = ++scene.world.written;
  const ios: Io[] = [{ kind: 'data', value }];
  if (stack.top === 'tracking' && chunkEra < era)
    ios.unshift({ kind: 'notes', value: { era, chunkEra: era } });
  if (flushes) ios.push({ kind: 'flush' });
  beginOperation(scene, stack, { ios, by: 'group', syncs: flushes ? value : 0 });
  return true;
}

/** The request that may move now. */
function requestOf({ stack }: Machine) {
  const operation = stack?.operation;
  const io = operation?.ios[0];
  if (!stack || !operation || !io || stack.isSuspended || stack.guard === 'holding') return null;
  return { stack, operation, io };
}

function needsOtherLeg({ table, uncopied }: Stack, io: Io): boolean {
  if (table !== 'copying') return table === 'paired';
  return io.kind === 'flush' || !uncopied.includes(io.kind);
}

export function reachOwnLeg(scene: Scene): boolean {
  const request = requestOf(scene.me);
  if (request === null || request.operation.isOnOwnLeg) return false;
  const { stack, operation, io } = request;
  const works = scene.me.disk.health === 'good' && stack.table !== 'refusing';
  const holdsErrors = stack.table === 'alone' ? io.kind === 'flush' : stack.table !== 'refusing';
  if (!works && !holdsErrors) return failRequest(scene, stack, operation);
  if (works) store(scene.me.disk, io);
  else stack.hasOwnLegFailed = operation.isHeld = true;
  operation.isOnOwnLeg = true;
  return endRequestIfDone(scene, stack, operation);
}

export function reachOtherLeg(scene: Scene): boolean {
  const request = requestOf(scene.me);
  if (request === null || request.operation.isOnOtherLeg) return false;
  const { stack, operation, io } = request;
  if (!needsOtherLeg(stack, io)) return false;
  const other = otherOf(scene.world, scene.me);
  if (!isLinkWorking(scene)) {
    if (scene.core.rules.flaw !== 'no-hold') return false;
  } else if (other.disk.health === 'good') storeFromLink(scene, other, io);
  else stack.hasOtherLegFailed = operation.isHeld = true;
  operation.isOnOtherLeg = true;
  return endRequestIfDone(scene, stack, operation);
}

function endRequestIfDone(scene: Scene, stack: Stack, operation: Operation): true {
  const [io] = operation.ios;
  const isMissing = !operation.isOnOtherLeg && io !== undefined && needsOtherLeg(stack, io);
  if (operation.isHeld || !operation.isOnOwnLeg || isMissing) return true;
  operation.ios = operation.ios.slice(1);
  sendAgain(operation);
  if (operation.ios.length > 0) return true;
  stack.operation = null;
  scene.world.acknowledged = Math.max(scene.world.acknowledged, operation.syncs);
  if (operation.beganOnStaleLeg) scene.world.harm = 'lateAcknowledgement';
  return true;
}

/** If dm-era sees the error of a note, it may write the chunk all the same. */
function failRequest({ core }: Scene, stack: Stack, operation: Operation): true {
  const isNote = operation.ios[0]?.kind === 'notes';
  sendAgain(operation);
  if (isNote && stack.guard === 'on' && core.rules.flaw !== 'no-guard') stack.guard = 'holding';
  else if (isNote && operation.by === 'group') operation.ios = operation.ios.slice(1);
  else {
    stack.operation = null;
    stack.hasError ||= operation.by === 'task';
  }
  return true;
}

function sendAgain(operation: Operation): void {
  operation.isOnOwnLeg = operation.isOnOtherLeg = operation.isHeld = false;
}

/** The new table gets the held request, and forgets each failure. */
export function changeTable(stack: Stack, table: Stack['table'], uncopied: readonly Part[] = []) {
  Object.assign(stack, { table, uncopied, isSuspended: false });
  stack.hasOwnLegFailed = stack.hasOtherLegFailed = stack.isUnreadable = false;
  if (stack.operation !== null) sendAgain(stack.operation);
}

export function hasFailure(stack: Stack): boolean {
  return stack.hasOwnLegFailed || stack.hasOtherLegFailed || stack.isUnreadable;
}

/** The copy of a region goes only into the cache of the other disk. It waits for a write to that region. */
export function copyPart(scene: Scene, part: Part): boolean {
  const { stack, disk } = scene.me;
  if (!stack?.uncopied.includes(part) || stack.isSuspended || !isLinkWorking(scene)) return false;
  if (hasFailure(stack)) return false;
  const other = otherOf(scene.world, scene.me).disk;
  if (disk.health !== 'good') stack.isUnreadable = true;
  else if (other.health !== 'good') stack.hasOtherLegFailed = true;
  else {
    other.cached = { ...other.cached, [part]: disk.cached[part] };
    stack.uncopied = stack.uncopied.filter((each) => each !== part);
  }
  return true;
}

/** The connection dies, and neither side knows. */
export function cutLink(scene: Scene): boolean {
  const other = otherOf(scene.world, scene.me);
  if (!isLinkWorking(scene) || other.export === null) return false;
  const request = requestOf(scene.me);
  const isOnItsWay =
    request !== null && !request.operation.isOnOtherLeg && needsOtherLeg(request.stack, request.io);
  other.export = { ...other.export, state: 'cut', stray: isOnItsWay ? request.io : null };
  return true;
}

export function hangUp(scene: Scene): void {
  cutLink(scene);
  scene.me.link &&= { ...scene.me.link, isOpen: false };
}

export function landStray(scene: Scene): boolean {
  const { me } = scene;
  if (me.export?.stray == null || me.disk.health !== 'good') return false;
  storeFromLink(scene, me, me.export.stray);
  me.export = { ...me.export, stray: null };
  return true;
}

function storeFromLink(scene: Scene, target: Machine, io: Io): void {
  const isTakenOver = isCurrent(scene, target) && !isCurrent(scene, otherOf(scene.world, target));
  if (isTakenOver && io.kind !== 'flush') scene.world.harm = 'lateWrite';
  store(target.disk, io);
}

export function store(disk: Disk, io: Io): void {
  if (io.kind === 'flush') disk.durable = disk.cached;
  else if (io.kind === 'data') disk.cached = { ...disk.cached, data: io.value };
  else {
    disk.cached = { ...disk.cached, notes: io.value };
    disk.durable = { ...disk.durable, notes: io.value };
  }
}
