/**
 * The files that both packages install. They bring their own Node, so that an upgrade of another Node does not change
 * the cluster. Files that an operator copies are in /usr/share/holdfast, because small systems drop /usr/share/doc.
 */

import {
  chmodSync,
  cpSync,
  globSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { completionScript } from '../../src/cli/completion.ts';
import { createProgram } from '../../src/cli/program.ts';
import { SMALL_NODE } from '../../src/daemon/witness/io/network/argv.ts';
import { bundle, root } from './bundle.ts';
import { debianChangelog } from './changelog.ts';
import { launcher } from './launcher.ts';
import { manualPages } from './manual.ts';
import { checkNode, type Native } from './native.ts';

const LIBRARY = 'usr/lib/holdfast';
/**
 * SELinux labels the files here as `bin_t`. Below /usr/lib, Red Hat's policy gives them `lib_t`, even in a `bin`.
 * A service that starts from a `lib_t` stays in systemd's own domain, in which Node cannot run.
 */
const PROGRAMS = 'usr/libexec/holdfast';
/**
 * The previous release has these programs in this directory, so links stay there. During an upgrade, the old daemon and
 * its guardian still start `node`. systemd and udev use the other two until they have read their new files. The witness
 * needs no link, because it starts no program, and its unit names only /usr/bin/holdfast-witness.
 */
const MOVED = { programs: ['node', 'guardian', 'path-gate'], from: `${LIBRARY}/bin` };
const UNITS = 'usr/lib/systemd/system';
const SHARED = 'usr/share/holdfast';
const DOCUMENTATION = 'usr/share/doc/holdfast';
const PAGES = [
  'README.md',
  'SECURITY.md',
  'docs/**/*.md',
  'docs/images/*',
  'src/**/README.md',
  'benchmarks/README.md',
];
/** The daemon's unit creates it. */
const COMPILE_CACHE = '/var/cache/holdfast';

export type PackageOptions = {
  readonly version: string;
  readonly outDirectory: string;
  /** 1: quick, for tests. 9: small. */
  readonly compression?: number;
  /** The default is this machine's, which needs no download. */
  readonly native?: Native;
};

/** `zsh` is the directory for its completions, which differs between distributions. */
export async function layOut(
  stage: string,
  version: string,
  native: Native,
  zsh: string,
): Promise<void> {
  const at = (...parts: readonly string[]): string => join(stage, ...parts);
  await bundle({ version, natives: [native], outDirectory: at(LIBRARY) });
  copyNode(native, at(PROGRAMS), at(DOCUMENTATION));
  write(at(PROGRAMS, 'holdfast'), launcher('holdfast', { cache: COMPILE_CACHE }));
  write(at(PROGRAMS, 'guardian'), launcher('guardian'));
  copy('config/udev/path-gate', at(PROGRAMS, 'path-gate'));
  copy('config/package/restart-daemon.sh', at(LIBRARY, 'restart-daemon.sh'));
  copy('config/package/unlock-mount-points.sh', at(LIBRARY, 'unlock-mount-points.sh'));
  for (const name of MOVED.programs) link(at(MOVED.from, name), at(PROGRAMS, name));
  link(at('usr/bin/holdfast'), at(PROGRAMS, 'holdfast'));

  for (const name of readdirSync(join(root, 'config'))) {
    if (!['package', 'systemd', 'udev'].includes(name)) copy(`config/${name}`, at(SHARED, name));
  }
  for (const name of readdirSync(join(root, 'config/systemd'))) {
    const directory = name.endsWith('.service') ? UNITS : `${SHARED}/systemd`;
    copy(`config/systemd/${name}`, at(directory, name));
  }
  copy('config/udev/10-holdfast.rules', at('usr/lib/udev/rules.d/10-holdfast.rules'));
  // The pages keep their places, so that their links to each other and to config/ work.
  for (const page of globSync(PAGES, { cwd: root })) copy(page, at(DOCUMENTATION, page));
  symlinkSync('../../holdfast', at(DOCUMENTATION, 'config'));
  copyChangelog(at(DOCUMENTATION));

  const never = () => Promise.reject(new Error('the build runs no command'));
  const program = createProgram(version, never, never);
  for (const [name, text] of manualPages(program)) write(at('usr/share/man', `${name}.gz`), text);
  const script = (shell: 'bash' | 'zsh' | 'fish') => `${completionScript(program, shell)}\n`;
  write(at('usr/share/bash-completion/completions/holdfast'), script('bash'));
  write(at('usr/share/fish/vendor_completions.d/holdfast.fish'), script('fish'));
  // zsh loads this file at the first TAB. The last line answers that TAB.
  write(at(zsh, '_holdfast'), `#compdef holdfast\n${script('zsh')}_bash_complete -F _holdfast\n`);
}

/** The package `holdfast-witness` shares no file with `holdfast`, so one machine may have both. */
export async function layOutWitness(stage: string, version: string, native: Native): Promise<void> {
  const library = join(stage, `${LIBRARY}-witness`);
  const programs = join(stage, `${PROGRAMS}-witness`);
  const documentation = join(stage, `${DOCUMENTATION}-witness`);
  await bundle({ version, natives: [native], outDirectory: library, onlyWitness: true });
  copyNode(native, programs, documentation);
  write(join(programs, 'witness'), launcher('witness', { options: SMALL_NODE }));
  link(join(stage, 'usr/bin/holdfast-witness'), join(programs, 'witness'));
  const unit = 'holdfast-witness.service';
  copy(`config/package/witness/${unit}`, join(stage, UNITS, unit));
  copy('docs/configure/witness.md', join(documentation, 'README.md'));
  copyChangelog(documentation);
}

function copyChangelog(documentation: string): void {
  const changelog = readFileSync(join(root, 'docs/changelog.md'), 'utf8');
  write(join(documentation, 'changelog.gz'), debianChangelog(changelog));
}

function copyNode(native: Native, programs: string, documentation: string): void {
  const node = join(programs, 'node');
  copy(native.node, node);
  checkNode(node, native.architecture);
  if (native.nodeLicence !== null) copy(native.nodeLicence, join(documentation, 'copyright.node'));
}

/** Makes the modes independent of the builder's umask. Only Node and scripts are executable. */
export function setModes(path: string): void {
  const found = lstatSync(path);
  if (found.isDirectory()) {
    chmodSync(path, 0o755);
    for (const name of readdirSync(path)) setModes(join(path, name));
  } else if (found.isFile()) {
    const runs = path.endsWith('/node') || readFileSync(path, 'latin1').startsWith('#!/bin/sh');
    chmodSync(path, runs ? 0o755 : 0o644);
  }
}

export function copy(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true });
  cpSync(resolve(root, from), to, { dereference: true, recursive: true });
}

function link(path: string, target: string): void {
  mkdirSync(dirname(path), { recursive: true });
  symlinkSync(relative(dirname(path), target), path);
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, path.endsWith('.gz') ? gzipSync(text, { level: 9 }) : text);
}
