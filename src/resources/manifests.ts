/** Looks up the types of `resources/types.ts`. */
import type { ResourceClass, ResourceDefinition } from '../cluster/definition.ts';
import type { Manifest } from './manifest.ts';
import * as types from './types.ts';

export const MANIFESTS: ReadonlyMap<string, Manifest> = new Map(
  Object.entries(types).sort(([first], [other]) => (first < other ? -1 : 1)),
);

/** A type of another release counts as an application. */
export function classOf({ type }: Pick<ResourceDefinition, 'type'>): ResourceClass {
  return MANIFESTS.get(type)?.class ?? 'application';
}
