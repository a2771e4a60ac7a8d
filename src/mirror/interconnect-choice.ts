/** Chooses the interconnect for the next link. The data stay on one of them for as long as it works. */
import type { Interconnect } from '../lib/ids.ts';

export type InterconnectChoice = {
  /** Those on which the two daemons hear each other. */
  readonly heard: readonly Interconnect[];
  readonly preferred: Interconnect | null;
  /** The last link could not connect there, or has lost its packets. Heartbeats show that late, or not at all. */
  readonly suspect: Interconnect | null;
};

/** Null: none is heard. Without a preference, their names decide, so that both nodes choose the same one. */
export function chooseInterconnect({
  heard,
  preferred,
  suspect,
}: InterconnectChoice): Interconnect | null {
  const others = heard.filter((name) => name !== preferred).toSorted();
  const ranked = preferred !== null && heard.includes(preferred) ? [preferred, ...others] : others;
  const next = suspect === null ? 0 : ranked.indexOf(suspect) + 1;
  return ranked[next % ranked.length] ?? null;
}
