/**
 * Children of this process that do not run their own program yet. Such a child has a copy of every descriptor,
 * also of those that are closed here meanwhile: a disk that was claimed alone stays claimed, a mount stays in use.
 * That takes a fraction of a millisecond, and tens of them on a busy machine, where a child that was started for
 * an application is not as urgent as the takeover that it belongs to.
 *
 * Reference: fork(2), open(2) O_CLOEXEC (closed by execve, not by fork).
 */
const births = new Set<Promise<unknown>>();

/** Until the promise settles a child is being born. */
export function beingBorn<T>(birth: Promise<T>): Promise<T> {
  const over: Promise<unknown> = birth.then(
    () => births.delete(over),
    () => births.delete(over),
  );
  births.add(over);
  return birth;
}

/**
 * Asks again what was refused (null, or false) while children were being born: it may have been for their sake.
 */
export async function retryAfterForks<T>(ask: () => Promise<T>): Promise<T> {
  const answer = await ask();
  if (answer || births.size === 0) return answer;
  await Promise.all(births);
  return await ask();
}
