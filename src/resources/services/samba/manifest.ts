/** The type `samba`. */
import { seconds } from '../../manifest.ts';
import { serviceManifest } from '../manifest.ts';

export const manifest = serviceManifest({
  summary: 'A Samba file server with the share "files".',
  holds: '`files`, `shares.conf` and the accounts',
  program: 'smbd',
  port: 445,
  // Even with `sync always`, Samba syncs neither names nor a copy that a client asks the server to make.
  needsSyncMount: true,
  timeouts: seconds({ start: 120, stop: 30, interval: 10, monitor: 20 }),
  load: () => import('./program.ts'),
});
