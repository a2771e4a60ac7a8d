/**
 * Checks of RESERVE, PREEMPT and PREEMPT AND ABORT. A preempted node must lose its key and its right to write.
 * Reference: SPC-4 §5.13.9, §5.13.11.2, table 72; SAM-5 §5.8.7.
 */
import {
  ask,
  deviation,
  hasKeys,
  hold,
  holdingOn,
  judged,
  preempt,
  read,
  register,
  reserve,
  type Step,
  take,
  write,
} from '../talk.ts';
import type { Check } from '../types.ts';

const CONFLICT = 'reservation-conflict';
const UNPROVEN = 'it is unknown whether the disk keeps a fenced node out';

export const EXCLUSIVE: Check = {
  name: 'one holder',
  withoutSecond: UNPROVEN,
  *talk({ keys, isNvme }) {
    const type = isNvme ? 1 : 5;
    const steps: Step[] = [
      ['REGISTER by the first node', yield* register('first', 0n, keys.first), 'good'],
      ['RESERVE by the first node', yield* reserve('first', keys.first, type), 'good'],
      ['RESERVE by an unregistered node', yield* reserve('second', keys.second, type), CONFLICT],
      ['REGISTER by the second node', yield* register('second', 0n, keys.second), 'good'],
      ['RESERVE of a registrant', yield* reserve('second', keys.second, type), CONFLICT],
      [
        'RESERVE with the key of the other node',
        yield* reserve('second', keys.first, type),
        CONFLICT,
      ],
    ];
    const found = yield* holdingOn('second');
    steps.push(['the holder that the second node reads', found?.holder, keys.first]);
    steps.push(['both keys are read', yield* hasKeys('second', keys.first, keys.second), true]);
    const means = 'two nodes could own the disk at once: no group may use it';
    const wrong = deviation(steps, 'unsuitable', means);
    return wrong ?? judged('works', 'only one registered node can reserve');
  },
};

/** `PREEMPT` of a registrant that does not hold. */
export const PREEMPT: Check = {
  name: 'PREEMPT',
  withoutSecond: UNPROVEN,
  *talk({ keys }) {
    yield* hold(keys.first, 5);
    yield* register('second', 0n, keys.second);
    const gone = keys.other;
    const plain = { type: 5, abort: false } as const;
    const steps: Step[] = [
      [
        'PREEMPT of an unregistered key',
        yield* preempt('first', keys.first, gone, plain),
        CONFLICT,
      ],
      [
        'PREEMPT of the registrant',
        yield* preempt('first', keys.first, keys.second, plain),
        'good',
      ],
    ];
    steps.push(['only the own key is left', yield* hasKeys('first', keys.first), true]);
    steps.push(['the holder', (yield* holdingOn('first'))?.holder, keys.first]);
    const data = (yield* read('second')).data ?? '';
    steps.push(['a write of the preempted node', yield* write('second', data), CONFLICT]);
    const means = 'an older node would keep its registration: no group may use this disk';
    const wrong = deviation(steps, 'unsuitable', means);
    return wrong ?? judged('works', 'removes the other node’s key and its right to write');
  },
};

export const PREEMPT_AND_ABORT: Check = {
  name: 'PREEMPT AND ABORT',
  withoutSecond: UNPROVEN,
  *talk({ keys }) {
    yield* hold(keys.first, 1);
    yield* register('second', 0n, keys.second);
    const abort = { type: 1, abort: true } as const;
    const taken = yield* preempt('second', keys.second, keys.first, abort);
    if (taken === 'not-supported') {
      return judged(
        'limited',
        'the storage does not support it',
        'every takeover needs a LOGICAL UNIT RESET, which disturbs all users of the disk',
      );
    }
    const steps: Step[] = [['PREEMPT AND ABORT', taken, 'good']];
    steps.push(['only the own key is left', yield* hasKeys('second', keys.second), true]);
    const found = yield* holdingOn('second');
    steps.push(['the holder', found?.holder, keys.second]);
    steps.push(['its type', found?.type, 1]);
    const data = (yield* read('second')).data ?? '';
    steps.push(['a write of the old holder', yield* write('first', data), CONFLICT]);
    const again = yield* register('first', keys.first, keys.first);
    steps.push(['REGISTER with its old key', again, CONFLICT]);
    steps.push(['RESERVE of the old holder', yield* reserve('first', keys.first, 1), CONFLICT]);
    steps.push(['a write of the new holder', yield* write('second', data), 'good']);
    const means = 'a disk cannot be taken from a dead owner: no group may use it';
    const wrong = deviation(steps, 'unsuitable', means);
    return wrong ?? judged('works', 'takes key and reservation; the old holder cannot write');
  },
};

export const SELF_PREEMPT: Check = {
  name: 'change of type',
  *talk({ keys: { first }, isNvme }) {
    yield* hold(first, isNvme ? 3 : 5);
    const own = yield* take('first', first, first, 1);
    const found = yield* holdingOn('first');
    const there = yield* hasKeys('first', first);
    if (own === 'good' && found?.holder === first && found.type === 1 && there) {
      return judged('works', 'a holder preempts itself to change the type');
    }
    return judged(
      'differs',
      `a holder that preempts itself: ${own}, then type ${found?.type ?? 'none'}`,
      'changing `reservation-type` needs `holdfast disk release` with the group stopped',
    );
  },
};

export const ATTENTIONS: Check = {
  name: 'unit attentions',
  withoutSecond: 'no effect: the cluster reads the keys and needs no unit attention',
  *talk({ keys }) {
    yield* hold(keys.first, 1);
    yield* register('second', 0n, keys.second);
    // Collect earlier unit attentions, so that the next one comes from the PREEMPT.
    yield* ask('first', { kind: 'test-unit-ready' });
    yield* take('second', keys.second, keys.first, 1);
    const told = yield { who: 'first', verb: { kind: 'test-unit-ready' } };
    const then = yield* ask('first', { kind: 'test-unit-ready' });
    const means = 'no effect: the cluster reads the keys and needs no unit attention';
    if (then.kind !== 'good') {
      const seen = `after a preempt the path keeps returning ${then.kind}`;
      return judged('unsuitable', seen, 'a node that lost the disk can never take it again');
    }
    if (told.kind !== 'unit-attention') {
      const seen = 'the preempted node gets no unit attention';
      return judged('differs', seen, means);
    }
    const code = told.code ?? 'an unknown code';
    const expected = code === '2a/03' || code === '2a/05';
    return expected
      ? judged('works', `the preempted node gets one unit attention (${code})`)
      : judged('differs', `the preempted node gets ${code}`, means);
  },
};
