/** The type `nginx`. */
import { seconds } from '../../manifest.ts';
import { serviceManifest } from '../../service/manifest.ts';

export const manifest = serviceManifest({
  summary: 'A web server that also takes uploads.',
  holds: 'the pages in `www`, `server.conf` and `passwords`',
  port: 80,
  needsSyncMount: true,
  timeouts: seconds({ start: 60, stop: 30, interval: 5, monitor: 10 }),
  load: () => import('./program.ts'),
});
