/** The label at the start of each leg. It is one line of text, so `head -n 1 DEVICE` shows whose disk it is. */
import { z } from 'zod';
import { legOf, type MirrorState } from '../cluster/mirror.ts';
import type { NodeId } from '../lib/ids.ts';
import { parseJson } from '../lib/json.ts';
import { counter, id } from '../lib/schema.ts';

const PREFIX = 'Holdfast mirror 1 ';
export const LABEL_BLOCK_BYTES = 4_096;

export const labelSchema = z.strictObject({
  cluster: id,
  /** `MirrorState.id` */
  mirror: id,
  node: id,
  /** `Leg.id` */
  leg: id,
  legBytes: counter,
  blockBytes: counter,
});
export type Label = Readonly<z.infer<typeof labelSchema>>;

/** The label that the log expects on this node. Null: the node has no leg. */
export function labelOf(cluster: string, mirror: MirrorState, node: NodeId): Label | null {
  const { legBytes, blockBytes } = mirror;
  const leg = legOf(mirror, node);
  return leg && { cluster, mirror: mirror.id, node, leg: leg.id, legBytes, blockBytes };
}

export function encodeLabel(label: Label): Uint8Array {
  const block = new Uint8Array(LABEL_BLOCK_BYTES);
  new TextEncoder().encodeInto(`${PREFIX}${JSON.stringify(label)}\n`, block);
  return block;
}

/** Null: the block holds no label. */
export function decodeLabel(block: Uint8Array): Label | null {
  const [line = ''] = new TextDecoder().decode(block.subarray(0, LABEL_BLOCK_BYTES)).split('\n');
  if (!line.startsWith(PREFIX)) return null;
  return labelSchema.safeParse(parseJson(line.slice(PREFIX.length))).data ?? null;
}

/** Completes "the disk …". Null: it is the expected leg. */
export function whyOtherLeg(found: Label | null, expected: Label): string | null {
  if (found === null) return 'has no label';
  if (found.cluster !== expected.cluster) return `belongs to cluster ${found.cluster}`;
  if (found.mirror !== expected.mirror) return 'belongs to another mirror';
  if (found.node !== expected.node) return `is the leg of ${found.node}`;
  const isSame = found.leg === expected.leg && found.legBytes === expected.legBytes;
  return isSame ? null : 'is a leg that was replaced';
}
