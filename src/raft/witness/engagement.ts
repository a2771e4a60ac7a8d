/**
 * Decides when a leader counts on the witness. It lasts for one term.
 *
 * The leader asks only while the servers alone are no quorum, because they are silent or lag. This serves
 * availability, never safety: after a signature, only a server that has the signed entries can lead.
 */

import type { Millis } from '../../lib/ids.ts';
import { votersOf } from '../configuration.ts';
import { quorumValue } from '../quorum.ts';
import type { FollowerStatus, RaftStatus } from '../types.ts';
import type { Place } from './record.ts';
import { isWitness, serversAmong } from './voter.ts';

export class Engagement {
  /** At the last `observe`, the other server had answered no recent round. */
  isSilent = false;
  /** The witness has answered no round after this moment, also none of an earlier leader. */
  private countedMs: Millis;
  /** When this node lost its last connection. Earlier signs of life say nothing. */
  private aloneMs: Millis = -Infinity;
  /** The servers have not yet acknowledged the log up to here. */
  private awaited: { readonly index: number; readonly sinceMs: Millis } | null = null;

  constructor(now: Millis) {
    this.countedMs = now;
  }

  counted(now: Millis): void {
    this.countedMs = now;
  }

  alone(now: Millis): void {
    this.aloneMs = now;
  }

  /** Call this in each turn. Returns whether the leader needs the witness. */
  observe(
    status: RaftStatus,
    timeouts: { readonly electionTimeoutMs: Millis },
    now: Millis,
  ): boolean {
    const index = status.lastIndex;
    const matchIndex = ofServers(status, 'matchIndex');
    if (this.awaited === null || matchIndex >= this.awaited.index) {
      this.awaited = matchIndex < index ? { index, sinceMs: now } : null;
    }
    // The leader must be seen at the witness before the other server's election timeout ends.
    const lateMs = now - timeouts.electionTimeoutMs / 2;
    this.isSilent = ofServers(status, 'contactMs') <= Math.max(lateMs, this.aloneMs);
    const lags = this.awaited !== null && this.awaited.sinceMs <= lateMs;
    // A new leader does not wait for a server that has not acknowledged anything yet.
    return matchIndex <= 0 || this.isSilent || lags;
  }

  /**
   * Each server has answered a round that began after the witness's last one. So the servers' own votes give the
   * next leader a horizon that is late enough.
   */
  mayRelease({ configuration, followers }: RaftStatus): boolean {
    const servers = serversAmong(votersOf(configuration));
    return followers.every(
      ({ node, contactMs }) => !servers.includes(node) || contactMs > this.countedMs,
    );
  }
}

/**
 * The end of the leader's log, if the servers have committed it without the witness. Its signature bars no healthy
 * server from leading, only one that was rolled back to an older copy.
 */
export function sharedPlace(status: RaftStatus): Place | null {
  const { commitIndex, lastIndex: index, lastTerm: term } = status;
  return commitIndex === index && ofServers(status, 'matchIndex') >= index ? { index, term } : null;
}

/** The value that a quorum has reached without the witness. */
function ofServers(
  { configuration, followers, leader }: RaftStatus,
  field: keyof Pick<FollowerStatus, 'matchIndex' | 'contactMs'>,
): number {
  return quorumValue(configuration, (voter) => {
    if (voter === leader) return Infinity;
    const follower = followers.find(({ node }) => node === voter);
    return follower === undefined || isWitness(voter) ? -Infinity : follower[field];
  });
}
