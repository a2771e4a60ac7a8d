/** Environment variables in their two forms: a map, and a list of `NAME=value` words. */
export type Variables = Readonly<Record<string, string>>;

/** A word without `=` gets the empty name, which no schema accepts. */
export function variablesIn(words: readonly string[] = []): Variables {
  const entries = words.map((word) => {
    const at = word.indexOf('=');
    return [word.slice(0, Math.max(0, at)), word.slice(at + 1)];
  });
  return Object.fromEntries(entries);
}

export function assignments(variables: Readonly<Record<string, unknown>>): string[] {
  const defined = Object.entries(variables).filter(([, value]) => value !== undefined);
  return defined.map(([name, value]) => `${name}=${value}`);
}
