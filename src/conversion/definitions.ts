/** Reads an early definition of a group or a volume as one of today. Nearly all of it is the same. */
import { z } from 'zod';
import {
  type GroupDefinition,
  groupDefinitionSchema,
  type ResourceDefinition,
  resourceDefinitionSchema,
  volumeDefinitionSchema,
} from '../cluster/definition.ts';
import { DEFAULT_POLICY } from '../cluster/policy.ts';

/** By type and old name. Parameters now stand beside the `name` and the `type` of their resource. */
const RENAMED: ReadonlyMap<string, string> = new Map([
  ['filesystem type', 'fstype'],
  ['volume-group name', 'vgname'],
]);

/** Drops `overlap`, which only made a start earlier. The default adapter has taken the place of `sg-persist`. */
const resourceSchema = resourceDefinitionSchema.transform((resource): ResourceDefinition => {
  const isGone = (key: string, value: unknown): boolean =>
    (resource.type === 'application' && key === 'overlap') ||
    (resource.type === 'disk' && key === 'adapter' && value === 'sg-persist');
  const kept = Object.entries(resource.parameters).filter(([key, value]) => !isGone(key, value));
  const renamed = kept.map(([key, value]) => [
    RENAMED.get(`${resource.type} ${key}`) ?? key,
    value,
  ]);
  return { ...resource, parameters: Object.fromEntries(renamed) };
});

export const groupSchema: z.ZodType<GroupDefinition> = z
  .looseObject({ resources: z.array(resourceSchema), policy: z.looseObject({}).optional() })
  .transform(({ resources, policy, ...rest }): unknown => ({
    ...rest,
    resources: inStartOrder(resources),
    ...(policy && { policy: { ...DEFAULT_POLICY, ...policy } }),
  }))
  .pipe(groupDefinitionSchema);

export const volumeSchema = z
  .looseObject({ disk: resourceSchema })
  .transform((volume): unknown => volume)
  .pipe(volumeDefinitionSchema);

/** The early releases took any order. Today a file must list a resource after those that it needs. */
function inStartOrder(resources: readonly ResourceDefinition[]): readonly ResourceDefinition[] {
  const ordered: ResourceDefinition[] = [];
  const waiting = [...resources];
  while (waiting.length > 0) {
    const isReady = ({ needs }: ResourceDefinition) =>
      !waiting.some(({ name }) => needs.includes(name));
    ordered.push(...waiting.splice(Math.max(0, waiting.findIndex(isReady)), 1));
  }
  return ordered;
}
