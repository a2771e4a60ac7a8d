/**
 * Checks that keys and reservation survive a LOGICAL UNIT RESET and the loss of a path.
 * Reference: SPC-4 §5.13.5; SAM-5 §7.7, §6.3.
 */
import { ask, deviation, hasKeys, hold, holdingOn, judged, register, type Step } from '../talk.ts';
import type { Check } from '../types.ts';

export const RESET: Check = {
  name: 'LOGICAL UNIT RESET',
  *talk({ keys: { first } }) {
    yield* hold(first, 1);
    const { kind } = yield* ask('first', { kind: 'logical-unit-reset' });
    if (kind !== 'good') {
      const means =
        'the cluster may refuse the disk after an interrupted takeover ' +
        '(LATE_WRITES_POSSIBLE), until you run `holdfast cleanup GROUP --accept-late-writes`';
      return judged('limited', `it returned ${kind}`, means);
    }
    const steps: Step[] = [
      ['the key is still there', yield* hasKeys('first', first), true],
      ['the holder', (yield* holdingOn('first'))?.holder, first],
    ];
    const wrong = deviation(steps, 'unsuitable', 'a reset would let a fenced machine write');
    return wrong ?? judged('works', 'keys and reservation stay');
  },
};

export const PATH_LOSS: Check = {
  name: 'path loss',
  *talk({ keys, second }) {
    yield* hold(keys.first, 1);
    const cut = yield* ask('first', { kind: 'lose-path' });
    if (cut.kind !== 'good') {
      const seen = 'this path cannot be set offline';
      return judged('unproven', seen, 'pull the cable and look at `holdfast status`');
    }
    const during = yield* ask('first', { kind: 'test-unit-ready' });
    const seenElsewhere = second ? yield* holdingOn('second') : null;
    const back = yield* ask('first', { kind: 'regain-path' });
    const steps: Step[] = [
      ['a command on the lost path', during.kind, 'path-lost'],
      ['the path came back', back.kind, 'good'],
    ];
    if (second) steps.push(['the holder meanwhile', seenElsewhere?.holder, keys.first]);
    steps.push(['the key is still there', yield* hasKeys('first', keys.first), true]);
    steps.push(['the holder', (yield* holdingOn('first'))?.holder, keys.first]);
    const own = yield* register('first', keys.first, keys.first);
    steps.push(['the path is still registered', own, 'good']);
    const means = 'an owner loses its disk at each short path failure, and the group fails over';
    const wrong = deviation(steps, 'limited', means);
    return wrong ?? judged('works', 'a lost path reports an error; keys and reservation stay');
  },
};
