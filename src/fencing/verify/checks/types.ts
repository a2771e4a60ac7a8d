/**
 * Checks that the disk grants, reports and enforces each reservation type. A wrong refusal stops the owner, and a
 * wrong permission corrupts data. Reference: SPC-4 §5.13.1 table 65, §5.13.9; SBC-3 §4.17.
 */
import { RESERVATION_TYPES, type ReservationType } from '../../fence-device.ts';
import {
  deviation,
  hold,
  holdingOn,
  judged,
  preempt,
  read,
  register,
  type Step,
  write,
} from '../talk.ts';
import type { Check, CheckContext, Outcome, Talk } from '../types.ts';

const NAMES: Readonly<Record<ReservationType, string>> = {
  1: 'Write Exclusive',
  3: 'Exclusive Access',
  5: 'Write Exclusive, Registrants Only',
  6: 'Exclusive Access, Registrants Only',
  7: 'Write Exclusive, All Registrants',
  8: 'Exclusive Access, All Registrants',
};

/** What a cluster loses if this type does not work. */
const NEEDED: Partial<Record<ReservationType, string>> = {
  1: 'groups cannot use `reservation-type: 1`',
  5: 'groups can use one path only, with `reservation-type: 1`',
};

const NO_VOLUME = 'no effect on groups, but the disk cannot carry a volume';

const REGISTRANTS_MAY: readonly ReservationType[] = [5, 6, 7, 8];
const READS_REFUSED: readonly ReservationType[] = [3, 6, 8];
const ALL_HOLD: readonly ReservationType[] = [7, 8];

export const TYPES: readonly Check[] = RESERVATION_TYPES.map((type) => typeCheck(type));

export function typeCheck(
  type: ReservationType,
  lacking: Outcome = NEEDED[type] === undefined ? 'differs' : 'limited',
  means = NEEDED[type] ?? (type === 7 ? NO_VOLUME : 'no effect: the cluster does not need it'),
): Check {
  return {
    name: `type ${type}`,
    *talk(context) {
      const { first } = context.keys;
      const got = yield* hold(first, type);
      if (got !== 'good') return judged(lacking, `RESERVE returned ${got}`, means);
      const found = yield* holdingOn('first');
      const holder = ALL_HOLD.includes(type) ? 0n : first;
      if (found?.type !== type || !(found.holder === holder || found.holder === first)) {
        const seen = `RESERVE succeeded, but READ RESERVATION says type ${found?.type ?? 'none'}`;
        return judged(lacking, seen, means);
      }
      if (!context.second) {
        const seen = `${NAMES[type]}: reserved; enforcement was not tried`;
        return judged('unproven', seen, 'run it with a second node or path');
      }
      const wrong = deviation(yield* accesses(type, context), lacking, means);
      return wrong ?? judged('works', `${NAMES[type]}: reserved and enforced`);
    },
  };
}

/** The first initiator holds the reservation. The second one tries each access before and after it registers. */
function* accesses(type: ReservationType, { keys }: CheckContext): Talk<readonly Step[]> {
  const allowed = (yes: boolean) => (yes ? 'good' : 'reservation-conflict');
  const shared = REGISTRANTS_MAY.includes(type);
  const steps: Step[] = [];
  const mine = yield* read('first');
  const data = mine.data ?? '';
  steps.push(['a read of the holder', mine.refusal ?? 'good', 'good']);
  steps.push(['a write of the holder', yield* write('first', data), 'good']);
  const mayRead = !READS_REFUSED.includes(type);
  const strange = yield* read('second');
  steps.push(['a read by an unregistered node', strange.refusal ?? 'good', allowed(mayRead)]);
  steps.push(['a write by an unregistered node', yield* write('second', data), allowed(false)]);
  steps.push(['REGISTER by the second node', yield* register('second', 0n, keys.second), 'good']);
  const registered = yield* read('second');
  steps.push(['a read of a registrant', registered.refusal ?? 'good', allowed(mayRead || shared)]);
  steps.push(['a write of a registrant', yield* write('second', data), allowed(shared)]);
  if (type !== 7) return steps;
  // The fence of a volume. The reservation must outlast the node that made it.
  const fenced = yield* preempt('second', keys.second, keys.first, { type, abort: false });
  steps.push(['PREEMPT of the first node', fenced, 'good']);
  steps.push(['a write of the preempted node', yield* write('first', data), allowed(false)]);
  steps.push(['a write of the remaining node', yield* write('second', data), 'good']);
  return steps;
}
