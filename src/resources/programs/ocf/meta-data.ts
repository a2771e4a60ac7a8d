/**
 * Reads which parameters and actions an OCF agent offers. Agents ignore unknown parameters, so the daemon checks for
 * misspelt ones before a start.
 *
 * Reference: OCF Resource Agent API 1.1, "Resource Agent Meta-data"; `ra-api.rng` beside it.
 */
import { XMLParser } from 'fast-xml-parser';
import { z } from 'zod';
import { HoldfastError } from '../../../lib/error.ts';
import { quietly } from '../../../linux/kernel-files.ts';

export type OcfMetaData = ReturnType<typeof parseMetaData>;

const parser = new XMLParser({
  ignoreAttributes: false,
  attributeNamePrefix: '',
  parseTagValue: false,
  isArray: (name) => name === 'parameter' || name === 'action',
  // Agents need no entities, and expanding them is a risk.
  processEntities: false,
});

const text = z.string();
const parameter = z.object({
  name: text,
  required: text.optional(),
  content: z.object({ type: text.optional() }).optional(),
});
/** An element without content is an empty text to the parser. */
const listOf = <T extends z.ZodType>(key: string, item: T) =>
  z
    .union([z.object({ [key]: z.array(item).optional() }), text])
    .optional()
    .transform((value): z.output<T>[] => {
      const list: unknown = typeof value === 'object' ? value[key] : undefined;
      return Array.isArray(list) ? list : [];
    });
const document = z.object({
  'resource-agent': z.object({
    name: text,
    parameters: listOf('parameter', parameter),
    actions: listOf('action', z.object({ name: text })),
  }),
});

/** @throws HoldfastError OCF_META_DATA_GARBLED */
export function parseMetaData(xml: string) {
  // Text that is not XML fails the check of the shape.
  const found = document.safeParse(quietly(() => parser.parse(xml), null));
  if (!found.success) {
    const context = { detail: z.prettifyError(found.error), begins: xml.slice(0, 100) };
    throw new HoldfastError('OCF_META_DATA_GARBLED', context);
  }
  const agent = found.data['resource-agent'];
  return {
    name: agent.name,
    parameters: agent.parameters.map(({ name, required, content }) => ({
      name,
      required: required === '1' || required === 'true',
      type: content?.type ?? 'string',
    })),
    actions: agent.actions.map(({ name }) => name),
  };
}

/** Lists the faults of the given parameters. It never repeats a value. */
export function faultsOf(
  { name, parameters }: OcfMetaData,
  given: Readonly<Record<string, string>>,
): readonly string[] {
  const known = new Map(parameters.map((parameter) => [parameter.name, parameter]));
  const unknown = Object.keys(given)
    .filter((key) => !known.has(key))
    .map((key) => `${name} has no parameter ${key}`);
  const missing = parameters
    .filter((candidate) => candidate.required && (given[candidate.name] ?? '') === '')
    .map((parameter) => `${name} needs the parameter ${parameter.name}`);
  const wrong = Object.entries(given).flatMap(([key, value]) => {
    const type = known.get(key)?.type ?? 'string';
    return fits(value, type) ? [] : [`${key} of ${name} is not of type ${type}`];
  });
  return [...unknown, ...missing, ...wrong];
}

/** As Pacemaker writes a duration: `20`, `20s`, `500ms`, `2min`, `1h`. */
const DURATION = /^\d+\s*(ms|msec|s|sec|m|min|h|hr)?$/i;

function fits(value: string, type: string): boolean {
  switch (type) {
    case 'integer':
    case 'second':
      return /^[+-]?\d+$/.test(value) || DURATION.test(value.trim());
    case 'boolean':
      return /^(1|0|true|false|yes|no|on|off|ja|nein)$/i.test(value);
    default:
      return true; // `string`, `select`, and what agents invent
  }
}
