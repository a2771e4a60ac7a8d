/**
 * What a leader sends to a follower: entries, heartbeats, new commit indexes, chunks of a snapshot.
 *
 * `flush` runs at the end of each step, so that the result of the step (new entries, a new commit index, space in a
 * window) leaves at once and in one place. Heartbeats carry no entries: a follower answers them without waiting for
 * its disk, which keeps CheckQuorum and reads apart from slow writes.
 *
 * Catching up must not delay heartbeats:
 * - A follower gets one snapshot chunk at a time, and a silent follower gets none.
 * - All followers together get only a few chunks in each heartbeat interval.
 * - Committed entries use a small window.
 *
 * Interprets no reply.
 *
 * Reference: Raft §5.3, §7; thesis §10.2.1 (the leader sends while it writes).
 */

import { assertDefined } from '../lib/assert.ts';
import type { NodeId } from '../lib/ids.ts';
import type { Progress } from './progress.ts';
import { type Leadership, type State, sendNow } from './state.ts';
import type { Entry } from './types.ts';
import { askWitness, signableIndex } from './witness/signing.ts';
import { isWitness } from './witness/voter.ts';

/** Chunks of snapshots to all followers together: this many in a heartbeat interval, and more in a long one. */
const CHUNKS_PER_HEARTBEAT = 4;
const CHUNK_EVERY_MS = 50;
/** Unanswered appends to a follower that still needs entries which are committed already. */
const CATCHING_UP_APPENDS = 2;

/** Sends each follower what it may get now. */
export function flush(state: State, lead: Leadership): void {
  for (const [peer, progress] of lead.peers) {
    if (isWitness(peer)) {
      if (signableIndex(state, lead, peer) > progress.toldCommit)
        askWitness(state, lead, peer, progress);
      continue;
    }
    sendEntries(state, lead, peer, progress);
    if (progress.state === 'snapshot') sendChunk(state, lead, peer, progress);
    else pushCommit(state, lead, peer, progress);
  }
}

/** An append without entries, for a sign of life, a probe of the log and a round to echo. */
export function sendHeartbeat(
  state: State,
  lead: Leadership,
  peer: NodeId,
  progress: Progress,
): void {
  if (isWitness(peer)) {
    askWitness(state, lead, peer, progress);
    return;
  }
  sendAppend(state, lead, peer, progress, []);
  const transmission = progress.transmission;
  if (transmission?.awaiting !== true) return;
  if (state.now - transmission.sentMs < state.options.heartbeatMs) return;
  transmission.offset = transmission.resumeAt;
  transmission.awaiting = false;
}

/** Heard in the time in which a follower would not yet miss its leader. */
export function isInContact({ now, options }: State, { contactMs }: Progress): boolean {
  return now < contactMs + options.electionTimeoutMs;
}

function sendEntries(state: State, lead: Leadership, peer: NodeId, progress: Progress): void {
  const { log } = state;
  while (progress.next <= log.lastIndex && progress.canSend(windowOf(state, progress))) {
    if (progress.next < log.firstIndex) {
      progress.lacks(assertDefined(log.snapshot, 'snapshot of a compacted log'));
      return;
    }
    const entries = log.sliceBytes(progress.next, state.options.maxAppendBytes);
    sendAppend(state, lead, peer, progress, entries);
    progress.sent(progress.next + entries.length - 1);
  }
}

function windowOf({ commitIndex, options }: State, progress: Progress): number {
  const { maxInflightAppends } = options;
  if (progress.next > commitIndex) return maxInflightAppends;
  return Math.min(CATCHING_UP_APPENDS, maxInflightAppends);
}

/** A new commit index is sent at once and does not wait for the next heartbeat. */
function pushCommit(state: State, lead: Leadership, peer: NodeId, progress: Progress): void {
  if (progress.state !== 'replicate' || progress.toldCommit >= state.commitIndex) return;
  sendAppend(state, lead, peer, progress, []);
}

function sendAppend(
  state: State,
  lead: Leadership,
  peer: NodeId,
  progress: Progress,
  entries: readonly Entry[],
): void {
  const pinned = progress.transmission?.snapshot.meta;
  const prevIndex = pinned?.index ?? progress.next - 1;
  const prevTerm = pinned?.term ?? state.log.termAt(prevIndex);
  if (prevTerm === null) {
    progress.lacks(assertDefined(state.log.snapshot, 'snapshot of a compacted log'));
    sendAppend(state, lead, peer, progress, []);
    return;
  }
  const { commitIndex } = state;
  progress.toldCommit = commitIndex;
  const readId = lead.round;
  sendNow(state, peer, { kind: 'append', prevIndex, prevTerm, entries, commitIndex, readId });
}

function sendChunk(state: State, lead: Leadership, peer: NodeId, progress: Progress): void {
  const transmission = progress.transmission;
  if (transmission === null || transmission.awaiting) return;
  if (!isInContact(state, progress) || !takesChunk(state, lead)) return;
  const { snapshot, offset } = transmission;
  const end = Math.min(offset + state.options.snapshotChunkBytes, snapshot.state.byteLength);
  transmission.awaiting = true;
  transmission.sentMs = state.now;
  sendNow(state, peer, {
    kind: 'snapshot',
    meta: snapshot.meta,
    offset,
    last: end === snapshot.state.byteLength,
    chunk: snapshot.state.subarray(offset, end),
    readId: lead.round,
  });
}

/** The next heartbeat at the latest is a step in which the count begins again. */
function takesChunk({ now, options }: State, { bulk }: Leadership): boolean {
  if (now >= bulk.sinceMs + options.heartbeatMs) {
    bulk.sinceMs = now;
    bulk.chunks = 0;
  }
  const most = Math.max(CHUNKS_PER_HEARTBEAT, options.heartbeatMs / CHUNK_EVERY_MS);
  if (bulk.chunks >= most) return false;
  bulk.chunks += 1;
  return true;
}
