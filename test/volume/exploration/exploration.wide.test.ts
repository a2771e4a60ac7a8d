/** Every history of a volume in the small scopes. `npm run explore:volume -- --long` has the others, and the rules. */
import { expect, it } from 'vitest';
import { apply } from '../../../src/cluster/apply/apply.ts';
import { MemberRun } from '../../../src/volume/member-run.ts';
import { planVolumes } from '../../../src/volume/plan.ts';
import { explore } from './explorer.ts';
import { SCOPES, type Scope } from './scopes.ts';

/** No small scope is larger; a mistake must not fill the memory. */
const MAX_STATES = 1_000_000;
const small = Object.entries<Scope>(SCOPES).filter(([, { isLong }]) => !isLong);

it.each(small)('no history of the scope %s does harm', (_, scope) => {
  const found = explore({ apply, planVolumes, MemberRun }, scope, MAX_STATES);
  expect(found, found.story.join('\n')).toMatchObject({ harm: null, isComplete: true });
});
