/**
 * What must happen to a mirror whose daemon has ended but cannot exit. Reference: README.md, "A daemon that is stuck".
 *
 * Nobody can read or commit the log then. So this applies the rules of `next-task.ts` for a node that knows of no
 * current leg and of no pairing, and only to a stack that holds requests.
 */
import { assert } from '../lib/assert.ts';
import { FIRST_LEG_STATE } from './leg-state.ts';
import { NEXT_TASK } from './next-task.ts';
import type { Facts } from './port.ts';
import { type Situation, standingOfUnknown } from './situation.ts';

const STEPS = {
  'hang-up': 'hangUp',
  'drop-leg': 'dropLeg',
  refuse: 'refuse',
  unguard: 'unguard',
  'resume-table': 'resumeTable',
  untrack: 'untrack',
  resume: 'resume',
} as const;

/** A method of `MirrorPort`. */
export type ReleaseStep = (typeof STEPS)[keyof typeof STEPS];

/** Null: nothing, for now. The next daemon removes the stack. */
export function nextReleaseStep(facts: Facts): ReleaseStep | null {
  if (!mayHoldRequests(facts)) return null;
  const situation: Situation = {
    // The log may have a mark. Without one, the rules would let writes pass that dm-era has not noted.
    standing: { ...standingOfUnknown(0, ''), mark: 0 },
    facts,
    peer: 'silent',
    demand: 'end',
    detectionMs: Infinity,
    now: 0,
  };
  const next = (lane: keyof typeof NEXT_TASK) => NEXT_TASK[lane](FIRST_LEG_STATE, situation);
  const task = next('link') ?? next('table') ?? next('stack');
  if (task === null || task.kind === 'down') return null;
  assert(task.kind in STEPS, `the end of a stack needs no ${task.kind}`);
  return STEPS[task.kind as keyof typeof STEPS];
}

/** A request to a disk that hangs counts only when the link's own timeout has failed it. */
function mayHoldRequests({ stack, link }: Facts): boolean {
  if (stack === null) return false;
  if (stack.isPaused || stack.isSuspended || stack.hasOwnLegFailed) return true;
  if (stack.table === 'alone') return false;
  return stack.table === 'refusing' || stack.hasOtherLegFailed || link?.isOpen !== true;
}
