/** `npm run generate`: writes the editor schema, the references, `openapi.json` and the table of claims. */
import { writeFileSync } from 'node:fs';
import { problemTable } from '../../src/cli/inspect/problems.ts';
import { configJsonSchema } from '../../src/config/json-schema.ts';
import { isParameter } from '../../src/config/resources.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { writtenDuration } from '../../src/lib/duration.ts';
import { MANIFESTS } from '../../src/resources/manifests.ts';
import {
  commandsPage,
  configurationPage,
  meaningOf,
  metricsPage,
  openApiJson,
  type Schema,
} from './references.ts';
import { ROOT } from './tiers.ts';

const HEAD = `# Resource types

Required parameters are **bold**. Those marked † may differ between nodes: \`{per-node: {node1: …, node2: …}}\`.
[Resources](resources.md) explains how the types behave. \`npm run generate\` writes this page.
`;

/** Only the demo uses these types. They stay valid, but the manual and the examples leave them out. */
export const DEMO_TYPES: readonly string[] = ['emulated-address'];

export function referencePage(): string {
  const whole: Schema = configJsonSchema();
  const types = whole.properties?.['groups']?.items?.properties?.['resources']?.items?.oneOf;
  const listed = assertDefined(types, 'the types').filter(
    (resource) => !DEMO_TYPES.includes(typeOf(resource)),
  );
  return [HEAD, ...listed.map(section)].join('\n');
}

function typeOf(resource: Schema): string {
  return String(resource.properties?.['type']?.const);
}

function section(resource: Schema): string {
  const type = typeOf(resource);
  const { properties = {}, required } = resource;
  const { summary, perNode, timeouts } = assertDefined(MANIFESTS.get(type), type);
  const rows = Object.entries(properties)
    .filter(([key]) => isParameter(key))
    .map(([key, parameter]) => {
      const name = required?.includes(key) ? `**\`${key}\`**` : `\`${key}\``;
      return `| ${name}${perNode?.includes(key) ? '†' : ''} | ${meaningOf(parameter)} |`;
    });
  const defaults = Object.entries(timeouts).map(([key, ms]) => {
    return `\`${key.slice(0, -2).replace(/[A-Z]/, '-$&').toLowerCase()}: ${writtenDuration(ms)}\``;
  });
  const table = ['| Parameter | Meaning |', '|---|---|', ...rows].join('\n');
  return `## ${type}\n\n${summary}\n\n${table}\n\nDefaults: ${defaults.join(', ')}.\n`;
}

/** The claims of each type that has some. */
export function claimsByType() {
  const claiming = [...MANIFESTS].filter(([, { claims }]) => claims.length > 0);
  return Object.fromEntries(claiming.map(([type, { claims }]) => [type, claims]));
}

function claimsModule(): string {
  return `/** The claims that the manifests name. \`npm run generate\` writes this file. */
import type { ClaimRule } from './kinds.ts';

export const CLAIMS_BY_TYPE: Readonly<Record<string, readonly ClaimRule[]>> = ${JSON.stringify(claimsByType())};
`;
}

if (import.meta.main) {
  writeFileSync(`${ROOT}/src/cluster/claims/by-type.ts`, claimsModule());
  writeFileSync(`${ROOT}/config/holdfast.schema.json`, JSON.stringify(configJsonSchema(), null, 2));
  writeFileSync(`${ROOT}/docs/resource-types.md`, referencePage());
  writeFileSync(`${ROOT}/docs/commands.md`, commandsPage());
  writeFileSync(`${ROOT}/docs/configuration.md`, configurationPage());
  writeFileSync(`${ROOT}/docs/metrics.md`, metricsPage());
  writeFileSync(`${ROOT}/src/lib/PROBLEMS.md`, `${problemTable()}\n`);
  writeFileSync(`${ROOT}/config/openapi.json`, openApiJson());
}
