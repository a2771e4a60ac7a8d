/**
 * Decides what each lane does next. Each rule compares the log with the kernel, so it does not matter how the node got
 * into its situation. That is why a crash of the daemon needs no rules of its own.
 *
 * Reference: README.md, "The rules".
 */
import type { Millis } from '../lib/ids.ts';
import { geometryOf, MIB } from './geometry.ts';
import type { Lane, LegState, Takeover, Task } from './leg-state.ts';
import type { LegReading, StackFacts } from './port.ts';
import type { Situation, Standing } from './situation.ts';

/** The next copy has to cover the writes of about this long. Each mark makes the first write to a chunk slower. */
export const MARK_EVERY_MS: Millis = 60_000;
/** A copy that is interrupted repeats the work of at most this long. */
export const CHECKPOINT_EVERY_MS: Millis = 10_000;
/** The pulse does not see a disk that hangs. A busy disk finishes some request in this time. */
export const LINK_STALL_MS: Millis = 3_000;
/**
 * A disk that answers only now and then stops the application too. It must finish `requests` within `stalls` times
 * `LINK_STALL_MS`.
 */
export const SLOWEST_PACE = { requests: 20, stalls: 3 } as const;
/** dm-mirror may forget a failure at the very end of a copy, and then holds a write for ever. */
const COPY_STALL_MS: Millis = 30_000;
const COMPARED_AT_ONCE = 16 * MIB;

type Rule = (state: LegState, situation: Situation) => Task | null;

export const NEXT_TASK: Readonly<Record<Lane, Rule>> = {
  link: (state, situation) => (whyHangUp(state, situation) === null ? null : { kind: 'hang-up' }),
  log: nextCommit,
  table: nextTable,
  stack: (state, situation) => {
    const { stack } = situation.facts;
    if (stack === null) return withoutStack(state, situation);
    if (isEnding(state, situation)) return endStack(state, situation, stack);
    return tendStack(state, situation, stack);
  },
};

/** The owner needs a stack. So does the node with the only current leg, even while the group is down, for the copy. */
function needsStack({ standing, demand }: Situation): boolean {
  if (standing.leg === null || !standing.isCurrent || demand === 'end') return false;
  return standing.owner === 'self' || !standing.isPeerCurrent;
}

/** An owner makes the other leg stale only if it really starts the group. */
function wantsNewStack({ attempts }: LegState, situation: Situation): boolean {
  const { standing, demand, facts, peer, now } = situation;
  if (facts.stack !== null || !needsStack(situation)) return false;
  if (demand === 'start') return true;
  const needsCopy = standing.hasPeerDisk && !standing.isPeerCurrent;
  return needsCopy && peer === 'heard' && now >= attempts.nextMs;
}

/** The stack that exists will never serve again. */
export function isEnding({ hasFailed, running }: LegState, situation: Situation): boolean {
  const { stack } = situation.facts;
  if (stack === null) return false;
  if (hasFailed || stack.table === 'refusing' || !needsStack(situation)) return true;
  if (situation.standing.isRolledBack) return true;
  if (!stack.isOpen && startsWithGrowth(situation)) return true;
  // The group may come back to this node after these have begun.
  if (running.table?.kind === 'refuse' || running.stack?.kind === 'down') return true;
  return running.stack?.kind !== 'up' && (stack.guard !== 'on' || stack.top !== 'tracking');
}

/** Only a new stack can have a new size, and a quick restart of the group would keep the old one. */
function startsWithGrowth({ standing, demand }: Situation): boolean {
  return standing.growsTo !== null && standing.isPeerCurrent && demand === 'start';
}

/** The link is open, and its pairing has not ended. */
export function hasLiveLink({ facts: { link }, standing }: Situation): boolean {
  return link?.isOpen === true && link.pairing === standing.pairing;
}

/** The log has given up the old data of the other leg, so a copy may overwrite them. */
function mayCopy({ doubt }: LegState, situation: Situation): boolean {
  const { facts, standing } = situation;
  const isReady = facts.stack?.table === 'alone' && hasLiveLink(situation);
  return isReady && doubt === null && !standing.isPeerStale;
}

/** No `mirror-synced` that is under way can be accepted. The other node may have begun a newer pairing already. */
function hasPairingEnded({ standing, facts }: Situation): boolean {
  return standing.pairing === null || standing.pairing !== facts.link?.pairing;
}

/** The other leg is not current, and cannot become so. */
function mayWriteAlone(situation: Situation): boolean {
  const { isCurrent, isPeerCurrent } = situation.standing;
  return isCurrent && !isPeerCurrent && hasPairingEnded(situation);
}

function patienceMs({ detectionMs }: Situation): Millis {
  return Math.max(LINK_STALL_MS, 2 * detectionMs);
}

/** `busyMs` is the time that a disk has needed for at most `SLOWEST_PACE.requests`. */
export function isTooSlow(busyMs: Millis, situation: Situation): boolean {
  return busyMs >= SLOWEST_PACE.stalls * patienceMs(situation);
}

/** Each trouble with the other leg leads here first. All further rules only ask whether the link is open. */
export function whyHangUp(state: LegState, situation: Situation): string | null {
  const { facts, standing, peer, detectionMs, now } = situation;
  const { link, stack } = facts;
  if (link === null || !link.isOpen || state.running.stack?.kind === 'connect') return null;
  if (state.linkLoss !== null) return state.linkLoss;
  if (stack?.hasOtherLegFailed) return 'its disk has failed a request';
  if (stack?.isSourceUnreadable) return 'the copy cannot read the disk of this node';
  if (peer === 'dark') return 'its machine does not answer';
  if (link.unansweredMs >= detectionMs) return 'the interconnect loses all packets';
  const stalledMs = now - (state.progress?.atMs ?? now);
  if (link.inFlight > 0 && stalledMs >= patienceMs(situation)) return 'its disk does not answer';
  if (isTooSlow(state.pace?.busyMs ?? 0, situation)) return 'its disk is too slow';
  if (stalledMs >= COPY_STALL_MS && link.inFlight === 0) return 'the copy does not advance';
  if (standing.isDisarmed) return 'the cluster is disarmed';
  if (link.pairing !== standing.pairing) return 'its pairing has ended';
  if (stack === null || !isEnding(state, situation)) return null;
  // Otherwise the last writes of dm-era still reach both legs.
  return stack.isOpen || state.hasFailed ? 'this node gives the mirror up' : null;
}

function nextCommit(state: LegState, situation: Situation): Task | null {
  const { standing, facts } = situation;
  const { reading, role, doubt, newMark } = state;
  if (state.rollback !== null) {
    const { lineage, detail } = state.rollback;
    return { kind: 'commit-forget', detail, rollback: { lineage, pairings: standing.pairings } };
  }
  if (doubt !== null) return { kind: 'commit-forget', detail: doubt };
  if (newMark !== null) return newMark;
  if (facts.link !== null && standing.isPeerStale && hasLiveLink(situation))
    return isEnding(state, situation) ? null : { kind: 'commit-copy', pairing: facts.link.pairing };
  const purpose = purposeOfCheck(state, situation);
  if (purpose === null) return null;
  if (reading === null) return { kind: 'check-leg', writes: facts.stack === null };
  const { era, generation } = reading;
  if (role.kind === 'joining')
    return { kind: 'commit-join', pairing: standing.pairings + 1, era, generation };
  if (purpose === 'take') {
    const takeover = takeoverOf(reading, standing);
    return { kind: 'commit-alone', ...takeover, generation, detail: 'a takeover' };
  }
  const detail = state.linkLoss ?? 'its export has ended';
  return { kind: 'commit-alone', forgetsMark: false, detail };
}

/** A growth formats the era metadata. So it waits for a takeover after which they name nothing that a copy needs. */
function takeoverOf({ era, writtenInEra, bytes }: LegReading, standing: Standing): Takeover {
  const { leg, mark, growsTo, isPeerCurrent } = standing;
  const forgetsMark = writtenInEra === null || (era ?? 0) < (mark ?? 0);
  const areLegsEqual = isPeerCurrent && !forgetsMark && writtenInEra < (mark ?? Infinity);
  if (leg === null || growsTo === null || bytes < growsTo || !areLegsEqual) return { forgetsMark };
  return {
    forgetsMark,
    growth: { legBytes: growsTo, equalBytes: geometryOf(leg.label).dataBytes },
  };
}

/** Which commit is due that needs a check of the own leg first. */
export function purposeOfCheck(
  state: LegState,
  situation: Situation,
): 'join' | 'take' | 'drop' | null {
  const { facts } = situation;
  if (facts.stack !== null) {
    const hasLostLeg = facts.stack.table === 'paired' && facts.link?.isOpen !== true;
    return hasLostLeg && !isEnding(state, situation) && !mayWriteAlone(situation) ? 'drop' : null;
  }
  // The export must have ended before the commit, because the old owner writes through it (P2).
  if (facts.export !== 'none' || facts.hasRemains) return null;
  // A change of table that `down` has overtaken must not meet the next stack.
  if (state.running.stack !== null || state.running.table !== null) return null;
  if (state.role.kind === 'joining') return 'join';
  return state.role.kind === 'none' && wantsNewStack(state, situation) ? 'take' : null;
}

function nextTable(state: LegState, situation: Situation): Task | null {
  const { standing, facts } = situation;
  const { stack, link } = facts;
  if (stack === null) return null;
  const ends = isEnding(state, situation);
  if (link?.isOpen !== true) {
    // The other leg is never current during a copy, so this needs no commit.
    if (stack.table === 'copying') return { kind: 'drop-leg' };
    if (stack.table === 'paired' && ends) return { kind: 'refuse' };
    if (stack.table === 'paired' && mayWriteAlone(situation)) return { kind: 'drop-leg' };
  }
  // `remove-link` discards a table that is loaded but not in force yet. It waits for no write, so it may go first.
  if (state.running.stack?.kind === 'remove-link') return null;
  if (holdsOwnFlush(stack)) return { kind: 'refuse' };
  // After a failed write, dm-era may leave chunks out. No later copy may rely on it then.
  const isMarkForgotten = standing.mark === null && hasPairingEnded(situation);
  const mayUnguard = stack.table === 'refusing' || (stack.guard === 'holding' && isMarkForgotten);
  if (mayUnguard && (stack.guard === 'on' || stack.guard === 'holding')) return { kind: 'unguard' };
  if (stack.isSuspended) return { kind: 'resume-table' };
  if (ends || !hasLiveLink(situation)) return null;
  if (state.running.stack !== null) return null;
  if (stack.table === 'copying' && stack.uncopiedBytes === 0) return { kind: 'settle' };
  return stack.isPaused && mayCopy(state, situation)
    ? { kind: 'copy', mark: standing.mark, backlog: standing.backlog }
    : null;
}

/** The only leg has failed a flush. No write that waits for this flush may follow it. */
function holdsOwnFlush({ table, hasOwnLegFailed }: StackFacts): boolean {
  return table === 'alone' && hasOwnLegFailed;
}

function withoutStack(state: LegState, situation: Situation): Task | null {
  const { standing, facts, demand } = situation;
  const { role } = state;
  if (facts.hasRemains) return { kind: 'down' };
  if (role.kind === 'joined') return { kind: 'export', pairing: role.pairing };
  if (facts.export === 'none') {
    if (role.kind !== 'source') return null;
    return { kind: 'up', wipesMetadata: standing.mark === null || role.hasGrown };
  }
  // A daemon that ends can still vote for the owner's `mirror-alone`. Its machine may be gone a moment later.
  const isUseless = demand === 'end' || (!standing.isCurrent && standing.pairing === null);
  const isInTheWay = role.kind === 'joining' || wantsNewStack(state, situation);
  const mustEnd = facts.export === 'ended' || standing.leg === null || isUseless || isInTheWay;
  return mustEnd ? { kind: 'fence' } : null;
}

function endStack(state: LegState, { facts }: Situation, stack: StackFacts): Task | null {
  const isTableDue = stack.table !== 'alone' && stack.table !== 'refusing' && !facts.link?.isOpen;
  if (state.running.table !== null || isTableDue || stack.guard === 'holding') return null;
  if (holdsOwnFlush(stack) || (stack.table === 'refusing' && stack.guard === 'on')) return null;
  if (stack.top === 'tracking' && stack.guard === 'off') return { kind: 'untrack' };
  if (stack.isPaused) return { kind: 'resume' };
  return stack.isOpen ? null : { kind: 'down' };
}

function tendStack(state: LegState, situation: Situation, stack: StackFacts): Task | null {
  const { standing, facts, now } = situation;
  const { link } = facts;
  if (state.running.table !== null) return null;
  const wantsCopy = mayCopy(state, situation);
  if (stack.isPaused !== wantsCopy) return { kind: wantsCopy ? 'pause' : 'resume' };
  const mark = wantsCopy ? null : nextMark(state, situation, stack);
  if (mark !== null) return mark;
  if (link === null) {
    if (state.offer !== null)
      return state.offer === standing.pairing ? { kind: 'connect', pairing: state.offer } : null;
    const isPeerReady = situation.peer === 'heard' && standing.hasPeerDisk;
    const mayAsk = isPeerReady && !standing.isDisarmed && state.doubt === null;
    return mayAsk && now >= state.attempts.nextMs ? { kind: 'ask' } : null;
  }
  if (!link.isOpen) return stack.table === 'alone' ? { kind: 'remove-link' } : null;
  const isIdle = stack.table === 'paired' && hasLiveLink(situation) && state.newMark === null;
  return isIdle ? nextComparison(state, standing) : null;
}

/** A leg that serves alone sets no mark, because the other leg lacks its writes. It only proves its own age. */
function nextMark(state: LegState, situation: Situation, stack: StackFacts): Task | null {
  const { lastMark, wantsMark, newMark } = state;
  const { standing, facts, now } = situation;
  const { lineage } = standing;
  if (lastMark === null || newMark !== null) return null;
  const isUrgent = wantsMark || standing.generation?.lineage !== lineage;
  const hasNewWrites = stack.writes !== lastMark.writes;
  const isDue = isUrgent || (hasNewWrites && now >= lastMark.atMs + MARK_EVERY_MS);
  if (stack.table === 'alone') return isDue ? { kind: 'write-generation', lineage } : null;
  if (facts.link === null || !hasLiveLink(situation)) return null;
  const { pairing } = facts.link;
  if (stack.table === 'paired')
    return isDue || !standing.isPeerCurrent ? { kind: 'mark', pairing } : null;
  const isCheckpointDue = isUrgent || now >= lastMark.atMs + CHECKPOINT_EVERY_MS;
  return isCheckpointDue ? { kind: 'checkpoint', pairing } : null;
}

function nextComparison({ comparison }: LegState, { leg }: Standing): Task | null {
  if (comparison?.state !== 'running' || leg === null) return null;
  const { doneBytes: from } = comparison;
  const leftBytes = geometryOf(leg.label).dataBytes - from;
  return { kind: 'compare', from, bytes: Math.min(leftBytes, COMPARED_AT_ONCE) };
}
