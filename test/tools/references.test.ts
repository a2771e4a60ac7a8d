/** The generated references are current, and contain what their sources define. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { commandsPage, configurationPage, metricsPage, openApiJson } from './references.ts';
import { ROOT } from './tiers.ts';

const read = (path: string): string => readFileSync(`${ROOT}/${path}`, 'utf8');

describe('a generated reference is current (else: npm run generate)', () => {
  it.each([
    ['docs/reference/commands.md', commandsPage, /## holdfast disk verify\n.*--scratch/s],
    [
      'docs/reference/configuration.md',
      configurationPage,
      /`watchdog\.device`.*`restarts\.count`/s,
    ],
    [
      'docs/reference/metrics.md',
      metricsPage,
      /`holdfast_group_owner` \| gauge \| `group`, `node` \|/,
    ],
  ])('%s', (path, generate, sample) => {
    expect(read(path)).toBe(generate());
    expect(read(path)).toMatch(sample);
  });

  it('config/openapi.json', () => {
    const document = JSON.parse(read('config/openapi.json'));
    expect(document).toEqual(JSON.parse(openApiJson()));
    expect(document.paths).toHaveProperty(['/v1/status', 'get']);
  });
});
