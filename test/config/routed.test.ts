/** What a file may say about a routed address, and what follows from it in the cluster. */
import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { levelNeeded } from '../../src/cluster/level.ts';
import { routeStepsIn } from '../../src/cluster/routed.ts';
import { ROUTED_LEVEL } from '../../src/cluster/upgrade/levels.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { assertDefined } from '../../src/lib/assert.ts';

const check = (...resources: readonly object[]) =>
  checkGroupsFile('shop.yaml', stringify({ groups: [{ name: 'shop', resources }] }), null);
const read = (...resources: readonly object[]) =>
  assertDefined(check(...resources).wanted?.groups[0], 'a valid group');

const ADDRESS = { name: 'address', type: 'floating-ip', address: '10.0.1.50', routed: true };
const MAC = { type: 'virtual-mac', parent: 'eth0' };

describe('a routed address', () => {
  it.each([
    ['10.0.1.50', '10.0.1.50/32'],
    ['10.0.1.50/32', '10.0.1.50/32'],
    ['2001:DB8:0::9', '2001:db8::9/128'],
  ])('%s is kept as %s', (address, kept) => {
    expect(read({ ...ADDRESS, address }).resources[0]?.parameters['address']).toBe(kept);
  });

  it.each<[string, object, RegExp]>([
    ['a network', { address: '10.0.1.50/24' }, /10.0.1.50 without a prefix length/],
    ['a virtual MAC', { on: 'virtual-mac' }, /`on` relies on ARP/],
    ['a probe', { 'duplicate-check': true }, /`duplicate-check` relies on ARP/],
    ['a gateway behind lo', { device: 'lo', gateway: '10.0.1.1' }, /lo reaches none/],
    ['loopback', { address: '127.0.0.9' }, /an address with its prefix length/],
    ['no key and no prefix length', { routed: false }, /an address with its prefix length/],
  ])('with %s is refused', (_name, more, message) => {
    const { faults } = check(MAC, { ...ADDRESS, ...more });
    expect(faults.map(({ detail, remedy }) => `${detail}: ${remedy}`)).toEqual([
      expect.stringMatching(message),
    ]);
  });

  it('stays off the virtual MAC of its group', () => {
    expect(read(MAC, ADDRESS).resources[1]?.parameters).not.toHaveProperty('on');
  });

  it('waits for feature level 3', () => {
    const command = { kind: 'define-group', definition: read(ADDRESS), by: 'ada' } as const;
    expect(levelNeeded(command as Parameters<typeof levelNeeded>[0])).toBe(ROUTED_LEVEL);
  });
});

describe('the steps that move its route', () => {
  const monitor = { command: ['route', 'check'] };
  const ROUTE = { name: 'route', type: 'steps', critical: false, start: ['route'], monitor };

  it('are known by their shape', () => {
    expect(routeStepsIn(read(ADDRESS, ROUTE).resources)).toEqual(['route']);
  });

  it.each<[string, object, object]>([
    ['without a monitor', ADDRESS, { ...ROUTE, monitor: undefined }],
    ['with a stop', ADDRESS, { ...ROUTE, stop: ['undo'] }],
    ['that do not need the address', ADDRESS, { ...ROUTE, needs: [] }],
    ['behind an ordinary address', { ...ADDRESS, address: '10.0.1.50/24', routed: false }, ROUTE],
  ])('are not those %s', (_name, address, steps) => {
    expect(routeStepsIn(read(address, steps).resources)).toEqual([]);
  });
});
