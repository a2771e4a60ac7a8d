/** What root does in a directory that an application owns, while the application puts links in its way. */
import { equal, match } from 'node:assert/strict';
import {
  chownSync,
  lchownSync,
  mkdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { rename, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { Parameter } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { mountAt } from '../../../src/linux/mounts.ts';
import { undo } from '../../../src/linux/undo.ts';
import { contextOf, filesystemOn } from '../support/definitions.ts';
import type { DiskStage } from '../support/disk-stage.ts';
import type { Scenario } from './addresses.ts';
import { filesystem, filter } from './labs.ts';

const context = contextOf();
const NOBODY = 65_534;
const SECRET = 'root:x:0:0:root:/root:/bin/bash\n';

export function strangeLinkScenarios(disks: DiskStage): readonly Scenario[] {
  const on = (directory: string, more: Readonly<Record<string, Parameter>> = {}) => {
    const device = disks.disk('linked', 'ext4');
    return filesystemOn({ device, directory, fstype: 'ext4', ...more });
  };
  const linkOf = (owner: number, target: string, at: string) => {
    symlinkSync(target, at);
    lchownSync(at, owner, owner);
  };
  const owned = (name: string) => {
    const directory = disks.directory(name);
    chownSync(directory, NOBODY, NOBODY);
    return directory;
  };
  return [
    {
      name: 'the write probe writes to no file that the application has chosen',
      run: async () => {
        const directory = disks.directory('probed');
        const definition = on(directory, { 'write-probe': true });
        equal((await filesystem.start(definition, context)).status, 0);
        chownSync(directory, NOBODY, NOBODY);
        const victim = join(disks.directory('etc'), 'passwd');
        writeFileSync(victim, SECRET, { mode: 0o600 });
        linkOf(NOBODY, victim, join(directory, '.holdfast-probe'));
        equal((await filesystem.monitor(definition, context)).status, 0);
        equal(readFileSync(victim, 'utf8'), SECRET);
        equal((await filesystem.stop(definition, context)).status, 0);
        disks.destroy();
      },
    },
    {
      name: 'a mount point is not where a link of the application leads',
      run: async () => {
        const etc = disks.directory('etc');
        const mine = owned('application');
        linkOf(NOBODY, etc, join(mine, 'data'));
        const definition = on(join(mine, 'data'));
        const { code, detail } = await filesystem.start(definition, context);
        equal(code, 'PATH_NOT_TRUSTED');
        match(detail, /application\/data/);
        equal(mountAt(etc), null);
        equal((await filesystem.monitor(definition, context)).status, 7);
        equal((await filesystem.kill(definition, context)).status, 0);
        disks.destroy();
      },
    },
    {
      name: 'a mount hides no files behind a link of root that the application can have renamed',
      run: async () => {
        const etc = disks.directory('settings');
        writeFileSync(join(etc, 'passwd'), SECRET);
        const name = join(owned('renaming'), 'data');
        linkOf(0, etc, name);
        equal((await filesystem.start(on(name), context)).code, 'PATH_NOT_TRUSTED');
        equal(mountAt(etc), null);
        disks.destroy();
      },
    },
    {
      name: 'a link of root is followed, also by the guardian',
      run: async () => {
        const real = disks.directory('real');
        const name = join(disks.directory('names'), 'data');
        linkOf(0, real, name);
        const definition = on(name);
        equal((await filesystem.start(definition, context)).status, 0);
        equal(mountAt(real)?.type, 'ext4');
        for (const item of filesystem.teardown(definition, context)) {
          await undo(item, { filter, clock, timeoutMs: 20_000, signal: context.signal });
        }
        equal(mountAt(real), null);
        equal((await filesystem.stop(definition, context)).status, 0);
        disks.destroy();
      },
    },
    {
      name: 'a mount is stopped where it is, although the application has moved the directory above it',
      run: async () => {
        const mine = owned('moving');
        const above = join(mine, 'above');
        mkdirSync(above);
        const definition = on(join(above, 'data'));
        equal((await filesystem.start(definition, context)).status, 0);
        await rename(above, join(mine, 'moved'));
        await symlink('/', above);
        equal((await filesystem.monitor(definition, context)).status, 0);
        equal((await filesystem.stop(definition, context)).status, 0);
        equal(mountAt(join(mine, 'moved', 'data')), null);
        disks.destroy();
      },
    },
  ];
}
