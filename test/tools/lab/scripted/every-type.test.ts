/** A house rule: no type of resource ships without a start under the real unit. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import * as manifests from '../../../../src/resources/types.ts';
import { resourcesOf, TRIALS, type Trial } from './every-type-groups.ts';

function typesWithout(trials: readonly Trial[]): readonly string[] {
  const started = trials.flatMap((trial) => resourcesOf(trial, '')).map(({ type }) => type);
  return Object.keys(manifests).filter((type) => !started.includes(type));
}

it('the scenario every-type starts each type of resource', () => {
  expect(typesWithout(TRIALS), 'add these types to every-type-groups.ts').toEqual([]);
});

it('the rule reports a type that is missing', () => {
  expect(typesWithout(TRIALS.filter(({ name }) => name !== 'lvm'))).toEqual(['volume-group']);
});

it('the unit keeps the rights that the scenario has shown tools to need after a boot', () => {
  const path = new URL('../../../../config/systemd/holdfast.service', import.meta.url);
  const limits = readFileSync(path, 'utf8')
    .match(/^(Capability|SystemCall|Protect).*/gm)
    ?.join();
  expect(limits).toContain('CapabilityBoundingSet=~');
  expect(limits).not.toMatch(/CAP_SYS_MODULE|CAP_MAC_ADMIN|@module|ProtectKernelModules/);
});
