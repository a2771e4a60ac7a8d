/** Ends a benchmark before it has begun: with its help, or with what is wrong on its command line. */

export function endWith(status: 0 | 2, text: string): never {
  (status === 0 ? console.log : console.error)(text.trimEnd());
  process.exit(status);
}
