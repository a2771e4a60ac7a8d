/** Reads a part of the status for a client, and says whether it is current (P8). */
import type { Runtime } from '../../daemon/runtime.ts';
import type { Answer, QuestionName } from '../api/operator.ts';
import { answer, type OperatorContext, READ_LIMIT_MS } from '../context.ts';
import { isQuorate } from './moment.ts';

/** What the majority has said to a read. */
type Confirmation = 'confirmed' | 'unconfirmed' | 'unasked';

/**
 * `current` waits for a ReadIndex round. The answer is `stale` if that round does not finish in time.
 * The client joins others only after its round, so it never shares an answer that is older than that.
 */
export async function read<T>(
  { runtime, sharedAnswers }: OperatorContext,
  { name, current }: { readonly name: QuestionName; readonly current: boolean },
  build: () => T,
): Promise<Answer<T>> {
  const confirmation = current ? await confirm(runtime) : 'unasked';
  const key = `${name} ${confirmation}`;
  return await sharedAnswers.get(key, () => labelled(runtime, build(), confirmation));
}

export function labelled<T>(runtime: Runtime, data: T, confirmation: Confirmation): Answer<T> {
  const isCurrent = confirmation === 'unasked' ? isQuorate(runtime) : confirmation === 'confirmed';
  return { ...answer(runtime, data), stale: !isCurrent };
}

async function confirm(runtime: Runtime): Promise<Confirmation> {
  return (await runtime.confirmRead(READ_LIMIT_MS)) ? 'confirmed' : 'unconfirmed';
}
