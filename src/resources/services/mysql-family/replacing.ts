/**
 * The options with which a start of MariaDB or MySQL discards committed writes (`services/replacing.ts`).
 *
 * Reference: MySQL's manual, "Forcing InnoDB Recovery" and "Persisted System Variables"; MariaDB's, "Heuristic Recovery
 * with the Transaction Coordinator Log" and "Introduction to State Snapshot Transfers".
 */
import { resolve } from 'node:path';
import type { ReplacingSetting, Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { isOn, type Option, optionValue } from './options.ts';
import { keepsAllRows } from './statements.ts';

/** A lower level skips only what is damaged, or work that a later start makes up for. */
const FIRST_HARMFUL_RECOVERY = 4;
/** A longer file is a dump. */
const LONGEST_SCRIPT_BYTES = 256 * 1024;

export async function replacing(
  { directory }: Site,
  setup: Setup,
  ofFiles: readonly Option[],
): Promise<ReplacingSetting | null> {
  const options = [...ofFiles, ...(await persistedOptions(directory, setup))];
  const script = optionValue(options, 'init-file');
  const isScriptHarmful = script && !(await isHarmless(resolve(directory, script), setup));
  const cause = isScriptHarmful
    ? 'with "init-file", each start runs statements that can delete or overwrite rows'
    : causeIn(options);
  return cause === null ? null : { cause };
}

function causeIn(options: readonly Option[]): string | null {
  if (Number(optionValue(options, 'innodb-force-recovery')) >= FIRST_HARMFUL_RECOVERY)
    return 'with this "innodb-force-recovery", each start skips a part of the crash recovery';
  if (!/^(off|0|)$/i.test(optionValue(options, 'tc-heuristic-recover') ?? ''))
    return 'with "tc-heuristic-recover", each start guesses the outcome of the last commits';
  // A bare gcomm:// names no other server.
  const hasDonor = /:\/\/[^?]/.test(optionValue(options, 'wsrep-cluster-address') ?? '');
  if (isOn(options, 'wsrep-on') && hasDonor)
    return 'with "wsrep-on", each start can replace all data by those of another Galera node';
  return null;
}

/** Without its script, the server refuses to start. */
async function isHarmless(script: string, setup: Setup): Promise<boolean> {
  const { stdout } = await setup.ask('head', `-c${LONGEST_SCRIPT_BYTES}`, '--', script);
  return Buffer.byteLength(stdout) < LONGEST_SCRIPT_BYTES && keepsAllRows(stdout);
}

/** What MySQL's SET PERSIST_ONLY has stored. The layout around each variable differs between versions. */
async function persistedOptions(directory: string, setup: Setup): Promise<readonly Option[]> {
  const file = `${directory}/mysqld-auto.cnf`;
  if ((await setup.metadata(file)) === null) return [];
  const variables = (await setup.read('cat', file)).matchAll(
    /"(\w+)"\s*:\s*\{(?:[^{}]|\{[^{}]*\})*?"Value"\s*:\s*"([^"]*)"/g,
  );
  return [...variables].map(([, name = '', value = '']) => ({
    name: name.replaceAll('_', '-'),
    value,
  }));
}
