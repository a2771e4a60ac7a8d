/**
 * The port for fcntl locks on `/dev/dlm_plock`.
 *
 * The kernel gives each request out once, and its process cannot be killed until the answer comes. So read(2) stores
 * the request straight into a mapped file. No crash can come between taking a request and keeping it.
 */
import { closeSync, constants, existsSync, openSync, readSync, statSync, writeSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import type { Millis } from '../../lib/ids.ts';
import { mapFile } from '../../linux/mapped-file.ts';
import { nativeModule } from '../../linux/native.ts';
import type { KernelAnswer, KernelRequest, LockPort } from '../lock-port.ts';
import { decodeRequest, encodeAnswer, encodeUnknown, RECORD_BYTES } from './plock-record.ts';

const DEVICE = '/dev/dlm_plock';
/** It must last exactly as long as the kernel. systemd removes `/run/holdfast` when the service stops. */
const MEMORY = '/run/holdfast-lock-request';
const LOOK_AGAIN_MS: Millis = 250;
/** (uid_t) -1, which no process has. */
const UNKNOWN_USER = 0xffff_ffff;

/** Waits for the device, which appears when the first mount loads the lock manager. */
export async function openPlockDevice(): Promise<LockPort> {
  while (!existsSync(DEVICE)) await setTimeout(LOOK_AGAIN_MS, null, { ref: false });
  return new PlockDevice(openSync(DEVICE, constants.O_RDWR | constants.O_NONBLOCK), MEMORY);
}

/** The kernel's request names no user. Its process still exists, unless it was killed or the request is a `close`. */
function userOf(pid: number): number {
  return statSync(`/proc/${pid}`, { throwIfNoEntry: false })?.uid ?? UNKNOWN_USER;
}

export class PlockDevice implements LockPort {
  readonly #fd: number;
  /** Its first byte is the major version of a request, or 0 while it holds none. */
  readonly #record: Buffer;
  /** One aligned number, so that a store is atomic. */
  readonly #sequence: Float64Array;
  #poll: { close(): void } | null = null;
  #isFirst = true;
  #isClosed = false;

  constructor(fd: number, memoryPath: string) {
    const memory = mapFile(memoryPath, RECORD_BYTES + Float64Array.BYTES_PER_ELEMENT);
    this.#fd = fd;
    this.#record = memory.subarray(0, RECORD_BYTES);
    this.#sequence = new Float64Array(memory.buffer, RECORD_BYTES, 1);
    // Microseconds since the boot: the sequence grows even if the file was deleted.
    this.#sequence[0] ||= Number(process.hrtime.bigint() / 1000n);
  }

  async next(): Promise<KernelRequest> {
    for (;;) {
      const isInherited = this.#isFirst && this.#record[0] !== 0;
      this.#isFirst = false;
      if (!isInherited) await this.#take();
      const request = decodeRequest(this.#record, this.#sequence[0] ?? 0, userOf);
      if (request !== null) return request;
      writeSync(this.#fd, encodeUnknown(this.#record));
    }
  }

  answer(answer: KernelAnswer): void {
    for (const record of encodeAnswer(answer)) writeSync(this.#fd, record);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#poll?.close();
    closeSync(this.#fd);
  }

  /** It always waits for the event loop, so a flood of requests cannot delay a heartbeat. */
  async #take(): Promise<void> {
    this.#record[0] = 0;
    this.#sequence[0] = (this.#sequence[0] ?? 0) + 1;
    while (this.#record[0] === 0) {
      await new Promise((resolve) => {
        this.#poll = nativeModule().node.poll(this.#fd, { readable: true }, resolve);
      });
      this.#poll?.close();
      this.#poll = null;
      try {
        readSync(this.#fd, this.#record);
      } catch (error) {
        // The process of the request was killed meanwhile.
        if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      }
    }
  }
}
