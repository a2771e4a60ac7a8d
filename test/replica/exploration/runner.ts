/** Stands in for `daemon/replica/io/replica-runner.ts`: it shows the core its situation, and notes the tasks. */
import type { Server } from '../../../src/replica/port.ts';
import type { Situation, Standing } from '../../../src/replica/situation.ts';
import {
  FIRST_STATE,
  type ReplicaEvent,
  type ReplicaState,
  type Task,
} from '../../../src/replica/state.ts';
import type { Core, View } from './core.ts';
import { lookAt, primaryOf } from './postgresql.ts';
import { type Daemon, type Scene, standing } from './world.ts';

const LOOK: ReplicaEvent = { kind: 'look' };

/** A new daemon first confirms its log. */
export function newDaemon(core: Core): Daemon {
  return {
    state: core.idOf(FIRST_STATE),
    lagsAt: null,
    oldLook: null,
    isEnding: false,
    password: null,
    work: { log: null, switch: null, work: null, update: null },
  };
}

export function standingSeen({ core, world, me }: Scene): Standing {
  return core.standing(me.daemon?.lagsAt ?? world.log, me.node);
}

export function stateOf({ core, me }: Scene): ReplicaState {
  return me.daemon === null ? FIRST_STATE : core.state(me.daemon.state);
}

/** For the moves that stand in for the clock. */
export function changeState(scene: Scene, change: Partial<ReplicaState>): void {
  const { core, me } = scene;
  if (me.daemon !== null) me.daemon.state = core.idOf({ ...stateOf(scene), ...change });
}

/** The port itself sets `required`, so that is never out of date. */
function serverSeen({ me }: Scene, { oldLook }: Daemon): Server {
  const primary = primaryOf(me);
  if (oldLook?.kind !== 'primary' || primary === null) return oldLook ?? lookAt(me);
  return { ...oldLook, required: primary.required };
}

function viewOf(scene: Scene, daemon: Daemon, peer?: Situation['peer']): View {
  const { world, me, other } = scene;
  return {
    node: me.node,
    log: daemon.lagsAt ?? world.log,
    server: serverSeen(scene, daemon),
    peer: peer ?? (other.isOff ? 'dark' : other.daemon === null ? 'silent' : 'heard'),
    demand: daemon.isEnding && me.group === null ? 'end' : 'none',
    isGroupHere: me.group !== null,
  };
}

export function isWorkInVain(scene: Scene): boolean {
  const { daemon } = scene.me;
  return daemon !== null && scene.core.step(daemon.state, LOOK, viewOf(scene, daemon)).isWorkInVain;
}

/** @param peer what the daemon believes for this one step */
export function tell(scene: Scene, event: ReplicaEvent = LOOK, peer?: Situation['peer']): void {
  const { core, world, me } = scene;
  const { daemon } = me;
  if (daemon === null) return;
  const view = viewOf(scene, daemon, peer);
  const { state, tasks } = core.step(daemon.state, event, view);
  daemon.state = state;
  for (const { lane, task } of tasks) {
    const needsLog = lane === 'log' || task.kind === 'check-leg';
    daemon.work[lane] = { log: needsLog ? view.log : null, phase: 0, end: null };
    if (isNeedless(scene, task)) world.harm = 'needless';
  }
  const { takeover } = core.state(state);
  if (me.group?.phase !== 'taking' || (takeover.kind !== 'done' && takeover.kind !== 'failed'))
    return;
  me.group = takeover.kind === 'done' ? { ...me.group, phase: 'taken' } : null;
  tell(scene, { kind: 'withdraw' });
}

function isNeedless(scene: Scene, task: Task): boolean {
  if (task.kind !== 'commit-alone' || task.generation !== undefined) return false;
  const { server } = scene.other;
  const { isPeerCurrent, pairing, isDisarmed } = standingSeen(scene);
  const isWell = server?.kind === 'standby' && server.pairing === pairing && !server.isTroubled;
  return isWell && isPeerCurrent && !isDisarmed && standing(scene).owner === 'self';
}
