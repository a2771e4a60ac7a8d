/**
 * Decides whose clock may show a pause of this machine. A real pause shows against every peer. A jump
 * against one peer alone has two possible causes:
 *
 * - That peer's clock is faulty.
 * - The other peers were paused too, for example on the same hypervisor.
 *
 * So the first jumps count. After three in a row that another peer contradicts, the detector ignores
 * that clock until it has been steady for a minute. It still counts if no other peer is alive.
 */
import type { Millis, NodeId } from '../lib/ids.ts';

const MOST_CONTRADICTED = 3;
const STEADY_MS: Millis = 60_000;
/** After a pause, old heartbeats arrive first. They cannot show the whole pause yet. */
const CONFIRM_MS: Millis = 200;

type Jump = { readonly node: NodeId; readonly byMs: Millis; readonly atMs: Millis };

export class ClockCheck {
  /** No other peer has confirmed or contradicted this jump yet. */
  private open: Jump | null = null;
  /** The peer whose last jumps were contradicted. One faulty clock at a time is tolerated. */
  private doubted: { readonly node: NodeId; count: number; untilMs: Millis } | null = null;

  /** A peer's clock has run ahead. Returns whether that peer is still believed. */
  jumped(jump: Jump): boolean {
    const { node, atMs } = jump;
    if (this.doubted !== null && atMs >= this.doubted.untilMs) this.doubted = null;
    if (this.doubted !== null && this.isIgnored(node)) {
      this.doubted.untilMs = atMs + STEADY_MS;
      return false;
    }
    this.open ??= jump;
    return true;
  }

  /**
   * A peer's clock is `behindMs` short of what the believed jumps predict. Returns true if this ends
   * the belief in another peer.
   */
  compare(node: NodeId, behindMs: Millis, now: Millis): boolean {
    const { open } = this;
    if (open === null || open.node === node || now < open.atMs + CONFIRM_MS) return false;
    this.open = null;
    const before = this.doubted?.node === open.node ? this.doubted.count : 0;
    if (behindMs < open.byMs / 2) {
      if (before > 0) this.doubted = null;
      return false;
    }
    // An ignored clock contradicts no other.
    if (this.isIgnored(node)) return false;
    this.doubted = { node: open.node, count: before + 1, untilMs: now + STEADY_MS };
    return before + 1 === MOST_CONTRADICTED;
  }

  private isIgnored(node: NodeId): boolean {
    return this.doubted?.node === node && this.doubted.count >= MOST_CONTRADICTED;
  }
}
