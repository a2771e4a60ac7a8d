/** Settings that change under a running server, with the builds that Debian 12 lacks. */
import { homeOf } from '../../tools/sandbox/builds.ts';
import {
  describeChanges,
  mysqlChanges,
  POSTGRESQL_CHANGES,
  redisChanges,
} from './changed-settings.ts';

describeChanges('postgresql-18', POSTGRESQL_CHANGES);
describeChanges('valkey', redisChanges(`${homeOf('valkey')}/bin/valkey-cli`));
describeChanges(
  'mysql-8',
  mysqlChanges(
    `${homeOf('mysql-8')}/bin/mysql`,
    'connection_control',
    'connection_control_min_connection_delay=2000',
  ),
);
describeChanges('redis', redisChanges('redis-cli'), 'redis-6');
describeChanges('redis', redisChanges('redis-cli'), 'redis-8');
