/**
 * One path to a witness's disk. It reads and swaps single blocks, each with a short text and a checksum.
 *
 * A vote must survive a power loss of the storage. FUA alone does not ensure that: a target may ignore the bit, as
 * LIO's backstore `iblock` does on some disks, or reject it. So a flush follows each record that this path has not
 * flushed yet. That includes a record that it only reads, because the writer may have died before its own flush.
 *
 * Reference: SBC-3 §5.2 (COMPARE AND WRITE).
 */
import { crc32 } from 'node:zlib';
import {
  dataOf,
  INQUIRY_IDENTITY,
  outcomeOf,
  SYNCHRONIZE_CACHE,
} from '../../../../fencing/devices/scsi/commands.ts';
import {
  parseCapacity,
  READ_CAPACITY,
  readBytes,
  writeBytes,
} from '../../../../fencing/devices/scsi/media-commands.ts';
import { pastAttentions } from '../../../../fencing/fence-device.ts';
import { assert } from '../../../../lib/assert.ts';
import { answersTo } from '../../../../lib/disk-identity.ts';
import { HoldfastError } from '../../../../lib/error.ts';
import { abortable } from '../../../../linux/deadline.ts';
import { findBlockDevice, scsiGeneric } from '../../../../linux/disk/block-device.ts';
import { identityOf } from '../../../../linux/disk/identity.ts';
import { findByIdentity } from '../../../../linux/disk/known-disks.ts';
import { type ScsiRequest, SgDevice } from '../../../../linux/disk/sg-io.ts';
import type { Swap } from '../../store.ts';

export const RECORD_BLOCK = 0;
/** `disk verify --witness` uses this block, so it may run beside a cluster. */
export const TEST_BLOCK = 1;

/** Partition tables, file systems and volume managers put a signature into this many bytes. */
const BLANK_BYTES = 128 * 1024;
const FUA = 0x08;
const MISCOMPARE = 0x0e;

export type ScsiPort = Pick<SgDevice, 'path' | 'execute' | 'close'>;

/** How this machine finds and opens the paths of a disk. A disk is an identity, or a name below /dev. */
export const KERNEL_DISKS = {
  paths: async (disk: string): Promise<readonly string[]> =>
    disk.startsWith('/') ? [disk] : await findByIdentity(disk),
  open: async (path: string): Promise<ScsiPort> =>
    new SgDevice((await scsiGeneric(await findBlockDevice(path))) ?? path),
};

/** Each method may throw WITNESS_UNREACHABLE, WITNESS_FOREIGN or WITNESS_UNSUPPORTED. */
export class SwapPath {
  readonly #port: ScsiPort;
  #blockBytes = 0;
  #hasCompared = false;
  #acceptsFua = false;
  #flushedRecord = '';
  /** The number of unit attentions so far. */
  #attentions = 0;

  constructor(port: ScsiPort) {
    this.#port = port;
  }

  /** Comes before every other command. */
  async begin(disk: string, signal: AbortSignal): Promise<void> {
    const { data: page } = await this.#send(INQUIRY_IDENTITY, signal);
    const found = identityOf({ kind: 'scsi', page });
    if (!disk.startsWith('/') && (found === null || !answersTo(found, disk)))
      throw this.#error('UNREACHABLE', `it is the disk ${found?.wwid ?? 'without an identity'}`);
    const capacity = parseCapacity((await this.#send(READ_CAPACITY, signal)).data);
    if (capacity === null) throw this.#error('UNREACHABLE', 'it reports no capacity');
    this.#blockBytes = capacity.blockBytes;
    const trial = readBytes({ block: RECORD_BLOCK, blocks: 1, blockBytes: this.#blockBytes });
    this.#acceptsFua = await this.#sendIfSupported(forced(trial), signal);
  }

  async read(block: number, signal: AbortSignal): Promise<string> {
    const text = this.#textIn(await this.#readBlocks(block, 1, signal));
    if (text === '' && block === RECORD_BLOCK) await this.#expectBlank(signal);
    if (block === RECORD_BLOCK && text !== this.#flushedRecord) await this.#flush(text, signal);
    return text;
  }

  async swap(block: number, { expected, next }: Swap, signal: AbortSignal): Promise<boolean> {
    const out = Buffer.concat([this.#blockOf(expected), this.#blockOf(next)]);
    const request = writeBytes(
      'COMPARE AND WRITE',
      { block, blocks: 1, blockBytes: this.#blockBytes },
      out,
    );
    const { isMiscompare } = await this.#send(this.#withFua({ ...request, out }), signal);
    if (block === RECORD_BLOCK && !isMiscompare) await this.#flush(next, signal);
    return !isMiscompare;
  }

  /** A disk that writes without comparing would give two servers its vote. Each open path is tested once. */
  async expectComparing(signal: AbortSignal): Promise<void> {
    if (this.#hasCompared) return;
    if (await this.swap(TEST_BLOCK, { expected: 'never written', next: '' }, signal)) {
      throw this.#error('UNSUPPORTED', 'it accepted a swap that did not match');
    }
    this.#hasCompared = true;
  }

  /** Waits for the command that is under way. */
  close(): Promise<void> {
    return this.#port.close();
  }

  /** A disk that rejects the command has no volatile cache, or hides it. A takeover accepts such a disk too. */
  async #flush(record: string, signal: AbortSignal): Promise<void> {
    const attentionsBefore = this.#attentions;
    await this.#sendIfSupported(SYNCHRONIZE_CACHE, signal);
    // A storage that has restarted since the last command flushes an empty cache.
    if (this.#attentions > attentionsBefore)
      throw this.#error('UNREACHABLE', 'it may have lost its cache before the flush');
    this.#flushedRecord = record;
  }

  #withFua(request: ScsiRequest): ScsiRequest {
    return this.#acceptsFua ? forced(request) : request;
  }

  /** The first block of a disk with ext4 is blank too. */
  async #expectBlank(signal: AbortSignal): Promise<void> {
    const size = this.#blockBytes;
    const data = await this.#readBlocks(TEST_BLOCK, BLANK_BYTES / size - TEST_BLOCK, signal);
    this.#textIn(data.subarray(0, size));
    const rest = data.subarray(size);
    if (!rest.equals(Buffer.alloc(rest.length)))
      throw this.#error('FOREIGN', 'it holds other data');
  }

  async #readBlocks(block: number, blocks: number, signal: AbortSignal): Promise<Buffer> {
    const request = this.#withFua(readBytes({ block, blocks, blockBytes: this.#blockBytes }));
    const { data } = await this.#send(request, signal);
    if (data.length !== request.inLength)
      throw this.#error('UNREACHABLE', 'a read came back short');
    return data;
  }

  #blockOf(text: string): Buffer {
    const block = Buffer.alloc(this.#blockBytes);
    const content = text === '' ? '' : `holdfast witness ${crc32(text).toString(16)}\n${text}\n`;
    assert(block.write(content) === Buffer.byteLength(content), 'a record fits into one block');
    return block;
  }

  #textIn(block: Buffer): string {
    const [, text = ''] =
      /^holdfast witness \w+\n([ -~]{1,480})\n/.exec(block.toString('latin1')) ?? [];
    if (!block.equals(this.#blockOf(text))) throw this.#error('FOREIGN', 'it holds other data');
    return text;
  }

  /** False: the disk rejects the request as illegal. */
  async #sendIfSupported(request: ScsiRequest, signal: AbortSignal): Promise<boolean> {
    try {
      await this.#send(request, signal);
      return true;
    } catch (error) {
      if (error instanceof HoldfastError && error.code === 'WITNESS_UNSUPPORTED') return false;
      throw error;
    }
  }

  /** A unit attention says that the command was not carried out, so it is sent again. */
  async #send(request: ScsiRequest, signal: AbortSignal) {
    const { kind, result } = await pastAttentions(async () => {
      const result = await abortable(this.#port.execute(request, signal), signal);
      const kind = outcomeOf(result);
      if (kind === 'unit-attention') this.#attentions += 1;
      return { kind, result };
    });
    const isMiscompare = result.kind === 'completed' && result.sense?.key === MISCOMPARE;
    if (kind === 'good' || isMiscompare) return { isMiscompare, data: dataOf(result) };
    if (kind === 'reservation-conflict')
      throw this.#error('FOREIGN', 'another machine has reserved it');
    if (kind !== 'not-supported') throw this.#error('UNREACHABLE', kind);
    const isGone = result.kind === 'completed' && result.sense?.asc === 0x25;
    if (isGone) throw this.#error('UNREACHABLE', 'the storage no longer offers this LUN');
    throw this.#error('UNSUPPORTED', `it rejects the command ${request.cdb[0]?.toString(16)}h`);
  }

  #error(what: 'UNREACHABLE' | 'FOREIGN' | 'UNSUPPORTED', detail: string): HoldfastError {
    return new HoldfastError(`WITNESS_${what}`, { detail: `${this.#port.path}: ${detail}` });
  }
}

function forced(request: ScsiRequest): ScsiRequest {
  return { ...request, cdb: request.cdb.with(1, FUA) };
}
