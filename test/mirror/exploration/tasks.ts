/** What each task does, by the contract in `port.ts`. A task that waits for writes has several phases. */

import type { Generation } from '../../../src/cluster/mirror-generation.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { chunksToCopy } from '../../../src/mirror/copy-plan.ts';
import type { Task, TaskEnd } from '../../../src/mirror/leg-state.ts';
import {
  beginOperation,
  changeTable,
  hangUp,
  hasFailure,
  isLinkWorking,
  type Scene,
  store,
} from './kernel.ts';
import { answer, DONE, FAILED, receiveQuestion } from './runner.ts';
import { type Io, type Mark, otherOf, type Stack, type Work } from './world.ts';

/** `waits`: it cannot go on now. `goes-on`: it has reached its next phase. */
export type Progress = TaskEnd | 'waits' | 'goes-on';

export const TABLE_CHANGES: readonly Task['kind'][] = [
  'copy',
  'settle',
  'drop-leg',
  'refuse',
  'unguard',
];
const ONE_CHUNK = {
  dataBytes: 1,
  mirroredBytes: 1,
  dataAt: 0,
  metadataAt: 0,
  chunkBytes: 1,
  regionBytes: 1,
};
const LEG_FAILED: TaskEnd = { kind: 'failed', code: 'MIRROR_LEG_FAILED', detail: 'it has failed' };
const FLUSH: Io = { kind: 'flush' };

export function advance(scene: Scene, task: Task, work: Work): Progress {
  const { core, world, me } = scene;
  if (work.command !== null) {
    const log = core.commit(world.log, work.command);
    if (log !== 'refused') world.log = log;
    // The outcome comes from the own replica.
    assertDefined(me.daemon, 'a daemon').lagsAt = null;
    return log === 'refused' ? FAILED : DONE;
  }
  switch (task.kind) {
    case 'hang-up':
      hangUp(scene);
      return DONE;
    case 'check-leg':
      return checkLeg(scene);
    case 'fence':
      me.export = null;
      return DONE;
    case 'export':
      if (me.export !== null || me.stack !== null) return misuse(scene);
      me.export = { pairing: task.pairing, state: 'listening', stray: null };
      answer(scene, { kind: 'offered', pairing: task.pairing });
      return DONE;
    case 'ask':
      return work.phase === 0 ? ask(scene) : 'waits';
    case 'up':
      return up(scene, work.phase, task.wipesMetadata);
    case 'down':
      return down(scene, work.phase);
    case 'mark':
    case 'checkpoint':
      return markWithGeneration(scene, task, work);
    case 'write-generation': {
      const generation = writeOwnGeneration(scene, assertDefined(work.next, 'a lineage'));
      return generation === null ? LEG_FAILED : { kind: 'wrote-generation', generation };
    }
    default:
      // A `down` may have overtaken a change of the table.
      return me.stack === null ? FAILED : changeStack(scene, me.stack, task, work.phase);
  }
}

function misuse({ world }: Scene): TaskEnd {
  world.harm = 'misuse';
  return FAILED;
}

function checkLeg({ core, world, me }: Scene): TaskEnd {
  if (me.disk.health !== 'good') return FAILED;
  store(me.disk, FLUSH);
  const label = core.standing(world.log, me.node).leg?.label ?? null;
  const { era, chunkEra } = me.disk.cached.notes;
  const notes = era === 0 ? { era: null, writtenInEra: null } : { era, writtenInEra: chunkEra };
  const reading = { label, bytes: 1, generation: me.disk.generation, ...notes };
  return { kind: 'checked', reading, tookMs: 0 };
}

/** The mark itself, the generation on the own leg, and that on the other leg are separate steps. */
function markWithGeneration(scene: Scene, task: Task, work: Work): Progress {
  const { core, world, me } = scene;
  const goOn = (marked: Work['marked']): Progress => {
    assertDefined(me.daemon, 'a daemon').work.stack = { ...work, phase: 0, marked };
    return 'goes-on';
  };
  const { marked, next } = work;
  if (me.stack === null) return FAILED;
  if (marked === null) {
    const end = (task.kind === 'mark' ? mark : checkpoint)(scene, me.stack, work.phase);
    return typeof end !== 'string' && 'era' in end ? goOn(end) : end;
  }
  const { generation } = marked;
  if (generation === undefined) {
    const own = writeOwnGeneration(scene, assertDefined(next, 'a lineage'));
    return own === null ? LEG_FAILED : goOn({ ...marked, generation: own });
  }
  if (!isLinkWorking(scene) && core.rules.flaw !== 'generation-without-link')
    return me.link?.isOpen ? 'waits' : FAILED;
  const { disk } = otherOf(world, me);
  if (disk.health !== 'good') return FAILED;
  disk.generation = generation;
  return { ...marked, generation };
}

function writeOwnGeneration(
  { world, me }: Scene,
  next: Omit<Generation, 'count'>,
): Generation | null {
  if (me.disk.health !== 'good') return null;
  const generation = { ...next, count: (me.disk.generation?.count ?? 0) + 1 };
  me.disk.generation = generation;
  if (world.machines.some(({ image }) => image !== null))
    world.covered = { ...world.covered, written: { generation, acknowledged: world.acknowledged } };
  return generation;
}

function ask(scene: Scene): Progress {
  const other = { ...scene, me: otherOf(scene.world, scene.me) };
  return receiveQuestion(other, 'awaited') ? 'goes-on' : FAILED;
}

function beginEra(scene: Scene, stack: Stack, ...more: readonly Io[]): 'goes-on' {
  const { era, chunkEra } = scene.me.disk.cached.notes;
  const ios = [{ kind: 'notes', value: { era: era + 1, chunkEra } } as const, ...more];
  beginOperation(scene, stack, { ios, by: 'task', syncs: 0 });
  return 'goes-on';
}

/** The end of the operation that the task has begun. */
function endOf(stack: Stack): TaskEnd | 'waits' {
  if (stack.operation !== null) return 'waits';
  const { hasError } = stack;
  stack.hasError = false;
  return hasError ? FAILED : DONE;
}

function up(scene: Scene, phase: number, wipesMetadata: boolean): Progress {
  const { me } = scene;
  if (phase > 0) {
    const stack = assertDefined(me.stack, 'the stack');
    const end = endOf(stack);
    if (end === DONE) stack.top = 'tracking';
    return end;
  }
  if (me.stack !== null || me.link !== null || me.export !== null) return misuse(scene);
  if (me.disk.health !== 'good') return FAILED;
  if (wipesMetadata) store(me.disk, { kind: 'notes', value: { era: 0, chunkEra: 0 } });
  me.stack = {
    table: 'alone',
    isSuspended: false,
    hasOwnLegFailed: false,
    hasOtherLegFailed: false,
    guard: 'on',
    top: 'missing',
    isPaused: false,
    uncopied: [],
    isUnreadable: false,
    operation: null,
    hasError: false,
    openedIn: null,
  };
  return beginEra(scene, me.stack);
}

/** dm-era writes its notes once more when it is removed. */
function down(scene: Scene, phase: number): Progress {
  const { me } = scene;
  const { stack } = me;
  if (stack === null) {
    hangUp(scene);
    me.link = null;
    return DONE;
  }
  if (stack.openedIn !== null) return FAILED;
  if (stack.operation !== null) return 'waits';
  if (phase === 0 && stack.top === 'tracking') {
    const ios = [{ kind: 'notes', value: me.disk.cached.notes } as const];
    beginOperation(scene, stack, { ios, by: 'task', syncs: 0 });
  } else if (stack.guard === 'missing') me.stack = null;
  else Object.assign(stack, { top: 'missing', guard: 'missing', isPaused: false, hasError: false });
  return 'goes-on';
}

function changeStack(scene: Scene, stack: Stack, task: Task, phase: number): Progress {
  const { me } = scene;
  switch (task.kind) {
    case 'connect':
      return connect(scene, task.pairing);
    case 'remove-link':
      if (stack.table !== 'alone') return misuse(scene);
      me.link = null;
      return DONE;
    case 'pause':
    case 'untrack':
      if (stack.operation !== null) return 'waits';
      stack.isPaused = task.kind === 'pause';
      if (task.kind === 'untrack') stack.top = 'untracked';
      return DONE;
    case 'resume':
      if (phase > 0) return endOf(stack);
      stack.isPaused = false;
      return beginEra(scene, stack);
    case 'unguard':
      if (stack.guard === 'missing') return FAILED;
      Object.assign(stack, { guard: 'off', isSuspended: false });
      return DONE;
    case 'resume-table':
      stack.isSuspended = false;
      return DONE;
    default:
      return loadTable(scene, stack, task);
  }
}

function mark(scene: Scene, stack: Stack, phase: number): Progress | Mark {
  if (phase === 0 && stack.operation !== null) return 'waits';
  if (phase === 0)
    return beginEra(scene, stack, ...(scene.core.rules.flaw === 'no-flush' ? [] : [FLUSH]));
  const end = endOf(stack);
  return end === DONE ? { kind: 'marked', era: scene.me.disk.cached.notes.era } : end;
}

function checkpoint(scene: Scene, stack: Stack, phase: number): Progress | Mark {
  const { era } = scene.me.disk.cached.notes;
  if (phase > 0) {
    const end = endOf(stack);
    return end === DONE ? { kind: 'checkpointed', era, copiedBytes: 1 } : end;
  }
  if (stack.operation !== null) return 'waits';
  const isCopied = stack.table === 'copying' && stack.uncopied.length === 0;
  return isCopied ? beginEra(scene, stack, FLUSH) : { kind: 'checkpointed', era, copiedBytes: 0 };
}

function connect(scene: Scene, pairing: number): TaskEnd {
  const { world, me } = scene;
  const other = otherOf(world, me);
  if (me.link !== null) return misuse(scene);
  if (other.export?.state !== 'listening' || other.export.pairing !== pairing) return FAILED;
  other.export = { ...other.export, state: 'connected' };
  me.link = { pairing, isOpen: true };
  return DONE;
}

function loadTable(scene: Scene, stack: Stack, task: Task): TaskEnd {
  const { core, me } = scene;
  const { table } = stack;
  if (task.kind === 'copy' && table === 'alone' && stack.isPaused && me.link !== null) {
    if (me.disk.health !== 'good') return FAILED;
    const skipped = core.rules.flaw === 'half-plan' ? 1 : 0;
    const chunks = chunksToCopy(ONE_CHUNK, task, (era) =>
      me.disk.cached.notes.chunkEra >= era + skipped ? [0] : [],
    );
    changeTable(stack, 'copying', chunks.length > 0 ? ['data', 'notes'] : ['notes']);
  } else if (task.kind === 'settle' && table === 'copying') {
    if (stack.uncopied.length > 0 || hasFailure(stack)) return FAILED;
    changeTable(stack, 'paired');
  } else if (task.kind === 'drop-leg' && (table === 'copying' || table === 'paired')) {
    changeTable(stack, 'alone');
  } else if (task.kind === 'refuse' && (table === 'alone' || me.link?.isOpen === false)) {
    changeTable(stack, 'refusing');
  } else return misuse(scene);
  return DONE;
}
