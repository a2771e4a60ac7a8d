/** All workloads. A new one is one entry. */
import { archived, asynchronous, pgbenchArchived } from './archived.ts';
import { mariadb, pgbench, postgresql, redis } from './databases.ts';
import { container, nfs, nginx, opensmtpd, samba } from './file-services.ts';
import { ledger } from './ledger.ts';
import { balanced, bgp, ownAddresses, provider } from './routed.ts';
import { threeApplications } from './three-applications.ts';
import type { Workload } from './workload.ts';

/** One for each recipe, in the order of `holdfast recipe`. */
export const SERVICES: readonly Workload[] = [
  postgresql,
  mariadb,
  redis,
  nginx,
  samba,
  nfs,
  opensmtpd,
  container,
];

export const WORKLOADS: readonly Workload[] = [
  ...SERVICES,
  pgbench,
  archived,
  pgbenchArchived,
  asynchronous,
  ledger,
  threeApplications,
  balanced,
  bgp,
  provider,
  ownAddresses,
];
