/**
 * Remembers which frames have arrived, by sender, receiver and the sender's incarnation. A sender counts
 * for each receiver, so a relay recognises copies in the same way as the receiver.
 */
import type { NodeId } from '../../lib/ids.ts';
import { keepNewest } from '../../lib/map.ts';
import type { Envelope } from '../wire/codec.ts';
import { SlidingWindow } from './sliding-window.ts';

export type FrameId = Pick<Envelope, 'from' | 'to' | 'incarnation' | 'sequence'>;

/** Kept for each sender: a late copy from an earlier incarnation must not look new. */
const INCARNATIONS = 4;

/** Insertion order: the oldest incarnation comes first. */
type Lives = Map<number, SlidingWindow>;

export class SeenFrames {
  readonly #windows = new Map<NodeId, Map<NodeId, Lives>>();

  has(frame: FrameId): boolean {
    const lives = this.#windows.get(frame.from)?.get(frame.to);
    return lives?.get(frame.incarnation)?.has(frame.sequence) ?? false;
  }

  add(frame: FrameId): void {
    const destinations = this.#windows.getOrInsertComputed(
      frame.from,
      () => new Map<NodeId, Lives>(),
    );
    const lives = destinations.getOrInsertComputed(
      frame.to,
      () => new Map<number, SlidingWindow>(),
    );
    lives.getOrInsertComputed(frame.incarnation, () => new SlidingWindow()).add(frame.sequence);
    keepNewest(lives, INCARNATIONS);
  }

  /** Forgets every origin and destination that is not among `nodes`. */
  retain(nodes: ReadonlySet<NodeId>): void {
    for (const [origin, destinations] of this.#windows) {
      if (!nodes.has(origin)) this.#windows.delete(origin);
      for (const to of destinations.keys()) if (!nodes.has(to)) destinations.delete(to);
    }
  }
}
