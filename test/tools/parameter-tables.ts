/**
 * Each type of resource is described in one place of the manual. Its table of parameters comes from its manifest, and
 * stands there between `<!-- parameters of TYPE -->` and `<!-- / -->`.
 */
import { configJsonSchema } from '../../src/config/json-schema.ts';
import { isParameter } from '../../src/config/resources.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { writtenDuration } from '../../src/lib/duration.ts';
import { MANIFESTS } from '../../src/resources/manifests.ts';
import { meaningOf, type Schema } from './references.ts';

const TABLE = /(?<=^<!-- parameters of ([\w-]+) -->\n).*?(?=^<!-- \/ -->$)/gms;

/** Only the demo uses these types. They stay valid, but the manual and the examples leave them out. */
export const DEMO_TYPES: readonly string[] = ['emulated-address'];

/** The types whose tables this page has. */
export function typesOn(page: string): readonly string[] {
  return [...page.matchAll(TABLE)].map(([, type = '']) => type);
}

export function withCurrentTables(page: string): string {
  return page.replace(TABLE, (_old, type: string) => parameterTable(type));
}

function parameterTable(type: string): string {
  const whole: Schema = configJsonSchema();
  const { properties = {}, required } = assertDefined(
    whole.properties?.['groups']?.items?.properties?.['resources']?.items?.oneOf?.find(
      (resource) => resource.properties?.['type']?.const === type,
    ),
    `the type ${type}`,
  );
  const { perNode, timeouts } = assertDefined(MANIFESTS.get(type), type);
  const rows = Object.entries(properties)
    .filter(([key]) => isParameter(key))
    .map(([key, parameter]) => {
      const name = required?.includes(key) ? `**\`${key}\`** (required)` : `\`${key}\``;
      return `| ${name}${perNode?.includes(key) ? ' (per node)' : ''} | ${meaningOf(parameter)} |`;
    });
  const defaults = Object.entries(timeouts).map(([key, ms]) => {
    return `\`${key.slice(0, -2).replace(/[A-Z]/, '-$&').toLowerCase()}: ${writtenDuration(ms)}\``;
  });
  const table = [`| Parameter of \`${type}\` | Meaning |`, '|---|---|', ...rows].join('\n');
  return `${table}\n\nDefaults: ${defaults.join(', ')}.\n`;
}
