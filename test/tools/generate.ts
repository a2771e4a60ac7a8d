/** `npm run generate`: writes the editor schema, the references, `openapi.json` and the table of claims. */
import { writeFileSync } from 'node:fs';
import { problemTable } from '../../src/cli/inspect/problems.ts';
import { configJsonSchema } from '../../src/config/json-schema.ts';
import { MANIFESTS } from '../../src/resources/manifests.ts';
import { manualPages } from './manual-pages.ts';
import { typesOn, withCurrentTables } from './parameter-tables.ts';
import { commandsPage, configurationPage, metricsPage, openApiJson } from './references.ts';
import { ROOT } from './tiers.ts';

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
  for (const [path, page] of manualPages())
    if (typesOn(page).length > 0) writeFileSync(`${ROOT}/${path}`, withCurrentTables(page));
  writeFileSync(`${ROOT}/docs/reference/commands.md`, commandsPage());
  writeFileSync(`${ROOT}/docs/reference/configuration.md`, configurationPage());
  writeFileSync(`${ROOT}/docs/reference/metrics.md`, metricsPage());
  writeFileSync(`${ROOT}/docs/reference/problems.md`, `${problemTable()}\n`);
  writeFileSync(`${ROOT}/config/openapi.json`, openApiJson());
}
