/**
 * The verification of an NVMe disk. It leaves out unit attentions, which NVMe lacks, and the types that a group refuses
 * there. Reference: NVM Express Base Specification 2.0, §8.19.
 */
import { ATTENTIONS, PREEMPT } from './checks/taking.ts';
import { TYPES, typeCheck } from './checks/types.ts';
import { CHECKS } from './plan.ts';
import {
  deviation,
  hasKeys,
  hold,
  holdingOn,
  judged,
  preempt,
  read,
  register,
  type Step,
  write,
} from './talk.ts';
import type { Check, Finding } from './types.ts';

const CONFLICT = 'reservation-conflict';
const UNSAFE = 'a fenced machine could write: no group may use this disk';

/** With type 1, a key that survives cannot write. But a late preempt of its host must not take the disk. */
const HOLDERS_PREEMPT: Check = {
  ...PREEMPT,
  *talk({ keys: { first, second, other } }) {
    yield* hold(first, 1);
    yield* register('second', 0n, second);
    const how = { type: 1, abort: true } as const;
    const data = (yield* read('first')).data ?? '';
    const steps: Step[] = [
      ['PREEMPT of an unregistered key', yield* preempt('second', second, other, how), CONFLICT],
      ['PREEMPT of the registrant', yield* preempt('first', first, second, how), 'good'],
      ['the holder', (yield* holdingOn('first'))?.holder, first],
      ['a write of the preempted node', yield* write('second', data), CONFLICT],
    ];
    const wrong = deviation(steps, 'unsuitable', UNSAFE);
    if (wrong !== null) return wrong;
    if (yield* hasKeys('first', first)) return judged('works', 'removes the other node’s key');
    const means = 'an older key cannot write, but may stay until a move (KEY_SURVIVES_PREEMPT)';
    return judged('limited', 'the holder’s PREEMPT succeeds, and removes no key', means);
  },
};

export const NVME_CHECKS: readonly Check[] = CHECKS.flatMap((check) => {
  if (check === PREEMPT) return HOLDERS_PREEMPT;
  if (check === TYPES[0]) return [typeCheck(1, 'unsuitable', UNSAFE), typeCheck(3)];
  return check === ATTENTIONS || TYPES.includes(check) ? [] : check;
});

/** A term comes before each term that it begins with. */
const WORDS: Readonly<Record<string, string>> = {
  'PREEMPT AND ABORT': 'Preempt and Abort',
  PREEMPT: 'Preempt',
  REGISTER: 'Register',
  RESERVE: 'Acquire',
  'READ KEYS': 'Reservation Report',
  'READ RESERVATION': 'Reservation Report',
  'REPORT CAPABILITIES': 'Identify Namespace',
  'SYNCHRONIZE CACHE': 'Flush',
  'LOGICAL UNIT RESET': 'namespace reset',
  'it returned not-supported': 'NVMe has none',
  PRgeneration: 'GEN',
  APTPL: 'PTPL',
  PTPL_C: 'bit 0 of RESCAP',
  PTPL_A: 'PTPLS',
};
const TERM = new RegExp(`\\b(${Object.keys(WORDS).join('|')})\\b`, 'g');

export function inNvmeTerms({ check, outcome, seen, means }: Finding): Finding {
  const say = (text: string) => text.replace(TERM, (term) => WORDS[term] ?? term);
  return { check: say(check), outcome, seen: say(seen), means: say(means) };
}
