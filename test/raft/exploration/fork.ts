/** Copies a core and shows its inside, so that the exploration can take many steps from one state. */
import type { RaftCore } from '../../../src/raft/core.ts';
import type { State } from '../../../src/raft/state.ts';

/** The core never changes the values of these fields, so twins share them. */
const SHARED = new Set(['options', 'random', 'configuration', 'snapshot']);

const stateOf = (core: RaftCore): State => (core as unknown as { state: State }).state;

/** An independent twin. A negative control breaks it with `edit`. */
export function forkOf(core: RaftCore, edit?: (state: State) => void): RaftCore {
  const twin = copy(core) as RaftCore;
  edit?.(stateOf(twin));
  return twin;
}

function copy(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map(copy);
  if (value instanceof Map) return new Map(Array.from(value, ([key, child]) => [key, copy(child)]));
  const twin = Object.create(Object.getPrototypeOf(value));
  for (const [key, child] of Object.entries(value)) {
    if (key === 'entries') twin[key] = [...child];
    else twin[key] = SHARED.has(key) ? child : copy(child);
  }
  return twin;
}

/** All that decides how the core goes on. Do not change it. */
export function imageOf(core: RaftCore): object {
  const { options: _options, random: _random, outbox: _outbox, ...image } = stateOf(core);
  const { log, configurations, writes, role } = image;
  const plain = {
    ...image,
    log: { ...log },
    configurations: { ...configurations },
    writes: { ...writes },
  };
  if (role.kind !== 'leader') return plain;
  const peers = new Map(Array.from(role.peers, ([peer, progress]) => [peer, { ...progress }]));
  return { ...plain, role: { ...role, peers } };
}
