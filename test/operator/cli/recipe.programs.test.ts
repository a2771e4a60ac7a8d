/** What `holdfast recipe` writes and refuses. The laboratory's scenario `recipes` runs the services. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { checkGroupsFile } from '../../../src/config/groups-file.ts';
import { contextOf } from '../../../src/operator/cli/command.ts';
import { RECIPES, type RecipeOptions, recipe } from '../../../src/operator/cli/recipes/command.ts';
import { SERVICES } from '../../tools/lab/scenarios/recipe-services.ts';

const directory = mkdtempSync(join(tmpdir(), 'holdfast-recipe-'));
afterAll(() => rmSync(directory, { recursive: true }));

async function printed(name: string | undefined, options: Partial<RecipeOptions> = {}) {
  const lines: string[] = [];
  await recipe({ ...contextOf({}), print: (more) => lines.push(...more) }, name, {
    ...{ disk: 't10.ACME  disk #1', address: '192.0.2.10/24', device: 'eth0', filesystem: 'ext4' },
    ...{ engine: 'podman', port: 80, volume: '/data', output: '-', virtualMac: false },
    ...(name === 'container' ? { image: 'registry.example/shop:1' } : {}),
    ...options,
  });
  return lines.join('\n');
}

describe.each([...RECIPES.keys()])('the recipe %s', (name) => {
  const other = { address: '2001:db8::10/64', virtualMac: true, group: 'shop', filesystem: 'xfs' };

  it.each([{}, other])('has no fault, and its scripts parse (%j)', async (options) => {
    const { wanted, faults } = checkGroupsFile(name, await printed(name, options), ['node1']);
    expect(faults).toEqual([]);
    const resources = wanted?.groups[0]?.resources ?? [];
    expect(resources[0]?.parameters['identity']).toBe('t10.ACME  disk #1');
    expect(resources.some(({ type }) => type === 'virtual-mac')).toBe(options === other);
    for (const words of resources.flatMap(({ parameters }) => Object.values(parameters))) {
      if (!Array.isArray(words) || words.at(-2) !== '-ec') continue;
      expect(String(spawnSync('sh', ['-nc', words.at(-1)]).stderr)).toBe('');
    }
  });
});

describe('holdfast recipe', () => {
  it('lists exactly the recipes that the laboratory tries', async () => {
    expect((await printed(undefined)).match(/^\w+/gm)).toEqual(SERVICES.map(({ name }) => name));
  });

  it('writes a file, names the next steps, and overwrites no file', async () => {
    const output = join(directory, 'groups.yaml');
    expect(await printed('redis', { output })).toContain(`holdfast apply -f ${output}`);
    await expect(printed('nginx', { output })).rejects.toMatchObject({ code: 'FILE_UNWRITABLE' });
    expect(readFileSync(output, 'utf8')).toBe(`${await printed('redis')}\n`);
  });

  it.each([
    ['oracle', {}, 'choose one of postgresql'],
    ['redis', { address: '192.0.2.10' }, 'with its prefix'],
    ['redis', { disk: '/dev/sda' }, 'never a device name'],
    ['redis', { directory: '/srv/a b' }, 'use only letters'],
    ['opensmtpd', { directory: '/srv/mail' }, 'needs /var/spool/smtpd'],
  ])('refuses %s with %j', async (name, options, words) => {
    await expect(printed(name, options)).rejects.toThrow(words);
  });
});
