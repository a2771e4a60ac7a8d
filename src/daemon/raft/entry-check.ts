/**
 * Keeps unreadable entries and snapshots out of the log. Raft takes any bytes, but the replica stops
 * at bytes that it cannot read, and stops again after each restart.
 *
 * A dropped message is no sign of life of its sender. The replica reuses the decoded entries.
 */
import { type Corrupt, decodeEnvelope, decodeState } from '../../cluster/codec.ts';
import type { Millis } from '../../lib/ids.ts';
import { Part } from '../context.ts';
import { type Effect, log } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

const WARN_EVERY_MS: Millis = 10_000;

export class EntryCheck extends Part<'raft'> {
  private warnedMs: Millis = -Infinity;

  step(event: OfKind<NodeEvent, 'message'>, now: Millis): readonly Effect[] {
    const { message } = event;
    if (message.kind === 'append') {
      for (const entry of message.entries) {
        const read = entry.kind === 'command' ? decodeEnvelope(entry.data) : null;
        if (read?.ok === false) return this.drop(message.from, read.error, now);
      }
    }
    if (message.kind === 'snapshot' && message.last) {
      const whole = this.node.raft.snapshotCompletedBy(message);
      // The leader repeats the chunk.
      if (whole === 'unknown') return [];
      const read = whole === null ? null : decodeState(whole);
      if (read?.ok === false) return this.drop(message.from, read.error, now);
    }
    return [{ kind: 'raft', event }];
  }

  private drop(from: string, { code }: Corrupt, now: Millis): readonly Effect[] {
    if (now < this.warnedMs + WARN_EVERY_MS) return [];
    this.warnedMs = now;
    return [log('warn', `node ${from} sends data that this node cannot read`, { code })];
  }
}
