import type { ServiceFixture } from './fixture.ts';
import { mariadb } from './mariadb.ts';
import { mysqlOf } from './mysql.ts';
import { nginx } from './nginx.ts';
import { opensmtpd } from './opensmtpd.ts';
import { postgresql, postgresql18 } from './postgresql.ts';
import { redis, valkey } from './redis.ts';
import { samba } from './samba.ts';

/** By the name of the type, with Debian's programs. */
export const SERVICE_FIXTURES: Readonly<Record<string, ServiceFixture>> = {
  mariadb,
  nginx,
  opensmtpd,
  postgresql,
  redis,
  samba,
};

/** The builds that Debian 12 lacks. Each is named by the parameters `program` and `user`. */
export const OTHER_BUILDS: Readonly<Record<string, ServiceFixture>> = {
  'mysql-8': mysqlOf('mysql-8'),
  'mysql-9': mysqlOf('mysql-9'),
  'postgresql-18': postgresql18,
  valkey,
};
