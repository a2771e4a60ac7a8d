/** What a user has set up that a shared disk would keep through a failover, and a standby does not. */
import type { Site } from '../../port.ts';
import type { Row } from '../psql.ts';
import { hasFailoverSlots, slotsThatStay } from './logical-slots.ts';
import { FIRST_WITH_FAILOVER_SLOTS } from './names.ts';

const LOWER_COMMITS = `select concat_ws(' in ', 'the role ' || rolname, 'the database ' || datname),
    split_part(setting, '=', 2)
  from pg_db_role_setting left join pg_roles r on r.oid = setrole left join pg_database d on d.oid = setdatabase,
    unnest(setconfig) as setting
  where setting ~* '^synchronous_commit=(?!(on|true|yes|1|remote_apply)$)'`;

/** Each row is a kind, a name and a detail. */
export const risksOf = (site: Site): string =>
  `select 'slot', * from (${slotsThatStay(site)}) as slots
  union all select 'commit', * from (${LOWER_COMMITS}) as settings`;

export function remarkOn([kind, name, detail]: Row, site: Site): string {
  if (kind === 'commit')
    return `synchronous_commit is "${detail}" for ${name || 'all roles'}, so a failover can lose its commits`;
  const remedy = hasFailoverSlots(site)
    ? 'give its subscription `failover = true`'
    : `that needs PostgreSQL ${FIRST_WITH_FAILOVER_SLOTS}`;
  const loss = `the ${detail} slot ${name} does not survive a failover or a move`;
  return detail === 'logical' ? `${loss}; ${remedy}` : loss;
}
