/**
 * The order of the checks, and the verdict that follows from their findings. Harmless checks come first: an
 * unregistered node writes only after the disk was tested with keys.
 */

import { KEY_CAPACITY } from './checks/key-capacity.ts';
import { CONFLICT_DATA, FLUSH, IN_FLIGHT, OPCODES } from './checks/media.ts';
import { PATH_LOSS, RESET } from './checks/mishaps.ts';
import { APTPL, GENERATION, KEY_WIDTH, REGISTRATION } from './checks/registration.ts';
import {
  ATTENTIONS,
  EXCLUSIVE,
  PREEMPT,
  PREEMPT_AND_ABORT,
  SELF_PREEMPT,
} from './checks/taking.ts';
import { TYPES } from './checks/types.ts';
import type { Check, Finding } from './types.ts';

export const CHECKS: readonly Check[] = [
  REGISTRATION,
  KEY_WIDTH,
  GENERATION,
  APTPL,
  KEY_CAPACITY,
  SELF_PREEMPT,
  FLUSH,
  RESET,
  PATH_LOSS,
  ...TYPES,
  EXCLUSIVE,
  PREEMPT,
  PREEMPT_AND_ABORT,
  ATTENTIONS,
  OPCODES,
  CONFLICT_DATA,
  IN_FLIGHT,
];

export type Suitability = 'suitable' | 'limited' | 'unsuitable';

/** An unproven capability counts like a missing one. */
export function verdictOf(findings: readonly Finding[]): Suitability {
  const has = (outcome: Finding['outcome']) =>
    findings.some((finding) => finding.outcome === outcome);
  if (has('unsuitable') || both(findings, 'type 1', 'type 5')) return 'unsuitable';
  if (both(findings, 'PREEMPT AND ABORT', 'LOGICAL UNIT RESET')) return 'unsuitable';
  return has('limited') || has('unproven') ? 'limited' : 'suitable';
}

/** Whether the disk lacks both of two capabilities that can replace each other. */
function both(findings: readonly Finding[], first: string, other: string): boolean {
  const lacks = (name: string) =>
    findings.some(({ check, outcome }) => check === name && outcome === 'limited');
  return lacks(first) && lacks(other);
}
