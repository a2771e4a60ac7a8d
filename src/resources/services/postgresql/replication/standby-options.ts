/** The command line of a server in recovery. The user's settings are those of a primary, or of an earlier restore. */
import type { Invitation } from '../../../../replica/exchange.ts';
import type { LegPlace } from '../../legs.ts';
import { settingOf } from '../settings.ts';
import { LIMITS, readControlFields } from './control-file.ts';

const TARGETS = ['', '_name', '_time', '_xid', '_lsn'].map((kind) => [
  `recovery_target${kind}`,
  '',
]);

/** Each of these could end or delay the replay, or would change the archive. */
const WHOLE_REPLAY: Readonly<Record<string, string>> = {
  ...Object.fromEntries(TARGETS),
  recovery_target_timeline: 'latest',
  recovery_min_apply_delay: '0',
  recovery_end_command: '',
  archive_cleanup_command: '',
};

const OF_STANDBY: Readonly<Record<string, string>> = {
  ...WHOLE_REPLAY,
  restore_command: '',
  hot_standby: 'on',
  // A query must not delay the replay, and with it the promotion.
  max_standby_streaming_delay: '0',
  max_standby_archive_delay: '0',
  // With 0, the standby would acknowledge nothing.
  wal_receiver_status_interval: '1s',
  wal_receiver_create_temp_slot: 'off',
};

/** With `recovery.signal` and no archive, the server replays all its WAL, and then promotes itself. */
const OF_LAST_REPLAY = { ...WHOLE_REPLAY, restore_command: 'false', hot_standby: 'off' };

/** They have no effect on a primary, so a promoted server that overrides them needs no remark. */
export const ONLY_IN_RECOVERY: readonly string[] = [
  ...Object.keys(OF_STANDBY),
  'promote_trigger_file',
];

const optionsOf = (values: Readonly<Record<string, string | number>>): readonly string[] =>
  Object.entries(values).map(([name, value]) => `--${name}=${value}`);

export const LAST_REPLAY_OPTIONS: readonly string[] = optionsOf(OF_LAST_REPLAY);

/** A limit that is lower than that of any primary whose WAL it replays would stop the standby. */
export async function standbyOptions(place: LegPlace, { limits }: Invitation) {
  const { site, setup } = place;
  const field = await readControlFields(place);
  const raised: Record<string, number> = {};
  for (const [name, label] of Object.entries(LIMITS)) {
    const least = Math.max(limits[name] ?? 0, field(`${label} setting`));
    if (Number(await settingOf(name, site, setup)) < least) raised[name] = least;
  }
  const trigger = site.server.version === '15' && { promote_trigger_file: '' };
  // On a primary, both values mean the same. A standby would archive each file a second time.
  const isAlways = (await settingOf('archive_mode', site, setup)) === 'always';
  return optionsOf({
    ...OF_STANDBY,
    ...trigger,
    ...raised,
    ...(isAlways && { archive_mode: 'on' }),
  });
}
