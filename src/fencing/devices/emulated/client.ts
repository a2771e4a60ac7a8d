/**
 * The client of an emulated disk. It lets a cluster run without a SAN and without privileges.
 *
 * It connects on demand, also after a connection broke. It never repeats a request.
 * The disk itself is a process of its own: `src/demo/disk`.
 */
import { connect, type Socket } from 'node:net';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { lines } from '../../../linux/lines.ts';
import type { FenceCapabilities, FenceDevice, PrCommand, PrReply } from '../../fence-device.ts';
import { decodeLine, type NoAnswer, PendingRequests } from '../../json-lines.ts';
import { type EmulatedAddress, toSocket } from './address.ts';
import { type DiskAnswer, diskAnswerSchema, MAX_LINE_BYTES, type Operation } from './wire.ts';

export type EmulatedOptions = EmulatedAddress & {
  /** The initiator port. A node and its application use the same name, so they share one I_T nexus. */
  readonly initiator: string;
  /** Ends a request before its signal does. */
  readonly timeoutMs?: Millis;
};

/** An emulated disk has one path. */
export const EMULATED_PATH = 'a';

export class EmulatedDevice implements FenceDevice {
  readonly #options: EmulatedOptions;
  readonly #pending = new PendingRequests<DiskAnswer>();
  #socket: Socket | null = null;
  #closed = false;

  constructor(options: EmulatedOptions) {
    this.#options = options;
  }

  async identity(signal: AbortSignal): Promise<string> {
    const answer = await this.request({ kind: 'identity' }, signal);
    if (answer.kind !== 'identity') throw this.errorOf(answer);
    return answer.identity;
  }

  async paths(): Promise<readonly string[]> {
    return [EMULATED_PATH];
  }

  async execute(command: PrCommand, signal: AbortSignal): Promise<PrReply> {
    const answer = await this.request({ kind: 'reserve', command }, signal);
    if (answer.kind === 'reply') return answer.reply;
    return { kind: answer.kind === 'timeout' ? 'timeout' : 'path-lost', path: command.path };
  }

  async capabilities(signal: AbortSignal): Promise<FenceCapabilities> {
    const answer = await this.request({ kind: 'capabilities' }, signal);
    if (answer.kind !== 'capabilities') throw this.errorOf(answer);
    return answer.capabilities;
  }

  async probe(signal: AbortSignal): Promise<{ readonly durationMs: Millis }> {
    const begunMs = performance.now();
    const answer = await this.request({ kind: 'read', block: 0 }, signal);
    // A reservation conflict or a unit attention also shows that the path works.
    const refused = answer.kind === 'failed' && answer.reason !== 'no-such-lun';
    if (answer.kind !== 'data' && !refused) throw this.errorOf(answer);
    return { durationMs: performance.now() - begunMs };
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#socket?.destroy();
    this.#pending.loseAll();
  }

  async request(operation: Operation, signal: AbortSignal): Promise<DiskAnswer | NoAnswer> {
    if (this.#closed) return { kind: 'path-lost' };
    const { lun, initiator, timeoutMs } = this.#options;
    const request = { lun, nexus: `${initiator}:${EMULATED_PATH}`, operation };
    const bound = timeoutMs ? AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]) : signal;
    return await this.#pending.send(request, (line) => this.#open().write(line), bound);
  }

  /** The error for a request that did not reach the disk. */
  errorOf(answer: DiskAnswer | NoAnswer): HoldfastError {
    const { address, lun } = this.#options;
    if (answer.kind === 'timeout') return new HoldfastError('DISK_SLOW', { address, lun });
    const missing = answer.kind === 'failed' && answer.reason === 'no-such-lun';
    return new HoldfastError(missing ? 'DISK_NOT_FOUND' : 'DISK_PATHS_LOST', { address, lun });
  }

  #open(): Socket {
    if (this.#socket === null) {
      this.#socket = connect(toSocket(this.#options.address));
      void this.#receive(this.#socket);
    }
    return this.#socket;
  }

  async #receive(socket: Socket): Promise<void> {
    try {
      for await (const line of lines(socket, 4 * MAX_LINE_BYTES)) {
        const { id, answer } = decodeLine(line);
        this.#pending.settle(id, diskAnswerSchema.parse(answer));
      }
    } catch {
      // The connection broke, or a line was garbled. Leaving the loop has destroyed the socket.
    }
    this.#socket = null;
    this.#pending.loseAll();
  }
}
