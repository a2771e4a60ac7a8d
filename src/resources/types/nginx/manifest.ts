/** The type `nginx`. */
import { seconds } from '../../manifest.ts';
import { serviceManifest } from '../../service/manifest.ts';

export const manifest = serviceManifest({
  summary: 'The nginx web server.',
  holds: 'the pages in `www`, and `server.conf`',
  port: 80,
  needsSyncMount: true,
  timeouts: seconds({ start: 60, stop: 30, interval: 5, monitor: 10 }),
  load: () => import('./program.ts'),
});
