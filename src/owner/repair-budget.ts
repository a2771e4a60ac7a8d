/**
 * Counts the repairs in place. The group's `restarts` limit the restarts. The repair of an address harms no
 * application, so only an endless fight with another program limits it.
 *
 * The window of the restarts counts only time in which the group has served. A hang may take minutes to notice and
 * to end, and an application that always hangs here must still leave.
 *
 * A service that an operator has shut down with its own tools has not failed. Those restarts have a larger budget of
 * their own, so that a service that keeps ending like that still leaves.
 *
 * One restart of the network removes an address, takes the link down and removes the address again. So a few repairs
 * in quick succession count as one incident.
 */
import type { Millis } from '../lib/ids.ts';
import type { RunOptions } from './run-types.ts';

const INCIDENT = { lastsMs: 5_000, mostRepairs: 5 } as const;
/** One incident after the other stays below this. */
const FIGHT = { incidents: 20, windowMs: 60_000 } as const;
const BY_HAND = { count: 10, windowMs: 60_000 } as const;

type Incident = { readonly sinceMs: Millis; repairs: number };

export class RepairBudget {
  /** An edit may change it. */
  allowed: RunOptions['restarts'];
  private servedMs: Millis = 0;
  /** Infinity: the group does not serve. */
  private servesSinceMs: Millis = Infinity;
  /** The value of `servedMs` at each restart. */
  private restartedMs: Millis[] = [];
  /** When each restart after a shutdown by hand began. */
  private byHandMs: Millis[] = [];
  private incidents: Incident[] = [];

  constructor(allowed: RunOptions['restarts']) {
    this.allowed = allowed;
  }

  beginService(now: Millis): void {
    this.servesSinceMs = now;
  }

  endService(atMs: Millis): void {
    this.servedMs += Math.max(0, atMs - this.servesSinceMs);
    this.servesSinceMs = Infinity;
  }

  /** False: the group allows no more. */
  takeRestart(): boolean {
    const { servedMs, allowed } = this;
    this.restartedMs = this.restartedMs.filter((at) => servedMs - at < allowed.windowMs);
    if (this.restartedMs.length >= allowed.count) return false;
    this.restartedMs.push(servedMs);
    return true;
  }

  /** False: this restart counts like one after a crash. */
  takeRestartByHand(now: Millis): boolean {
    this.byHandMs = this.byHandMs.filter((at) => now - at < BY_HAND.windowMs);
    if (this.byHandMs.length >= BY_HAND.count) return false;
    this.byHandMs.push(now);
    return true;
  }

  /** Says to which incident the repair belongs. Null: there have been too many. */
  takeRepair(now: Millis): 'new' | 'same' | null {
    this.incidents = this.incidents.filter(({ sinceMs }) => now - sinceMs < FIGHT.windowMs);
    const last = this.incidents.at(-1);
    if (last && now - last.sinceMs < INCIDENT.lastsMs && last.repairs < INCIDENT.mostRepairs) {
      last.repairs += 1;
      return 'same';
    }
    if (this.incidents.length >= FIGHT.incidents) return null;
    this.incidents.push({ sinceMs: now, repairs: 1 });
    return 'new';
  }
}
