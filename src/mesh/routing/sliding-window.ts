/**
 * Remembers which of a sender's last `SPAN` sequence numbers have arrived. The highest number alone is not
 * enough, because a slow interconnect may deliver a frame that a fast one lost.
 *
 * Numbers before the window count as seen: losing a frame is better than delivering it twice.
 * Reference: the anti-replay window of RFC 4303 §3.4.3 (IPsec ESP).
 */

/** Frames that one interconnect may be ahead of another: 8192 of them are seconds of Raft traffic. */
export const SPAN = 8192;

export class SlidingWindow {
  #highest = -1;
  readonly #seen = new Uint8Array(SPAN);

  /** `sequence` is a safe integer, 0 or more. */
  has(sequence: number): boolean {
    if (sequence > this.#highest) return false;
    return sequence <= this.#highest - SPAN || this.#seen[sequence % SPAN] === 1;
  }

  add(sequence: number): void {
    if (this.has(sequence)) return;
    const firstSkipped = Math.max(this.#highest + 1, sequence - SPAN);
    for (let skipped = firstSkipped; skipped < sequence; skipped += 1) {
      this.#seen[skipped % SPAN] = 0;
    }
    this.#seen[sequence % SPAN] = 1;
    this.#highest = Math.max(this.#highest, sequence);
  }
}
