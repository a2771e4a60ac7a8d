/** Small tools for maps. */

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

/** Computes once for each object, for as long as that object lives. The object must never change. */
export function onceForEach<Key extends object, Value>(compute: (key: Key) => Value) {
  const known = new WeakMap<Key, Value>();
  return (key: Key): Value => known.getOrInsertComputed(key, compute);
}
