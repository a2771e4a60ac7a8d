/**
 * The export of a leg, and the TCP connection to it. A lost packet is sent again, also after a hang-up, so an old write
 * can arrive late. A machine that has rebooted cannot sign a reset, so it stays silent.
 */
import type { Interconnect, Millis } from '../../../../src/lib/ids.ts';
import type { LinkFacts } from '../../../../src/mirror/port.ts';
import type { Kernel } from '../kernel.ts';
import type { SimulatedNetwork } from '../network.ts';
import { Condition } from './condition.ts';
import type { LegDisk, Request } from './leg-disk.ts';

export type Host = { readonly name: string; readonly kernel: Kernel };

const RETRANSMISSION_MS: Millis = 200;
const LONGEST_RETRANSMISSION_MS: Millis = 25_600;

type ExportOptions = {
  readonly host: Host;
  readonly disk: LegDisk;
  readonly address: string;
  readonly port: number;
  readonly secret: string;
};

export class Export {
  readonly options: ExportOptions;
  isRunning = true;
  #link: Link | null = null;
  #inFlight = 0;
  readonly #condition = new Condition();

  constructor(options: ExportOptions) {
    this.options = options;
  }

  /** It serves one connection. */
  accept(link: Link): boolean {
    if (!this.isRunning || this.#link !== null) return false;
    this.#link = link;
    return true;
  }

  async perform(request: Request): Promise<boolean> {
    this.#inFlight += 1;
    const isDone = await this.options.disk.perform(request, this.options.host.kernel.clock);
    this.#inFlight -= 1;
    this.#condition.changed();
    return isDone;
  }

  /** Requests that the disk already has go on. */
  kill(): void {
    if (this.isRunning) this.#link?.exportEnded();
    this.isRunning = false;
  }

  drained(): Promise<void> {
    return this.#condition.until(() => this.#inFlight === 0);
  }
}

type LinkOptions = {
  readonly network: SimulatedNetwork;
  readonly host: Host;
  readonly over: Interconnect;
  readonly far: Export;
  readonly pairing: number;
};

export class Link {
  readonly options: LinkOptions;
  isOpen = true;
  #finished = 0;
  readonly #inFlight = new Set<(isDone: boolean) => void>();
  /** The packets of this side that it has repeated in vain. */
  readonly #unanswered = new Set<{ readonly sentMs: Millis }>();

  constructor(options: LinkOptions) {
    this.options = options;
  }

  get facts(): LinkFacts {
    const { pairing, host } = this.options;
    const now = host.kernel.clock.now();
    return {
      pairing,
      isOpen: this.isOpen,
      inFlight: this.#inFlight.size,
      finished: this.#finished,
      unansweredMs: Math.max(0, ...[...this.#unanswered].map(({ sentMs }) => now - sentMs)),
    };
  }

  /** False: an I/O error. */
  perform(request: Request): Promise<boolean> {
    const { host, far } = this.options;
    if (!this.isOpen) return Promise.resolve(false);
    return new Promise((resolve) => {
      const finish = (isDone: boolean): void => {
        if (this.#inFlight.delete(finish)) this.#finished += 1;
        resolve(isDone);
      };
      this.#inFlight.add(finish);
      this.#send(host, far.options.host, async () => {
        if (!far.isRunning) return;
        const isDone = await far.perform(request);
        if (far.isRunning) this.#send(far.options.host, host, () => finish(isDone));
      });
    });
  }

  /** The export ends when it hears of this. */
  hangUp(): void {
    const { host, far } = this.options;
    if (this.isOpen) this.#send(host, far.options.host, () => far.kill());
    this.#close();
  }

  exportEnded(): void {
    const { host, far } = this.options;
    this.#send(far.options.host, host, () => this.#close());
  }

  #close(): void {
    this.isOpen = false;
    for (const finish of this.#inFlight) finish(false);
  }

  #send(from: Host, to: Host, arrive: () => unknown): void {
    const { network, over, host } = this.options;
    const packet = { sentMs: from.kernel.clock.now(), hasArrived: false, isAcknowledged: false };
    const receive = (): void => {
      if (!to.kernel.clock.runs) return;
      if (!packet.hasArrived) queueMicrotask(arrive);
      packet.hasArrived = true;
      network.ping(to.name, from.name, over, () => {
        packet.isAcknowledged = true;
        this.#unanswered.delete(packet);
      });
    };
    const attempt = (waitMs: Millis): void => {
      if (packet.isAcknowledged) return;
      if (waitMs > RETRANSMISSION_MS && from === host) this.#unanswered.add(packet);
      network.ping(from.name, to.name, over, receive);
      if (!packet.isAcknowledged && waitMs <= LONGEST_RETRANSMISSION_MS)
        from.kernel.later(waitMs, () => attempt(2 * waitMs));
    };
    from.kernel.clock.run(() => attempt(RETRANSMISSION_MS));
  }
}
