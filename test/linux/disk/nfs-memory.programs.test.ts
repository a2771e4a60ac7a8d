/** What an NFS server inherits. The scenario `nfs-locks` has the real server and clients. */
import { existsSync, lchownSync, symlinkSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import {
  forgetFormerClients,
  formerClients,
  inheritNfsMemory,
} from '../../../src/linux/disk/nfs-memory.ts';
import { must } from '../../resources/support/shell.ts';
import { scratch } from '../../tools/scratch.ts';

it('NFSv3 clients are remembered over two quick failovers, also from a half-renamed record', async () => {
  const directory = scratch('holdfast-nfs-');
  const start = () => inheritNfsMemory(directory, userInfo());
  const lock = (file: string, client: string) =>
    writeFileSync(
      join(directory, 'statd/sm', file),
      `0100007f 000186b5 00000003 00000010 00 ${client} node1\n`,
    );
  await start();
  lock('ada.example.net', '192.0.2.7');
  lock('192.0.2.8.new', '192.0.2.8');
  await start();
  await start();
  expect((await formerClients(directory)).toSorted()).toEqual(['192.0.2.7', '192.0.2.8']);
  lock('ada.example.net', '192.0.2.7');
  await forgetFormerClients(directory);
  await start();
  expect(await formerClients(directory)).toEqual(['192.0.2.7']);
});

it("forgetting does not follow another user's link", async () => {
  const directory = scratch('holdfast-nfs-');
  writeFileSync(join(directory, 'dear'), '');
  symlinkSync(directory, join(directory, 'former'));
  lchownSync(join(directory, 'former'), 65_534, 65_534);
  await expect(forgetFormerClients(directory)).rejects.toMatchObject({ code: 'PATH_NOT_TRUSTED' });
  expect(existsSync(join(directory, 'dear'))).toBe(true);
});

it.each([
  'mkfifo statd/sm/a former/b; mkdir statd/sm/c; ln -s ../../dear/record statd/sm/d',
  'truncate -s 100G statd/sm/a',
  'rmdir statd/sm; ln -s ../dear statd/sm; chown -h nobody statd/sm',
  'ln -s ../dear/record nfsdcld/main.sqlite',
])('after "%s", the server starts and other files stay', async (plant) => {
  const directory = scratch('holdfast-nfs-');
  const shell = (script: string) => must('sh', '-ec', `cd ${directory}; ${script}`);
  const start = () => inheritNfsMemory(directory, { uid: 65_534, gid: 65_534 });
  await start();
  shell('mkdir dear; echo 0100007f 000186b5 00000003 00000010 00 secret node1 > dear/record');
  shell(`echo no record > former/letter; ${plant}`);
  await start();
  expect(await formerClients(directory)).toEqual([]);
  await forgetFormerClients(directory);
  const owners = shell('ls nfsdcld; stat -c%U dear dear/record former/letter statd/sm');
  expect(owners.trim().split('\n')).toEqual(['root', 'root', 'root', 'nobody']);
});
