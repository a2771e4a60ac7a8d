/**
 * A tag can name different images on different nodes, and nothing in two images says which program is the newer one.
 * So the log *pins* the image that has had a group's data, and no other one starts under that name by itself.
 */
import { z } from 'zod';
import { fields, list, name, text } from '../lib/schema.ts';

export const DIGEST_LIMIT = 8;

const identityFields = {
  /** What the engine calls the image. */
  id: name,
  /** What registries call it. Engines differ in their ids, but agree on these. */
  digests: list(name, DIGEST_LIMIT),
};

export const imagePinFields = {
  /** The name is a parameter, so that read-only users do not see it. */
  parameters: fields({ image: text }),
  ...identityFields,
  /** Of the last launch. */
  node: name,
  /** The id of another image that the tag named there at that time. It may be an older one. */
  passedOver: name.optional(),
};

export const imagePinSchema = fields({
  ...imagePinFields,
  /** An operator has ordered a restart on `node`. It takes an image that was pulled there since the last launch. */
  mayRenew: z.literal(true).optional(),
});

export type ImagePin = z.infer<typeof imagePinSchema>;
export type ImageIdentity = Pick<ImagePin, 'id' | 'digests'>;

export function isSameImage(image: ImageIdentity, other: ImageIdentity): boolean {
  const known = [image.id, ...image.digests];
  return [other.id, ...other.digests].some((digest) => known.includes(digest));
}
