/** Small tools for maps. */
type Table<K, V> = { get(key: K): V | undefined; set(key: K, value: V): unknown };

/** Returns the value of the key. If there is none, stores and returns the result of `make`. */
export function getOrInsert<K, V>(map: Table<K, V>, key: K, make: () => V): V {
  const known = map.get(key);
  if (known !== undefined) return known;
  const made = make();
  map.set(key, made);
  return made;
}

/** Drops the oldest entries until at most `most` are left. */
export function keepNewest<K>(all: Map<K, unknown> | Set<K>, most: number): void {
  for (const oldest of all.keys()) {
    if (all.size <= most) return;
    all.delete(oldest);
  }
}

/** The values under `keys`, in their order. A key that the map lacks is left out. Without `keys`: all values. */
export function valuesAt<K, V>(map: ReadonlyMap<K, V>, keys?: readonly K[]): V[] {
  return (
    keys?.map((key) => map.get(key)).filter((value) => value !== undefined) ?? [...map.values()]
  );
}

export function mapValues<A, B>(table: Readonly<Record<string, A>>, change: (value: A) => B) {
  return Object.fromEntries(Object.entries(table).map(([key, value]) => [key, change(value)]));
}

/** Leaves out the keys whose value is undefined. */
export function defined<V>(table: Readonly<Record<string, V | undefined>>): Record<string, V> {
  const entries = Object.entries(table).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as Record<string, V>;
}
