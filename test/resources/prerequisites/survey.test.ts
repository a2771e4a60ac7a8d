/** What a machine lacks, and whether that is certain. */
import { describe, expect, it } from 'vitest';
import { examinePrerequisites } from '../../../src/cli/doctor/prerequisites.ts';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { DEFAULT_POLICY } from '../../../src/cluster/policy.ts';
import { FirewallRules } from '../../../src/linux/network/firewall-rules.ts';
import type { HostFacts } from '../../../src/resources/prerequisites/host-facts.ts';
import { resourcesBeside, survey } from '../../../src/resources/prerequisites/survey.ts';
import { aVolume, usingVolume } from '../../volume/a-volume.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { aHost } from './a-host.ts';

const app = (parameters = {}) => resource('application', { command: ['/opt/db'], ...parameters });
const address = (parameters = {}) =>
  resource('floating-ip', {
    address: '192.0.2.10/24',
    device: 'eth0',
    'link-grace': 5_000,
    ...parameters,
  });
const DATA = resource('filesystem', { directory: '/srv/data' });
const STEPS = resource('steps', { start: ['./install'] });

const surveyOf = (host: Partial<HostFacts>, resources: readonly ResourceDefinition[]) =>
  survey(contextOf({ resources }), aHost(host), 'standby');
const lacksOn =
  (host: Partial<HostFacts>) =>
  async (...resources: readonly ResourceDefinition[]) =>
    (await surveyOf(host, resources)).lacks.map(
      (lack) => `${lack.isCertain ? 'certain' : 'likely'}: ${lack.detail}`,
    );

describe('a missing user', () => {
  const lacks = lacksOn({ ids: async () => 'unknown' });

  it('is certain, unless the group may create it', async () => {
    expect(await lacks(app({ user: 'db' }))).toEqual(['certain: there is no user db']);
    expect(await lacks(STEPS, app({ user: 'db' }))).toEqual(['likely: there is no user db']);
  });

  it('is found in the command of a recipe', async () => {
    const command = ['setpriv', '--reuid=db', '--regid=db', '--init-groups', 'db'];
    expect(await lacks(app({ command, recover: ['sh'] }))).toEqual(['likely: there is no user db']);
  });

  it('is not reported if a directory server may know it', async () => {
    expect(await lacksOn({ ids: async () => null })(app({ user: 'db' }))).toEqual([]);
  });
});

describe('a missing program', () => {
  const lacks = lacksOn({ missingProgram: async (path) => path.replace('/linked', '/srv/data') });

  it('is certain only if nothing in the group can bring it', async () => {
    expect(await lacks(app())).toEqual(['certain: there is no program /opt/db']);
    expect(await lacks(DATA, app())).toEqual(['likely: there is no program /opt/db']);
  });

  it.each([
    { command: ['/srv/data/db'] },
    { command: ['/linked/db'] },
    { command: ['./db'] },
    { recover: ['make'] },
    { command: ['db'], environment: ['PATH=/srv/data'] },
  ])('is not reported for %j', async (parameters) => {
    expect(await lacks(DATA, app(parameters))).toEqual([]);
  });

  it('may come with a group that this one runs `with`', async () => {
    const group = (name: string, companions: string[], ...resources: ResourceDefinition[]) => {
      const policy = { ...DEFAULT_POLICY, with: companions };
      return { group: name, resources, preferred: [], policy };
    };
    const groups = [group('web', ['ip']), group('ip', ['files']), group('files', [], DATA)];
    const beside = resourcesBeside('web', 'n1', (name) =>
      groups.find((candidate) => candidate.group === name),
    );
    const host = aHost({ missingProgram: async (path) => path });
    const lacksFor = async (program: string) => {
      const needs = { ...contextOf({ resources: [app({ command: [program] })] }), beside };
      return (await survey(needs, host, 'standby')).lacks;
    };
    expect(await lacksFor('/srv/data/db')).toEqual([]);
    expect(await lacksFor('/opt/db')).toMatchObject([{ isCertain: false }]);
  });
});

describe('a taken port', () => {
  const lacks = lacksOn({ takenPorts: async () => new Set([80]) });
  const TAKEN = ['likely: a program listens on TCP port 80 of all addresses'];

  it('is known from `ports`, or from a probe of the floating address', async () => {
    expect(await lacks(address({ ports: ['80'] }), app())).toEqual(TAKEN);
    expect(await lacks(address(), app({ readiness: ['http', 'http://192.0.2.10/'] }))).toEqual(
      TAKEN,
    );
    expect(await lacks(address(), app({ monitor: ['tcp', '192.0.2.10:80'] }))).toEqual(TAKEN);
    expect(await lacks(address(), app({ monitor: ['tcp', '192.0.2.11:80'] }))).toEqual([]);
  });

  it('is also found for a routed address, which lies in no network of the node', async () => {
    const routed = resource('floating-ip', {
      address: '198.18.0.9/32',
      routed: true,
      ports: ['80'],
    });
    const host = { takenPorts: async () => new Set([80]), deviceFor: async () => null };
    expect(await lacksOn(host)(routed, app())).toEqual(TAKEN);
  });

  it('is wanted if the group has only the address', async () => {
    expect(await lacks(address({ ports: ['80'] }))).toEqual([]);
  });
});

it('a device without IPv6 hinders only an address of IPv6', async () => {
  const lacks = lacksOn({ lacksIpv6: async () => true });
  const six = address({ address: '2001:db8::10/64' });
  expect(await lacks(address(), six)).toEqual(['certain: eth0 cannot have 2001:db8::10']);
});

it('the accounts differ with a gid, and count only if the group has files', async () => {
  const accounts = async (ids: string, below = [DATA]) =>
    (await surveyOf({ ids: async () => ids }, [...below, app({ user: 'db' })])).accounts;
  expect(await accounts('100:100')).toBe(await accounts('100:100'));
  expect(await accounts('100:100')).not.toBe(await accounts('100:101'));
  expect(await accounts('100:100', [])).toBeUndefined();
});

it('doctor misses no program on the volume of a group that this one runs `with`', async () => {
  const policy = { ...DEFAULT_POLICY, with: ['files'] };
  const warningsOf = async (program: string) => {
    const groups = [
      { group: 'web', resources: [app({ command: [program] })], preferred: [], policy },
      { group: 'files', resources: [usingVolume()], preferred: [] },
    ];
    const defined = { clusterId: 'c', node: 'n1', groups, volumes: [aVolume()] };
    const findings = await examinePrerequisites(
      defined,
      null,
      aHost({ missingProgram: async (path) => path }),
    );
    return findings.filter(({ level }) => level === 'warning');
  };
  expect(await warningsOf('/srv/shared/web')).toEqual([]);
  expect(await warningsOf('/opt/web')).toHaveLength(1);
});

describe('a check of the reverse path', () => {
  const lacksWith = (...flags: string[]) => {
    const place = { family: 'inet', table: 'site' };
    const match = { op: '==', left: { fib: { result: 'oif', flags } }, right: false };
    const rules = new FirewallRules([
      { chain: { ...place, name: 'early', hook: 'prerouting' } },
      { rule: { ...place, chain: 'early', expr: [{ match }, { drop: null }] } },
    ]);
    return lacksOn({ firewall: async () => rules });
  };
  const onMac = [
    resource('virtual-mac', { parent: 'eth0' }, { name: 'mac' }),
    resource('floating-ip', { address: '2001:db8::10/64', on: 'mac' }),
  ];

  it('is named only for a virtual MAC without routes of its own', async () => {
    const lacks = lacksWith('saddr', 'mark', 'iif');
    expect(`${await lacks(...onMac)}`).toMatch(/^likely: the chain inet site early drops/);
    expect(await lacks(address())).toEqual([]);
    expect(await lacks(...onMac, resource('route', { on: 'mac' }))).toEqual([]);
  });

  it('is not named if it is loose', async () => {
    expect(await lacksWith('saddr', 'mark')(...onMac)).toEqual([]);
  });
});
