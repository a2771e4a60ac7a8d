/** The steps that checks are made of. Each step repeats its command after a unit attention or BUSY. */

import type { ReservationKey, ReservationType } from '../fence-device.ts';
import type {
  Answer,
  Judgement,
  Outcome,
  Question,
  Talk,
  Verb,
  Who,
  WriteOpcode,
} from './types.ts';

const MAX_REPEATS = 20;

/** Runs a conversation to its end. `answer` sends each question to an initiator. */
export async function runTalk<T>(
  talk: Talk<T>,
  answer: (question: Question) => Promise<Answer>,
): Promise<T> {
  let next = talk.next();
  while (next.done !== true) next = talk.next(await answer(next.value));
  return next.value;
}

export function* ask(who: Who, verb: Verb): Talk<Answer> {
  let answer: Answer = { kind: 'busy' };
  for (let attempt = 0; attempt <= MAX_REPEATS; attempt += 1) {
    answer = yield { who, verb };
    if (answer.kind !== 'unit-attention' && answer.kind !== 'busy') return answer;
  }
  return answer;
}

export type Kind = Answer['kind'];

/** REGISTER: compare and swap on this path's key; 0 for none. */
export function* register(who: Who, current: ReservationKey, key: ReservationKey): Talk<Kind> {
  return (yield* ask(who, { kind: 'register', current, key, aptpl: true })).kind;
}

export function* reserve(who: Who, key: ReservationKey, type: ReservationType): Talk<Kind> {
  return (yield* ask(who, { kind: 'reserve', key, type })).kind;
}

export function* preempt(
  who: Who,
  key: ReservationKey,
  victim: ReservationKey,
  options: { readonly type: ReservationType; readonly abort: boolean },
): Talk<Kind> {
  const kind = options.abort ? 'preempt-and-abort' : 'preempt';
  return (yield* ask(who, { kind, key, victim, type: options.type })).kind;
}

/** PREEMPT AND ABORT, or PREEMPT where the target does not have it. */
export function* take(
  who: Who,
  key: ReservationKey,
  victim: ReservationKey,
  type: ReservationType,
): Talk<Kind> {
  const kind = yield* preempt(who, key, victim, { type, abort: true });
  if (kind !== 'not-supported') return kind;
  return yield* preempt(who, key, victim, { type, abort: false });
}

export function* write(who: Who, data: string, opcode: WriteOpcode = 'WRITE (10)'): Talk<Kind> {
  return (yield* ask(who, { kind: 'write', opcode, data })).kind;
}

/** Null: it could not be read; `refusal` says why. */
export function* read(
  who: Who,
): Talk<{ readonly data: string | null; readonly refusal: Kind | null }> {
  const answer = yield* ask(who, { kind: 'read' });
  return answer.kind === 'data'
    ? { data: answer.data, refusal: null }
    : { data: null, refusal: answer.kind };
}

/** The registered keys, sorted; null when the disk does not tell. */
export function* keysOn(who: Who): Talk<readonly ReservationKey[] | null> {
  const answer = yield* ask(who, { kind: 'read-keys' });
  return answer.kind === 'keys' ? answer.keys.toSorted((a, b) => (a < b ? -1 : 1)) : null;
}

export function* generationOn(who: Who): Talk<number | null> {
  const answer = yield* ask(who, { kind: 'read-keys' });
  return answer.kind === 'keys' ? answer.generation : null;
}

export type Holding = {
  readonly holder: ReservationKey | null;
  readonly type: ReservationType | null;
};

export function* holdingOn(who: Who): Talk<Holding | null> {
  const answer = yield* ask(who, { kind: 'read-reservation' });
  return answer.kind === 'reservation' ? { holder: answer.holder, type: answer.type } : null;
}

/** Whether exactly these keys are registered. */
export function* hasKeys(who: Who, ...wanted: readonly ReservationKey[]): Talk<boolean> {
  return (yield* keysOn(who))?.toSorted().join() === wanted.toSorted().join();
}

/** The first initiator registers and reserves. Most checks begin this way. */
export function* hold(key: ReservationKey, type: ReservationType): Talk<Kind> {
  yield* register('first', 0n, key);
  return yield* reserve('first', key, type);
}

export function judged(outcome: Outcome, seen: string, means = ''): Judgement {
  return { outcome, seen, means };
}

export type Step = readonly [what: string, got: unknown, wanted: unknown];

/** Judges the first step that got another answer than it should. Null if all steps went well. */
export function deviation(
  steps: readonly Step[],
  outcome: Outcome,
  means: string,
): Judgement | null {
  const wrong = steps.find(([, got, wanted]) => got !== wanted);
  if (wrong === undefined) return null;
  return judged(outcome, `${wrong[0]}: ${wrong[1]}, expected ${wrong[2]}`, means);
}
