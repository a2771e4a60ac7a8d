/**
 * Counts how often a run has put its addresses back. A repair harms no application, so the group's `restarts` do not
 * limit it. Only an endless fight with another program does.
 *
 * One restart of the network removes an address, takes the link down and removes the address again. So a few repairs
 * in quick succession count as one incident.
 */
import type { Millis } from '../../lib/ids.ts';

const INCIDENT = { lastsMs: 5_000, mostRepairs: 5 } as const;
/** One incident after the other stays below this. */
const FIGHT = { incidents: 20, windowMs: 60_000 } as const;

export type Incident = { readonly sinceMs: Millis; readonly repairs: number };

/** The recent incidents, with one more repair. Null: there have been too many. */
export function withRepair(
  incidents: readonly Incident[],
  now: Millis,
): readonly Incident[] | null {
  const recent = incidents.filter(({ sinceMs }) => now - sinceMs < FIGHT.windowMs);
  const last = recent.at(-1);
  if (last && now - last.sinceMs < INCIDENT.lastsMs && last.repairs < INCIDENT.mostRepairs) {
    return recent.with(-1, { ...last, repairs: last.repairs + 1 });
  }
  return recent.length < FIGHT.incidents ? [...recent, { sinceMs: now, repairs: 1 }] : null;
}
