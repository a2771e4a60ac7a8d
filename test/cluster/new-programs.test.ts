import { expect, it } from 'vitest';
import type { GroupDefinition, ResourceDefinition } from '../../src/cluster/definition.ts';
import { faultOfNeeds } from '../../src/cluster/dependencies.ts';
import { newProgramsOf, wayBack } from '../../src/cluster/new-programs.ts';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { changed, resource } from '../owner/a-run.ts';

type Resources = readonly ResourceDefinition[];
type Parameters = ResourceDefinition['parameters'];

const groupOf = (resources: Resources): GroupDefinition => ({
  group: 'shop',
  preferred: [],
  resources,
});

const BEFORE = [
  resource('lun', 'disk', []),
  resource('data', 'filesystem', ['lun']),
  resource('ip', 'floating-ip', []),
  resource('db', 'postgresql', ['data', 'ip']),
  resource('app', 'application', ['db']),
  resource('box', 'container', ['data']),
  resource('unit', 'systemd', ['data']),
  resource('agent', 'ocf', ['data']),
  resource('proxy', 'application', ['ip']),
];
const EXPORTER = resource('exporter', 'application', ['app']);
const UPGRADED = changed(BEFORE, 'app', { parameters: { command: ['/opt/2/app'] } });

const newPrograms = (after: Resources) => newProgramsOf(groupOf(BEFORE), groupOf(after));
const back = (after: Resources) => wayBack(groupOf(BEFORE), groupOf(after));

it.each<[string, Parameters]>([
  ['app', { command: ['/opt/2/app'] }],
  ['app', { 'command@n2': ['/opt/2/app'] }],
  ['app', { directory: '/opt/2' }],
  ['app', { environment: ['VERSION=2'] }],
  ['app', { recover: ['/opt/2/migrate'] }],
  ['box', { image: 'shop:2' }],
  ['unit', { unit: 'shop@2.service' }],
  ['agent', { parameters: ['binary=/opt/2/app'] }],
  ['db', { program: '/opt/19/postgres' }],
])('%s with %j is a new program, and stays', (name, parameters) => {
  const after = changed(BEFORE, name, { parameters });
  expect([newPrograms(after), back(after)]).toEqual([[name], after]);
});

it.each<[string, Resources]>([
  ['a probe', changed(BEFORE, 'app', { parameters: { 'readiness@n1': 'tcp:1', stop: ['x'] } })],
  ['the port of a service', changed(BEFORE, 'db', { parameters: { port: 1 } })],
  ['an address', changed(BEFORE, 'ip', { parameters: { address: '192.0.2.9/24' } })],
  ['a program without storage', changed(BEFORE, 'proxy', { parameters: { command: ['x'] } })],
  ['a new name', changed(BEFORE, 'box', { name: 'crate' })],
  ['an addition', [...BEFORE, EXPORTER]],
  ['a removal', BEFORE.filter(({ name }) => name !== 'box')],
])('%s is rolled back', (_, after) => {
  expect([newPrograms(after), back(after)]).toEqual([[], BEFORE]);
});

it.each<[string, Partial<ResourceDefinition>]>([
  ['another name', { name: 'box2', parameters: { image: 'shop:2' } }],
  ['another name and type', { name: 'box2', type: 'application' }],
])('a program that is replaced under %s does not return', (_, change) => {
  const after = changed(BEFORE, 'box', change);
  expect([newPrograms(after), back(after)]).toEqual([['box2'], after]);
});

it('a program may reach the data of a group that its own group needs', () => {
  const follower = (resources: Resources) => ({
    ...groupOf(resources),
    policy: { ...DEFAULT_POLICY, after: ['database'] },
  });
  const after = changed(BEFORE, 'proxy', { parameters: { command: ['x'] } });
  expect(newProgramsOf(follower(BEFORE), follower(after))).toEqual(['proxy']);
});

it('a program of a group without storage may keep its data anywhere', () => {
  const before = BEFORE.filter(({ name }) => name === 'ip' || name === 'proxy');
  const after = changed(before, 'proxy', { parameters: { command: ['x'] } });
  expect(newProgramsOf(groupOf(before), groupOf(after))).toEqual(['proxy']);
});

it('additions and the probes of others are rolled back beside a new program', () => {
  const probed = changed(UPGRADED, 'db', { parameters: { readiness: 'tcp:1' } });
  const after = [...probed, EXPORTER];
  expect([newPrograms(after), back(after)]).toEqual([['app'], UPGRADED]);
});

it('an addition stays if the new program needs it', () => {
  const migration = resource('migration', 'steps', ['db']);
  const after = [...changed(UPGRADED, 'app', { needs: ['migration'] }), migration];
  expect(back([...after, EXPORTER])).toEqual(after);
});

it('needs that the edit has turned around give no cycle', () => {
  const after = changed(changed(UPGRADED, 'app', { needs: ['data'] }), 'db', { needs: ['app'] });
  const both = changed(after, 'db', { parameters: { port: 1 } });
  expect([faultOfNeeds(back(after)), faultOfNeeds(back(both))]).toEqual([null, null]);
});
