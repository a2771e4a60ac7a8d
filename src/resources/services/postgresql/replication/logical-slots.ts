/**
 * The slots of the user. From version 17 on, the standby copies each logical slot with `failover = true`. A new copy
 * is temporary, and would not survive a promotion, until the slot on the primary has advanced past the standby's own
 * horizon. So a leg waits for that before it becomes current, but not for long, because a subscriber may be down.
 *
 * Reference: the PostgreSQL manual, "Replication Slot Synchronization"; synchronize_one_slot in slotsync.c.
 */
import type { Millis } from '../../../../lib/ids.ts';
import type { Site } from '../../port.ts';
import { FIRST_WITH_FAILOVER_SLOTS, SLOT } from './names.ts';

export const COPY_SLOTS_WITHIN_MS: Millis = 20_000;

export const hasFailoverSlots = ({ server }: Site): boolean =>
  Number(server.version) >= FIRST_WITH_FAILOVER_SLOTS;

/** One name a line. On a standby, these are the copies that a promotion would keep. */
export const FAILOVER_SLOTS = `select slot_name from pg_replication_slots
  where failover and not temporary and invalidation_reason is null`;

/** A slot advances only at such a record, which the server writes by itself every 15 s. */
export const LET_SLOTS_ADVANCE = `select count(pg_log_standby_snapshot()) where exists (${FAILOVER_SLOTS})`;

/** Rows with a name and a kind. */
export const slotsThatStay = (site: Site): string => `select slot_name::text, slot_type
  from pg_replication_slots
  where not temporary and slot_name <> '${SLOT}' ${hasFailoverSlots(site) ? 'and not failover' : ''}`;
