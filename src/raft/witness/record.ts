/**
 * The record that is the witness, and the rules by which it answers Raft's messages.
 *
 * A vote and an acknowledgement need only the last place of a log. By Log Matching, (index, term) names everything
 * before it. So the witness stores no entry. It *signs* a place, and then votes only for logs that reach it.
 *
 * Reference: Raft figure 2 and §5.4.1.
 */
import type { z } from 'zod';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { counter, fields, id } from '../../lib/schema.ts';
import type { Body } from '../outbox.ts';
import type { RaftMessage } from '../types.ts';

export const recordSchema = fields({
  /** Grows with every change, so a late swap finds no match. */
  sequence: counter,
  /** Names the voter that this record is. Null: the record went back in time, and is no voter any more. */
  generation: id.nullable(),
  /** The leader that made this generation. */
  creator: fields({ peerId: id, term: counter }),
  term: counter,
  votedFor: id.nullable(),
  signed: fields({ index: counter, term: counter }),
  /** This leader counts the witness in its rounds. */
  countedBy: id.nullable(),
});
export type WitnessRecord = z.infer<typeof recordSchema>;
export type Place = WitnessRecord['signed'];

type VoteRequest = Extract<RaftMessage, { kind: 'pre-vote' | 'vote' }>;
type Append = Extract<RaftMessage, { kind: 'append' }>;

export type WitnessRequest =
  | VoteRequest
  | Append
  /** The leader of this term no longer counts the witness in its rounds. The servers have committed `place` alone. */
  | { readonly kind: 'release'; readonly term: number; readonly place: Place | null }
  /** Only reads the record. */
  | { readonly kind: 'look' };

/** The reply counts only after the change is stored. */
export type Judgement = {
  readonly change: Partial<WitnessRecord> | null;
  readonly reply: RaftMessage | null;
};

export const NOTHING: Judgement = { change: null, reply: null };
const LONG_AGO_MS: Millis = 2 ** 40;

export function firstRecord(generation: string, creator: WitnessRecord['creator']): WitnessRecord {
  const unused = { votedFor: null, signed: { index: 0, term: 0 }, countedBy: null };
  return { sequence: 0, generation, creator, term: creator.term, ...unused };
}

/** `isMoving`: the record may have changed within the last election timeout. */
export function judge(
  record: WitnessRecord,
  request: WitnessRequest,
  isMoving: boolean,
): Judgement {
  switch (request.kind) {
    case 'pre-vote':
      return judgePreVote(record, request, isMoving);
    case 'vote':
      return judgeVote(record, request);
    case 'append':
      return judgeAppend(record, request);
    case 'release': {
      const change = { countedBy: null, signed: signedWith(record, request.place) };
      return request.term < record.term ? NOTHING : { change, reply: null };
    }
    case 'look':
      return NOTHING;
  }
}

/** Stickiness without a clock: a leader that counts on the witness changes the record in each round. */
function judgePreVote(record: WitnessRecord, request: VoteRequest, isMoving: boolean): Judgement {
  const isLed = isMoving && record.countedBy !== null && record.countedBy !== request.from;
  const granted = !isLed && request.term > record.term && hasAllSigned(record, request);
  const body = { kind: 'pre-vote-reply', granted, quietMs: quietMs(record) } as const;
  return { change: null, reply: replyTo(request, granted ? request.term : record.term, body) };
}

function judgeVote(record: WitnessRecord, request: VoteRequest): Judgement {
  const { from, term } = request;
  const isFree = term > record.term || (term === record.term && record.votedFor === from);
  const granted = isFree && hasAllSigned(record, request);
  const body = { kind: 'vote-reply', granted, quietMs: quietMs(record) } as const;
  const change = granted ? { term, votedFor: from } : null;
  return { change, reply: replyTo(request, Math.max(term, record.term), body) };
}

/** Each acknowledgement changes the record. The swap proves that no other server has got a vote meanwhile. */
function judgeAppend(record: WitnessRecord, request: Append): Judgement {
  const { from, term, prevIndex, prevTerm, readId } = request;
  const body = { kind: 'append-reply', matchIndex: 0, conflict: null, readId: 0 } as const;
  if (term < record.term) return { change: null, reply: replyTo(request, record.term, body) };
  const signed = signedWith(record, { index: prevIndex, term: prevTerm });
  const votedFor: NodeId | null = term > record.term ? null : record.votedFor;
  return {
    change: { term, votedFor, signed, countedBy: from },
    reply: replyTo(request, term, { ...body, matchIndex: prevIndex, readId }),
  };
}

function signedWith(record: WitnessRecord, place: Place | null): Place {
  return place !== null && isLater(place, record.signed) ? place : record.signed;
}

function replyTo({ from, to }: RaftMessage, term: number, body: Body): RaftMessage {
  return { from: to, to: from, term, ...body };
}

/** For the horizon of the next leader. A witness that is counted may have answered a round just now. */
function quietMs({ countedBy }: WitnessRecord): Millis {
  return countedBy === null ? LONG_AGO_MS : 0;
}

/** Raft §5.4.1. */
export function hasAllSigned(
  { signed }: WitnessRecord,
  log: { readonly lastIndex: number; readonly lastTerm: number },
): boolean {
  return !isLater(signed, { index: log.lastIndex, term: log.lastTerm });
}

/** Whether `found` cannot have followed `seen`. Both are of one generation. */
export function wentBack(seen: WitnessRecord, found: WitnessRecord): boolean {
  const isOlder = found.sequence < seen.sequence || found.term < seen.term;
  return isOlder || isLater(seen.signed, found.signed);
}

function isLater(first: Place, other: Place): boolean {
  return first.term > other.term || (first.term === other.term && first.index > other.index);
}
