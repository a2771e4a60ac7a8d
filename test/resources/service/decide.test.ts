import { expect, it } from 'vitest';
import type { ExpectedData } from '../../../src/cluster/service-data.ts';
import { decide, type FoundData } from '../../../src/resources/service/decide.ts';
import { judgeFit } from '../../../src/resources/service/installation.ts';
import { service as mariadb } from '../../../src/resources/types/mariadb/program.ts';
import { service as redis } from '../../../src/resources/types/redis/program.ts';

const record = { identity: 'ours', version: '10.6', accounts: ['mysql=102:105'] };
const FOUND: readonly FoundData[] = [
  { kind: 'none' },
  { kind: 'data', identity: null },
  { kind: 'data', identity: 'theirs' },
  { kind: 'data', identity: 'ours' },
];

it.each<[ExpectedData, string[]]>([
  [{ kind: 'any-or-none' }, ['create', 'adopt', 'adopt', 'adopt']],
  [{ kind: 'any' }, ['missing', 'adopt', 'adopt', 'adopt']],
  [{ kind: 'recorded', record }, ['missing', 'different', 'different', 'serve']],
])('a start that expects %j decides %j', (expected, decisions) => {
  expect(FOUND.map((found) => decide(expected, found))).toEqual(decisions);
});

it.each([[['mysql=103:105']], [['mysql=102:106']], [[]]])(
  'the accounts %j do not fit',
  (accounts) => {
    expect(judgeFit(mariadb, { accounts, versions: ['10.6'] }, record)).toMatchObject({
      code: 'SERVICE_ACCOUNT_UNFIT',
      missing: 'mysql=102:105',
    });
  },
);

it('a newer version fits only if it reads older data, and an older one never does', () => {
  const fitting = (service: typeof redis) =>
    ['9.9', '10.5', '10.6', '10.11', '11.0'].filter(
      (version) => judgeFit(service, { ...record, versions: [version] }, record).status === 0,
    );
  expect(fitting(mariadb)).toEqual(['10.6']);
  expect(fitting(redis)).toEqual(['10.6', '10.11', '11.0']);
});
