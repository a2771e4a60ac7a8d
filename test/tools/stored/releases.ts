/** The releases whose files are kept here, and a way to get a working copy of those files. */
import { chmodSync, cpSync, globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Oldest first. The first two were released as the main branch, before the version began to count. */
export const RELEASES = ['587d3328', '483e3789', '2363c02e', 'febdd923', '924a8414'] as const;
export type Release = (typeof RELEASES)[number];

export const isSince = (release: Release, first: Release): boolean =>
  RELEASES.indexOf(release) >= RELEASES.indexOf(first);

/** What the release itself reported at the end of its recording. */
export type Facts = {
  /** By node. */
  readonly peerIds: Readonly<Record<string, string>>;
  /** By group. */
  readonly epochs: Readonly<Record<string, number>>;
};

/** The cgroups of a cluster have its name, so each release needs another one. */
export const clusterOf = (release: Release): string => `stored-${release}`;

export const folderOf = (release: Release): string => join(import.meta.dirname, 'files', release);

export const factsOf = (release: Release): Facts =>
  JSON.parse(readFileSync(join(folderOf(release), 'facts.json'), 'utf8'));

/** Copies the files into `directory`, because opening a database changes it. Git keeps no private modes. */
export function copyStored(release: Release, directory: string): string {
  cpSync(folderOf(release), directory, { recursive: true });
  for (const name of globSync('**', { cwd: directory })) {
    const path = join(directory, name);
    chmodSync(path, statSync(path).isDirectory() ? 0o700 : 0o600);
  }
  return directory;
}

/** The files of a node in such a copy. The configuration has the default paths, so pass the last two as overrides. */
export function placeOf(directory: string, node: string) {
  return {
    config: join(directory, node, 'holdfast.yaml'),
    dataDirectory: join(directory, node, 'data'),
    socketPath: join(directory, `${node}.sock`),
  };
}
