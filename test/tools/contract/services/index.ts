import type { ServiceFixture } from './fixture.ts';
import { mariadb } from './mariadb.ts';
import { nginx } from './nginx.ts';
import { opensmtpd } from './opensmtpd.ts';
import { postgresql } from './postgresql.ts';
import { redis } from './redis.ts';
import { samba } from './samba.ts';

/** By the name of the type. */
export const SERVICE_FIXTURES: Readonly<Record<string, ServiceFixture>> = {
  mariadb,
  nginx,
  opensmtpd,
  postgresql,
  redis,
  samba,
};
