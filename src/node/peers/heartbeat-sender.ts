/**
 * Sends this node's heartbeats: to every peer over every interconnect, a little jittered so that the
 * nodes of a cluster do not beat together, and one at once over a connection that has just opened.
 * What a heartbeat says is put together by the driver.
 */

import type { Heartbeat } from '../../failure-detection/heartbeat.ts';
import type { Interconnect, Millis, NodeId } from '../../lib/ids.ts';
import type { Random } from '../../lib/random.ts';
import type { Mesh } from '../../mesh/mesh.ts';

export type HeartbeatSenderOptions = {
  readonly mesh: Mesh;
  readonly random: Random;
  readonly interconnects: readonly Interconnect[];
  readonly heartbeatMs: Millis;
  readonly peers: () => readonly NodeId[];
  /** `forAll`: every peer gets it. */
  readonly compose: (sequence: number, forAll: boolean, now: Millis) => Heartbeat;
};

/** Share of the interval that is drawn at random (BFD, RFC 5880 §6.8.7 asks for up to a quarter). */
const JITTER_DIVISOR = 8;

export class HeartbeatSender {
  readonly #options: HeartbeatSenderOptions;
  #sequence = 0;
  #nextMs: Millis = 0;

  constructor(options: HeartbeatSenderOptions) {
    this.#options = options;
  }

  get nextDeadlineMs(): Millis {
    return this.#nextMs;
  }

  due(now: Millis): void {
    if (now < this.#nextMs) return;
    const { mesh, random, interconnects, heartbeatMs, peers } = this.#options;
    const heartbeat = this.#next(true, now);
    for (const node of peers()) {
      for (const over of interconnects) mesh.sendHeartbeat(node, over, heartbeat);
    }
    const jitter = random.below(Math.max(1, Math.floor(heartbeatMs / JITTER_DIVISOR)));
    this.#nextMs = now + heartbeatMs - jitter;
  }

  /**
   * Whoever is back hears at once how our clock went on: a machine that was paused finds out by that
   * (P4), and a node that was dead to it is alive one interval sooner.
   */
  greet(node: NodeId, over: Interconnect, now: Millis): void {
    this.#options.mesh.sendHeartbeat(node, over, this.#next(false, now));
  }

  #next(forAll: boolean, now: Millis): Heartbeat {
    this.#sequence += 1;
    return this.#options.compose(this.#sequence, forAll, now);
  }
}
