/** Which compile cache the installed command gives to Node. */
import { execFileSync } from 'node:child_process';
import { chownSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { launcher } from '../../config/package/launcher.ts';

const NOBODY = 65_534;

function scratch(): string {
  const directory = mkdtempSync(join(tmpdir(), 'launcher-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

function cacheUsed(cache: string, environment: Readonly<Record<string, string>> = {}): string {
  const library = scratch();
  const executable = { mode: 0o755 };
  writeFileSync(join(library, 'node'), '#!/bin/sh\nprintf %s "$NODE_COMPILE_CACHE"\n', executable);
  writeFileSync(join(library, 'holdfast'), launcher('holdfast', { cache }), executable);
  const env = { PATH: process.env['PATH'], ...environment };
  return execFileSync(join(library, 'holdfast'), { env, encoding: 'utf8' });
}

it('the owner of the cache uses it, unless the environment names another one', () => {
  const cache = scratch();
  expect(cacheUsed(cache)).toBe(cache);
  expect(cacheUsed(cache, { NODE_COMPILE_CACHE: '/elsewhere' })).toBe('/elsewhere');
});

it('a missing cache is not used', () => {
  expect(cacheUsed(join(scratch(), 'missing'))).toBe('');
});

it('the cache of another user is not used, not even by root', () => {
  const isRoot = process.getuid?.() === 0;
  const cache = isRoot ? scratch() : '/';
  if (isRoot) chownSync(cache, NOBODY, NOBODY);
  expect(cacheUsed(cache)).toBe('');
});
