/**
 * Checks of REGISTER: compare and swap, 64-bit keys, PRgeneration, and persistence through a power loss.
 * Reference: SPC-4 §5.13.7, §5.13.5, §6.15.
 */
import { formatKey } from '../../protocol/key.ts';
import {
  ask,
  deviation,
  generationOn,
  hasKeys,
  judged,
  keysOn,
  register,
  reserve,
  type Step,
} from '../talk.ts';
import type { Check, Talk } from '../types.ts';

const CONFLICT = 'reservation-conflict';
const UNSUITABLE =
  'two nodes could overwrite each other’s registration: no group may use this disk';

export const REGISTRATION: Check = {
  name: 'registration',
  *talk({ keys: { first, other } }) {
    const steps: Step[] = [
      ['REGISTER over a key that is not there', yield* register('first', other, first), CONFLICT],
      ['REGISTER', yield* register('first', 0n, first), 'good'],
      ['REGISTER from key 0 on a registered path', yield* register('first', 0n, other), CONFLICT],
      ['REGISTER over another key', yield* register('first', other, other), CONFLICT],
      ['REGISTER of the key onto itself', yield* register('first', first, first), 'good'],
      ['REGISTER over the own key', yield* register('first', first, other), 'good'],
    ];
    steps.push(['READ KEYS finds the last key only', yield* hasKeys('first', other), true]);
    steps.push(['REGISTER of 0', yield* register('first', other, 0n), 'good']);
    steps.push(['READ KEYS finds none', yield* hasKeys('first'), true]);
    const wrong = deviation(steps, 'unsuitable', UNSUITABLE);
    return wrong ?? judged('works', 'REGISTER compares before it swaps');
  },
};

export const KEY_WIDTH: Check = {
  name: 'key width',
  *talk({ keys: { first } }) {
    yield* register('first', 0n, first);
    const [back = null] = (yield* keysOn('first')) ?? [];
    if (back === first) return judged('works', 'all 64 bits of a key come back');
    const seen = `registered ${formatKey(first)}, read ${back === null ? 'none' : formatKey(back)}`;
    return judged('unsuitable', seen, 'cluster, node and epoch do not fit into a key');
  },
};

export const GENERATION: Check = {
  name: 'generation',
  *talk({ keys: { first } }) {
    const before = yield* generationOn('first');
    yield* register('first', 0n, first);
    const registered = yield* generationOn('first');
    yield* reserve('first', first, 1);
    const reserved = yield* generationOn('first');
    const counts = before !== null && registered === before + 1 && reserved === registered;
    return counts
      ? judged('works', 'PRgeneration counts REGISTER and not RESERVE')
      : judged(
          'differs',
          `PRgeneration ${before}, after REGISTER ${registered}, after RESERVE ${reserved}`,
          'no effect: the cluster reads the keys themselves',
        );
  },
};

export const VOLATILE =
  'a fenced machine could write after the storage lost power: ' +
  'the cluster refuses this disk without `volatile-reservations: true`';

export const APTPL: Check = {
  name: 'power loss (APTPL)',
  *talk({ keys: { first } }) {
    const can = yield* aptpl();
    const registered = yield* register('first', 0n, first);
    const does = yield* aptpl();
    const limited = (seen: string) => judged('limited', seen, VOLATILE);
    if (can === null || does === null) return limited('REPORT CAPABILITIES got no answer');
    if (!can.aptpl) return limited('PTPL_C is 0: the storage keeps nothing through a power loss');
    if (registered !== 'good') return limited(`REGISTER with APTPL returned ${registered}`);
    if (!does.aptplActive) return limited('PTPL_A stays 0 after a REGISTER with APTPL');
    return judged('works', 'PTPL_A is 1 after a REGISTER with APTPL');
  },
};

function* aptpl(): Talk<{ readonly aptpl: boolean; readonly aptplActive: boolean } | null> {
  const answer = yield* ask('first', { kind: 'capabilities' });
  return answer.kind === 'capabilities' ? answer.capabilities : null;
}
