/**
 * `ACL SAVE` replaces the file of Redis's users without a sync. A power loss can then leave that file empty, and with
 * an empty file, Redis asks nobody for a password. So each start and each check syncs the file and keeps a copy, and
 * a start puts that copy in the place of an empty file.
 */
import { resolve } from 'node:path';
import { syncCommand } from '../../../linux/process/portable-commands.ts';
import type { Site } from '../port.ts';
import { type Setup, WRITE_WHOLE } from '../setup.ts';
import type { RedisFiles } from './files.ts';

/** Makes $2 a durable copy of $1. */
const REPLACE = `${WRITE_WHOLE}; replace() { ${syncCommand('contents')} "$1" && write_whole "$2" 600 < "$1"; }`;
/** `ACL SAVE` can replace the file $0 only in a directory that Redis may change. $1 is the copy. */
const IF_REPLACEABLE = `${REPLACE}; [ -f "$0" ] && [ -w "$(dirname "$0")" ] || exit 0`;

const COPY = 'cmp -s "$0" "$1" || replace "$0" "$1"';
const RESTORE = '[ -s "$0" ] || [ ! -s "$1" ] || replace "$1" "$0"';

export const copyAclFile = stepOf(COPY);
/** A full disk must not prevent a start, so a copy that fails is left to the monitor. */
export const prepareAclFile = stepOf(`${RESTORE}; ${COPY} || true`);

/** What the next server will read at `path`. Redis itself complains of a file that it cannot read. */
export async function nextAclFile(path: string, setup: Setup): Promise<string> {
  const print = '[ -s "$0" ] && exec cat "$0"; cat "$1"';
  return (await setup.ask('sh', '-c', print, path, copyOf(path))).stdout;
}

const copyOf = (path: string) => `${path}.holdfast-copy`;

function stepOf(script: string) {
  return async ({ directory }: Site, { settings }: RedisFiles, setup: Setup): Promise<void> => {
    const file = settings.get('aclfile');
    if (!file) return;
    const path = resolve(directory, file);
    await setup.run('sh', '-ec', `${IF_REPLACEABLE}; ${script}`, path, copyOf(path));
  };
}
