/**
 * The SELinux labels of the files that the .deb and the .rpm install, by Debian's policy. Red Hat's policy has the same
 * rule for a directory `bin`. No program runs under SELinux here.
 */
import { execFileSync } from 'node:child_process';
import { globSync, lstatSync, readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { layOut, layOutWitness, setModes } from '../../config/package/layout.ts';
import { INSTALLED } from '../../config/package/native.ts';
import { FILE_CONTEXTS, SELINUX } from '../tools/sandbox/needs.ts';
import { provide } from '../tools/sandbox/packages.ts';
import { suiteScratch } from '../tools/scratch.ts';

/** The program of a unit's `Exec…=`, or of a udev rule's `PROGRAM` or `RUN`. */
const STARTED = /(?:^Exec\w+=[-+!@:]*|\b(?:PROGRAM|RUN)\S*=")(\/[^\s"]+)/gm;
const EXECUTABLE = 0o111;

provide(SELINUX);

const place = realpathSync(suiteScratch('holdfast-labels-'));

/** The type that a regular file gets at this path. */
function labelOf(path: string): string | undefined {
  const argv = ['-n', '-m', 'file', '-f', FILE_CONTEXTS, path];
  return execFileSync('matchpathcon', argv, { encoding: 'utf8' }).split(':')[2];
}

describe.each([
  {
    name: 'holdfast',
    build: (stage: string) => layOut(stage, '9.9.9', INSTALLED, 'zsh'),
    started: ['guardian', 'holdfast', 'path-gate'],
  },
  {
    name: 'holdfast-witness',
    build: (stage: string) => layOutWitness(stage, '9.9.9', INSTALLED),
    started: ['witness'],
  },
])('the package $name', ({ name, build, started }) => {
  const stage = join(place, name);
  const filesAt = (pattern: string) => globSync(join(stage, pattern));
  /** The kernel follows links, and takes the label of the file at their end. */
  const labelsOf = (files: readonly string[]) => {
    const paths = files.map((file) => realpathSync(file).slice(stage.length));
    return Object.fromEntries(paths.map((path) => [path, labelOf(path)]));
  };
  const asPrograms = (programs: readonly string[]) =>
    Object.fromEntries(programs.map((program) => [`/usr/lib/${name}/bin/${program}`, 'bin_t']));

  beforeAll(async () => {
    await build(stage);
    setModes(stage);
  }, 240_000);

  it('gives bin_t to each program that systemd or udev starts', () => {
    const programs = filesAt('usr/lib/{systemd/system,udev/rules.d}/*')
      .flatMap((file) => [...readFileSync(file, 'utf8').matchAll(STARTED)])
      .flatMap(([, program = '']) => (program === '/bin/sh' ? [] : join(stage, program)));
    expect(labelsOf(programs)).toEqual(asPrograms(started));
  });

  it('gives bin_t to Node, and has no other program', () => {
    const programs = filesAt('usr/{bin,lib}/**').filter((file) => {
      const facts = lstatSync(file);
      return facts.isFile() && (facts.mode & EXECUTABLE) !== 0;
    });
    expect(labelsOf(programs)).toEqual(asPrograms([...started, 'node']));
  });

  it('control: directly in the library, as in release 0.2.0, each would get lib_t', () => {
    for (const program of [...started, 'node'])
      expect(labelOf(`/usr/lib/${name}/${program}`), program).toBe('lib_t');
  });
});
