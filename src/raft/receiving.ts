/**
 * Applies the rules about terms to a message, then passes it to the rule for its kind.
 *
 * Appends, snapshots and vote requests are taken from any sender: it may belong to a configuration
 * that we have not received yet (Raft §6). Replies only count from those that we ask.
 *
 * Reference: Raft §5.1; thesis §4.2.3.
 */

import { isMember } from './configuration.ts';
import { hearsLeaderOtherThan, onPreVote, onVote, onVoteReply, quietMs } from './election.ts';
import { onAppend } from './following.ts';
import { onSnapshot } from './install.ts';
import { isPlausible } from './plausible.ts';
import { onAppendReply, onSnapshotReply } from './replication.ts';
import { becomeFollower } from './roles.ts';
import { type State, sendAfterPersist } from './state.ts';
import { onTimeoutNow, onTransferRefused, refuse } from './transfer.ts';
import type { RaftMessage } from './types.ts';

/** A node that hears a leader accepts a term so far ahead. Each millisecond without one allows more. */
const TERMS_AHEAD = { atOnce: 65_536, perQuietMs: 1_000 };

export function receive(state: State, message: RaftMessage): void {
  const { id } = state.options;
  if (message.to !== id || message.from === id || !isPlausible(message)) return;
  if (!isWithinReach(state, message.term)) return;
  if (message.kind === 'pre-vote') {
    onPreVote(state, message);
    return;
  }
  if (message.term > state.term && !acceptTerm(state, message)) return;
  if (message.term < state.term) answerOldTerm(state, message);
  else dispatch(state, message);
}

/**
 * One faulty message must not use up all terms. A fixed limit would shut out a node that has missed
 * some large steps, so the limit grows while the node has no leader.
 */
function isWithinReach(state: State, term: number): boolean {
  return term - state.term <= TERMS_AHEAD.atOnce + TERMS_AHEAD.perQuietMs * quietMs(state);
}

/** Takes over a higher term. False when the message is to be dropped. */
function acceptTerm(state: State, message: RaftMessage): boolean {
  switch (message.kind) {
    case 'append':
    case 'snapshot':
      becomeFollower(state, message.term, null);
      return true;
    case 'vote':
      if (!message.transfer && hearsLeaderOtherThan(state, message.from)) return false;
      becomeFollower(state, message.term, null);
      return true;
    case 'pre-vote-reply':
      if (message.granted) {
        // Granted for the term that we would campaign in; no node is in that term yet.
        onVoteReply(state, message);
        return false;
      }
      break;
    case 'timeout-now':
      return false;
  }
  // A reply. Unknown peers are not asked, so they have nothing to tell.
  if (isMember(state.configurations.inForce, message.from)) {
    becomeFollower(state, message.term, null);
  }
  return false;
}

/** A sender that lags learns of our term; without that it could stay behind forever. */
function answerOldTerm(state: State, message: RaftMessage): void {
  switch (message.kind) {
    case 'append':
    case 'snapshot':
      sendAfterPersist(state, message.from, {
        kind: 'append-reply',
        matchIndex: 0,
        conflict: null,
        readId: 0,
      });
      return;
    case 'vote':
      onVote(state, message);
      return;
    case 'pre-vote-reply':
      onVoteReply(state, message);
      return;
    case 'timeout-now':
      refuse(state, message.from);
  }
}

function dispatch(state: State, message: RaftMessage): void {
  const { role } = state;
  switch (message.kind) {
    case 'append':
      onAppend(state, message);
      return;
    case 'snapshot':
      onSnapshot(state, message);
      return;
    case 'vote':
      onVote(state, message);
      return;
    case 'vote-reply':
    case 'pre-vote-reply':
      onVoteReply(state, message);
      return;
    case 'append-reply':
      if (role.kind === 'leader') onAppendReply(state, role, message);
      return;
    case 'snapshot-reply':
      if (role.kind === 'leader') onSnapshotReply(state, role, message);
      return;
    case 'timeout-now':
      onTimeoutNow(state, message.from);
      return;
    case 'transfer-refused':
      if (role.kind === 'leader') onTransferRefused(role, message.from);
      return;
  }
}
