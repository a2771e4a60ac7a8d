/**
 * Checks how many keys the storage can keep. A takeover needs one for each path of the old and the new owner.
 *
 * No command reports the limit, so the check registers additional initiator ports. If the storage refuses those, the
 * check uses the two real initiators. Reference: SPC-4 §6.16.3 (SPEC_I_PT).
 */
import { ask, judged, type Kind, keysOn, preempt, register } from '../talk.ts';
import type { Check, CheckContext, Judgement, Talk } from '../types.ts';

/** Two nodes with eight paths each. */
const ENOUGH = 16;
const MOST = 32;

type KeyCapacity = { readonly keys: number; readonly full: boolean };

export const KEY_CAPACITY: Check = {
  name: 'room for keys',
  *talk(context) {
    const capacity = (yield* byOtherPorts(context)) ?? (yield* byBoth(context));
    if (!context.isNvme || capacity?.full !== false) return judge(capacity);
    return judged('works', 'two hosts at once; all paths of a host share one key');
  },
};

/** Null: the storage does not register a port that it has not heard of. */
function* byOtherPorts({ keys: { first, other } }: CheckContext): Talk<KeyCapacity | null> {
  let full = false;
  for (let wanted = MOST; wanted > 1; wanted /= 2) {
    const verb = { kind: 'register-others', key: first, count: wanted - 1, aptpl: true } as const;
    const kind: Kind = (yield* ask('first', verb)).kind;
    if (kind === 'good') {
      const keys = ((yield* keysOn('first')) ?? []).length;
      yield* register('first', first, other);
      // They have sent nothing that could be aborted.
      yield* preempt('first', other, first, { type: 1, abort: false });
      return keys === wanted ? { keys, full } : null;
    }
    if (kind !== 'no-room') return null;
    full = true;
  }
  return { keys: 1, full };
}

function* byBoth({ second, keys }: CheckContext): Talk<KeyCapacity | null> {
  if (!second) return null;
  yield* register('first', 0n, keys.first);
  const full = (yield* register('second', 0n, keys.second)) === 'no-room';
  return { keys: full ? 1 : 2, full };
}

function judge(capacity: KeyCapacity | null): Judgement {
  if (capacity === null) {
    const means = 'it is unknown whether a successor can register beside the owner';
    return judged('unproven', 'not tried: it needs a second node or path', means);
  }
  const { keys, full } = capacity;
  if (full && keys < 2) {
    const means = 'a successor cannot register beside the owner: no group may use this disk';
    return judged('unsuitable', 'the storage has no space for a second key', means);
  }
  const paths = Math.floor(keys / 2);
  const enough = `enough for nodes with ${paths === 1 ? 'one path' : `${paths} paths`} each`;
  if (!full) return judged('works', `${keys} at once, no limit was met: ${enough}`);
  const seen = `${keys} at once, ${2 * keys} are refused: ${enough}`;
  if (keys >= ENOUGH) return judged('works', seen);
  return judged('limited', seen, 'nodes with more paths cannot take over from each other');
}
