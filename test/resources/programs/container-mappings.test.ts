/** Which definitions of a container would leave data behind. */
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { ContainerParameters } from '../../../src/resources/programs/container/engines.ts';
import { judgeVolumes } from '../../../src/resources/programs/container/stranded.ts';
import { scratch } from '../../tools/scratch.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { MemoryDataRecords } from '../support/memory-data-records.ts';

type Given = Omit<ContainerParameters, 'image'>;

async function refused(given: Given, declared = ['/var/db/'], directory = '/srv/web') {
  const context = contextOf({
    resources: [resource('filesystem', { directory })],
    volumeDirectories: { common: '/srv/common' },
    dataRecords: Object.assign(new MemoryDataRecords(), { mountsBeside: () => ['/srv/beside'] }),
  });
  const parameters = { image: 'app:1', ...given };
  return (await judgeVolumes(declared, { ...context, parameters })).missing;
}

it.each<Given>([
  { volumes: ['/srv/web/data:/var/db'] },
  { volumes: ['/srv//web/:/var/./db//:Z'] },
  { volumes: ['/srv/common/db:/var/db'] },
  { volumes: ['/srv/beside/db:/var/db'] },
  { volumes: ['/etc/web:/var/db:z,ro'] },
  { volumes: ['/srv/web:/var/db', '/etc/web:/var/db/conf:ro', '/run/web:/sockets'] },
  { volumes: ['/srv/web:/var'], engine: 'containerd' },
  { volumes: ['/srv/web:/var'], options: ['--image-volume=ignore'] },
  { disposable: ['/var/db'] },
  { disposable: ['/var/db/'], volumes: ['/local:/var/db'] },
  { disposable: ['/var/db', '/cache'], options: ['-v', 'named:/cache'] },
  { options: ['-v', '/srv/web:/var/db'] },
  { options: ['-v/srv/web:/var/db'] },
  { options: ['-qv', '/srv/web:/var/db'] },
  { options: ['--volume=/srv/web:/var/db', '--volume-driver=local'] },
  { options: ['--mount', 'type=bind,source=/srv/web,target=/var/db'] },
  { options: ['--mount=type=volume,src=named,dst=/var/db,readonly'] },
  { options: ['--mount=type=tmpfs,destination=/var/db'] },
  { options: ['--tmpfs', '/var/db:size=1m'] },
])('%j may start', async (given) => {
  expect(await refused(given)).toBeUndefined();
});

it.each<[Given, string]>([
  [{}, '/var/db'],
  [{ engine: 'containerd' }, '/var/db'],
  [{ volumes: ['/srv/web:/data'] }, '/var/db'],
  [{ volumes: ['/srv/web:/var'] }, '/var/db'],
  [{ volumes: ['/srv/web:/var/db/main'] }, '/var/db'],
  [{ volumes: ['/srv/web:/var/db:O'] }, '/var/db'],
  [{ volumes: ['/srv/website:/var/db'] }, '/var/db'],
  [{ volumes: ['/srv/web/../local:/var/db'] }, '/var/db'],
  [{ volumes: ['/srv:/var/db'] }, '/var/db'],
  [{ volumes: ['/local:/var'], engine: 'containerd' }, '/var/db'],
  [{ volumes: ['/srv/web:/var/db', '/local:/var/db/wal'] }, '/var/db/wal'],
  [{ disposable: ['/var'] }, '/var/db'],
  [{ options: ['--read-only'] }, '/var/db'],
  [{ options: ['--image-volume', 'ignore'] }, '/var/db'],
  [{ options: ['--volumes-from=other'] }, '/var/db'],
  [{ options: ['-v', 'named:/var/db'] }, '/var/db'],
  [{ options: ['--mount=dst=/var/db,ro=false'] }, '/var/db'],
  [{ volumes: ['/srv/web:/var/db'], options: ['-v', '/uploads'] }, '/uploads'],
])('%j is refused for %s', async (given, path) => {
  expect(await refused(given)).toBe(path);
});

it('an image without volumes needs no mapping, and each volume is named', async () => {
  expect(await refused({}, [])).toBeUndefined();
  expect(await refused({}, ['/db', 'files'])).toBe('/db /files');
});

it('a link counts by its target, even if that is not mounted yet', async () => {
  const root = scratch('holdfast-container-mappings-');
  const disk = join(root, 'disk');
  mkdirSync(disk);
  symlinkSync(join(disk, 'data'), join(root, 'inward'));
  symlinkSync(root, join(disk, 'outward'));
  const from = (source: string) => refused({ volumes: [`${source}:/db`] }, ['/db'], disk);
  expect(await from(join(root, 'inward'))).toBeUndefined();
  expect(await from(join(disk, 'outward'))).toBe('/db');
});
