/**
 * The first two blocks of each leg: its label, and its generation. Each is one line of text, so `head -n 1 DEVICE`
 * shows whose disk it is. Each fits into one sector, so a power loss cannot tear it.
 */
import { z } from 'zod';
import { hasDisk, legOf, type MirrorState, mirrorFields } from '../cluster/mirror.ts';
import { type Generation, generationSchema } from '../cluster/mirror-generation.ts';
import type { NodeId } from '../lib/ids.ts';
import { parseJson } from '../lib/json.ts';
import { counter, id } from '../lib/schema.ts';

export const LABEL_BLOCK_BYTES = 4_096;
export const GENERATION_AT = LABEL_BLOCK_BYTES;

const GENERATION_PREFIX = 'Holdfast generation ';
/**
 * The label's sector ends like an empty DOS partition table, so `blkid` and `wipefs` report that the disk is in use.
 * With names of up to 64 characters, the text ends before the table's first field.
 */
const DOS_TABLE = { at: 440, signatureAt: 510, signature: [0x55, 0xaa] } as const;

export const labelSchema = z.strictObject({
  cluster: id,
  /** `MirrorState.id` */
  mirror: id,
  node: id,
  /** `Leg.id` */
  leg: id,
  version: mirrorFields.version,
  /** After a growth, it is corrected when the leg is next used. */
  legBytes: counter,
  blockBytes: counter,
});
export type Label = Readonly<z.infer<typeof labelSchema>>;

/** The label that the log expects on this node. Null: the node has no leg, or no disk for it. */
export function labelOf(cluster: string, mirror: MirrorState, node: NodeId): Label | null {
  const { id, version, legBytes, blockBytes } = mirror;
  const leg = legOf(mirror, node);
  if (leg === null || !hasDisk(mirror, node)) return null;
  return {
    cluster,
    mirror: id,
    node,
    leg: leg.id,
    ...(version && { version }),
    legBytes,
    blockBytes,
  };
}

function prefixOf(version: Label['version']): string {
  return `Holdfast mirror ${version ?? 1} `;
}

export function encodeLabel(label: Label): Uint8Array {
  const block = blockWith(`${prefixOf(label.version)}${JSON.stringify(label)}`);
  if (block[DOS_TABLE.at] === 0) block.set(DOS_TABLE.signature, DOS_TABLE.signatureAt);
  return block;
}

/** Null: the block holds no label. */
export function decodeLabel(block: Uint8Array): Label | null {
  const line = lineIn(block);
  const label = labelSchema.safeParse(parseJson(line.slice(prefixOf(2).length))).data;
  return label !== undefined && line.startsWith(prefixOf(label.version)) ? label : null;
}

export function encodeGeneration(generation: Generation): Uint8Array {
  return blockWith(`${GENERATION_PREFIX}${JSON.stringify(generation)}`);
}

/** Null: the block holds no generation. */
export function decodeGeneration(block: Uint8Array): Generation | null {
  const line = lineIn(block);
  if (!line.startsWith(GENERATION_PREFIX)) return null;
  return generationSchema.safeParse(parseJson(line.slice(GENERATION_PREFIX.length))).data ?? null;
}

function blockWith(line: string): Uint8Array {
  const block = new Uint8Array(LABEL_BLOCK_BYTES);
  new TextEncoder().encodeInto(`${line}\n`, block);
  return block;
}

function lineIn(block: Uint8Array): string {
  return new TextDecoder().decode(block.subarray(0, LABEL_BLOCK_BYTES)).split('\n')[0] ?? '';
}

/** Completes "the disk …". Null: it is the expected leg. */
export function whyOtherLeg(found: Label | null, expected: Label): string | null {
  if (found === null) return 'has no label';
  if (found.cluster !== expected.cluster) return `belongs to cluster ${found.cluster}`;
  if (found.mirror !== expected.mirror) return 'belongs to another mirror';
  if (found.node !== expected.node) return `is the leg of ${found.node}`;
  // In version 1, the size also says where the era metadata lie.
  const hasSameLayout =
    found.version === expected.version &&
    (found.version !== undefined || found.legBytes === expected.legBytes);
  return found.leg === expected.leg && hasSameLayout ? null : 'is a leg that was replaced';
}
