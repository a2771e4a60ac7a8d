/** The messages between an emulated disk and its initiators. Blocks travel in base64. */
import { z } from 'zod';
import { type PrCommand, RESERVATION_TYPES } from '../../fence-device.ts';

export const BLOCK_BYTES = 4096;
/** Space for one block in base64 and the fields around it. */
export const MAX_LINE_BYTES = 16 * 1024;

export type Operation =
  | { readonly kind: 'reserve'; readonly command: PrCommand }
  | { readonly kind: 'identity' | 'capabilities' | 'flush' }
  | { readonly kind: 'read'; readonly block: number }
  | { readonly kind: 'write'; readonly block: number; readonly data: string };

const REFUSED = ['reservation-conflict', 'busy', 'not-supported', 'no-room'] as const;
const path = z.string();
const generation = z.int().min(0);
const key = z.uint64();
const type = z.literal(RESERVATION_TYPES);
const flag = z.boolean();

const reply = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('keys'), path, generation, keys: z.array(key).readonly() }),
  z.object({
    kind: z.literal('reservation'),
    path,
    generation,
    holder: key.nullable(),
    type: type.nullable(),
  }),
  z.object({ kind: z.literal('unit-attention'), path, code: z.string().optional() }),
  z.object({ kind: z.enum(['good', 'path-lost', 'timeout', ...REFUSED]), path }),
]);
const types = z.array(type).readonly();
const capabilities = z.object({ abort: flag, reset: flag, aptpl: flag, aptplActive: flag, types });
const reason = z.enum([...REFUSED, 'unit-attention', 'aborted', 'out-of-range', 'no-such-lun']);

export const diskAnswerSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('reply'), reply }),
  z.object({ kind: z.literal('identity'), identity: z.string() }),
  z.object({ kind: z.literal('capabilities'), capabilities }),
  z.object({ kind: z.literal('data'), data: z.string() }),
  z.object({ kind: z.literal('done') }),
  z.object({ kind: z.literal('failed'), reason }),
]);
export type DiskAnswer = z.infer<typeof diskAnswerSchema>;
