/** All that can happen next. */
import type { Command } from '../../../src/cluster/command.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import { FIRST_LEG_STATE, type Lane, type Task } from '../../../src/mirror/leg-state.ts';
import { LINK_STALL_MS, MARK_EVERY_MS } from '../../../src/mirror/next-task.ts';
import { assign } from '../../cluster/a-cluster.ts';
import type { Move as AnyMove } from '../../tools/exploration/pair-search.ts';
import { disarm, forget, withLegsOn } from '../mirrored-cluster.ts';
import type { Scene } from './kernel.ts';
import * as kernel from './kernel.ts';
import * as runner from './runner.ts';
import { advance, TABLE_CHANGES } from './tasks.ts';
import { type Budget, type Daemon, otherOf, type Part } from './world.ts';

export const FAULTS = [
  'power',
  'daemon',
  'stuck',
  'link',
  'disk',
  'dead-disk',
  'lag',
  'freeze',
  'task',
  'operator',
] as const;
/** Only some scopes have the further ones. */
export type Fault = (typeof FAULTS)[number] | 'restore' | 'repair';

export type Move = AnyMove<Scene, Exclude<keyof Budget, 'faults'> | Fault> & {
  /** The task that it is about. */
  readonly lane?: Lane;
};

const always = () => true;
const isAwake = ({ me }: Scene) => me.daemon?.isFrozen === false;
const hasRequest = ({ me }: Scene) => me.stack?.operation != null;
const isOpen = ({ me }: Scene) => me.stack?.openedIn != null;
const isGood = ({ me }: Scene) => me.disk.health === 'good';
const standing = ({ core, world, me }: Scene) => core.standing(world.log, me.node);
/** For a move that is about the whole cluster. */
const isFirst = ({ world, me }: Scene) => me === world.machines[0];

function onDaemon(change: Partial<Daemon>): Move['make'] {
  return ({ me }) => Object.assign(me.daemon ?? {}, change);
}

function commit({ core, world }: Scene, command: Command): boolean {
  const log = core.commit(world.log, command);
  if (log !== 'refused') world.log = log;
  return log !== 'refused';
}

function runningTask({ core, me }: Scene, lane: Lane): Task | null {
  const isDue = me.daemon?.work[lane]?.end === null;
  return me.daemon && isDue ? core.state(me.daemon.state).running[lane] : null;
}

/** False: the task cannot go on now. */
function takeEffect(scene: Scene, lane: Lane): boolean {
  const { daemon } = scene.me;
  const task = runningTask(scene, lane);
  const work = daemon?.work[lane];
  if (!daemon || !task || !work) return false;
  const progress = advance(scene, task, work);
  if (progress === 'waits') return false;
  if (progress !== 'goes-on') daemon.work[lane] = { ...runner.NEW_WORK, end: progress };
  // A question may have been answered at once.
  else if (daemon.work[lane] === work) daemon.work[lane] = { ...work, phase: work.phase + 1 };
  return true;
}

/** A commit may still land, and the other node may still answer a question. */
function failTask(scene: Scene, lane: Lane): boolean {
  const { world, me } = scene;
  const work = me.daemon?.work[lane];
  if (!me.daemon || !work) return false;
  if (work.command !== null) world.late = [...world.late, work.command];
  const other = otherOf(world, me).daemon;
  if (lane === 'stack' && other?.question === 'awaited') other.question = 'forsaken';
  me.daemon.work[lane] = { ...runner.NEW_WORK, end: runner.FAILED };
  return runner.reportEnd(scene, lane);
}

function movesOfTask(lane: Lane): readonly Move[] {
  const when = (scene: Scene) => runningTask(scene, lane) !== null;
  return [
    {
      name: 'the core learns the end of',
      kind: 'fair',
      lane,
      when: ({ me }) => me.daemon?.work[lane]?.end != null,
      make: (scene) => runner.reportEnd(scene, lane),
    },
    {
      name: 'a step of',
      kind: 'fair',
      lane,
      when,
      make: (scene) => takeEffect(scene, lane) && (runner.reportEnd(scene, lane) || true),
    },
    {
      name: 'the core does not yet learn the end of',
      kind: 'freeze',
      lane,
      when,
      make: (scene) => takeEffect(scene, lane) && scene.me.daemon?.work[lane]?.end != null,
    },
    { name: 'a failure of', kind: 'task', lane, when, make: (scene) => failTask(scene, lane) },
  ];
}

function powerLoss(kept: readonly Part[]): Move {
  return {
    name: `the power fails, and the cache has written [${kept}]`,
    kind: 'power',
    when: ({ me: { disk } }) => kept.every((part) => disk.cached[part] !== disk.durable[part]),
    make: (scene) => {
      const { me } = scene;
      for (const part of kept)
        me.disk.durable = { ...me.disk.durable, [part]: me.disk.cached[part] };
      me.disk.cached = me.disk.durable;
      kernel.cutLink(scene);
      runner.killDaemon(scene);
      me.stack = me.link = me.export = null;
      me.isStuck = false;
    },
  };
}

/** A current leg gets no image that lacks only what was written since the last generation (docs/install/mirror.md). */
function mayRestore(scene: Scene): boolean {
  const { world, me } = scene;
  const { committed } = world.covered;
  if (me.image === null || standing(scene).generation === null) return false;
  const { data } = me.image.durable;
  return !standing(scene).isCurrent || data === world.written || data < (committed ?? 0);
}

const IMAGES: readonly Move[] = [
  {
    name: 'an image of the disk is taken',
    kind: 'images',
    when: ({ me }) => me.image === null,
    make: ({ me }) => (me.image = { durable: me.disk.durable, generation: me.disk.generation }),
  },
  {
    name: 'the machine is switched off, and its disk gets the image',
    kind: 'restore',
    when: mayRestore,
    make: (scene) => {
      const { disk, image } = scene.me;
      powerLoss([]).make(scene);
      Object.assign(disk, { ...image, cached: image?.durable, isRestored: true });
    },
  },
  {
    name: 'an operator asks for a full copy, and the planner gives it the group',
    kind: 'repair',
    when: (scene) => standing(scene).owner === 'other',
    make: (scene) => commit(scene, forget('n1')) && assignHere(scene),
  },
];

const KERNEL: readonly Move[] = [
  {
    name: 'a request reaches the own leg',
    kind: 'fair',
    when: hasRequest,
    make: kernel.reachOwnLeg,
  },
  {
    name: 'a request reaches the other leg',
    kind: 'fair',
    when: hasRequest,
    make: kernel.reachOtherLeg,
  },
  ...(['data', 'notes'] as const).map(
    (part): Move => ({
      name: `the kernel copies the ${part}`,
      kind: 'fair',
      when: ({ me }) => me.stack?.table === 'copying',
      make: (scene) => kernel.copyPart(scene, part),
    }),
  ),
  {
    name: 'a write from a dead link arrives',
    kind: 'free',
    when: ({ me }) => me.export?.stray != null,
    make: kernel.landStray,
  },
  {
    name: 'the export notices its dead link',
    kind: 'free',
    when: ({ me }) => me.export?.state === 'cut',
    make: ({ me }) => (me.export &&= { ...me.export, state: 'ended', stray: null }),
  },
];

const GROUP: readonly Move[] = [
  {
    name: 'the group starts',
    kind: 'fair',
    when: (scene) => isAwake(scene) && !isOpen(scene) && mayRun(scene),
    make: (scene) =>
      Object.assign(scene.me.stack ?? {}, { openedIn: runner.standingSeen(scene).epoch }),
  },
  {
    name: 'the group stops',
    kind: 'fair',
    when: (scene) => {
      const { stack } = scene.me;
      if (!isAwake(scene) || !isOpen(scene) || stack?.operation?.by === 'group') return false;
      return stack?.openedIn !== runner.standingSeen(scene).epoch || !mayRun(scene);
    },
    make: ({ me }) => Object.assign(me.stack ?? {}, { openedIn: null }),
  },
  {
    name: 'the group writes',
    kind: 'writes',
    when: isOpen,
    make: (scene) => kernel.write(scene, { flushes: false }),
  },
  {
    name: 'the group writes and flushes',
    kind: 'writes',
    when: isOpen,
    make: (scene) => kernel.write(scene, { flushes: true }),
  },
];

/** The monitor notices a dead disk. */
function mayRun(scene: Scene): boolean {
  const { disk, daemon, stack } = scene.me;
  if (stack === null || disk.health === 'dead' || daemon?.isEnding) return false;
  return runner.standingSeen(scene).owner === 'self' && runner.isServing(scene);
}

const assignHere = (scene: Scene) =>
  commit(scene, assign('shop', standing(scene).epoch, scene.me.node));

const LOG: readonly Move[] = [
  {
    name: 'the planner gives it the group, which runs nowhere',
    kind: 'fair',
    when: (scene) => {
      const other = otherOf(scene.world, scene.me);
      const isUnfit = other.disk.health === 'dead' || other.disk.isRestored;
      const hasGivenUp = isUnfit && other.stack?.openedIn == null;
      const { owner } = standing(scene);
      return (
        isGood(scene) &&
        !scene.me.disk.isRestored &&
        (owner === 'none' || (owner === 'other' && hasGivenUp))
      );
    },
    make: assignHere,
  },
  {
    name: 'the planner gives it the group',
    kind: 'assigns',
    when: (scene) => standing(scene).owner === 'other',
    make: assignHere,
  },
  ...[0, 1, 2].map(
    (at): Move => ({
      name: `late commit ${at + 1} lands`,
      kind: 'free',
      when: (scene) => isFirst(scene) && at < scene.world.late.length,
      make: (scene) => {
        const command = scene.world.late[at];
        scene.world.late = scene.world.late.toSpliced(at, 1);
        return command !== undefined && commit(scene, command);
      },
    }),
  ),
];

/** Each fault is followed by its end. */
const TROUBLE: readonly Move[] = [
  powerLoss([]),
  powerLoss(['data']),
  powerLoss(['notes']),
  powerLoss(['data', 'notes']),
  { name: 'the daemon dies', kind: 'daemon', when: isAwake, make: runner.killDaemon },
  {
    name: 'the daemon dies within a change of table',
    kind: 'daemon',
    when: (scene) => TABLE_CHANGES.some((kind) => kind === runningTask(scene, 'table')?.kind),
    make: (scene) => {
      runner.killDaemon(scene);
      Object.assign(scene.me.stack ?? {}, { isSuspended: true });
    },
  },
  {
    name: 'the daemon is told to end',
    kind: 'operator',
    when: isAwake,
    make: onDaemon({ isEnding: true }),
  },
  {
    name: 'the daemon ends',
    kind: 'fair',
    when: ({ me: { daemon, stack, link } }) =>
      daemon?.isEnding === true &&
      !stack &&
      !link &&
      runner.LANES.every((lane) => !daemon.work[lane]),
    make: runner.killDaemon,
  },
  {
    name: 'a daemon starts',
    kind: 'fair',
    when: ({ me }) => me.daemon === null && !me.isStuck,
    make: ({ core, me }) => (me.daemon = runner.newDaemon(core)),
  },
  { name: 'the daemon freezes', kind: 'freeze', when: isAwake, make: onDaemon({ isFrozen: true }) },
  {
    name: 'the daemon thaws',
    kind: 'fair',
    when: ({ me }) => me.daemon?.isFrozen === true,
    make: onDaemon({ isFrozen: false }),
  },
  {
    name: 'the replica stays behind',
    kind: 'lag',
    when: ({ me }) => me.daemon !== null,
    make: (scene) => onDaemon({ lagsAt: scene.world.log })(scene),
  },
  {
    name: 'the replica catches up',
    kind: 'fair',
    when: ({ me }) => me.daemon?.lagsAt != null,
    make: onDaemon({ lagsAt: null }),
  },
  { name: 'the link breaks', kind: 'link', when: kernel.isLinkWorking, make: kernel.cutLink },
  {
    name: 'an old question for an export arrives',
    kind: 'link',
    when: isAwake,
    make: (scene) => runner.receiveQuestion(scene, 'forsaken'),
  },
  {
    name: 'the disk fails',
    kind: 'disk',
    when: isGood,
    make: ({ me }) => (me.disk.health = 'failing'),
  },
  {
    name: 'the disk dies',
    kind: 'dead-disk',
    when: isGood,
    make: ({ me }) => (me.disk.health = 'dead'),
  },
  {
    name: 'a read outside of all tasks fails',
    kind: 'free',
    when: (scene) => isAwake(scene) && !isGood(scene) && scene.me.stack !== null,
    make: (scene) =>
      runner.tell(scene, { kind: 'unusable', code: 'MIRROR_LEG_UNREADABLE', detail: '' }),
  },
  {
    name: 'the disk works again',
    kind: 'fair',
    when: ({ me }) => me.disk.health === 'failing',
    make: ({ me }) => (me.disk.health = 'good'),
  },
];

function release(scene: Scene, stalledMs: Millis): boolean {
  const kind = scene.core.rules.release(kernel.factsOf(scene), stalledMs);
  return kind !== null && advance(scene, { kind }, runner.NEW_WORK) !== 'waits';
}

const STUCK_DAEMON: readonly Move[] = [
  {
    name: 'the daemon dies while one of its threads waits for a request',
    kind: 'stuck',
    when: (scene) => isAwake(scene) && hasRequest(scene),
    make: (scene) => {
      runner.killDaemon(scene);
      scene.me.isStuck = true;
    },
  },
  {
    name: 'the stuck daemon exits',
    kind: 'fair',
    when: (scene) => scene.me.isStuck && !hasRequest(scene),
    make: ({ me }) => Object.assign(me, { isStuck: false }),
  },
  {
    name: 'the timeout of a dead link expires',
    kind: 'fair',
    when: (scene) =>
      scene.me.isStuck && scene.me.link?.isOpen === true && !kernel.isLinkWorking(scene),
    make: kernel.hangUp,
  },
  {
    name: 'the guardian takes a step to release the mirror',
    kind: 'fair',
    when: ({ me }) => me.isStuck,
    make: (scene) => release(scene, 0),
  },
  {
    name: 'a teardown takes a step to release the mirror, because its link has stalled',
    kind: 'free',
    when: (scene) => scene.me.isStuck && hasRequest(scene),
    make: (scene) => release(scene, LINK_STALL_MS),
  },
];

function defineLegs({ core, world }: Scene, nodes: readonly string[]): void {
  world.log = core.logOf(withLegsOn(core.cluster(world.log), nodes));
}

const OPERATOR: readonly Move[] = [
  {
    name: 'the group loses its owner',
    kind: 'operator',
    when: (scene) => standing(scene).owner === 'self',
    make: (scene) =>
      commit(scene, {
        kind: 'expired',
        group: 'shop',
        expectedEpoch: standing(scene).epoch,
        detail: '',
      }),
  },
  {
    name: 'the cluster is disarmed',
    kind: 'operator',
    when: isFirst,
    make: (scene) => commit(scene, disarm),
  },
  {
    name: 'the cluster is armed',
    kind: 'fair',
    when: (scene) => isFirst(scene) && standing(scene).isDisarmed,
    make: (scene) => commit(scene, { kind: 'arm', by: 'op' }),
  },
  {
    name: 'the definition drops its leg',
    kind: 'operator',
    when: always,
    make: (scene) => defineLegs(scene, [otherOf(scene.world, scene.me).node, 'n3']),
  },
  {
    name: 'the definition names its leg again',
    kind: 'fair',
    when: (scene) => standing(scene).leg === null,
    make: (scene) => defineLegs(scene, ['n1', 'n2']),
  },
];

function isWaiting({ core, world }: Scene): boolean {
  return world.machines.some(({ daemon }) => {
    const state = daemon && core.state(daemon.state);
    return (
      state &&
      (state.attempts.nextMs > 0 || runner.LANES.some((lane) => state.pausedUntilMs[lane] > 0))
    );
  });
}

const TIME: readonly Move[] = [
  {
    name: 'a mark or a checkpoint is due',
    kind: 'marks',
    when: ({ core, me }) => me.daemon !== null && core.state(me.daemon.state).lastMark?.atMs === 0,
    make: ({ core, me: { daemon } }) => {
      const lastMark = { atMs: -MARK_EVERY_MS, writes: null };
      if (daemon) daemon.state = core.idOf({ ...core.state(daemon.state), lastMark });
    },
  },
  {
    name: 'time passes',
    kind: 'fair',
    when: (scene) => isFirst(scene) && isWaiting(scene),
    make: ({ core, world }) => {
      const { pausedUntilMs, attempts } = FIRST_LEG_STATE;
      for (const { daemon } of world.machines)
        if (daemon)
          daemon.state = core.idOf({ ...core.state(daemon.state), pausedUntilMs, attempts });
    },
  },
];

/** Time comes last, so that a task that fails again and again starves nothing. */
export const MOVES: readonly Move[] = [
  ...TROUBLE,
  ...IMAGES,
  ...STUCK_DAEMON,
  ...OPERATOR,
  ...KERNEL,
  ...runner.LANES.flatMap(movesOfTask),
  ...GROUP,
  ...LOG,
  ...TIME,
];
