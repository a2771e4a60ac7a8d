/** Every history of a volume's disk within the larger bounds. */
import { expect, it } from 'vitest';
import { REAL } from '../exploration/protocol.ts';
import { Explorer } from './explorer.ts';
import { SCOPES, type Scope } from './scopes.ts';

const scopes = Object.entries<Scope>(SCOPES).filter(([, { isLong }]) => isLong);

it.each(scopes)('the shared disk comes to no harm in the scope %s', (_, scope) => {
  const { ends, story } = new Explorer(scope, REAL).run();
  expect(story).toBeNull();
  expect(ends).toBeGreaterThan(0);
});
