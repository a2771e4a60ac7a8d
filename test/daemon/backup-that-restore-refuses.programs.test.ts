/** A backup has a checksum, so no operator can correct the configuration in it for a rule that came later. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { contextOf } from '../../src/cli/command.ts';
import { readBackup } from '../../src/cli/setup/backup.ts';
import { restore } from '../../src/cli/setup/restore.ts';
import { checkConfig, loadConfig } from '../../src/config/load.ts';
import { survey } from '../../src/daemon/raft/io/recovery.ts';
import { scratch } from '../tools/scratch.ts';
import { copyStored, factsOf, placeOf, type Release } from '../tools/stored/releases.ts';

// Another test may run the daemons of these files at the moment, so the new node also needs other addresses.
const address = ['a=127.77.199.1:17400', 'b=127.78.199.1:17400'];
vi.mock('../../src/cli/setup/running-node.ts', () => ({ findRunning: async () => null }));

it.each<[Release, string]>([
  ['febdd923', 'MUST_BE_CRITICAL'],
  ['2363c02e', 'UNKNOWN_RESOURCE_TYPE'],
  ['924a8414', ''],
  ['483e3789', ''],
])('backup-that-restore-refuses: that of %s is restored %s', async (release, refusal) => {
  const directory = copyStored(release, scratch('holdfast-backup-'));
  const file = join(directory, 'backup');
  const { faults } = checkConfig(file, (await readBackup(file)).config);
  const errors = faults.filter(({ severity }) => severity === 'error');
  expect(errors.map(({ code }) => code).join()).toBe(refusal);

  const { config: path, dataDirectory, socketPath: socket } = placeOf(directory, 'new');
  mkdirSync(join(directory, 'new'), { mode: 0o700 });
  const context = { ...contextOf({ socket }), print: () => undefined };
  await restore(context, file, { config: path, dataDirectory, address, force: true });
  const config = await loadConfig(path);
  const { state } = await survey({ ...config, directory: join(dataDirectory, 'log') });
  expect(config.notifications).toHaveLength(1);
  expect(Object.keys(state.groups).toSorted()).toEqual(
    Object.keys(factsOf(release).epochs).toSorted(),
  );
});
