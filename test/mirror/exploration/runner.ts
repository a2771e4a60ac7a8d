/** Stands in for `daemon/mirror/io/`: it shows the core its situation, notes the tasks, and passes the question on. */
import type { Command } from '../../../src/cluster/command.ts';
import {
  FIRST_LEG_STATE,
  LANE_OF,
  type Lane,
  type LegEvent,
  type Task,
  type TaskEnd,
} from '../../../src/mirror/leg-state.ts';
import type { Standing } from '../../../src/mirror/situation.ts';
import { SHOP } from '../mirrored-cluster.ts';
import type { Core, View } from './core.ts';
import { factsOf, type Scene } from './kernel.ts';
import { type Daemon, otherOf, type Work } from './world.ts';

export const LANES: readonly Lane[] = ['link', 'log', 'table', 'stack'];
export const DONE: TaskEnd = { kind: 'done' };
export const FAILED: TaskEnd = { kind: 'failed', code: 'MIRROR_BUSY', detail: 'it has failed' };
export const NEW_WORK: Work = { phase: 0, command: null, next: null, marked: null, end: null };
const LOOK: LegEvent = { kind: 'look' };
const NEEDS_LEG: readonly Task['kind'][] = ['check-leg', 'commit-join', 'up', 'export'];

/** A new daemon first confirms its log. */
export function newDaemon(core: Core): Daemon {
  return {
    state: core.idOf(FIRST_LEG_STATE),
    lagsAt: null,
    isFrozen: false,
    isEnding: false,
    question: 'none',
    work: { link: null, log: null, table: null, stack: null },
  };
}

/** A commit that was under way may still land. */
export function killDaemon({ world, me }: Scene): void {
  const work = me.daemon?.work.log;
  if (work?.command && work.end === null) world.late = [...world.late, work.command];
  answer({ world, me }, FAILED);
  const other = otherOf(world, me).daemon;
  if (other?.question === 'awaited') other.question = 'forsaken';
  me.daemon = null;
}

export function standingSeen({ core, world, me }: Scene): Standing {
  return core.standing(me.daemon?.lagsAt ?? world.log, me.node);
}

function viewOf(scene: Scene, daemon: Daemon): View {
  const { world, me } = scene;
  const waits = standingSeen(scene).owner === 'self' && me.stack?.openedIn == null;
  return {
    node: me.node,
    log: daemon.lagsAt ?? world.log,
    facts: factsOf(scene),
    peer: otherOf(world, me).daemon === null ? 'silent' : 'heard',
    demand: daemon.isEnding ? 'end' : waits ? 'start' : 'none',
  };
}

export function isServing(scene: Scene): boolean {
  const { daemon } = scene.me;
  return daemon !== null && scene.core.step(daemon.state, LOOK, viewOf(scene, daemon)).isServing;
}

export function tell(scene: Scene, event: LegEvent = LOOK): void {
  const { core, world, me } = scene;
  const { daemon } = me;
  if (daemon === null || daemon.isFrozen) return;
  const { state, tasks } = core.step(daemon.state, event, viewOf(scene, daemon));
  daemon.state = state;
  for (const task of tasks) {
    const standing = standingSeen(scene);
    if (NEEDS_LEG.includes(task.kind) && standing.leg === null) world.harm = 'misuse';
    if (task.kind === 'export' && daemon.question === 'none') world.harm = 'misuse';
    const command = commandOf(task, standing, me.node);
    daemon.work[LANE_OF[task.kind]] = {
      ...NEW_WORK,
      command,
      next: nextGenerationOf(task, standing),
    };
  }
  const { role, running } = core.state(state);
  if (role.kind === 'none' && running.stack?.kind !== 'export') answer(scene, FAILED);
}

/** The question for an export arrives. False: it is refused at once. */
export function receiveQuestion(scene: Scene, question: 'awaited' | 'forsaken'): boolean {
  const { daemon } = scene.me;
  if (daemon === null || daemon.question !== 'none' || daemon.isEnding || daemon.isFrozen)
    return false;
  daemon.question = question;
  tell(scene, { kind: 'asked' });
  return true;
}

export function answer({ world, me }: Pick<Scene, 'world' | 'me'>, end: TaskEnd): void {
  if (me.daemon === null) return;
  const asker = otherOf(world, me).daemon;
  if (me.daemon.question === 'awaited' && asker !== null) asker.work.stack = { ...NEW_WORK, end };
  me.daemon.question = 'none';
}

export function reportEnd(scene: Scene, lane: Lane): boolean {
  const { daemon } = scene.me;
  const end = daemon?.work[lane]?.end;
  if (!daemon || !end || daemon.isFrozen) return false;
  daemon.work[lane] = null;
  tell(scene, { kind: 'ended', lane, end });
  return true;
}

function nextGenerationOf({ kind }: Task, { lineage, pairings: pairing }: Standing): Work['next'] {
  const writesOne = kind === 'mark' || kind === 'checkpoint' || kind === 'write-generation';
  return writesOne ? { lineage, pairing } : null;
}

function commandOf(task: Task, standing: Standing, node: string): Command | null {
  const leg = { ...SHOP, node };
  switch (task.kind) {
    case 'commit-alone':
      return { ...task, ...leg, kind: 'mirror-alone', expectedEpoch: standing.epoch, detail: '' };
    case 'commit-join': {
      const { pairing, era, generation } = task;
      const legId = standing.leg?.label.leg ?? '';
      return {
        kind: 'mirror-join',
        ...leg,
        legId,
        pairing,
        era,
        ...(generation && { generation }),
      };
    }
    case 'commit-copy':
      return { ...task, ...leg, kind: 'mirror-copy' };
    case 'commit-generation':
      return { ...task, ...leg, kind: 'mirror-generation' };
    case 'commit-checkpoint':
      return { ...task, ...leg, kind: 'mirror-checkpoint' };
    case 'commit-synced':
      return { ...task, ...leg, kind: 'mirror-synced' };
    case 'commit-forget':
      return { ...task, ...leg, kind: 'mirror-forget' };
    default:
      return null;
  }
}
