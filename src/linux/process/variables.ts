/** Environment variables in their two forms: a map, and a list of `NAME=value` strings. */
export type Variables = Readonly<Record<string, string>>;

/** An assignment without `=` gets the empty name, which no schema accepts. */
export function variablesIn(strings: readonly string[] = []): Variables {
  const entries = strings.map((assignment) => {
    const at = assignment.indexOf('=');
    return [assignment.slice(0, Math.max(0, at)), assignment.slice(at + 1)];
  });
  return Object.fromEntries(entries);
}

export function assignments(variables: Readonly<Record<string, unknown>>): string[] {
  const defined = Object.entries(variables).filter(([, value]) => value !== undefined);
  return defined.map(([name, value]) => `${name}=${value}`);
}
