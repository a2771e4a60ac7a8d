/** An emulated disk as an application sees it: blocks of `BLOCK_BYTES`, and a flush that makes them durable. */
import { EmulatedDevice, type EmulatedOptions } from '../../fencing/devices/emulated/client.ts';
import {
  BLOCK_BYTES,
  type DiskAnswer,
  type Operation,
} from '../../fencing/devices/emulated/wire.ts';
import type { NoAnswer } from '../../fencing/json-lines.ts';

const MAX_ATTENTIONS = 8;

export class EmulatedDisk {
  readonly #options: Required<EmulatedOptions>;
  readonly #device: EmulatedDevice;

  constructor(options: Required<EmulatedOptions>) {
    this.#options = options;
    this.#device = new EmulatedDevice(options);
  }

  /** A block that was never written is empty (length 0). @throws HoldfastError as `writeBlock` */
  async readBlock(block: number, signal: AbortSignal): Promise<Buffer> {
    const answer = await this.#ask({ kind: 'read', block }, signal);
    if (answer.kind !== 'data') throw this.#refused(answer, block);
    return Buffer.from(answer.data, 'base64');
  }

  /**
   * Accepted and carried out, but durable only after `flush`. Shorter data is padded with zeros.
   *
   * @throws the codes RESERVATION_CONFLICT (nothing was written), DISK_WRITE_ABORTED (nothing was
   *   written), DISK_PATHS_LOST (unknown whether it was)
   * @throws RangeError behind the end of the disk
   */
  async writeBlock(block: number, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
    if (bytes.length > BLOCK_BYTES) throw new RangeError(`a block has ${BLOCK_BYTES} bytes`);
    const data = Buffer.alloc(BLOCK_BYTES);
    data.set(bytes);
    const answer = await this.#ask({ kind: 'write', block, data: data.toString('base64') }, signal);
    if (answer.kind !== 'done') throw this.#refused(answer, block);
  }

  /** Everything that was written before is durable. @throws HoldfastError as `writeBlock` */
  async flush(signal: AbortSignal): Promise<void> {
    const answer = await this.#ask({ kind: 'flush' }, signal);
    if (answer.kind !== 'done') throw this.#refused(answer, null);
  }

  close(): void {
    void this.#device.close();
  }

  /**
   * A unit attention means "not executed": the driver repeats the command, as the kernel's does.
   */
  async #ask(operation: Operation, signal: AbortSignal): Promise<DiskAnswer | NoAnswer> {
    const { timeoutMs } = this.#options;
    const bound = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
    let answer: DiskAnswer | NoAnswer = { kind: 'timeout' };
    for (let attempt = 0; attempt <= MAX_ATTENTIONS; attempt += 1) {
      answer = await this.#device.request(operation, bound);
      if (answer.kind !== 'failed' || answer.reason !== 'unit-attention') return answer;
    }
    return answer;
  }

  #refused(answer: DiskAnswer | NoAnswer, block: number | null): Error {
    if (answer.kind !== 'failed') return this.#device.errorOf(answer);
    const { address, lun } = this.#options;
    const coded = (code: string) =>
      Object.assign(new Error(`${code}: block ${block} of ${address}#${lun}`), { code });
    switch (answer.reason) {
      case 'reservation-conflict':
        return coded('RESERVATION_CONFLICT');
      case 'aborted':
        return coded('DISK_WRITE_ABORTED');
      case 'out-of-range':
        return new RangeError(`the disk ${address}#${lun} has no block ${block}`);
      default:
        return this.#device.errorOf(answer);
    }
  }
}
