/** The type `postgresql`. */
import { seconds } from '../../manifest.ts';
import { serviceManifest } from '../manifest.ts';

export const manifest = serviceManifest({
  summary: 'A PostgreSQL database.',
  holds: 'the database and `postgresql.conf`',
  program: 'postgres',
  user: 'The user of the server, who must also be a superuser of the database. Default: postgres.',
  port: 5432,
  recoveryRate: 32,
  hasRecoveryTime: true,
  mayBeReadReplica: true,
  startsEarly: true,
  timeouts: seconds({ start: 300, stop: 300, interval: 10, monitor: 20 }),
  load: () => import('./program.ts'),
});
