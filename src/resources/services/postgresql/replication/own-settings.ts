/**
 * Holdfast's own settings of a replicated server. They are in a file in /run that includes the user's
 * `postgresql.conf`, and that the server gets as its `config_file`. So a reload can change them, and no backup has
 * them. The file also tells a new daemon what the server is.
 *
 * Reference: the PostgreSQL manual, "Replication" and "File Locations".
 */
import { z } from 'zod';
import { lchown, readFile, rename, rm, writeFile } from '../../../../linux/files.ts';
import type { ProcessMark } from '../../../../linux/process/process.ts';
import type { LegPlace } from '../../legs.ts';
import type { Site } from '../../port.ts';
import { WRITE_WHOLE } from '../../setup.ts';
import { singleUserCommand } from '../single-user.ts';
import { hasFailoverSlots } from './logical-slots.ts';
import { SLOT, standbyName } from './names.ts';

const roleSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('primary'), required: z.int().nullable() }),
  /** `launch` has all of its command line that a definition can change. */
  z.object({ kind: z.literal('standby'), pairing: z.int(), launch: z.string() }),
]);
export type Role = z.infer<typeof roleSchema>;

export type Values = Readonly<Record<string, string>>;

/** The server reads `postgresql.auto.conf` last, so these must not be in it. */
const OWN = [
  'synchronous_standby_names',
  'synchronized_standby_slots',
  'primary_conninfo',
  'primary_slot_name',
  'sync_replication_slots',
  'hot_standby_feedback',
];
const OWN_LINE = `^[[:space:]]*(${OWN.join('|')})\\b`;
const REMOVE_LINES = `${WRITE_WHOLE}
if grep -qsiE "$1" "$0"; then grep -aviE "$1" "$0" | write_whole "$0" 600; fi`;
const EDIT_LINES = `${WRITE_WHOLE}; text=$(sed "$1" "$0") && printf '%s\\n' "$text" | write_whole "$0" 600`;

const fileOf = ({ run }: Site): string => `${run}+conf`;

const optionOf = (site: Site): string => `--config-file=${fileOf(site)}`;

/** A server that has ended has no command line. The one that Holdfast runs for a check changes no row. */
export async function lacksOwnSettings(site: Site, { pid }: ProcessMark): Promise<boolean> {
  const command = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
  const isCheck = command.startsWith(`${singleUserCommand(site).join('\0')}\0`);
  return command !== '' && !isCheck && !command.split('\0').includes(optionOf(site));
}

/** pg_rewind needs the hints, unless the data have checksums. */
export const ownOptions = (site: Site): readonly string[] => [optionOf(site), '--wal-log-hints=on'];

/** A subscriber must not get a row that the standby lacks, so logical slots wait for it as the commits do. */
export function valuesOfPrimary(site: Site, required: number | null): Values {
  return {
    synchronous_standby_names: required === null ? '' : standbyName(required),
    ...(hasFailoverSlots(site) && { synchronized_standby_slots: required === null ? '' : SLOT }),
  };
}

/** `users` stands in place of the user's files. */
export async function writeOwnSettings(
  { site, setup }: LegPlace,
  role: Role,
  values: Values,
  users = `include '${site.directory}/postgresql.conf'`,
): Promise<void> {
  const lines = Object.entries(values).map(([name, value]) => `${name} = '${value}'`);
  const draft = `${fileOf(site)}.new`;
  const write = async () => {
    await writeFile(draft, [`# ${JSON.stringify(role)}`, users, ...lines, ''].join('\n'), {
      mode: 0o400,
    });
    await lchown(draft, Number(site.account.uid), Number(site.account.gid));
    await rename(draft, fileOf(site));
  };
  await setup.wait(write());
}

/** Null: no server has been launched with this file. */
export function readRole(site: Site): Promise<Role | null> {
  return readFile(fileOf(site), 'utf8')
    .then((text) => roleSchema.parse(JSON.parse(text.slice(1, text.indexOf('\n')))))
    .catch(() => null);
}

export function removeOwnSettings({ site, setup }: LegPlace): Promise<void> {
  return setup.wait(rm(fileOf(site), { force: true }));
}

/** Removes what ALTER SYSTEM, `pg_basebackup -R` or another cluster manager has set. */
export function removeOverrides({ site, setup }: LegPlace): Promise<void> {
  return setup.run('sh', '-c', REMOVE_LINES, `${site.directory}/postgresql.auto.conf`, OWN_LINE);
}

/** Turns these lines of `postgresql.auto.conf` into comments. The server reads that file whatever its own file says. */
export async function commentOut(
  { site, setup }: LegPlace,
  lines: readonly string[],
): Promise<void> {
  const edit = lines.map((line) => `${line}s/^/# /`).join(';');
  if (edit !== '')
    await setup.run('sh', '-c', EDIT_LINES, `${site.directory}/postgresql.auto.conf`, edit);
}
