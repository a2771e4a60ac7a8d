/** Checks a request to the emulated disk. The server closes a connection that sends anything else. */
import { z } from 'zod';
import { BLOCK_BYTES } from '../../fencing/devices/emulated/wire.ts';
import { RESERVATION_TYPES } from '../../fencing/fence-device.ts';

const path = z.string();
const key = z.uint64();
const type = z.literal(RESERVATION_TYPES);
const block = z.int().min(0);
const data = z.string().refine((text) => Buffer.from(text, 'base64').length === BLOCK_BYTES);

const command = z.discriminatedUnion('kind', [
  z.object({ kind: z.enum(['read-keys', 'read-reservation', 'test-unit-ready']), path }),
  z.object({ kind: z.enum(['synchronize-cache', 'logical-unit-reset']), path }),
  z.object({ kind: z.literal('register'), path, current: key, key, aptpl: z.boolean() }),
  z.object({ kind: z.literal('reserve'), path, key, type }),
  z.object({ kind: z.enum(['preempt', 'preempt-and-abort']), path, key, victim: key, type }),
]);

export const requestSchema = z.object({
  id: z.int().min(0),
  lun: z.string(),
  nexus: z.string(),
  operation: z.discriminatedUnion('kind', [
    z.object({ kind: z.literal('reserve'), command }),
    z.object({ kind: z.enum(['identity', 'capabilities', 'flush']) }),
    z.object({ kind: z.literal('read'), block }),
    z.object({ kind: z.literal('write'), block, data }),
  ]),
});
export type Request = z.infer<typeof requestSchema>;
