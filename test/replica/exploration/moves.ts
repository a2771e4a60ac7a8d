/** All that can happen next. */
import type { Command } from '../../../src/cluster/command.ts';
import { isEqual } from '../../../src/lib/equal.ts';
import { STALL_MS } from '../../../src/replica/primary-rules.ts';
import { FIRST_STATE, LANES, type Lane, type TaskEnd } from '../../../src/replica/state.ts';
import { assign, mode } from '../../cluster/a-cluster.ts';
import { disarm } from '../../mirror/mirrored-cluster.ts';
import type { Move as AnyMove } from '../../tools/exploration/pair-search.ts';
import * as postgresql from './postgresql.ts';
import { primaryOf, readyOn } from './postgresql.ts';
import { changeState, isWorkInVain, newDaemon, standingSeen, stateOf, tell } from './runner.ts';
import * as tasks from './tasks.ts';
import { type Budget, type Daemon, flipped, type Scene, standing } from './world.ts';

export const FAULTS = ['power', 'daemon', 'crash', 'link', 'lag', 'task', 'operator'] as const;
/** Only some scopes have the last one. */
export type Fault = (typeof FAULTS)[number] | 'restore';

export type Move = AnyMove<Scene, Exclude<keyof Budget, 'faults'> | Fault> & {
  /** The task that it is about. */
  readonly lane?: Lane;
};

const hasDaemon = ({ me }: Scene) => me.daemon !== null;
/** For a move that is about the whole cluster. */
const isFirst = ({ world, me }: Scene) => me === world.machines[0];
const streamOf = ({ me }: Scene) => primaryOf(me)?.stream ?? null;

function onDaemon(change: Partial<Daemon>): Move['make'] {
  return ({ me }) => Object.assign(me.daemon ?? {}, change);
}

function commit({ core, world }: Scene, command: Command): boolean {
  const log = core.commit(world.log, command);
  if (log !== 'refused') world.log = log;
  return log !== 'refused';
}

function troubleStandby({ other: { server } }: Scene): void {
  if (server?.kind === 'standby') server.isTroubled = true;
}

function finish(scene: Scene, lane: Lane, end: TaskEnd): void {
  if (scene.me.daemon !== null) scene.me.daemon.work[lane] = null;
  tell(scene, { kind: 'ended', lane, end });
}

/** False: the task cannot go on now. @param isLate the core does not yet learn of its end */
function takeStep(scene: Scene, lane: Lane, isLate: boolean): boolean {
  const { daemon } = scene.me;
  const [task, work] = [stateOf(scene).running[lane], daemon?.work[lane]];
  if (!daemon || !task || !work) return false;
  const progress = work.end ?? tasks.advance(scene, task, work);
  if (progress === 'waits' || (isLate && progress === 'goes-on')) return false;
  if (progress === 'goes-on') daemon.work[lane] = { ...work, phase: work.phase + 1 };
  else if (isLate) daemon.work[lane] = { log: null, phase: 0, end: progress };
  else finish(scene, lane, progress);
  return true;
}

function failTask(scene: Scene, lane: Lane): void {
  const kind = stateOf(scene).running[lane]?.kind;
  tasks.abandon(scene, lane);
  if (kind === 'follow') tasks.stop(scene, tasks.FAILED);
  finish(scene, lane, lane === 'log' ? tasks.failure('NO_QUORUM') : tasks.FAILED);
}

function movesOfTask(lane: Lane): readonly Move[] {
  const isRunning = ({ me }: Scene) => me.daemon?.work[lane]?.end === null;
  return [
    {
      name: 'a step of',
      kind: 'fair',
      lane,
      when: ({ me }) => me.daemon?.work[lane] != null,
      make: (scene) => takeStep(scene, lane, false),
    },
    {
      name: 'the core does not yet learn the end of',
      kind: 'lag',
      lane,
      when: isRunning,
      make: (scene) => takeStep(scene, lane, true),
    },
    {
      name: 'a failure of',
      kind: 'task',
      lane,
      when: isRunning,
      make: (scene) => failTask(scene, lane),
    },
  ];
}

const INTERRUPTION: Move = {
  name: 'the runner interrupts',
  kind: 'fair',
  lane: 'work',
  when: (scene) => scene.me.daemon?.work.work?.end === null && isWorkInVain(scene),
  make: (scene) => failTask(scene, 'work'),
};

function losePower(scene: Scene): void {
  const { me } = scene;
  postgresql.cutStream(flipped(scene));
  tasks.killDaemon(scene);
  Object.assign(me, { isOff: true, server: null, group: null });
}

/** Each fault is followed by its end. */
const TROUBLE: readonly Move[] = [
  { name: 'the power fails', kind: 'power', when: ({ me }) => !me.isOff, make: losePower },
  { name: 'the daemon dies', kind: 'daemon', when: hasDaemon, make: tasks.killDaemon },
  {
    name: 'the daemon dies, and its standby lacks the WAL that it needs to connect',
    kind: 'daemon',
    when: (scene) => hasDaemon(scene) && postgresql.mayLogIn(scene) && !postgresql.hasStream(scene),
    make: (scene) => {
      tasks.killDaemon(scene);
      Object.assign(scene.me.server ?? {}, { password: null });
    },
  },
  {
    name: 'the daemon is told to end',
    kind: 'operator',
    when: hasDaemon,
    make: onDaemon({ isEnding: true }),
  },
  {
    name: 'the daemon ends',
    kind: 'fair',
    when: ({ me: { daemon, group, server } }) =>
      daemon?.isEnding === true && !daemon.work.work && !group && server?.kind !== 'standby',
    make: tasks.killDaemon,
  },
  {
    name: 'a daemon starts',
    kind: 'fair',
    when: ({ me }) => me.daemon === null,
    make: ({ core, me }) => Object.assign(me, { isOff: false, daemon: newDaemon(core) }),
  },
  {
    name: 'the server crashes',
    kind: 'crash',
    when: ({ me }) => me.server !== null,
    make: postgresql.endServer,
  },
  {
    name: 'the replica stays behind',
    kind: 'lag',
    when: hasDaemon,
    make: (scene) => onDaemon({ lagsAt: scene.world.log })(scene),
  },
  {
    name: 'the replica catches up',
    kind: 'fair',
    when: ({ me }) => me.daemon?.lagsAt != null,
    make: onDaemon({ lagsAt: null }),
  },
  {
    name: 'the port keeps its last look at the server',
    kind: 'lag',
    when: ({ me }) => me.daemon?.oldLook === null,
    make: (scene) => onDaemon({ oldLook: postgresql.lookAt(scene.me) })(scene),
  },
  {
    name: 'the port looks again',
    kind: 'fair',
    when: ({ me }) => me.daemon?.oldLook != null,
    make: onDaemon({ oldLook: null }),
  },
  {
    name: 'the stream breaks silently',
    kind: 'link',
    when: (scene) => streamOf(scene)?.isCut === false,
    make: (scene) => {
      postgresql.cutStream(scene);
      troubleStandby(scene);
    },
  },
  {
    name: 'the pulse wrongly finds the other machine dark',
    kind: 'link',
    when: (scene) => hasDaemon(scene) && primaryOf(scene.me) !== null,
    make: (scene) => {
      troubleStandby(scene);
      tell(scene, { kind: 'look' }, 'dark');
    },
  },
];

/** A leg that may count as current gets no image that lacks only what came after the last generation. */
function mayRestore(scene: Scene): boolean {
  const { world, me, other } = scene;
  const { image, data } = me;
  const { isCurrent, generation } = standing(scene);
  if (image === null || generation === null) return false;
  if (isEqual(image.wal, data.wal)) return true;
  if (!isCurrent && primaryOf(other)?.required == null) return true;
  const covered = world.acknowledged.slice(0, world.covered[isCurrent ? 'committed' : 'written']);
  return covered.some((commit) => !image.wal.includes(commit));
}

const IMAGES: readonly Move[] = [
  {
    name: 'an image of the leg is taken',
    kind: 'images',
    when: ({ me }) => me.image === null,
    make: ({ me }) => (me.image = me.data),
  },
  {
    name: 'the machine is switched off, and its leg gets the image',
    kind: 'restore',
    when: mayRestore,
    make: (scene) => {
      losePower(scene);
      Object.assign(scene.me, { data: scene.me.image, restored: 'unused' });
    },
  },
  {
    name: 'a preflight checks the leg',
    kind: 'free',
    when: (scene) => scene.me.restored === 'unused' && hasDaemon(scene),
    make: (scene) => tasks.checkLeg(scene, standingSeen(scene)),
  },
];

function isCutAndBehind(scene: Scene): boolean {
  const stream = streamOf(scene);
  return stream?.isCut === true && stream.flushed < scene.me.data.wal.length;
}

const dropStream: Move['make'] = ({ me }) => Object.assign(me.server ?? {}, { stream: null });

const SERVERS: readonly Move[] = [
  {
    name: 'the primary becomes ready',
    kind: 'fair',
    when: ({ me }) => primaryOf(me)?.phase === 'starting',
    make: ({ me }) => Object.assign(me.server ?? {}, { phase: 'ready' }),
  },
  {
    name: 'the checkpointer loads the setting',
    kind: 'fair',
    when: ({ me: { server } }) =>
      server?.kind === 'primary' && server.waits !== (server.loaded !== null),
    make: ({ me }) => Object.assign(me.server ?? {}, { waits: !primaryOf(me)?.waits }),
  },
  {
    name: 'the standby connects',
    kind: 'fair',
    when: (scene) => postgresql.mayLogIn(scene) && !postgresql.hasStream(scene),
    make: postgresql.connect,
  },
  {
    name: 'the standby flushes a commit',
    kind: 'fair',
    when: (scene) => scene.me.server?.kind === 'standby' && postgresql.hasStream(scene),
    make: postgresql.flushNext,
  },
  // Only while no commit waits may Holdfast rely on the server's own timeout.
  {
    name: 'the idle stream times out',
    kind: 'fair',
    when: (scene) => streamOf(scene)?.isCut === true && !isCutAndBehind(scene),
    make: dropStream,
  },
  { name: 'the busy stream times out', kind: 'free', when: isCutAndBehind, make: dropStream },
  {
    name: 'a client commits',
    kind: 'writes',
    when: ({ me }) => readyOn(me) !== null,
    make: postgresql.write,
  },
];

function mayRun(scene: Scene): boolean {
  return scene.me.daemon?.isEnding === false && standingSeen(scene).owner === 'self';
}

/** A stop acknowledges no waiting commit. The stream may end before or after the last WAL. */
function stopGroup(scene: Scene): void {
  const { me } = scene;
  const primary = primaryOf(me);
  if (me.group?.phase === 'taking') tell(scene, { kind: 'withdraw' });
  if (primary !== null) Object.assign(primary, { phase: 'stopping', waiting: [], stream: null });
  me.group = primary && me.group && { ...me.group, phase: 'stopping' };
}

const GROUP: readonly Move[] = [
  {
    name: 'the group stops',
    kind: 'fair',
    when: (scene) => {
      const { group, server } = scene.me;
      if (!hasDaemon(scene) || group === null) return false;
      if (server === null && (group.phase === 'running' || group.phase === 'stopping')) return true;
      const isOutdated = group.epoch !== standingSeen(scene).epoch || !mayRun(scene);
      return isOutdated && group.phase !== 'stopping';
    },
    make: stopGroup,
  },
  {
    name: 'an operator stops the database for a restart or a move',
    kind: 'operator',
    when: (scene) => hasDaemon(scene) && scene.me.group?.phase === 'running',
    make: stopGroup,
  },
  {
    name: 'the primary exits',
    kind: 'fair',
    when: ({ me }) => primaryOf(me)?.phase === 'stopping',
    make: ({ me }) => Object.assign(me, { server: null, group: null }),
  },
  {
    name: 'the start promotes or launches the server',
    kind: 'fair',
    when: ({ me }) => me.group?.phase === 'taken',
    make: (scene) => {
      const { me } = scene;
      const fails = me.group?.promotes && me.server === null;
      me.group = fails ? null : me.group && { ...me.group, phase: 'running', promotes: false };
      if (!fails) postgresql.becomePrimary(scene);
    },
  },
  {
    name: 'the group starts',
    kind: 'fair',
    // The planner's back-off leaves the log the time to learn of an old image.
    when: (scene) => scene.me.group === null && mayRun(scene) && stateOf(scene).rollback === null,
    make: (scene) => {
      const { core, me } = scene;
      const promotes = me.server?.kind === 'standby' && me.server.pairing !== null;
      const phase = core.rules.flaw === 'no-take' && promotes ? 'taken' : 'taking';
      me.group = { epoch: standingSeen(scene).epoch, phase, promotes };
      if (phase === 'taking') tell(scene, { kind: 'take' });
    },
  },
];

const assignHere = (scene: Scene) =>
  commit(scene, assign('shop', standing(scene).epoch, scene.me.node));
const expire = (scene: Scene) =>
  commit(scene, {
    kind: 'expired',
    group: 'shop',
    expectedEpoch: standing(scene).epoch,
    detail: '',
  });
const SHOP_GROUP = { kind: 'group', group: 'shop' } as const;

const LOG: readonly Move[] = [
  {
    name: 'the planner gives it the group, which runs nowhere',
    kind: 'fair',
    when: (scene) => {
      const { owner, isRolledBack, isStopped } = standing(scene);
      const isFree = owner === 'other' ? standing(flipped(scene)).isRolledBack : owner === 'none';
      return isFree && !isRolledBack && !isStopped;
    },
    make: assignHere,
  },
  {
    name: 'the planner gives it the group',
    kind: 'assigns',
    when: (scene) => standing(scene).owner === 'other',
    make: assignHere,
  },
  {
    name: 'the group loses its owner',
    kind: 'operator',
    when: (scene) => standing(scene).owner === 'self',
    make: expire,
  },
  {
    name: 'an operator stops the group',
    kind: 'operator',
    when: (scene) => standing(scene).owner === 'self',
    make: (scene) => commit(scene, mode(SHOP_GROUP, 'standby')) && expire(scene),
  },
  {
    name: 'an operator starts the group',
    kind: 'fair',
    when: (scene) => isFirst(scene) && standing(scene).isStopped,
    make: (scene) => commit(scene, mode(SHOP_GROUP, 'online')),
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
];

const LATE = [0, 1, 2].flatMap((at): readonly Move[] => [
  {
    name: `late commit ${at + 1} lands`,
    kind: 'free',
    when: (scene) => isFirst(scene) && at < scene.world.late.length,
    make: (scene) => {
      const command = scene.world.late[at];
      scene.world.late = scene.world.late.toSpliced(at, 1);
      return command !== undefined && commit(scene, command);
    },
  },
  {
    name: `late message ${at + 1} arrives`,
    kind: 'free',
    when: ({ world, me }) => world.mail[at]?.to === me.node,
    make: (scene) => {
      const message = scene.world.mail[at];
      scene.world.mail = scene.world.mail.toSpliced(at, 1);
      return message !== undefined && tasks.receive(scene, message).kind === 'done';
    },
  },
]);

const TIME: readonly Move[] = [
  {
    name: 'a generation is due',
    kind: 'generations',
    when: (scene) => stateOf(scene).advanced !== null && primaryOf(scene.me) !== null,
    make: (scene) => changeState(scene, { advanced: null }),
  },
  {
    name: 'the stall lasts',
    kind: 'fair',
    when: (scene) => isCutAndBehind(scene) && stateOf(scene).stall?.sinceMs === 0,
    make: (scene) => {
      const { stall } = stateOf(scene);
      changeState(scene, { stall: stall && { ...stall, sinceMs: -STALL_MS } });
    },
  },
  // Any other update without a generation changes nothing in this model.
  {
    name: 'an update is due',
    kind: 'fair',
    when: (scene) => {
      const { server } = scene.other;
      const isAwaited = server?.kind === 'standby' && !server.hasUpdate && streamOf(scene) !== null;
      return isAwaited && stateOf(scene).nextUpdateMs > 0 && !scene.me.daemon?.work.update;
    },
    make: (scene) => changeState(scene, { nextUpdateMs: 0 }),
  },
  {
    name: 'the pauses end',
    kind: 'fair',
    when: (scene) => LANES.some((lane) => stateOf(scene).pauses[lane].untilMs > 0),
    make: (scene) => changeState(scene, { pauses: FIRST_STATE.pauses }),
  },
];

/** The starts and the time come last, so that what fails again and again starves nothing. */
export const MOVES: readonly Move[] = [
  ...TROUBLE,
  ...IMAGES,
  ...SERVERS,
  INTERRUPTION,
  ...LANES.flatMap(movesOfTask),
  ...LOG,
  ...LATE,
  ...GROUP,
  ...TIME,
];
