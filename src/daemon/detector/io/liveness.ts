/**
 * The runtime's entrance to the signs of life: heartbeats, the pulse, hellos, and the probes of a silent link.
 *
 * It adds the last fields of each heartbeat, which the driver does not hold: the key for pings, and what only `status`
 * on the other nodes needs to know.
 */
import {
  type Heartbeat,
  type Leftover,
  MOST_LEFTOVERS,
  MOST_WAITS,
  type OwnerWait,
} from '../../../detector/heartbeat.ts';
import { type MirrorReport, MOST_MIRROR_REPORTS } from '../../../detector/mirror-report.ts';
import type { Millis } from '../../../lib/ids.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import type { Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { Ports } from '../../world.ts';
import { HelloRounds } from './hello-rounds.ts';
import { PingKeys } from './ping-keys.ts';
import { PulseTimer } from './pulse-timer.ts';

/** What the other subjects add to a heartbeat. */
type HeartbeatSources = {
  readonly signed: (output: OfKind<Output, 'send-heartbeat'>) => Heartbeat;
  readonly ownerWaits: () => readonly OwnerWait[];
  readonly mirrors: () => readonly MirrorReport[];
  readonly leftovers: () => readonly Leftover[];
};

export class Liveness {
  readonly #ports: Ports;
  readonly #sources: HeartbeatSources;
  readonly #keys: PingKeys;
  readonly #pulse: PulseTimer | undefined;
  readonly #hellos: HelloRounds | undefined;

  constructor(ports: Ports, sources: HeartbeatSources) {
    this.#ports = ports;
    this.#sources = sources;
    this.#keys = new PingKeys(ports.secret);
    this.#pulse = ports.pings && new PulseTimer(ports, ports.pings, this.#keys);
    this.#hellos = ports.hellos && new HelloRounds(ports, ports.hellos, this.#keys);
  }

  /** See `PulseTimer.stallEndedMs`. */
  get stallEndedMs(): Millis | null {
    return this.#pulse?.stallEndedMs ?? null;
  }

  startPulse(): void {
    this.#pulse?.start();
  }

  startHellos(): void {
    this.#hellos?.start();
  }

  stopPulse(): void {
    this.#pulse?.stop();
  }

  stopHellos(): void {
    this.#hellos?.stop();
  }

  perform(output: OfKind<Output, 'send-heartbeat' | 'probe' | 'reset-link'>): void {
    if (output.kind === 'send-heartbeat') this.#sendHeartbeat(output);
    else if (output.kind === 'probe') void this.#probe(output);
    else this.#ports.mesh.reset(output.node, output.over);
  }

  /** Stores the key of a peer's heartbeat, and returns the heartbeat without it. */
  takeKey(heartbeat: Heartbeat): Heartbeat {
    return this.#keys.takeKey(heartbeat);
  }

  /** Reads the pings that wait in the socket, so that the driver learns of them before the next event. */
  readPulse(): void {
    this.#pulse?.read();
  }

  #sendHeartbeat(output: OfKind<Output, 'send-heartbeat'>): void {
    const signed = this.#sources.signed(output);
    const ownerWaits = this.#sources.ownerWaits().slice(0, MOST_WAITS);
    const mirrors = this.#sources.mirrors().slice(0, MOST_MIRROR_REPORTS);
    const leftovers = this.#sources.leftovers().slice(0, MOST_LEFTOVERS);
    const exposed = this.#ports.ownFiles?.exposed;
    const receivers = this.#ports.failingReceivers?.();
    const heartbeat = {
      ...signed,
      ...(exposed && { exposed }),
      ...(receivers && { receivers }),
      ...(leftovers.length > 0 && { leftovers }),
      ...(ownerWaits.length > 0 && { ownerWaits }),
      ...(mirrors.length > 0 && { mirrors }),
    };
    for (const to of output.to) {
      const withKey = this.#keys.withKey(heartbeat, to);
      for (const over of output.over) this.#ports.mesh.sendHeartbeat(to, over, withKey);
    }
  }

  async #probe({ node, over }: OfKind<Output, 'probe'>): Promise<void> {
    const { clock, mesh, post } = this.#ports;
    const silent = () => 'silent' as const;
    const result = await withDeadline({
      clock,
      timeoutMs: this.#ports.node.config.timeouts.silenceMs,
      work: (signal) => mesh.probe(node, over, signal).catch(silent),
      late: silent,
    });
    post({ kind: 'probe', node, over, result });
  }
}
