/** Keeps the pins of a group's images (`image-pin.ts`). Containers with the same `image` share one pin. */

import type { GroupDefinition } from '../definition.ts';
import { type ImagePin, isSameImage } from '../image-pin.ts';
import type { GroupState } from '../state.ts';
import { containersOf } from '../stranded-data.ts';
import { acceptGroup, type GroupRule, refuse } from './result.ts';

export function pinOf({ images = [] }: GroupState, image: string): ImagePin | null {
  return images.find(({ parameters }) => parameters.image === image) ?? null;
}

/** A late proposal must not undo a newer pin, so the command names the image that it replaces. */
export const pinImage: GroupRule<'pin-image'> = (state, group, { pin, replaces }) => {
  const { definition, edit, images = [] } = group;
  if (group.owner !== pin.node)
    return refuse('NOT_OWNER', `${pin.node} does not own ${definition.group}`);
  const before = pinOf(group, pin.parameters.image);
  if (before !== null && before.id !== replaces && !isSameImage(before, pin))
    return refuse('IMAGE_DIFFERS', `${before.id} has had the data`);
  // A rollback may bring a container back.
  const used = [definition, edit?.proven ?? definition].flatMap(imagesOf);
  const others = images.filter(
    (other) => other !== before && used.includes(other.parameters.image),
  );
  return acceptGroup(state, { ...group, images: [...others, pin] });
};

/** An operator restarts these resources. On an owner that has not launched an image yet, its tag may name any. */
export function withRenewedImages(group: GroupState, names: readonly string[]): GroupState {
  const { definition, owner, images } = group;
  if (images === undefined) return group;
  const restarted = imagesOf({
    resources: definition.resources.filter(({ name }) => names.includes(name)),
  });
  const renewed = (pin: ImagePin): ImagePin =>
    pin.node === owner && restarted.includes(pin.parameters.image)
      ? { ...pin, mayRenew: true }
      : pin;
  return { ...group, images: images.map(renewed) };
}

function imagesOf(definition: Pick<GroupDefinition, 'resources'>): readonly unknown[] {
  return containersOf(definition).map(({ parameters }) => parameters['image']);
}
