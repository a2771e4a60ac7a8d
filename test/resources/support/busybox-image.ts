/** A container image that holds only the host's static busybox, as an archive that every engine loads. */
import { hash } from 'node:crypto';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { must } from './shell.ts';

export const IMAGE = 'localhost/holdfast-test:1';

/** Returns the path of the archive. The image runs `script` with busybox's shell, and declares `volumes`. */
export function busyboxImage(
  directory: string,
  script: string,
  volumes: readonly string[] = [],
): string {
  const path = (name: string) => join(directory, name);
  mkdirSync(path('root/bin'), { recursive: true });
  copyFileSync('/bin/busybox', path('root/bin/sh'));
  must('tar', '-C', path('root'), '-cf', path('layer.tar'), 'bin');
  const config = {
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    config: {
      Cmd: ['/bin/sh', '-c', script],
      Volumes: Object.fromEntries(volumes.map((volume) => [volume, {}])),
    },
    rootfs: {
      type: 'layers',
      diff_ids: [`sha256:${hash('sha256', readFileSync(path('layer.tar')))}`],
    },
  };
  const manifest = [{ Config: 'config.json', RepoTags: [IMAGE], Layers: ['layer.tar'] }];
  writeFileSync(path('config.json'), JSON.stringify(config));
  writeFileSync(path('manifest.json'), JSON.stringify(manifest));
  must(
    'tar',
    '-C',
    directory,
    '-cf',
    path('image.tar'),
    'layer.tar',
    'config.json',
    'manifest.json',
  );
  return path('image.tar');
}
