/**
 * Runs one mirror on one node: `step(state, event, situation)` returns the next state and the tasks to begin.
 *
 * The rules are in `next-task.ts`. This file keeps the little that neither the log nor the kernel knows: which tasks
 * run, what they have found, and how long to wait after a failure. A new daemon begins with `FIRST_LEG_STATE`.
 */
import { whyRolledBack } from '../cluster/mirror-generation.ts';
import { assertDefined } from '../lib/assert.ts';
import type { Millis } from '../lib/ids.ts';
import { geometryOf } from './geometry.ts';
import { whyOtherLeg } from './label.ts';
import type {
  Comparison,
  Lane,
  LegEvent,
  LegState,
  MirrorProblem,
  Pace,
  Task,
  TaskEnd,
} from './leg-state.ts';
import {
  isEnding,
  isTooSlow,
  MARK_EVERY_MS,
  NEXT_TASK,
  purposeOfCheck,
  SLOWEST_PACE,
  whyHangUp,
} from './next-task.ts';
import type { Facts, LegReading } from './port.ts';
import { holdsRequests } from './release.ts';
import type { Situation, Standing } from './situation.ts';

/** In this order, each lane sees what the more urgent ones have begun. */
const LANES: readonly Lane[] = ['link', 'log', 'table', 'stack'];
const PAUSE_AFTER_FAILURE_MS: Millis = 200;
/** Each link that breaks stalls the application, so a sick leg is tried less and less often. */
const BACKOFF = {
  firstMs: 500,
  longestMs: 60_000,
  afterRefusalMs: 1_000,
  afterFirstFailedReadsMs: [10_000, 60_000],
  afterBadSectorMs: 3_600_000,
} as const;
/** Each attempt to build a stack adds an entry to the log. A start of the group does not wait for this. */
const NEXT_STACK_AFTER_MS: Millis = 5_000;
const NO_ATTEMPTS: LegState['attempts'] = { count: 0, nextMs: 0 };
/** These may suspend a device, and can wait. So a daemon that restarts leaves them to the next one. */
const SUSPENDING: readonly Task['kind'][] = ['pause', 'settle', 'mark', 'checkpoint', 'compare'];
const MARKING: readonly (Task['kind'] | undefined)[] = ['mark', 'checkpoint', 'write-generation'];

export function step(
  before: LegState,
  event: LegEvent,
  situation: Situation,
): { readonly state: LegState; readonly tasks: readonly Task[] } {
  let state = observe(receive(before, event, situation), situation);
  const tasks: Task[] = [];
  for (const lane of LANES) {
    if (state.running[lane] !== null || situation.now < state.pausedUntilMs[lane]) continue;
    const task = NEXT_TASK[lane](state, situation);
    if (task === null) continue;
    if (situation.demand === 'restart' && SUSPENDING.includes(task.kind)) continue;
    state = { ...begin(state, task, situation), running: { ...state.running, [lane]: task } };
    tasks.push(task);
  }
  return { state, tasks };
}

/** The group may use the top device. */
export function isServing(state: LegState, situation: Situation): boolean {
  const isBuilt = situation.facts.stack !== null && state.running.stack?.kind !== 'up';
  return isBuilt && !isEnding(state, situation);
}

/** A mark is wanted or under way. */
export function isMarking({ wantsMark, running, newMark }: LegState): boolean {
  return wantsMark || newMark !== null || MARKING.includes(running.stack?.kind);
}

/** If the daemon ended now, the group's requests might wait for the next one. */
export function groupNeedsDaemon({ running }: LegState, facts: Facts): boolean {
  if (facts.stack?.isOpen !== true) return false;
  return holdsRequests(facts) || running.table !== null || running.stack?.kind === 'pause';
}

/** Why this disk must not serve as the node's leg. Null: it may. */
export function faultOfLeg(reading: LegReading, standing: Standing): MirrorProblem | null {
  if (standing.leg === null) return { code: 'MIRROR_NO_LEG', detail: 'this node has no leg' };
  const { device } = standing.leg;
  const other = whyOtherLeg(reading.label, standing.leg.label);
  if (other !== null) return { code: 'MIRROR_WRONG_DISK', detail: `${device} ${other}` };
  const older = standing.isCurrent ? whyRolledBack(reading, standing) : null;
  if (older === null && !standing.isRolledBack) return null;
  return {
    code: 'MIRROR_LEG_ROLLED_BACK',
    detail: `${device} ${older ?? 'has been an old image'}`,
  };
}

function noteRollback(state: LegState, problem: MirrorProblem, { lineage }: Standing): LegState {
  if (problem.code !== 'MIRROR_LEG_ROLLED_BACK') return state;
  return { ...state, rollback: { lineage, detail: problem.detail } };
}

function receive(state: LegState, event: LegEvent, situation: Situation): LegState {
  switch (event.kind) {
    case 'look':
      return state;
    case 'asked': {
      const isIdle =
        state.role.kind === 'none' && LANES.every((lane) => state.running[lane] === null);
      return isIdle ? { ...state, role: { kind: 'joining' }, reading: null } : state;
    }
    case 'unusable': {
      const noted = noteRollback(state, event, situation.standing);
      // The disk may return as another device, which only a new stack finds. A group that runs judges by itself.
      return situation.facts.stack?.isOpen === false && !state.hasFailed
        ? { ...noted, hasFailed: true, doubt: event.detail }
        : noted;
    }
    case 'mark':
      return { ...state, wantsMark: true };
    case 'replace-link':
      return situation.facts.link?.pairing === event.pairing
        ? { ...state, linkLoss: state.linkLoss ?? 'its encryption is turned on or off' }
        : state;
    case 'compare':
      return state.comparison?.state === 'running'
        ? state
        : { ...state, comparison: NEW_COMPARISON };
    case 'ended': {
      const task = assertDefined(state.running[event.lane], 'the task that has ended');
      const idle = { ...state, running: { ...state.running, [event.lane]: null } };
      if (event.end.kind !== 'failed') return succeed(idle, task, event.end, situation);
      return fail(idle, event.lane, task, event.end, situation);
    }
  }
}

const NEW_COMPARISON: Comparison = {
  state: 'running',
  doneBytes: 0,
  differingRegions: 0,
  firstDifference: null,
};

/** Drops what the log or the kernel has made untrue, and notes what the kernel will forget. */
function observe(before: LegState, situation: Situation): LegState {
  const { standing, facts, now } = situation;
  const { stack, link } = facts;
  const { offer, comparison } = before;
  const failsNow = stack !== null && (stack.hasOwnLegFailed || stack.guard === 'holding');
  // A table that refuses makes the guard fail too, which says nothing about the disk.
  const isNewFailure = failsNow && stack.table !== 'refusing' && !before.hasFailed;
  const doubt = isNewFailure ? 'a leg has failed a request' : before.doubt;
  // The log would refuse each `mirror-forget` about a mirror that it does not know.
  const hasNothingToForget =
    standing.leg === null && standing.mark === null && standing.pairing === null;
  const isPaired = stack?.table === 'paired' && link?.isOpen === true && standing.isPeerCurrent;
  const isStable = isPaired && now >= (before.lastMark?.atMs ?? now) + MARK_EVERY_MS;
  const state: LegState = {
    ...before,
    role: mayKeepRole(before, situation) ? before.role : { kind: 'none' },
    offer:
      offer !== null && offer <= standing.pairings && offer !== standing.pairing ? null : offer,
    hasFailed: stack !== null && (before.hasFailed || isNewFailure),
    doubt: hasNothingToForget ? null : doubt,
    rollback: isRollbackNews(before, standing) ? before.rollback : null,
    progress: progressOf(before.progress, facts, now),
    pace: paceOf(before, situation),
    // The next stack begins with the own leg alone.
    newMark: stack === null ? null : before.newMark,
    lastMark: stack && (before.lastMark ?? { atMs: now, writes: null }),
    wantsMark: before.wantsMark && hasUseForMark(before, situation),
    comparison:
      comparison?.state === 'running' && !isPaired
        ? { ...comparison, state: 'interrupted' }
        : comparison,
    // A node that was away gets its chance at once, and so does a leg whose pairing has lasted.
    ...((situation.peer === 'dark' || isStable) && { attempts: NO_ATTEMPTS }),
  };
  return purposeOfCheck(state, situation) === null ? { ...state, reading: null } : state;
}

/** `mirror trust` begins a new lineage, and overrules what was found before it. */
function isRollbackNews({ rollback }: LegState, standing: Standing): boolean {
  return rollback?.lineage === standing.lineage && standing.isCurrent && !standing.isRolledBack;
}

function hasUseForMark(state: LegState, situation: Situation): boolean {
  const { stack } = situation.facts;
  if (stack === null || isEnding(state, situation)) return false;
  return stack.writes !== state.lastMark?.writes;
}

/** A stall counts from the first look that sees a request, because this daemon may have been frozen before it. */
export function progressOf(
  progress: LegState['progress'],
  { link, stack }: Facts,
  now: Millis,
): LegState['progress'] {
  if (link === null || (link.inFlight === 0 && stack?.table !== 'copying')) return null;
  const { finished, inFlight } = link;
  const isSame = finished === progress?.finished && inFlight > 0 === progress.isBusy;
  return isSame ? progress : { finished, isBusy: inFlight > 0, atMs: now };
}

/** Adds up the time between two looks that both find requests. So the gaps between them do not hide a slow disk. */
function paceOf(
  { pace }: LegState,
  { facts: { link }, standing, stallsGroup, now }: Situation,
): Pace | null {
  if (link === null) return null;
  const { finished, inFlight } = link;
  const seenBusyMs = inFlight > 0 ? now : null;
  // The group would soon move to that leg. A slow disk with a deep queue finishes many requests, so no count is enough.
  const enough = stallsGroup && standing.isPeerCurrent ? Infinity : SLOWEST_PACE.requests;
  if (pace === null || finished - pace.finished >= enough)
    return { finished, busyMs: 0, seenBusyMs };
  const addedMs = inFlight > 0 ? now - (pace.seenBusyMs ?? now) : 0;
  return { ...pace, busyMs: pace.busyMs + addedMs, seenBusyMs };
}

function mayKeepRole({ role }: LegState, { standing, facts, demand }: Situation): boolean {
  if (standing.leg === null || facts.stack !== null || demand === 'end') return false;
  if (role.kind === 'source') return standing.isCurrent && !standing.isPeerCurrent;
  if (role.kind === 'joined') return standing.pairing === role.pairing && !standing.isCurrent;
  return !standing.isCurrent && standing.isPeerCurrent;
}

/** Each finding and each permission is used once. */
function begin(state: LegState, task: Task, situation: Situation): LegState {
  switch (task.kind) {
    case 'hang-up': {
      const linkLoss = whyHangUp(state, situation);
      return situation.facts.stack?.isSourceUnreadable
        ? giveUpCopy(state, linkLoss ?? '', situation.now)
        : { ...state, linkLoss };
    }
    case 'commit-alone':
    case 'commit-join':
      return { ...state, reading: null };
    case 'up':
      return { ...state, role: { kind: 'none' }, attempts: NO_ATTEMPTS };
    case 'export':
      return { ...state, role: { kind: 'none' } };
    case 'connect': {
      const { count } = state.attempts;
      return { ...state, offer: null, linkLoss: null, attempts: { count: count + 1, nextMs: 0 } };
    }
    case 'copy':
      // The first checkpoint counts from here.
      return {
        ...state,
        lastMark: { atMs: situation.now, writes: state.lastMark?.writes ?? null },
      };
    case 'drop-leg':
      // Otherwise, copies that keep failing would put the next generation off.
      return { ...state, wantsMark: true };
    case 'mark':
    case 'checkpoint':
    case 'write-generation':
      return {
        ...state,
        lastMark: { atMs: situation.now, writes: situation.facts.stack?.writes ?? null },
        wantsMark: false,
      };
    default:
      return state;
  }
}

function succeed(state: LegState, task: Task, end: TaskEnd, situation: Situation): LegState {
  if (end.kind === 'offered') return { ...state, offer: end.pairing };
  if (end.kind === 'compared' && task.kind === 'compare')
    return compared(state, task.from + task.bytes, end.differing, situation);
  if (end.kind === 'marked' && task.kind === 'mark') {
    const { era: mark, ...rest } = end;
    return { ...state, newMark: { ...rest, kind: 'commit-synced', pairing: task.pairing, mark } };
  }
  if (end.kind === 'checkpointed' && task.kind === 'checkpoint') {
    // A copy loses its other leg without a commit. The flush may then have reached only the own leg.
    if (situation.facts.stack?.table !== 'copying') return withoutMark(state);
    const { era: mark, ...rest } = end;
    return {
      ...state,
      newMark: { ...rest, kind: 'commit-checkpoint', pairing: task.pairing, mark },
    };
  }
  if (end.kind === 'wrote-generation')
    return { ...state, newMark: { ...end, kind: 'commit-generation' } };
  if (end.kind === 'checked') {
    const fault =
      faultOfLeg(end.reading, situation.standing) ?? whyYield(state, end.tookMs, situation);
    return fault === null
      ? { ...state, reading: end.reading }
      : fail(state, 'log', task, fault, situation);
  }
  switch (task.kind) {
    case 'commit-alone':
      if (situation.facts.stack !== null) return state;
      return { ...state, role: { kind: 'source', hasGrown: task.growth !== undefined } };
    case 'commit-join':
      return state.role.kind === 'joining'
        ? { ...state, role: { kind: 'joined', pairing: task.pairing } }
        : state;
    case 'commit-checkpoint':
    case 'commit-synced':
      return { ...state, newMark: null, problem: null, unreadableCopies: 0 };
    case 'commit-generation':
      return { ...state, newMark: null };
    case 'commit-forget':
      return { ...state, doubt: null };
    case 'remove-link':
      return backOff(state, situation.now);
    case 'up':
      // Otherwise an image from before the takeover would pass for another minute.
      return { ...state, problem: null, wantsMark: true };
    case 'export':
      return { ...state, problem: null };
    default:
      return state;
  }
}

/**
 * A takeover makes the other leg stale, so a node whose disk crawls lets the other one try first. It does so only once,
 * because that one may be worse off.
 */
function whyYield(state: LegState, checkMs: Millis, situation: Situation): MirrorProblem | null {
  const hasChoice = situation.standing.isPeerCurrent && situation.peer === 'heard';
  const hasYielded = state.problem?.code === 'MIRROR_LEG_SLOW';
  if (purposeOfCheck(state, situation) !== 'take' || !hasChoice || hasYielded) return null;
  const detail = `its check has taken ${Math.round(checkMs / 1_000)} s`;
  return isTooSlow(checkMs, situation) ? { code: 'MIRROR_LEG_SLOW', detail } : null;
}

function fail(
  before: LegState,
  lane: Lane,
  task: Task,
  { code, detail }: MirrorProblem,
  { standing, facts, now }: Situation,
): LegState {
  const state: LegState = {
    ...noteRollback(before, { code, detail }, standing),
    pausedUntilMs: { ...before.pausedUntilMs, [lane]: now + PAUSE_AFTER_FAILURE_MS },
    role: before.role.kind === 'joining' ? { kind: 'none' } : before.role,
    problem: { code, detail },
  };
  if (code === 'MIRROR_LEG_ROLLED_BACK' && facts.stack !== null)
    return { ...state, hasFailed: true, doubt: detail };
  switch (task.kind) {
    case 'check-leg':
      // The held writes can reach neither leg. They must fail, or the group could not stop and move.
      if (facts.stack !== null) return { ...state, hasFailed: true, doubt: detail };
      return waitUntil(state, now + NEXT_STACK_AFTER_MS);
    case 'up':
      return waitUntil(state, now + NEXT_STACK_AFTER_MS);
    case 'ask':
      return waitUntil(state, now + BACKOFF.afterRefusalMs);
    case 'connect':
      return backOff(state, now);
    case 'commit-checkpoint':
    case 'commit-synced':
      return withoutMark(state);
    case 'commit-generation':
      // It says nothing about why the legs are not paired.
      return withoutMark({ ...state, problem: before.problem });
    case 'mark':
    case 'checkpoint':
    case 'write-generation':
      if (code === 'MIRROR_LEG_FAILED') return { ...state, hasFailed: true, doubt: detail };
      return withoutMark({ ...state, linkLoss: detail });
    case 'copy':
      if (code === 'MIRROR_METADATA_DAMAGED') return { ...state, doubt: detail };
      if (code === 'MIRROR_LEG_UNREADABLE') return giveUpCopy(state, detail, now);
      return { ...state, linkLoss: detail };
    case 'pause':
    case 'settle':
      return { ...state, linkLoss: detail };
    case 'compare': {
      const isOwnFault = code === 'MIRROR_LEG_UNREADABLE' && facts.link?.isOpen === true;
      const end = isOwnFault ? 'unreadable' : 'interrupted';
      return { ...state, comparison: state.comparison && { ...state.comparison, state: end } };
    }
    default:
      return state;
  }
}

/** The last mark has come to nothing, so its writes still need one. */
function withoutMark(state: LegState): LegState {
  return {
    ...state,
    newMark: null,
    lastMark: state.lastMark && { ...state.lastMark, writes: null },
  };
}

/**
 * A disk may need seconds to give up on a bad sector, and the group waits meanwhile. So that sector must be tried
 * rarely. But the first failures may be those of a disk that was away for a moment.
 */
function giveUpCopy(state: LegState, detail: string, now: Millis): LegState {
  const problem = { code: 'MIRROR_LEG_UNREADABLE', detail } as const;
  const waitMs =
    BACKOFF.afterFirstFailedReadsMs[state.unreadableCopies] ?? BACKOFF.afterBadSectorMs;
  return waitUntil(
    { ...state, linkLoss: detail, problem, unreadableCopies: state.unreadableCopies + 1 },
    now + waitMs,
  );
}

/** The first link that breaks is replaced at once. */
function backOff(state: LegState, now: Millis): LegState {
  const { count } = state.attempts;
  const waitMs = count < 2 ? 0 : Math.min(BACKOFF.firstMs * 2 ** (count - 2), BACKOFF.longestMs);
  return waitUntil(state, Math.max(now + waitMs, state.attempts.nextMs));
}

function waitUntil(state: LegState, nextMs: Millis): LegState {
  return { ...state, attempts: { ...state.attempts, nextMs } };
}

function compared(
  state: LegState,
  doneBytes: number,
  differing: readonly number[],
  { standing, facts }: Situation,
): LegState {
  const before = state.comparison;
  // A link that is lost fails each read, which says nothing about the other disk.
  if (before?.state !== 'running' || facts.link?.isOpen !== true || standing.leg === null)
    return state;
  const comparison: Comparison = {
    state: doneBytes < geometryOf(standing.leg.label).dataBytes ? 'running' : 'complete',
    doneBytes,
    differingRegions: before.differingRegions + differing.length,
    firstDifference: before.firstDifference ?? differing[0] ?? null,
  };
  return { ...state, comparison };
}
