/** Sends commands to one path of a real disk by SG_IO. It never repeats a command that changes the disk. */
import type { Millis } from '../../../lib/ids.ts';
import { identityOf } from '../../../system/disk/block-device.ts';
import { type ScsiRequest, type ScsiResult, SgDevice } from '../../../system/disk/sg-io.ts';
import type { FenceCapabilities, PathId, PrCommand, PrReply } from '../../fence-device.ts';
import { pastAttentions } from '../../fence-device.ts';
import type { PathCommands } from '../real-disk.ts';
import {
  dataOf,
  INQUIRY_IDENTITY,
  isNotReady,
  outcomeOf,
  parseAnswer,
  parseCapabilities,
  REPORT_CAPABILITIES,
  toBytes,
  withoutQuirk,
} from './commands.ts';

export class ScsiPath implements PathCommands {
  readonly #path: PathId;
  readonly #device: SgDevice;
  readonly #timeoutMs: Millis;

  /** @throws HoldfastError DISK_DEVICE_INVALID */
  constructor(options: { path: PathId; node: string; timeoutMs: Millis }) {
    this.#path = options.path;
    this.#device = new SgDevice(options.node);
    this.#timeoutMs = options.timeoutMs;
  }

  async execute(command: PrCommand, signal: AbortSignal): Promise<PrReply> {
    const path = this.#path;
    const bytes = toBytes(command);
    if (bytes === null) {
      const done = await this.#device.resetLogicalUnit(signal);
      return { kind: done ? 'good' : 'not-supported', path };
    }
    const result = await this.#send(bytes, signal);
    const kind = withoutQuirk(command.kind, isNotReady(result), outcomeOf(result));
    return kind === 'good' ? { ...parseAnswer(command, dataOf(result)), path } : { kind, path };
  }

  async identity(signal: AbortSignal): Promise<string | null> {
    const page = await this.#read(INQUIRY_IDENTITY, signal);
    return page === null ? null : identityOf(page);
  }

  async capabilities(signal: AbortSignal): Promise<FenceCapabilities | null> {
    const data = await this.#read(REPORT_CAPABILITIES, signal);
    return data === null || data.length < 8 ? null : parseCapabilities(data);
  }

  close(): Promise<void> {
    return this.#device.close();
  }

  async #read(bytes: ScsiRequest, signal: AbortSignal): Promise<Buffer | null> {
    const { kind, result } = await pastAttentions(async () => {
      const result = await this.#send(bytes, signal);
      return { kind: outcomeOf(result), result };
    });
    return kind === 'good' ? dataOf(result) : null;
  }

  #send(bytes: ScsiRequest, signal: AbortSignal): Promise<ScsiResult> {
    return this.#device.execute({ ...bytes, timeoutMs: this.#timeoutMs }, signal);
  }
}
