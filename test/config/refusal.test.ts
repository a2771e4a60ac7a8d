/** A definition that no agent can start is refused in a file, and also at the operator's socket. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { Parameter } from '../../src/cluster/definition.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { refusalOf } from '../../src/config/refusal.ts';
import { resource } from '../resources/support/definitions.ts';

type Case = readonly [type: string, parameters: Record<string, Parameter>, words: string];

const EXAMPLES = new URL('../../config/examples/', import.meta.url);
const device = 'eth0';
const EXPORT = { directory: '/srv', clients: ['*'], options: ['fsid=1'] };
const atSocket = (...[type, parameters]: Case) =>
  refusalOf({ group: 'g', preferred: [], resources: [resource(type, parameters)] });

function inFile(type: string, parameters: object): string {
  const text = JSON.stringify({
    groups: [{ name: 'g', resources: [{ name: 'r', type, ...parameters }] }],
  });
  const { wanted, faults } = checkGroupsFile('g.yaml', text, ['n1', 'n2']);
  return `${wanted === null ? 'refused' : 'accepted'} ${JSON.stringify(faults)}`;
}

it.each<Case>([
  ['floating-ip', { device, address: 'fe80::1%eth0/64' }, 'prefix length'],
  ['floating-ip', { device, address: 'ff02::5/64' }, 'prefix length'],
  ['floating-ip', { device, address: '192.0.2.9/24', gateway: '2001:db8::1' }, 'IPv4 and IPv6'],
  ['route', { device, destination: '2001:db8::/64', gateway: '192.0.2.1' }, 'IPv4 and IPv6'],
  ['route', { device, destination: 'default', source: '2001:db8::1' }, 'IPv4 and IPv6'],
  ['route', { device, destination: 'default', gateway: 'fe80::1%eth0' }, 'an IP address'],
  ['application', { command: [''] }, 'first word'],
  ['application', { command: ['echo', 'a\0b'] }, 'zero byte'],
  ['systemd', { unit: 'postgresql@.service' }, 'template'],
  [
    'disk',
    { identity: 'naa.1', adapter: 'multipath', 'reservation-type': 1 },
    'multipath map needs',
  ],
  ['nfs-export', { ...EXPORT, options: ['rw,noatime', 'fsid=1'] }, 'noatime'],
  ['nfs-export', { ...EXPORT, options: ['fsid=share'] }, 'fsid=share'],
  ['nfs-export', { ...EXPORT, clients: ['*(rw)'] }, 'without options'],
])('%s with %j is refused in both', (type, parameters, words) => {
  expect(inFile(type, parameters)).toMatch(new RegExp(`^refused .*${words}`));
  expect(atSocket(type, parameters, words)).toContain(words);
});

it.each<Case>([
  ['application', { command: 'sleep 5' }, 'command: expected a list'],
  ['application', { 'command@n1': ['true'], 'command@n2': 5 }, 'command: expected a list'],
  ['application', { command: ['true'], readiness: ['ping', 'x'] }, 'readiness'],
  ['disk', { identity: 'naa.1', colour: 'red' }, 'colour'],
  ['floating-ip', { address: '192.0.2.9/24', on: 'mac' }, 'type virtual-mac'],
  ['power-fence', { devices: ['{"node":"n1"}'] }, 'devices'],
  ['constructor', {}, 'no resource type'],
])('%s with %j is refused at the socket', (type, parameters, words) => {
  expect(atSocket(type, parameters, words)).toContain(words);
});

it('a required power fence without a device for each node gets a warning', () => {
  const devices = [{ node: 'n1', program: 'fence_ipmilan' }];
  expect(inFile('power-fence', { devices })).toContain('no device switches n2 off');
  expect(inFile('power-fence', { devices, policy: 'best-effort' })).toBe('accepted []');
});

it('the socket accepts every example', () => {
  const groups = readdirSync(EXAMPLES).flatMap(
    (name) =>
      checkGroupsFile(name, readFileSync(new URL(name, EXAMPLES), 'utf8'), null).wanted?.groups ??
      [],
  );
  expect(groups.length).toBeGreaterThan(12);
  expect(groups.flatMap((group) => refusalOf(group) ?? [])).toEqual([]);
});
