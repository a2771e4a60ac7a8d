/**
 * `holdfast config check` accepts each example of the previous release's manual. If a new rule refuses one, give the
 * rule an upgrade step in the changelog, and list the example in `REFUSED`.
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import type { CommandContext } from '../../src/cli/command.ts';
import { checkFile } from '../../src/cli/local.ts';
import type { Fault } from '../../src/config/fault.ts';
import { hashPassword } from '../../src/dashboard/password.ts';
import { SettingsFile } from '../../src/dashboard/settings.ts';
import { extract, PREVIOUS_COMMIT } from '../e2e/support/releases.ts';
import { suiteScratch } from '../tools/scratch.ts';
import { ROOT } from '../tools/tiers.ts';

/** For each example that is refused: the code of the error, which an upgrade step of the changelog must name. */
const REFUSED: Readonly<Record<string, string>> = {};

const place = suiteScratch('holdfast-examples-');
extract(PREVIOUS_COMMIT, ['README.md', 'docs', 'config'], place);
const read = (path: string): string => readFileSync(join(place, path), 'utf8');
const find = (...patterns: string[]): string[] => globSync(patterns, { cwd: place }).sort();

/** The other YAML files of `config` are for Ansible and Prometheus. */
const FILES = find('config/*.yaml', 'config/examples/*.yaml').map((name) => ({
  name,
  text: read(name),
}));
const BLOCKS = find('README.md', 'docs/**/*.md').flatMap((page) =>
  [...read(page).matchAll(/^ *```yaml\n(.*?)^ *```$/gms)].map(([, text = ''], index) => ({
    name: `${page}, block ${index + 1}`,
    text,
  })),
);
const isOfDashboard = ({ text }: { readonly text: string }): boolean => /^accounts:/m.test(text);

const DISK = '- { type: disk, identity: naa.600140500000000000000000000000f1 }';
const FILESYSTEM = '- { type: filesystem, directory: /srv/shop }';
const ADDRESS = '- { type: floating-ip, address: 192.0.2.99/24 }';

/** Adds what a fragment takes for granted. It works on the text, because the way a value is written counts too. */
function completed(text: string): string {
  const value = parse(text);
  if ('notifications' in value) return `${read('config/three-nodes.yaml')}\n${text}`;
  if ('resources' in value) return `groups:\n  - name: shop\n${text.replace(/^/gm, '    ')}`;
  if (!Array.isArray(value)) return text;
  const types = value.map(({ type }) => type);
  const below = [
    ...(types.includes('filesystem') ? [DISK] : []),
    ...(types.includes('postgresql') ? [DISK, FILESYSTEM, ADDRESS] : []),
  ];
  const resources = text.replace(new RegExp(`^ {${text.indexOf('-')}}`, 'gm'), '');
  return completed(['resources:', ...below, resources].join('\n'));
}

async function errorsOf(text: string): Promise<readonly Fault[]> {
  const file = join(place, 'example.yaml');
  writeFileSync(file, text);
  const printJson = vi.fn();
  const context: Pick<CommandContext, 'json' | 'printJson'> = { json: true, printJson };
  await checkFile(context as CommandContext, file, {});
  const faults: readonly Fault[] = printJson.mock.lastCall?.[0].faults;
  return faults.filter(({ severity }) => severity === 'error');
}

it.each([...FILES, ...BLOCKS.filter((block) => !isOfDashboard(block))])(
  '$name passes `config check`, or has its upgrade step',
  async ({ name, text }) => {
    const isFile = FILES.some((file) => file.name === name);
    const errors = await errorsOf(isFile ? text : completed(text));
    const code = REFUSED[name];
    if (code === undefined) return expect(errors).toEqual([]);
    expect(new Set(errors.map((error) => error.code))).toEqual(new Set([code]));
    expect(readFileSync(join(ROOT, 'docs/changelog.md'), 'utf8')).toContain(code);
  },
);

it.each(BLOCKS.filter(isOfDashboard))('the dashboard reads $name', async ({ text }) => {
  const file = join(place, 'dashboard.yaml');
  writeFileSync(file, text.replace('scrypt-…', await hashPassword('made-up')), { mode: 0o600 });
  expect(new SettingsFile(file).read().accounts).not.toEqual([]);
});

it('the examples are found, and a mistake in a fragment would be noticed', async () => {
  expect(Math.min(FILES.length, BLOCKS.length)).toBeGreaterThan(10);
  const fragment = '- { type: postgresql, directory: /srv/shop/data, stop-timeout: 120 }\n';
  expect(await errorsOf(completed(fragment))).toMatchObject([{ code: 'DURATION_WITHOUT_UNIT' }]);
});
