/**
 * The step function of one leg of a replicated database. It notes the event, forgets what the situation has outdated,
 * and asks the rules for the next task of each free lane.
 *
 * Reference: README.md.
 */
import { assertDefined } from '../lib/assert.ts';
import type { Millis } from '../lib/ids.ts';
import { liveStream, PRIMARY_RULES } from './primary-rules.ts';
import type { Situation } from './situation.ts';
import { JOIN_PAUSE_MS, needsCopy, STANDBY_RULES } from './standby-rules.ts';
import {
  type Join,
  LANES,
  type Lane,
  type Lead,
  NO_PAUSE,
  type ReplicaEvent,
  type ReplicaState,
  type Stall,
  type Task,
  type TaskEnd,
} from './state.ts';

/** After a failover, the segments that were archived within this time are archived once more. */
export const UPDATE_EVERY_MS: Millis = 1_000;
/** A longer time between two samples was a pause of the primary, which says nothing about the standby. */
const SAMPLE_GAP_MS: Millis = 1_000;
/** After a failure, a lane pauses for this long. The pause doubles with each further one. */
const PAUSE_MS: Readonly<Record<Lane, { readonly first: Millis; readonly longest: Millis }>> = {
  log: { first: 20, longest: 100 },
  switch: { first: 20, longest: 1_000 },
  work: { first: 250, longest: 5_000 },
  update: { first: 250, longest: 5_000 },
};

export type Begun = { readonly lane: Lane; readonly task: Task };

export function step(
  before: ReplicaState,
  event: ReplicaEvent,
  situation: Situation,
): { readonly state: ReplicaState; readonly tasks: readonly Begun[] } {
  let state = observe(note(before, event, situation), situation);
  const tasks: Begun[] = [];
  for (const lane of LANES) {
    const task = state.running[lane] === null ? nextTask(lane, state, situation) : null;
    if (task === null) continue;
    state = begin({ ...state, running: { ...state.running, [lane]: task } }, task, situation);
    tasks.push({ lane, task });
  }
  return { state, tasks };
}

/** Whether this daemon still waits for the owner's invitation to that pairing. */
export function awaitsInvitation({ join }: ReplicaState, pairing: number): boolean {
  return (join.kind === 'joined' || join.kind === 'invited') && join.pairing === pairing;
}

/** A long task that can no longer lead anywhere. The runner interrupts it. */
export function isInVain(task: Task, { standing, demand }: Situation): boolean {
  if (task.kind !== 'follow' && task.kind !== 'open' && task.kind !== 'confirm') return false;
  return task.pairing !== standing.pairing || standing.leg === null || demand !== 'none';
}

function nextTask(lane: Lane, state: ReplicaState, situation: Situation): Task | null {
  const { standing, server, now } = situation;
  const { takeover, rollback } = state;
  if (lane === 'work' && takeover.kind === 'wanted') return { kind: 'check-leg', purpose: 'take' };
  if (now < state.pauses[lane].untilMs) return null;
  if (lane === 'log' && takeover.kind === 'checked')
    return { kind: 'commit-alone', detail: 'a takeover', generation: takeover.generation };
  if (lane === 'log' && rollback !== null) return { kind: 'commit-forget', ...rollback };
  const isOwner = standing.owner === 'self' && standing.isCurrent;
  return isOwner && server.kind === 'primary'
    ? PRIMARY_RULES[lane](state, situation, server)
    : STANDBY_RULES[lane](state, situation);
}

function begin(state: ReplicaState, task: Task, { server, now }: Situation): ReplicaState {
  if (task.kind === 'follow') return { ...state, join: { kind: 'none' } };
  if (task.kind === 'commit-join') {
    // The entry may land even if its task fails.
    const joins = { ...state.joins, count: state.joins.count + 1, lastMs: now };
    return { ...state, join: { kind: 'joined', pairing: task.pairing }, joins };
  }
  if (task.kind !== 'update') return state;
  const position = (server.kind === 'primary' && server.sample?.position) || 0;
  const advanced = task.generation === null ? state.advanced : { atMs: now, position };
  return { ...state, advanced, nextUpdateMs: now + UPDATE_EVERY_MS };
}

function note(state: ReplicaState, event: ReplicaEvent, situation: Situation): ReplicaState {
  switch (event.kind) {
    case 'look':
      return state;
    case 'take':
      return { ...state, takeover: { kind: 'wanted' }, advanced: null };
    case 'withdraw':
      return { ...state, takeover: { kind: 'none' } };
    case 'invited':
      return awaitsInvitation(state, event.pairing)
        ? { ...state, join: { kind: 'invited', pairing: event.pairing } }
        : state;
    case 'rolled-back':
      return { ...state, rollback: { detail: event.detail, rollback: event.rollback } };
    case 'ended': {
      const { lane, end } = event;
      const task = assertDefined(state.running[lane], 'the task that has ended');
      const freed = freeLane(state, lane, end, situation.now);
      return end.kind === 'failed'
        ? afterFailure(freed, task, end)
        : afterSuccess(freed, task, end);
    }
  }
}

function freeLane(state: ReplicaState, lane: Lane, end: TaskEnd, now: Millis): ReplicaState {
  const { failures } = state.pauses[lane];
  const { first, longest } = PAUSE_MS[lane];
  const untilMs = now + Math.min(longest, first * 2 ** failures);
  const problem = end.kind === 'failed' ? { code: end.code, detail: end.detail } : null;
  return {
    ...state,
    running: { ...state.running, [lane]: null },
    pauses: { ...state.pauses, [lane]: problem ? { untilMs, failures: failures + 1 } : NO_PAUSE },
    problems: { ...state.problems, [lane]: problem },
  };
}

function afterSuccess(state: ReplicaState, task: Task, end: TaskEnd): ReplicaState {
  const { takeover, lead } = state;
  switch (task.kind) {
    case 'check-leg':
      if (end.kind !== 'checked') return state;
      if (task.purpose === 'join') return { ...state, join: end };
      return takeover.kind === 'wanted' ? { ...state, takeover: end } : state;
    case 'commit-alone': {
      const isTakeover = task.generation !== undefined && takeover.kind === 'checked';
      return isTakeover ? { ...state, takeover: { kind: 'done' } } : state;
    }
    case 'commit-synced':
    case 'commit-generation':
      return { ...state, written: null };
    case 'commit-forget':
      return { ...state, rollback: null };
    case 'follow':
      return { ...state, followed: task.pairing };
    case 'open':
      return { ...state, lead: lead ?? { kind: 'opened', pairing: task.pairing } };
    case 'invite':
      return lead?.kind === 'opened' && lead.pairing === task.pairing
        ? { ...state, lead: { ...lead, kind: 'invited' } }
        : state;
    case 'confirm':
      return end.kind === 'confirmed' && lead?.kind === 'connected' && lead.pairing === task.pairing
        ? { ...state, lead: { ...end, pairing: task.pairing } }
        : state;
    case 'update': {
      const { pairing, generation } = task;
      return generation === null ? state : { ...state, written: { pairing, generation } };
    }
    default:
      return state;
  }
}

function afterFailure(
  state: ReplicaState,
  task: Task,
  { code, detail }: Extract<TaskEnd, { readonly kind: 'failed' }>,
): ReplicaState {
  const { takeover } = state;
  const failTakeover = {
    ...state,
    takeover: { kind: 'failed', problem: { code, detail } },
  } as const;
  switch (task.kind) {
    case 'check-leg':
      return task.purpose === 'take' && takeover.kind === 'wanted' ? failTakeover : state;
    case 'commit-alone':
      if (task.generation === undefined || takeover.kind !== 'checked') return state;
      // A late generation has been committed since the check.
      if (code === 'MIRROR_CHANGED') return { ...state, takeover: { kind: 'wanted' } };
      return code === 'NO_QUORUM' ? state : failTakeover;
    case 'commit-synced':
    case 'commit-generation':
      return code === 'NO_QUORUM' ? state : { ...state, written: null };
    case 'invite':
    case 'require':
      // The standby has refused, or cannot log in again. Only a new pairing helps.
      return task.kind === 'require' || code === 'MIRROR_CHANGED'
        ? { ...state, lead: { kind: 'failed', pairing: task.pairing, detail } }
        : state;
    case 'update':
      return task.generation === null ? state : { ...state, advanced: null };
    default:
      return state;
  }
}

function observe(state: ReplicaState, situation: Situation): ReplicaState {
  const { standing, now } = situation;
  const { takeover, written, joins } = state;
  // Only this node can make the other leg current, so it may trust a log that says that it is alone.
  const isAlone = standing.isCurrent && !standing.isPeerCurrent && standing.pairing === null;
  const isTaken = takeover.kind === 'checked' && isAlone && standing.owner === 'self';
  const isWrittenInVain =
    written !== null &&
    (standing.owner !== 'self' || (written.pairing ?? standing.pairing) !== standing.pairing);
  const isSettled = standing.isCurrent && now >= joins.lastMs + JOIN_PAUSE_MS.longest;
  return {
    ...state,
    takeover: isTaken ? { kind: 'done' } : takeover,
    lead: leadNow(state, situation),
    join: joinNow(state, situation),
    joins:
      isSettled || joins.epoch !== standing.epoch
        ? { epoch: standing.epoch, count: 0, lastMs: 0 }
        : joins,
    stall: stallNow(state.stall, situation),
    written: isWrittenInVain ? null : written,
  };
}

function leadNow({ lead }: ReplicaState, { standing, server }: Situation): Lead | null {
  const known = lead?.pairing === standing.pairing ? lead : null;
  if (known?.kind === 'confirmed' || known?.kind === 'failed') return known;
  const stream = server.kind === 'primary' ? liveStream(standing, server.sample) : null;
  return stream === null ? known : { kind: 'connected', pairing: stream.pairing };
}

function joinNow({ join, running }: ReplicaState, situation: Situation): Join {
  if (join.kind === 'checked') return needsCopy(situation) ? join : { kind: 'none' };
  if (join.kind === 'none' || running.log?.kind === 'commit-join') return join;
  return join.pairing === situation.standing.pairing ? join : { kind: 'none' };
}

function stallNow(stall: Stall | null, { standing, server }: Situation): Stall | null {
  const sample = server.kind === 'primary' ? server.sample : null;
  const stream = liveStream(standing, sample);
  if (sample === null || stream === null || stream.flushed >= sample.position) return null;
  const { flushed } = stream;
  const goesOn = stall?.flushed === flushed && sample.atMs - stall.lastMs <= SAMPLE_GAP_MS;
  return { flushed, sinceMs: goesOn ? stall.sinceMs : sample.atMs, lastMs: sample.atMs };
}
