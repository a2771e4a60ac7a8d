/**
 * Acts for the witness on one server. It turns a request into reads and swaps of the record, and then replies as a
 * voter would.
 *
 *     request → (read →) judge → swap → reply
 *                 ^── miscompared ──'
 *
 * One command is under way at a time. A command without an answer may be done, or may be done later. Its request then
 * ends like a lost message, and Raft asks again. The caller decides when to ask.
 */
import { assert, assertDefined } from '../../lib/assert.ts';
import type { Millis } from '../../lib/ids.ts';
import type { RaftMessage } from '../types.ts';
import {
  type Judgement,
  judge,
  NOTHING,
  type WitnessRecord,
  type WitnessRequest,
  wentBack,
} from './record.ts';

/** A null record is a blank store. */
export type WitnessCommand =
  | { readonly kind: 'read' }
  | {
      readonly kind: 'swap';
      readonly expected: WitnessRecord | null;
      readonly next: WitnessRecord;
    };

export type WitnessOutcome =
  | { readonly kind: 'read'; readonly record: WitnessRecord | null }
  | { readonly kind: 'swapped' }
  | { readonly kind: 'miscompared' }
  | { readonly kind: 'failed' };

/** The next command, or the end of the request. */
export type ProxyStep = {
  readonly command: WitnessCommand | null;
  readonly reply: RaftMessage | null;
};

type Errand = ProxyStep & { readonly request: WitnessRequest };

const READ: ProxyStep = { command: { kind: 'read' }, reply: null };
const SILENCE: ProxyStep = { command: null, reply: null };

export class WitnessProxy {
  /** The newest record of this voter. It is good for a swap, and never for a reply. */
  known: WitnessRecord | null = null;
  /** The store is blank, holds another generation, or went back. This voter never answers again. */
  isLost = false;
  /** At the last read, the record may have changed within `stickyMs`. */
  isMoving = false;
  /** The election timeout: a record that stalls for this long has no leader. */
  stickyMs: Millis = 0;
  private readonly generation: string;
  /** When this server first saw `known`. */
  private sinceMs: Millis = 0;
  private errand: Errand | null = null;

  constructor(generation: string) {
    this.generation = generation;
  }

  /** A request that changes the record needs no read first: the swap compares. */
  ask(request: WitnessRequest): ProxyStep {
    assert(this.errand === null, 'the witness takes one request at a time');
    const guess = this.known === null || this.isLost ? READ : this.judged(this.known, request);
    return this.take(request, guess.command === null ? READ : guess);
  }

  answered(outcome: WitnessOutcome, now: Millis): ProxyStep {
    const { request, command, reply } = assertDefined(this.errand, 'a command to the witness');
    this.errand = null;
    switch (outcome.kind) {
      case 'failed':
        return SILENCE;
      case 'miscompared':
        return this.take(request, READ);
      case 'swapped':
        if (command?.kind === 'swap') this.remember(command.next, now);
        return { command: null, reply };
      case 'read':
        return this.take(request, this.found(outcome.record, request, now));
    }
  }

  private found(record: WitnessRecord | null, request: WitnessRequest, now: Millis): ProxyStep {
    if (record?.generation !== this.generation) {
      this.isLost = true;
      return SILENCE;
    }
    this.isLost ||= this.known !== null && wentBack(this.known, record);
    // The mark tells the other server, and outlives this daemon.
    if (this.isLost) return stepFor(record, { ...NOTHING, change: { generation: null } });
    this.remember(record, now);
    return this.judged(record, request);
  }

  private judged(record: WitnessRecord, request: WitnessRequest): ProxyStep {
    return stepFor(record, judge(record, request, this.isMoving));
  }

  private remember(record: WitnessRecord, now: Millis): void {
    if (record.sequence !== this.known?.sequence) this.sinceMs = now;
    this.known = record;
    this.isMoving = now < this.sinceMs + this.stickyMs;
  }

  /** Holds the reply back until the command has succeeded. */
  private take(request: WitnessRequest, step: ProxyStep): ProxyStep {
    if (step.command === null) return step;
    this.errand = { ...step, request };
    return { command: step.command, reply: null };
  }
}

function stepFor(expected: WitnessRecord, { change, reply }: Judgement): ProxyStep {
  if (change === null) return { command: null, reply };
  const next = { ...expected, ...change, sequence: expected.sequence + 1 };
  return { command: { kind: 'swap', expected, next }, reply };
}
