/** What a file of an old release gets, if it has something that no longer exists. */
import { expect, it } from 'vitest';
import { checkConfig } from '../../src/config/load.ts';
import { VALID } from './fixture.ts';

const WITH_MODULE = VALID.replace(
  'groups:\n',
  'groups:\n  - { name: queue, resources: [{ type: module, module: queue }] }\n',
);

it('a new file with a module is refused, and the remedy names OCF', () => {
  expect(checkConfig('holdfast.yaml', WITH_MODULE)).toMatchObject({
    config: null,
    faults: [{ code: 'UNKNOWN_RESOURCE_TYPE', remedy: expect.stringContaining('OCF') }],
  });
});

it('a node that has run with a module gets a warning, and keeps the other groups of its file', () => {
  const { config, faults } = checkConfig('holdfast.yaml', WITH_MODULE, {}, 'warning');
  expect(config?.groups.map(({ group }) => group)).toEqual(['ledger']);
  expect(faults).toContainEqual(
    expect.objectContaining({ code: 'UNKNOWN_RESOURCE_TYPE', severity: 'warning' }),
  );
});

it.each(['profile: safe', 'times: measured'])('`%s` points to the conversion', (line) => {
  expect(checkConfig('holdfast.yaml', `${line}\n${VALID}`).faults).toMatchObject([
    { line: 1, remedy: expect.stringContaining('holdfast cluster recover') },
  ]);
});
