/**
 * Fits a program's message into a field of limited size, without hiding that something is missing.
 * A cut may split a surrogate pair. The half is replaced, because some readers of JSON refuse it.
 */

const GAP = ' [...] ';
const END = '...';

/**
 * Returns at most `limit` characters. A longer message keeps its beginning and its end, because programs usually name
 * the cause first and the remedy last. The whole message is in the program's output (`holdfast logs`).
 */
export function shortened(message: string, limit: number): string {
  if (message.length <= limit) return message;
  const half = Math.floor((limit - GAP.length) / 2);
  return (message.slice(0, half) + GAP + message.slice(-half)).toWellFormed();
}

/** Returns at most `limit` characters. In a very small field, two halves would both be too short to name the cause. */
export function beginningOf(message: string, limit: number): string {
  if (message.length <= limit) return message;
  return `${message.slice(0, limit - END.length)}${END}`.toWellFormed();
}

/** The log keeps 1000 characters about a failure. This leaves space for the names of the resource and of its log. */
export const LONGEST_PROGRAM_MESSAGE = 800;
