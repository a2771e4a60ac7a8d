/**
 * The values of PostgreSQL's settings, from the server's own parser.
 *
 * Each question costs a start of the server's program, and in a failover the clients wait for that. So the audit leaves
 * the answers that a start needs in a *memo* among the data. Its key covers all that they depend on: the program, the
 * directory, and each line of each file of settings. A start asks the parser if that key has changed.
 *
 * The service's user can forge the memo, but could as well change the settings. An audit never relies on it.
 */
import { hash } from 'node:crypto';
import { z } from 'zod';
import { stat } from '../../../linux/files.ts';
import { firstBytes } from '../../programs/application/pid-file.ts';
import type { Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { areComplete, readSettingsFiles, type SettingsFiles } from './settings-files.ts';

export const MEMO = 'holdfast.memo';

const OF_A_START = [
  'data_directory',
  'synchronous_commit',
  'max_wal_size',
  'listen_addresses',
  'unix_socket_directories',
];

const memoSchema = z.object({ key: z.string(), values: z.record(z.string(), z.string()) });
type Memo = z.infer<typeof memoSchema>;

/** `values` is empty if there is no memo for these files. */
type Reading = { readonly files: SettingsFiles; readonly values: Memo['values'] };

/** The steps of one start share one `Setup`, and so one reading. */
const readingsOfStarts = new WeakMap<Setup, Promise<Reading>>();

/** It changes nothing, and works beside a running server. */
export async function settingOf(name: string, site: Site, setup: Setup): Promise<string> {
  const remembered = setup.isOfStart ? (await readingOf(site, setup)).values[name] : undefined;
  return remembered ?? (await askParser(name, site, setup));
}

export async function settingsFilesOf(site: Site, setup: Setup): Promise<SettingsFiles> {
  return setup.isOfStart ? (await readingOf(site, setup)).files : readSettingsFiles(site, setup);
}

/** Brings the memo up to date. If it cannot be written, as on a full disk, the next start is only slower. */
export async function rememberSettings(site: Site, setup: Setup): Promise<void> {
  const keyNow = async () => await keyOf(await readSettingsFiles(site, setup), site, setup);
  const key = await keyNow();
  if (key === null || key === (await readMemo(site, setup))?.key) return;
  const values: Memo['values'] = {};
  for (const name of OF_A_START) values[name] = await askParser(name, site, setup);
  // An operator may have saved a file between two questions.
  if (key !== (await keyNow())) return;
  const write = ['sh', '-c', 'rm -f "$0" && printf "%s\\n" "$1" > "$0"'];
  await setup.ask(...write, `${site.directory}/${MEMO}`, JSON.stringify({ key, values }));
}

function askParser(name: string, { directory, run }: Site, setup: Setup): Promise<string> {
  return setup.output(`${run}+bin/postgres`, '-C', name, '-D', directory);
}

function readingOf(site: Site, setup: Setup): Promise<Reading> {
  return readingsOfStarts.getOrInsertComputed(setup, async () => {
    const [files, memo] = await Promise.all([
      readSettingsFiles(site, setup),
      readMemo(site, setup),
    ]);
    const isCurrent = memo !== null && memo.key === (await keyOf(files, site, setup));
    return { files, values: isCurrent ? memo.values : {} };
  });
}

/** Null: these settings can have no memo. The defaults differ between builds, so the key names the very program. */
async function keyOf(files: SettingsFiles, site: Site, setup: Setup): Promise<string | null> {
  if (!areComplete(files)) return null;
  const { size, mtimeMs } = await setup.wait(stat(`${site.run}+bin/postgres`));
  return hash('sha256', JSON.stringify([size, mtimeMs, site.directory, files]));
}

/** Null if it is missing, or if a power loss has torn it. */
function readMemo({ directory }: Site, setup: Setup): Promise<Memo | null> {
  const memo = firstBytes(`${directory}/${MEMO}`).then((text) =>
    memoSchema.parse(JSON.parse(text)),
  );
  return setup.wait(memo.catch(() => null));
}
