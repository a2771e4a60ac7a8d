import { expect, it } from 'vitest';
import { detailsOf, VALID } from './fixture.ts';

const SECOND = '      - { name: second, type: floating-ip, address: 192.0.2.11/24 }\n';
const DATABASE = '      - { name: db, type: postgresql, directory: /srv/ledger/db }\n';
const MOUNTED = VALID.slice(0, VALID.indexOf('      - name: app'));

const warningsOf = (text: string) =>
  detailsOf(text).filter((detail) => detail.includes('does not listen'));

it('an address after a service gets a warning, because the service will not listen on it', () => {
  expect(warningsOf(MOUNTED + DATABASE + SECOND)).toEqual([
    'db does not listen on second, because it does not need that address',
  ]);
  expect(warningsOf(MOUNTED + SECOND + DATABASE)).toEqual([]);
});

it('an application may listen on every address', () => {
  expect(warningsOf(VALID + SECOND)).toEqual([]);
});
