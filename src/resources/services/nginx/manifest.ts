/** The type `nginx`. */
import { seconds } from '../../manifest.ts';
import { serviceManifest } from '../manifest.ts';

export const manifest = serviceManifest({
  summary: 'The nginx web server.',
  holds: 'the pages in `www` and `server.conf`, or your own `nginx.conf`',
  program: 'nginx',
  user: 'The user of the workers, unless your own `nginx.conf` names one. Default: www-data or nginx.',
  port: 80,
  mayNeedSyncMount: true,
  timeouts: seconds({ start: 60, stop: 30, interval: 5, monitor: 10 }),
  load: () => import('./program.ts'),
});
