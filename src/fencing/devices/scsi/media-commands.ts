/**
 * Encodes the reads and writes of a verification. Given the existing data, each write leaves the medium unchanged.
 *
 * UNMAP has no descriptor, so it unmaps nothing. A reservation still refuses it, because the target checks
 * reservations before parameters. Reference: SBC-3 §5; SPC-4 §5.13.1.
 */
import type { ScsiRequest } from '../../../linux/disk/sg-io.ts';

/** Every command of SBC-3 that changes the medium and can be sent without changing what is there. */
export const WRITE_OPCODES = [
  'WRITE (6)',
  'WRITE (10)',
  'WRITE (12)',
  'WRITE (16)',
  'WRITE AND VERIFY (10)',
  'WRITE AND VERIFY (16)',
  'WRITE ATOMIC (16)',
  'WRITE SAME (10)',
  'WRITE SAME (16)',
  'ORWRITE (16)',
  'COMPARE AND WRITE',
  'UNMAP',
  'SYNCHRONIZE CACHE (10)',
  'SYNCHRONIZE CACHE (16)',
] as const;
export type WriteOpcode = (typeof WRITE_OPCODES)[number];

export type Region = {
  /** Logical block address of the first block, and how many. */
  readonly block: number;
  readonly blocks: number;
  readonly blockBytes: number;
};

const REGION_BYTES = 16 * 1024;
const REGION_AT_BYTES = 1024 * 1024;

/** The blocks that a verification uses. Null if the disk has no such place. */
export function regionOf(capacity: ReturnType<typeof parseCapacity>): Region | null {
  if (capacity === null) return null;
  const { blockBytes } = capacity;
  const [block, blocks] = [REGION_AT_BYTES / blockBytes, REGION_BYTES / blockBytes];
  const fits = Number.isInteger(blocks) && capacity.blocks >= BigInt(block + blocks);
  return fits ? { block, blocks, blockBytes } : null;
}

export const READ_CAPACITY: ScsiRequest = {
  cdb: [0x9e, 0x10, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 32, 0, 0],
  out: null,
  inLength: 32,
};

/** Null when it is no answer to READ CAPACITY (16). */
export function parseCapacity(data: Buffer): { blocks: bigint; blockBytes: number } | null {
  if (data.length < 12) return null;
  const blockBytes = data.readUInt32BE(8);
  return blockBytes === 0 ? null : { blocks: data.readBigUInt64BE(0) + 1n, blockBytes };
}

export function readBytes({ block, blocks, blockBytes }: Region): ScsiRequest {
  return { cdb: cdb16(0x88, block, blocks), out: null, inLength: blocks * blockBytes };
}

/** `data` fills the region; opcodes of one block take its first. */
export function writeBytes(opcode: WriteOpcode, region: Region, data: Buffer): ScsiRequest {
  const { block, blocks, blockBytes } = region;
  const bytes = data.subarray(0, blockBytes);
  const commands: Record<WriteOpcode, readonly [number[], Buffer | null]> = {
    'WRITE (6)': [cdb6(0x0a, block, 1), bytes],
    'WRITE (10)': [cdb10(0x2a, block, blocks), data],
    'WRITE (12)': [cdb12(0xaa, block, blocks), data],
    'WRITE (16)': [cdb16(0x8a, block, blocks), data],
    'WRITE AND VERIFY (10)': [cdb10(0x2e, block, blocks), data],
    'WRITE AND VERIFY (16)': [cdb16(0x8e, block, blocks), data],
    // Its length stands in bytes 12 and 13, and no atomic boundary is asked for.
    'WRITE ATOMIC (16)': [cdb16(0x9c, block, 1), bytes],
    'WRITE SAME (10)': [cdb10(0x41, block, 1), bytes],
    'WRITE SAME (16)': [cdb16(0x93, block, 1), bytes],
    'ORWRITE (16)': [cdb16(0x8b, block, blocks), data],
    'COMPARE AND WRITE': [cdb16(0x89, block, 1), Buffer.concat([bytes, bytes])],
    UNMAP: [[0x42, 0, 0, 0, 0, 0, 0, 0, 8, 0], Buffer.from([0, 6, 0, 0, 0, 0, 0, 0])],
    'SYNCHRONIZE CACHE (10)': [cdb10(0x35, block, blocks), null],
    'SYNCHRONIZE CACHE (16)': [cdb16(0x91, block, blocks), null],
  };
  const [cdb, out] = commands[opcode];
  return { cdb, out, inLength: 0 };
}

function cdb6(opcode: number, block: number, blocks: number): number[] {
  return [opcode, (block >> 16) & 0x1f, (block >> 8) & 0xff, block & 0xff, blocks, 0];
}

function cdb10(opcode: number, block: number, blocks: number): number[] {
  return [opcode, 0, ...bytes32(block), 0, (blocks >> 8) & 0xff, blocks & 0xff, 0];
}

function cdb12(opcode: number, block: number, blocks: number): number[] {
  return [opcode, 0, ...bytes32(block), ...bytes32(blocks), 0, 0];
}

function cdb16(opcode: number, block: number, blocks: number): number[] {
  // A region lies in the first mebibytes of a disk: the upper half of the address is 0.
  return [opcode, 0, 0, 0, 0, 0, ...bytes32(block), ...bytes32(blocks), 0, 0];
}

function bytes32(value: number): number[] {
  return [(value >>> 24) & 0xff, (value >>> 16) & 0xff, (value >>> 8) & 0xff, value & 0xff];
}
