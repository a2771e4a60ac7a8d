/**
 * Encodes the reads and writes of a verification for NVMe. Only Write Zeroes changes the existing data.
 * Dataset Management has no attribute set, so it deallocates nothing. A reservation still refuses it.
 *
 * Reference: NVM Command Set 1.0 §3.2, §4.1.5.1.
 */
import type { Region } from '../scsi/media-commands.ts';
import type { NvmeRequest } from './commands.ts';

export const NVME_WRITE_OPCODES = ['Write', 'Dataset Management', 'Write Zeroes'] as const;
export type NvmeWriteOpcode = (typeof NVME_WRITE_OPCODES)[number];

/** From Identify Namespace. Null if the blocks carry metadata, for which a command would need a larger buffer. */
export function parseFormat(namespace: Buffer): { blocks: bigint; blockBytes: number } | null {
  const flbas = namespace.readUInt8(26);
  const format = 128 + 4 * ((flbas & 0x0f) | ((flbas & 0x60) >> 1));
  if (namespace.readUInt16LE(format) !== 0) return null;
  return { blocks: namespace.readBigUInt64LE(0), blockBytes: 2 ** namespace.readUInt8(format + 2) };
}

export function readRequest(region: Region): NvmeRequest {
  return { ...onBlocks(0x02, region), inLength: region.blocks * region.blockBytes };
}

export function writeRequest(opcode: NvmeWriteOpcode, region: Region, data: Buffer): NvmeRequest {
  if (opcode === 'Write') return { ...onBlocks(0x01, region), out: data };
  if (opcode === 'Write Zeroes') return onBlocks(0x08, region);
  const range = Buffer.alloc(16);
  range.writeUInt32LE(region.blocks, 4);
  range.writeUInt32LE(region.block, 8);
  return { queue: 'io', opcode: 0x09, cdw10: 0, cdw11: 0, out: range, inLength: 0 };
}

function onBlocks(opcode: number, { block, blocks }: Region): NvmeRequest {
  return { queue: 'io', opcode, cdw10: block, cdw11: 0, cdw12: blocks - 1, out: null, inLength: 0 };
}
