/** The scripts of the workflow that publishes a release. Stand-ins take the place of Docker and of GitHub's command. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { checksums } from '../../config/package/release.ts';
import { scratch } from '../tools/scratch.ts';
import { ROOT } from '../tools/tiers.ts';

type Step = { readonly name?: string; readonly run?: string };

const STEPS: readonly Step[] = parse(
  readFileSync(join(ROOT, '.github/workflows/release.yaml'), 'utf8'),
).jobs.release.steps;
const CHOSEN_STEPS = ['Check the tag', 'Collect the packages', 'Build the images', 'Publish'];

const PACKAGES = {
  dist: ['holdfast_1.2.3_amd64.deb', 'holdfast-1.2.3-1.x86_64.rpm'],
  'dist/arm64': ['holdfast_1.2.3_arm64.deb', 'holdfast-1.2.3-1.aarch64.rpm'],
};

/** A clone of version 1.2.3 after `npm run package`. */
function aClone() {
  const cwd = scratch('holdfast-workflow-');
  const write = (path: string, content: string): string => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), content, { mode: 0o755 });
    return join(cwd, path);
  };
  write('package.json', '{ "version": "1.2.3" }');
  write('docs/changelog.md', '## 1.2.3 (2027-01-05)\n');
  write('bin/docker', '#!/bin/sh\necho "$*"');
  write('bin/gh', '#!/bin/sh\nprintf "gh: %s\\n" "$@"');
  for (const [folder, packages] of Object.entries(PACKAGES)) {
    const files = [...packages, 'changelog.md'].map((name) => write(`${folder}/${name}`, name));
    write(`${folder}/SHA256SUMS`, checksums(files));
  }

  /** `published` has the arguments of `gh`. */
  function pushTag(tag: string) {
    const script = STEPS.filter(({ name = '' }) => CHOSEN_STEPS.includes(name))
      .map(({ run }) => `(${run})`)
      .join('\n');
    const env = {
      PATH: `${cwd}/bin:${dirname(process.execPath)}:${process.env['PATH']}`,
      RUNNER_TEMP: cwd,
      GITHUB_REF_NAME: tag,
      GITHUB_SERVER_URL: 'https://host.example',
      GITHUB_REPOSITORY: 'some/fork',
    };
    const argv = ['-eo', 'pipefail', '-c', script];
    const { status, stdout, stderr } = spawnSync('bash', argv, { cwd, env, encoding: 'utf8' });
    return { status, output: stdout + stderr, published: stdout.match(/(?<=^gh: ).*/gm) ?? [] };
  }
  return { cwd, write, pushTag };
}

const refusal = (cause: string) => ({
  status: 1,
  output: expect.stringContaining(cause),
  published: [],
});

test("a tag publishes all packages and both images, with one checksum each, in the tag's repository", () => {
  const { cwd, pushTag } = aClone();
  const { status, output, published } = pushTag('v1.2.3');
  expect(status, output).toBe(0);
  expect(published.slice(0, 5)).toEqual(['release', 'create', 'v1.2.3', '--repo', 'some/fork']);
  const files = [
    ...Object.values(PACKAGES).flat(),
    'changelog.md',
    'holdfast-image-1.2.3-amd64.tar.gz',
    'holdfast-witness-image-1.2.3-amd64.tar.gz',
  ];
  const uploads = published.filter((word) => word.startsWith('./')).map((path) => basename(path));
  expect(uploads.sort()).toEqual([...files, 'SHA256SUMS'].sort());
  const listed = readFileSync(join(cwd, 'release/SHA256SUMS'), 'utf8').match(/\S+$/gm);
  expect(listed?.sort()).toEqual(files.sort());
});

test('a tag that differs from the version of package.json is refused', () => {
  expect(aClone().pushTag('v1.2.4')).toEqual(refusal('package.json has the version 1.2.3'));
});

test('a version that the changelog lacks is refused', () => {
  const { write, pushTag } = aClone();
  write('docs/changelog.md', '## Unreleased\n\n## 1.2.2 (2027-01-04)\n');
  expect(pushTag('v1.2.3')).toEqual(refusal('no entry for 1.2.3'));
});

test('nothing is published if a format was not built', () => {
  const { cwd, pushTag } = aClone();
  rmSync(join(cwd, 'dist/holdfast-1.2.3-1.x86_64.rpm'));
  expect(pushTag('v1.2.3')).toEqual(refusal('dist/*.rpm'));
});

test('nothing is published if a package has changed since its build', () => {
  const { write, pushTag } = aClone();
  write('dist/arm64/holdfast_1.2.3_arm64.deb', 'changed');
  expect(pushTag('v1.2.3')).toEqual(refusal('holdfast_1.2.3_arm64.deb: FAILED'));
});
