/** The steps that only a release takes. A local archive stands in for the registry. */
import { execFileSync, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { fetchPackage } from '../../config/package/native.ts';
import { checksums } from '../../config/package/release.ts';

vi.setConfig({ testTimeout: 120_000 });

const cwd = mkdtempSync(join(tmpdir(), 'holdfast-release-'));
afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(cwd, { recursive: true, force: true });
});

test('an npm package is unpacked only if it has the pinned integrity', () => {
  vi.stubEnv('npm_config_cache', join(cwd, 'cache'));
  vi.stubEnv('npm_config_update_notifier', 'false');
  mkdirSync(join(cwd, 'package'));
  writeFileSync(join(cwd, 'package/package.json'), '{ "name": "made-up", "version": "1.0.0" }');
  const spec = join(cwd, 'made-up.tgz');
  execFileSync('tar', ['-czf', spec, 'package'], { cwd });
  const integrity = `sha512-${hash('sha512', readFileSync(spec), 'base64')}`;
  expect(readdirSync(fetchPackage({ spec, integrity }, cwd))).toEqual(['package.json']);
  expect(() => fetchPackage({ spec, integrity: 'sha512-other' }, cwd)).toThrow('unknown integrity');
});

test('sha256sum accepts the checksums until a file changes', () => {
  const files = ['a.deb', 'b.rpm'].map((name) => join(cwd, name));
  for (const file of files) writeFileSync(file, file);
  const input = checksums(files);
  const verdict = () => spawnSync('sha256sum', ['--check', '--strict'], { cwd, input }).status;
  expect(verdict()).toBe(0);
  writeFileSync(join(cwd, 'b.rpm'), 'changed');
  expect(verdict()).toBe(1);
});
