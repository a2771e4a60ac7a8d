import { describe, expect, it } from 'vitest';
import { contextOf } from '../../../src/cli/command.ts';
import { type RecipeOptions, recipe } from '../../../src/cli/groups/recipe.ts';
import { RECIPES } from '../../../src/cli/groups/recipes.ts';
import { checkGroupsFile } from '../../../src/config/groups-file.ts';
import { SERVICES } from '../../tools/lab/workloads/index.ts';

async function printed(name: string | undefined, options: Partial<RecipeOptions> = {}) {
  const lines: string[] = [];
  await recipe({ ...contextOf({}), print: (more) => lines.push(...more) }, name, {
    disk: 't10.ACME  disk #1',
    address: '192.0.2.10/24',
    engine: 'podman',
    port: 80,
    ...(name === 'nfs' ? { clients: ['192.0.2.21'] } : {}),
    ...(name === 'container' ? { image: 'registry.example/shop:1' } : {}),
    ...options,
  });
  return lines.join('\n');
}

describe.each([...RECIPES.keys()])('the recipe %s', (name) => {
  const other = { address: '2001:db8::10/64', virtualMac: true, group: 'shop', device: 'eth0' };

  it.each([{}, other])('has no fault (%j)', async (options) => {
    const { wanted, faults } = checkGroupsFile(name, await printed(name, options), ['node1']);
    expect(faults).toEqual([]);
    const resources = wanted?.groups[0]?.resources ?? [];
    expect(resources[0]?.parameters['identity']).toBe('t10.ACME  disk #1');
    expect(resources.some(({ type }) => type === 'virtual-mac')).toBe(options === other);
  });

  it('has no fault on a mirror, and names the next command', async () => {
    const text = await printed(name, { disk: undefined, mirror: 'a=/dev/vdb,b=/dev/vdc' });
    const { wanted, faults } = checkGroupsFile(name, text, ['a', 'b']);
    expect(faults).toEqual([]);
    expect(wanted?.groups[0]?.resources[0]?.parameters['legs']).toEqual([
      'a=/dev/vdb',
      'b=/dev/vdc',
    ]);
    expect(text).toContain(`holdfast mirror create ${name}`);
  });
});

describe('holdfast recipe', () => {
  it.each([...RECIPES.keys()].filter((name) => name !== 'nfs'))(
    'gives %s behind a load balancer one routed address for each node',
    async (name) => {
      const text = await printed(name, { routed: '10.0.1.50,10.0.2.50' });
      const { wanted, faults } = checkGroupsFile(name, text, ['node1']);
      expect(faults).toEqual([]);
      const addresses = wanted?.groups[0]?.resources.filter(({ type }) => type === 'floating-ip');
      expect(addresses?.map(({ parameters }) => parameters)).toEqual([
        { address: '10.0.1.50/32', routed: true },
        { address: '10.0.2.50/32', routed: true },
      ]);
    },
  );

  const lastOf = async (name: string, type: string, options: Partial<RecipeOptions>) => {
    const { wanted } = checkGroupsFile(name, await printed(name, options), ['node1']);
    return wanted?.groups[0]?.resources.find((resource) => resource.type === type)?.parameters;
  };

  it('exports to the clients that the operator has named, and to no others', async () => {
    const clients = ['192.0.2.21, 2001:db8::/64', '*.example.org'];
    expect((await lastOf('nfs', 'nfs-export', { clients }))?.['clients']).toEqual([
      '192.0.2.21',
      '2001:db8::/64',
      '*.example.org',
    ]);
  });

  it.each(['podman', 'docker', 'containerd'])(
    'guesses no volume for %s, and makes the layer read-only',
    async (engine) => {
      const parameters = await lastOf('container', 'container', { engine });
      expect(parameters).toMatchObject({ options: ['--read-only'] });
      expect(parameters).not.toHaveProperty('volumes');
    },
  );

  it('gives each volume a directory of its own', async () => {
    expect(await lastOf('container', 'container', { volume: ['/db', '/files'] })).toMatchObject({
      recover: ['mkdir', '-p', '/srv/container/data', '/srv/container/data-2'],
      volumes: ['/srv/container/data:/db', '/srv/container/data-2:/files'],
    });
  });

  it('lists exactly the recipes that the laboratory tries', async () => {
    expect((await printed(undefined)).match(/^\w+/gm)).toEqual(SERVICES.map(({ name }) => name));
  });

  it('prints a replicated database, and names the next command', async () => {
    const text = await printed('postgresql', { disk: undefined, replicated: 'a,b' });
    const { wanted, faults } = checkGroupsFile('db', text, ['a', 'b']);
    expect(faults).toEqual([]);
    expect(wanted?.groups[0]?.resources.map(({ type }) => type)).toEqual([
      'replicated',
      'floating-ip',
      'postgresql',
    ]);
    expect(text).toContain('holdfast mirror create postgresql');
  });

  it.each([
    ['redis', { replicated: 'a,b' }, 'only the recipe `postgresql`'],
    ['postgresql', { replicated: 'a' }, 'takes two nodes'],
    ['oracle', {}, 'choose one of postgresql'],
    ['redis', { address: '192.0.2.10' }, 'with its prefix'],
    ['redis', { disk: '/dev/sda' }, 'never a device name'],
    ['redis', { directory: '/srv/a b' }, 'use only letters'],
    ['redis', { mirror: 'a=/dev/vdb' }, 'takes two nodes'],
    ['redis', { routed: '10.0.1.50/24' }, 'without a prefix length'],
    ['nfs', { routed: '10.0.1.50' }, 'needs --address'],
    ['nfs', { clients: undefined }, 'missing: --clients'],
    ['nfs', { clients: [''] }, 'name its clients'],
    ['nfs', { clients: ['192.0.2.21(rw)'] }, 'without options'],
    ['samba', { clients: ['192.0.2.21'] }, 'only the recipe `nfs`'],
    ['container', { volume: ['data'] }, '/INSIDE'],
    ['redis', { virtualMac: true }, 'needs --device'],
    ['opensmtpd', { directory: '/srv/mail' }, 'needs /var/spool/smtpd'],
  ])('refuses %s with %j', async (name, options, words) => {
    await expect(printed(name, options)).rejects.toThrow(words);
  });
});
