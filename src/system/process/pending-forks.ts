/**
 * Tracks children between fork and exec. Such a child holds a copy of every descriptor, also of those that this
 * process closes meanwhile. So a disk or a mount can look busy for tens of milliseconds.
 *
 * Reference: fork(2), open(2) O_CLOEXEC (closed by execve, not by fork).
 */
const pending = new Set<Promise<unknown>>();

/** The fork is pending until the promise settles. */
export function trackFork<T>(fork: Promise<T>): Promise<T> {
  const over: Promise<unknown> = fork.then(
    () => pending.delete(over),
    () => pending.delete(over),
  );
  pending.add(over);
  return fork;
}

/** Repeats a refused call (null or false) once, after the pending forks that may have caused the refusal. */
export async function retryAfterForks<T>(ask: () => Promise<T>): Promise<T> {
  const answer = await ask();
  if (answer || pending.size === 0) return answer;
  await Promise.all(pending);
  return await ask();
}
