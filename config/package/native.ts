/**
 * The machine code that a package ships: Node and koffi. npm installs them only for this machine, so a release fetches
 * their npm packages. LevelDB needs no download: its one npm package covers all architectures.
 */
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../..');

/**
 * The lock file does not cover Node, because an install script fetches it. So change these together with its version:
 * - `integrity` is that of the npm package `node-linux-ARCHITECTURE`.
 * - `sha256` is that of the program. It proves that tests and release use the same one.
 */
export const ARCHITECTURES = {
  x64: {
    deb: 'amd64',
    rpm: 'x86_64',
    integrity:
      'sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==',
    sha256: '6ed25b3b5f44fc7cc4802bd4e71535b0a55a0b693f4d60c7f134b0ee06042a33',
  },
  arm64: {
    deb: 'arm64',
    rpm: 'aarch64',
    integrity:
      'sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==',
    sha256: '62ef2e996f2243b00e542354359321a1fad6325906847ae49f6df1db3c2b5f5b',
  },
};
type Architecture = keyof typeof ARCHITECTURES;

/** What the bundle needs of an architecture. */
export type Addons = { readonly architecture: Architecture; readonly koffi: string };

export type Native = Addons & {
  readonly node: string;
  /** Null for the installed Node: a second `npm install` deletes its licence. */
  readonly nodeLicence: string | null;
};

export const INSTALLED: Native = {
  architecture: process.arch as Architecture,
  node: join(ROOT, 'node_modules/node/bin/node'),
  nodeLicence: null,
  koffi: join(ROOT, `node_modules/@koromix/koffi-linux-${process.arch}`),
};

/** Unpacks below `directory`, which the caller removes. */
export function fetchNative(architecture: Architecture, directory: string): Native {
  const spec = `node-linux-${architecture}@${lockedOf('node').version}`;
  const node = fetchPackage({ spec, integrity: ARCHITECTURES[architecture].integrity }, directory);
  return {
    ...fetchAddons(architecture, directory),
    node: join(node, 'bin/node'),
    nodeLicence: join(node, 'LICENSE'),
  };
}

/** Unpacks below `directory`, which the caller removes. */
export function fetchAddons(architecture: Architecture, directory: string): Addons {
  const koffi = `@koromix/koffi-linux-${architecture}`;
  const { version, integrity } = lockedOf(koffi);
  return {
    architecture,
    koffi: fetchPackage({ spec: `${koffi}@${version}`, integrity }, directory),
  };
}

function lockedOf(name: string): { readonly version: string; readonly integrity: string } {
  const { packages } = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8'));
  return packages[`node_modules/${name}`];
}

type Pinned = { readonly spec: string; readonly integrity: string };

/** Returns the folder of the unpacked npm package. */
export function fetchPackage({ spec, integrity }: Pinned, directory: string): string {
  const cwd = mkdtempSync(join(directory, 'npm-'));
  const words = ['pack', '--prefer-offline', '--ignore-scripts', '--loglevel=error', spec];
  const archive = join(cwd, execFileSync('npm', words, { cwd, encoding: 'utf8' }).trim());
  const found = `sha512-${hash('sha512', readFileSync(archive), 'base64')}`;
  if (found !== integrity)
    throw new Error(`${spec} has the unknown integrity ${found}: see config/package/native.ts`);
  execFileSync('tar', ['--no-same-owner', '-xzf', archive], { cwd });
  return join(cwd, 'package');
}

/** Throws unless this file is the pinned program. */
export function checkNode(path: string, architecture: Architecture): void {
  const found = hash('sha256', readFileSync(path));
  if (found === ARCHITECTURES[architecture].sha256) return;
  throw new Error(
    `Node has the unknown SHA-256 ${found}: run npm ci, or see config/package/native.ts`,
  );
}
