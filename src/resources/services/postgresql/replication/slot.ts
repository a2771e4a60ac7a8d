/**
 * Holdfast's replication slot. `max_slot_wal_keep_size` would also invalidate the user's own slots, so Holdfast drops
 * its slot itself before it fills the disk. That costs a full copy, or leaves the archive to the primary.
 */
import type { Space } from '../../../../replica/port.ts';
import type { Site } from '../../port.ts';
import type { Setup } from '../../setup.ts';
import { psql } from '../psql.ts';
import { hasFailoverSlots } from './logical-slots.ts';
import { GENERATION, lsnOf, SLOT } from './names.ts';

const OURS = `from pg_replication_slots where slot_name = '${SLOT}'`;
const POSITION =
  'case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_lsn() end';
/** The slot may keep this share of the file system, and never more than is still free. */
const MOST_SHARE = 0.25;
/** A standby that copies logical slots also keeps VACUUM from removing rows. One that is gone does so this long. */
const LONGEST_HOLD = '1 hour';
const END_WITHIN_MS = 500;

export const CREATE_SLOT = `select count(pg_drop_replication_slot(slot_name)) ${OURS}
    and not active and (wal_status = 'lost' or restart_lsn is null);
  select count(*) from (select pg_create_physical_replication_slot('${SLOT}', true)
    where not exists (select ${OURS})) as created`;

/** On a standby. It never goes back. */
export const advanceSlot = (position: number): string =>
  `select count(pg_replication_slot_advance(slot_name, least(${lsnOf(position)}, pg_last_wal_replay_lsn())))
    ${OURS} and restart_lsn < least(${lsnOf(position)}, pg_last_wal_replay_lsn())`;

/** A standby that is connected can fall behind without a limit too, unless the commits wait for it. */
export function dropSlotIfLarge({ bsize, blocks, bavail }: Space, site: Site): string {
  const mostBytes = Math.floor(bsize * Math.min(blocks * MOST_SHARE, bavail));
  const isLarge = `${POSITION} - restart_lsn > ${mostBytes}`;
  const holdsRows = hasFailoverSlots(site)
    ? `coalesce(xmin, catalog_xmin) is not null and inactive_since < now() - interval '${LONGEST_HOLD}'`
    : 'false';
  return `select count(pg_terminate_backend(active_pid, ${END_WITHIN_MS})) ${OURS} and ${isLarge}
      and active_pid in (select pid from pg_stat_replication where sync_state <> 'sync');
    select count(pg_drop_replication_slot(slot_name)) ${OURS} and not active and (${isLarge} or ${holdsRows})`;
}

/** For data that were a leg, and are now on a shared disk or a mirror. Nothing would advance or drop their slot. */
export async function dropSlotOfFormerLeg(site: Site, setup: Setup): Promise<void> {
  if (site.copied !== undefined) return;
  for (const path of [`pg_replslot/${SLOT}`, GENERATION])
    if ((await setup.metadata(`${site.directory}/${path}`)) === null) return;
  await setup.ask(
    ...psql(site, `select pg_drop_replication_slot(slot_name) ${OURS} and not active`),
  );
}
