/** The scripts of the workflow that publishes a release. Stand-ins take the place of npm, Docker and GitHub. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { checksums } from '../../config/package/release.ts';
import { scratch } from '../tools/scratch.ts';
import { ROOT } from '../tools/tiers.ts';

type Step = {
  readonly name?: string;
  readonly id?: string;
  readonly run?: string;
  readonly uses?: string;
  readonly with?: Readonly<Record<string, string>>;
  readonly env?: Readonly<Record<string, string>>;
};

const WORKFLOW = parse(readFileSync(join(ROOT, '.github/workflows/release.yaml'), 'utf8'));
/** The steps without a name set the machine up, test and build. */
const STEPS = (WORKFLOW.jobs.release.steps as readonly Step[]).filter(
  ({ name }) => name !== undefined && name !== 'Install rpmbuild',
);

/** The shell text of a step. The stand-in for the attestation writes the checksums of its subjects as its bundle. */
function scriptOf(step: Step, temporary: string): string {
  const attest = STEPS.find(({ uses }) => uses?.startsWith('actions/attest@'));
  const context: Record<string, string> = {
    'runner.temp': temporary,
    'github.token': 'made-up',
    [`steps.${attest?.id}.outputs.bundle-path`]: join(temporary, 'bundle'),
  };
  const expand = (text = '') =>
    text.replace(/\$\{\{ (\S+) \}\}/g, (_, name) => context[name] ?? expect.fail(name));
  if (step === attest)
    return `sha256sum ${expand(step.with?.['subject-path'])} > ${temporary}/bundle`;
  const variables = Object.entries(step.env ?? {});
  return [...variables.map(([name, text]) => `export ${name}=${expand(text)}`), step.run].join(
    '\n',
  );
}

const ATTESTATION = 'attestation.sigstore.json';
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
  write('bin/npm', '#!/bin/sh\necho "$*" > "$3/holdfast-1.2.3.tgz"');
  write('bin/gh', '#!/bin/sh\nprintf "gh: %s\\n" "$@"');
  for (const [folder, packages] of Object.entries(PACKAGES)) {
    const files = [...packages, 'changelog.md'].map((name) => write(`${folder}/${name}`, name));
    write(`${folder}/SHA256SUMS`, checksums(files));
  }

  /** `published` has the arguments of `gh`. */
  function pushTag(tag: string) {
    const script = STEPS.map((step) => `(${scriptOf(step, cwd)})`).join('\n');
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

test('a tag publishes the packages, the tarball and the images, with their checksums, in its repository', () => {
  const { cwd, pushTag } = aClone();
  const { status, output, published } = pushTag('v1.2.3');
  expect(status, output).toBe(0);
  expect(published.slice(0, 5)).toEqual(['release', 'create', 'v1.2.3', '--repo', 'some/fork']);
  const files = [
    ...Object.values(PACKAGES).flat(),
    'changelog.md',
    'holdfast-1.2.3.tgz',
    'holdfast-image-1.2.3-amd64.tar.gz',
    'holdfast-witness-image-1.2.3-amd64.tar.gz',
  ];
  const uploads = published.filter((word) => word.startsWith('./')).map((path) => basename(path));
  expect(uploads.sort()).toEqual([...files, 'SHA256SUMS', ATTESTATION].sort());
  const listed = readFileSync(join(cwd, 'release/SHA256SUMS'), 'utf8').match(/\S+$/gm);
  expect(listed?.sort()).toEqual(files.sort());
});

test('the attestation covers each other file as it is published', () => {
  const { cwd, pushTag } = aClone();
  const others = pushTag('v1.2.3')
    .published.filter((word) => word.startsWith('./') && basename(word) !== ATTESTATION)
    .map((path) => join(cwd, 'release', path));
  const attested = readFileSync(join(cwd, 'release', ATTESTATION), 'utf8');
  expect(attested.replaceAll(`${cwd}/release/`, '')).toBe(checksums(others));
  expect(WORKFLOW.permissions).toMatchObject({ 'id-token': 'write', attestations: 'write' });
});

test('nothing is published without an attestation', () => {
  const { cwd, pushTag } = aClone();
  mkdirSync(join(cwd, 'bundle'));
  expect(pushTag('v1.2.3')).toEqual(refusal('bundle: Is a directory'));
});

test('the notes of a release link to pages and headings that exist', () => {
  const notes = aClone().pushTag('v1.2.3').published.join('\n');
  const links = [...notes.matchAll(/\/blob\/v1\.2\.3\/([^#)]+)#?([^)]*)\)/g)];
  expect(links).not.toEqual([]);
  for (const [, page = '', anchor = ''] of links) {
    const text = readFileSync(join(ROOT, page), 'utf8').toLowerCase();
    expect(text).toContain(`# ${anchor.replaceAll('-', ' ')}`);
  }
});

test('nothing is published if the tarball has another version', () => {
  const { write, pushTag } = aClone();
  write('bin/npm', '#!/bin/sh\ntouch "$3/holdfast-1.2.2.tgz"');
  expect(pushTag('v1.2.3')).toEqual(refusal('holdfast-1.2.3.tgz: No such file'));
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

test('nothing is attested or published if a package has changed since its build', () => {
  const { cwd, write, pushTag } = aClone();
  write('dist/arm64/holdfast_1.2.3_arm64.deb', 'changed');
  expect(pushTag('v1.2.3')).toEqual(refusal('holdfast_1.2.3_arm64.deb: FAILED'));
  expect(existsSync(join(cwd, 'bundle'))).toBe(false);
});
