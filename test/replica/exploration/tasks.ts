/** The tasks, step by step, as `daemon/replica/io/replica-tasks.ts` and the adapter of `replica/port.ts` do them. */
import type { Command } from '../../../src/cluster/command.ts';
import { type Generation, hasReached } from '../../../src/cluster/mirror-generation.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { ProblemCode } from '../../../src/lib/problems.ts';
import { faultOfLeg, type Standing } from '../../../src/replica/situation.ts';
import { LANES, type Lane, type Task, type TaskEnd } from '../../../src/replica/state.ts';
import { awaitsInvitation } from '../../../src/replica/step.ts';
import { SHOP, shopMirror } from '../../mirror/mirrored-cluster.ts';
import {
  COMMIT_BYTES,
  endServer,
  hasStream,
  mayLogIn,
  primaryOf,
  readyOn,
  setLogin,
} from './postgresql.ts';
import { stateOf, tell } from './runner.ts';
import { flipped, type Message, type Scene, standing, type Work } from './world.ts';

export type Progress = TaskEnd | 'goes-on' | 'waits';

const DONE: TaskEnd = { kind: 'done' };
export const failure = (code: ProblemCode): TaskEnd => ({ kind: 'failed', code, detail: '' });
export const FAILED = failure('REPLICA_STEP_FAILED');

export function advance(scene: Scene, task: Task, work: Work): Progress {
  const { core, world, me } = scene;
  const command = commandOf(scene, task, work);
  if (command !== null) {
    const outcome = core.outcomeOf(world.log, command);
    // The outcome comes from the own replica.
    assertDefined(me.daemon, 'a daemon').lagsAt = null;
    if (typeof outcome !== 'number') return failure(outcome);
    world.log = outcome;
    return DONE;
  }
  switch (task.kind) {
    case 'check-leg':
      return checkLeg(scene, chosenFor(scene, work));
    case 'open':
      return open(scene, work.phase);
    case 'require':
      return requireStandby(scene, task.pairing, work.phase);
    case 'release':
      return release(scene, work.phase);
    case 'confirm':
      return confirm(scene);
    case 'follow':
      return follow(scene, task.pairing, work.phase);
    case 'stop':
      return stop(scene, DONE);
    case 'update':
      if (work.phase > 0 || task.generation === null) return send(scene, task);
      if (me.server === null) return FAILED;
      writeGeneration(scene, task.generation);
      return task.pairing === null ? DONE : 'goes-on';
    default:
      return send(scene, task);
  }
}

/** The task ends early. Its command or message may still arrive. */
export function abandon(scene: Scene, lane: Lane): void {
  const { world, me } = scene;
  const [task, work] = [stateOf(scene).running[lane], me.daemon?.work[lane]];
  if (!task || work?.end !== null) return;
  const command = commandOf(scene, task, work);
  if (command !== null) world.late = [...world.late, command];
  const isSent = task.kind === 'invite' || (task.kind === 'update' && work.phase > 0);
  const message = isSent ? messageOf(scene, task) : null;
  if (message !== null) world.mail = [...world.mail, message];
}

/** A server outlives the daemon, and so do the programs of a copy. A start does not. */
export function killDaemon(scene: Scene): void {
  const { me } = scene;
  for (const lane of LANES) abandon(scene, lane);
  me.daemon = null;
  if (me.group?.phase === 'taking' || me.group?.phase === 'taken') me.group = null;
}

export function receive(scene: Scene, message: Message): TaskEnd {
  const { daemon, server } = scene.me;
  if (daemon === null) return failure('NODE_UNANSWERED');
  if (message.kind === 'invitation') {
    if (!awaitsInvitation(stateOf(scene), message.pairing)) return failure('MIRROR_CHANGED');
    daemon.password = message.password;
    tell(scene, { kind: 'invited', pairing: message.pairing });
    return DONE;
  }
  if (server?.kind !== 'standby' || server.pairing !== message.pairing)
    return failure('MIRROR_CHANGED');
  server.hasUpdate = true;
  if (message.generation !== null) writeGeneration(scene, message.generation);
  return DONE;
}

export function checkLeg(scene: Scene, known: Standing): TaskEnd {
  const { holds, generation } = scene.me.data;
  const label = known.leg?.label ?? null;
  const reading = { label, holds, identifier: null, generation, isRunning: false };
  if (scene.core.rules.flaw === 'no-check')
    return { kind: 'checked', generation: known.generation };
  const fault = faultOfLeg(reading, known);
  if (fault === null) return { kind: 'checked', generation };
  const { lineage, pairings, isRolledBack } = known;
  if (fault.code === 'MIRROR_LEG_ROLLED_BACK' && !isRolledBack)
    tell(scene, { kind: 'rolled-back', detail: '', rollback: { lineage, pairings } });
  return failure(fault.code);
}

/** The port shows the result of a step when that step ends. */
function refreshed({ me }: Scene, end: TaskEnd): TaskEnd {
  if (me.daemon !== null) me.daemon.oldLook = null;
  return end;
}

export function stop(scene: Scene, end: TaskEnd): TaskEnd {
  endServer(scene);
  return refreshed(scene, end);
}

function open(scene: Scene, phase: number): Progress {
  const { me } = scene;
  const primary = readyOn(me);
  if (primary === null) return FAILED;
  if (phase === 0) {
    primary.stream = null;
    return 'goes-on';
  }
  setLogin(scene, true);
  assertDefined(me.daemon, 'a daemon').password = me.node;
  return refreshed(scene, DONE);
}

function requireStandby(scene: Scene, pairing: number, phase: number): Progress {
  const primary = readyOn(scene.me);
  if (primary === null) return FAILED;
  if (phase === 0) {
    if (scene.core.rules.flaw !== 'login-stays') setLogin(scene, false);
    if (primary.stream?.pairing === pairing) return 'goes-on';
    primary.stream = null;
    return FAILED;
  }
  primary.required = pairing;
  if (phase === 1) return 'goes-on';
  primary.loaded = pairing;
  return refreshed(scene, DONE);
}

function release(scene: Scene, phase: number): Progress {
  const primary = primaryOf(scene.me);
  if (primary === null) return FAILED;
  primary.required = null;
  if (phase === 0) return 'goes-on';
  primary.loaded = null;
  if (primary.phase !== 'ready') return FAILED;
  if (phase === 1) return 'goes-on';
  primary.stream = null;
  setLogin(scene, false);
  return refreshed(scene, DONE);
}

function confirm({ core, me }: Scene): Progress {
  const primary = readyOn(me);
  if (primary === null) return FAILED;
  const isLate = primary.waits !== (primary.loaded !== null);
  if (isLate && core.rules.flaw !== 'no-checkpoints') return 'waits';
  return { kind: 'confirmed', position: COMMIT_BYTES * me.data.wal.length };
}

function follow(scene: Scene, pairing: number, phase: number): Progress {
  const { core, world, me, other } = scene;
  if (phase === 0) {
    const daemon = assertDefined(me.daemon, 'a daemon');
    const { password } = daemon;
    daemon.password = null;
    endServer(scene);
    me.server = { kind: 'standby', pairing: null, password, hasUpdate: false, isTroubled: false };
  }
  const { server } = me;
  if (server?.kind !== 'standby') return stop(scene, FAILED);
  if (phase === 2) {
    if (server.hasUpdate) return refreshed(scene, DONE);
    return hasStream(scene) || mayLogIn(scene) ? 'waits' : stop(scene, FAILED);
  }
  if (phase === 0 && !mayLogIn(scene)) return stop(scene, FAILED);
  const { legs } = shopMirror(core.cluster(world.log));
  if (legs[me.node]?.state !== 'incomplete') world.harm = 'overwritten';
  const { lineage } = standing(scene);
  const { holds, generation } = me.data;
  const isKept = holds === 'standby' || (holds === 'primary' && core.rules.flaw === 'no-rewind');
  if (phase === 0) {
    me.restored = 'no';
    if (!isKept || generation?.lineage !== lineage)
      me.data = { holds: 'half-copy', wal: [], generation: null };
    return 'goes-on';
  }
  if (holds === 'half-copy') {
    if (!mayLogIn(scene)) return stop(scene, FAILED);
    me.data = { holds, wal: other.data.wal, generation: { lineage, pairing: 0, count: 0 } };
  }
  me.data = { ...me.data, holds: 'standby' };
  setLogin(scene, false);
  server.pairing = pairing;
  return 'goes-on';
}

function writeGeneration({ world, me }: Scene, generation: Generation): void {
  if (hasReached(me.data.generation, generation)) return;
  me.data = { ...me.data, generation };
  if (primaryOf(me) !== null && world.machines.some(({ image }) => image !== null))
    world.covered = { ...world.covered, generation, written: world.acknowledged.length };
}

function send(scene: Scene, task: Task): TaskEnd {
  const message = messageOf(scene, task);
  return message === null ? DONE : receive(flipped(scene), message);
}

function messageOf({ me, other: { node: to } }: Scene, task: Task): Message | null {
  if (task.kind === 'invite')
    return { kind: 'invitation', to, pairing: task.pairing, password: me.daemon?.password ?? null };
  if (task.kind !== 'update' || task.pairing === null) return null;
  return { kind: 'update', to, pairing: task.pairing, generation: task.generation };
}

function chosenFor({ core, me }: Scene, { log }: Work): Standing {
  return core.standing(assertDefined(log, 'the log of the task'), me.node);
}

function commandOf(scene: Scene, task: Task, work: Work): Command | null {
  const leg = { ...SHOP, node: scene.me.node };
  switch (task.kind) {
    case 'commit-alone': {
      const alone = { ...task, ...leg, detail: '', forgetsMark: false };
      return { ...alone, kind: 'mirror-alone', expectedEpoch: chosenFor(scene, work).epoch };
    }
    case 'commit-join':
      return { ...task, ...leg, kind: 'mirror-join', legId: `leg-${leg.node}`, era: null };
    case 'commit-copy':
      return { ...task, ...leg, kind: 'mirror-copy' };
    case 'commit-synced':
      return { ...task, ...leg, kind: 'mirror-synced', mark: task.pairing };
    case 'commit-generation':
      return { ...task, ...leg, kind: 'mirror-generation' };
    case 'commit-forget':
      return { ...task, ...leg, kind: 'mirror-forget' };
    default:
      return null;
  }
}
