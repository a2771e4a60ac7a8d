/** The type `redis`. */
import { seconds } from '../../manifest.ts';
import { serviceManifest } from '../manifest.ts';

export const manifest = serviceManifest({
  summary: 'A Redis or Valkey server that syncs each write.',
  holds: 'the data and `redis.conf`',
  program: 'redis-server',
  user: 'The user of the server. Default: redis or valkey.',
  port: 6379,
  startsEarly: true,
  timeouts: seconds({ start: 120, stop: 300, interval: 5, monitor: 10 }),
  load: () => import('./program.ts'),
});
