/**
 * What must happen to a mirror whose daemon has ended but cannot exit. Reference: README.md, "A daemon that is stuck".
 *
 * Nobody can read or commit the log then. So this applies the rules of `next-task.ts` for a node that knows of no
 * current leg and of no pairing, and only to a stack that holds requests or copies.
 */
import { assertDefined } from '../lib/assert.ts';
import type { Millis } from '../lib/ids.ts';
import { FIRST_LEG_STATE, type Lane, type PortStep } from './leg-state.ts';
import { LINK_STALL_MS, NEXT_TASK } from './next-task.ts';
import type { Facts } from './port.ts';
import { type Situation, standingOfUnknown } from './situation.ts';

const RELEASE_STEPS = [
  'hang-up',
  'drop-leg',
  'refuse',
  'unguard',
  'resume-table',
  'untrack',
  'resume',
] as const satisfies readonly PortStep[];

export type ReleaseStep = (typeof RELEASE_STEPS)[number];

/**
 * Null: nothing, for now. The next daemon removes the stack.
 * `stalledMs`: for how long the link has had requests and finished none. Leave it out while the group may survive.
 */
export function nextReleaseStep(facts: Facts, stalledMs: Millis = 0): ReleaseStep | null {
  if (facts.stack === null) return null;
  const isStalled = facts.stack.table === 'paired' && stalledMs >= LINK_STALL_MS;
  // To end a copy costs the group nothing, so that need not wait for a failure.
  if (facts.stack.table !== 'copying' && !isStalled && !holdsRequests(facts)) return null;
  // A daemon would have the mark forgotten, and then open the guard. Without the log, the only leg has to refuse.
  const hasOwnLegFailed = facts.stack.hasOwnLegFailed || facts.stack.guard === 'holding';
  const situation: Situation = {
    // The log may have a mark. Without one, the rules would let writes pass that dm-era has not noted.
    standing: { ...standingOfUnknown(''), mark: 0 },
    facts: { ...facts, stack: { ...facts.stack, hasOwnLegFailed } },
    peer: 'silent',
    demand: 'end',
    stallsGroup: false,
    detectionMs: Infinity,
    now: 0,
  };
  const next = (lane: Lane) => NEXT_TASK[lane](FIRST_LEG_STATE, situation);
  const task = next('link') ?? next('table') ?? next('stack');
  if (task === null || task.kind === 'down') return null;
  const step = RELEASE_STEPS.find((kind) => kind === task.kind);
  return assertDefined(step, `a step for ${task.kind} at the end of a stack`);
}

/** A request may be held now, or as soon as the other leg has failed it. */
export function mayHoldRequests(facts: Facts): boolean {
  return holdsRequests(facts) || (facts.link?.inFlight ?? 0) > 0;
}

/** Only the log can let a request of paired legs go on, or fail, if the other leg does not answer it. */
export function mayAwaitLog(facts: Facts): boolean {
  return facts.stack?.table === 'paired' && mayHoldRequests(facts);
}

/** A request to a disk that hangs counts only when the link's own timeout has failed it. */
export function holdsRequests({ stack, link }: Facts): boolean {
  if (stack === null) return false;
  if (stack.isPaused || stack.isSuspended) return true;
  if (stack.hasOwnLegFailed || stack.guard === 'holding') return true;
  if (stack.table === 'alone') return false;
  return stack.table === 'refusing' || stack.hasOtherLegFailed || link?.isOpen !== true;
}
