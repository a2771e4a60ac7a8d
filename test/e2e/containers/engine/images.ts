/**
 * The images of the tests. They need no registry: the base image is Debian by debootstrap with the Node of this
 * project, under the name that the Dockerfile asks for.
 */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundle } from '../../../../config/package/bundle.ts';
import { layPrevious, PREVIOUS_COMMIT } from '../../support/releases.ts';
import type { Engine } from './engine.ts';

export const root = fileURLToPath(new URL('../../../..', import.meta.url));
export const BASE = 'node:26-bookworm-slim';
export const IMAGE = 'holdfast:test';
export const PREVIOUS_IMAGE = 'holdfast:previous';

/** Stays between runs, until the project's Node changes. */
const CACHED = join(root, `node_modules/.cache/holdfast-base-${process.version}.tar`);
const AUTHORITIES = '/etc/ssl/certs/ca-certificates.crt';

export function ensureBaseImage(engine: Engine, say: (line: string) => void): void {
  if (!existsSync(CACHED)) makeBase(say);
  const changes = [
    '--change',
    `ENV NODE_EXTRA_CA_CERTS=${AUTHORITIES}`,
    '--change',
    'CMD ["node"]',
  ];
  engine.docker(['import', ...changes, CACHED, BASE]);
}

/** Builds our image with the program of the pinned commit in it. */
export async function buildPreviousImage(
  engine: Engine,
  say: (line: string) => void,
): Promise<void> {
  const context = mkdtempSync(join(tmpdir(), 'holdfast-previous-'));
  try {
    const source = join(context, 'source');
    layPrevious(source);
    const outDirectory = join(context, 'holdfast');
    // A peer judges by this version whether the release is too old.
    const { version } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
    await bundle({ version: `${version}-previous`, outDirectory, source });
    rmSync(source, { recursive: true });
    writeFileSync(join(context, 'Dockerfile'), `FROM ${IMAGE}\nCOPY holdfast /opt/holdfast\n`);
    engine.docker(['build', '--quiet', '--tag', PREVIOUS_IMAGE, context]);
    say(`image of the pinned commit: ${PREVIOUS_COMMIT}`);
  } finally {
    rmSync(context, { recursive: true, force: true });
  }
}

/** Builds the image of this checkout as an operator would. */
export function buildImage(engine: Engine, say: (line: string) => void): void {
  say('building docker/Dockerfile');
  engine.docker(['build', '--quiet', '--tag', IMAGE, '--file', 'docker/Dockerfile', root]);
}

function makeBase(say: (line: string) => void): void {
  say(`making ${BASE} with debootstrap`);
  mkdirSync(dirname(CACHED), { recursive: true });
  const directory = mkdtempSync(join('/var/tmp', 'holdfast-base-'));
  const quiet = { stdio: ['ignore', 'ignore', 'inherit'] as ('ignore' | 'inherit')[] };
  try {
    const words = [
      '--variant=minbase',
      '--include=ca-certificates,libatomic1',
      'bookworm',
      directory,
    ];
    execFileSync('debootstrap', words, quiet);
    const at = (...parts: readonly string[]): string => join(directory, ...parts);
    for (const path of ['var/cache/apt', 'var/lib/apt/lists']) {
      rmSync(at(path), { recursive: true });
      mkdirSync(at(path, 'partial'), { recursive: true });
    }
    // As the official images have it: an image is made again and not repaired.
    writeFileSync(at('etc/dpkg/dpkg.cfg.d/unsafe-io'), 'force-unsafe-io\n');
    // Whom this machine trusts: its packages may come by way of a mirror.
    if (existsSync(AUTHORITIES)) cpSync(AUTHORITIES, at(AUTHORITIES));
    cpSync(join(root, 'node_modules/node/bin/node'), at('usr/local/bin/node'));
    // `npm root --global` asks the first Node in PATH, which may be ours and has none.
    const npm = realpathSync(
      execFileSync('sh', ['-c', 'command -v npm'], { encoding: 'utf8' }).trim(),
    );
    cpSync(dirname(dirname(npm)), at('usr/local/lib/node_modules/npm'), { recursive: true });
    for (const name of ['npm', 'npx']) {
      symlinkSync(`../lib/node_modules/npm/bin/${name}-cli.js`, at('usr/local/bin', name));
    }
    execFileSync('tar', ['-C', directory, '-cf', `${CACHED}.new`, '.'], quiet);
    renameSync(`${CACHED}.new`, CACHED);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
