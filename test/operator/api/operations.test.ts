/** The table of operations is the only place of a route, and it is cheap to load. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { OPERATIONS } from '../../../src/operator/api/operations.ts';
import { ROUTES, schemasOf } from '../../../src/operator/server/routes.ts';
import { ROOT } from '../../tools/tiers.ts';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

/** The packages that a file loads, itself or through other files. */
function packagesOf(path: string, seen = new Set<string>()): readonly string[] {
  if (seen.has(path)) return [];
  seen.add(path);
  const imports = read(path).matchAll(/^(?:import|export) (?!type )[^;=]*?from '([^']+)'/gm);
  return [...imports].flatMap(([, target = '']) =>
    target.startsWith('.') ? packagesOf(join(dirname(path), target), seen) : target,
  );
}

it('no two operations have the same route', () => {
  const routes = Object.values(OPERATIONS).map(({ route }) => route.replace(/\{\w+\}/, '{}'));
  expect([...new Set(routes)]).toEqual(routes);
});

it('no query or body can replace the name in the path', () => {
  const clashes = ROUTES.filter((route) =>
    Object.values(schemasOf(route)).some(
      (schema) => route.placeholder !== null && route.placeholder in Reflect.get(schema, 'shape'),
    ),
  );
  expect(clashes).toEqual([]);
});

it('the client loads no schema, unlike the server', () => {
  expect(packagesOf('src/operator/api/client.ts')).not.toContain('zod');
  expect(packagesOf('src/operator/server/server.ts')).toContain('zod');
});

it('the command line has no URL of an operation, unlike the table', () => {
  const withUrls = (pattern: string) =>
    globSync(pattern, { cwd: ROOT }).filter((path) => read(path).includes('/v1/'));
  expect(withUrls('src/cli/**/*.ts')).toEqual([]);
  expect(withUrls('src/operator/api/*.ts')).toContain('src/operator/api/operations.ts');
});
