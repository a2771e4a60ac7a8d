/**
 * The settings with which Redis or Valkey starts from other data than its own log.
 *
 * Reference: "BACKUP / RESTORE" and "REPLICATION" in redis.conf; `aofSetupAfterPreloadFile` in Redis's aof.c.
 */

import { syncCommand } from '../../../linux/process/portable-commands.ts';
import type { ReplacingSetting, Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { existingLog, type RedisFiles } from './files.ts';

type Settings = Pick<RedisFiles, 'settings'>;

/** Gives each file of the log $0 a second name, below a new directory beside that log. */
const KEEP = `log=$(realpath "$0"); kept=$(mktemp -d "$log.replaced-XXXX")
cp -al "$log" "$kept"; ${syncCommand('file-system')} "$kept"`;

export const isReplica = ({ settings }: Settings): boolean =>
  !/^no\W+one$/i.test(settings.get('replicaof') ?? 'no one');

/** Such a snapshot must keep its name for this start. */
export const preloadsSnapshot = ({ directory }: Site, files: RedisFiles): boolean =>
  files.settings.get('preload-file') === `rdb:${directory}/${files.snapshot}`;

export function replacing(files: Settings): ReplacingSetting | null {
  if (files.settings.get('preload-file'))
    return { cause: 'with "preload-file", each start loads a backup and deletes all later writes' };
  if (isReplica(files))
    return { cause: 'with "replicaof", each start replaces all keys by those of the master' };
  return null;
}

/** `holdfast data accept` may have been meant for something else, so the start that it allows deletes no write. */
export async function keepReplacedLog(site: Site, files: RedisFiles, setup: Setup): Promise<void> {
  if (replacing(files) === null) return;
  const log = (await existingLog(site, files, setup))?.split('/')[0];
  if (log !== undefined) await setup.run('sh', '-ec', KEEP, `${site.directory}/${log}`);
}
