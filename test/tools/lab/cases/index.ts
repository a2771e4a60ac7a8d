/** All cases. Those that share a site follow each other. */
import { ARCHIVE_CASES } from './archives.ts';
import type { Case } from './case.ts';
import { CLIENT_DATA_CASES } from './client-data.ts';
import { CLIENT_NETWORK_CASES } from './client-network.ts';
import { CONTROLS } from './controls.ts';
import { EACH_FAULT } from './each-fault.ts';
import { EDIT_CASES } from './edits.ts';
import { GROUP_VERB_CASES } from './group-verbs.ts';
import { GROWTH_CASES } from './growth.ts';
import { HICCUP_CASES } from './hiccups.ts';
import { LAPSE_CASES } from './lapses.ts';
import { LARGE_LEG_CASES } from './large-legs.ts';
import { LOCAL_USER_CASES } from './local-users.ts';
import { LONG_LEASE_CASES } from './long-leases.ts';
import { MIRROR_ENCRYPTION_CASES } from './mirror-encryption.ts';
import { MIRROR_UPKEEP_CASES } from './mirror-upkeep.ts';
import { MIRROR_CASES } from './mirrors.ts';
import { OLD_LEG_CASES } from './old-legs.ts';
import { OUTAGE_RECORD_CASES } from './outage-records.ts';
import { OUTAGE_CASES } from './outages.ts';
import { OWN_TOOL_CASES } from './own-tools.ts';
import { OWNER_CASES } from './owners.ts';
import { PATH_CASES } from './paths.ts';
import { REDIS_LOG_OFF_CASES } from './redis-log-off.ts';
import { REPLICATED_CASES } from './replicated.ts';
import { RESERVATION_CASES } from './reservations.ts';
import { ROUTED_CASES } from './routed.ts';
import { SERVICE_CASES } from './services.ts';
import { SICK_LEG_CASES } from './sick-legs.ts';
import { TAKEOVER_CASES } from './takeovers.ts';
import { TCP_CLIENT_CASES } from './tcp-clients.ts';
import { THAW_CASES } from './thaws.ts';
import { TWO_SERVER_CASES } from './two-servers.ts';
import { UPLOAD_CASES } from './uploads.ts';
import { WAIT_CASES } from './waits.ts';

export const CASES: readonly Case[] = [
  ...CLIENT_NETWORK_CASES,
  ...OWNER_CASES,
  ...GROUP_VERB_CASES,
  ...EACH_FAULT,
  ...LONG_LEASE_CASES,
  ...HICCUP_CASES,
  ...WAIT_CASES,
  ...OUTAGE_CASES,
  ...OUTAGE_RECORD_CASES,
  ...LAPSE_CASES,
  ...TAKEOVER_CASES,
  ...THAW_CASES,
  ...RESERVATION_CASES,
  ...PATH_CASES,
  ...TWO_SERVER_CASES,
  ...MIRROR_CASES,
  ...SICK_LEG_CASES,
  ...OLD_LEG_CASES,
  ...LARGE_LEG_CASES,
  ...MIRROR_UPKEEP_CASES,
  ...MIRROR_ENCRYPTION_CASES,
  ...REPLICATED_CASES,
  ...SERVICE_CASES,
  ...ARCHIVE_CASES,
  ...UPLOAD_CASES,
  ...OWN_TOOL_CASES,
  ...CLIENT_DATA_CASES,
  ...REDIS_LOG_OFF_CASES,
  ...LOCAL_USER_CASES,
  ...GROWTH_CASES,
  ...TCP_CLIENT_CASES,
  ...EDIT_CASES,
  ...ROUTED_CASES,
  ...CONTROLS,
];
