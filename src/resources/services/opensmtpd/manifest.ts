/** The type `opensmtpd`. */
import { seconds } from '../../manifest.ts';
import { serviceManifest } from '../manifest.ts';

export const manifest = serviceManifest({
  summary:
    'A mail server that delivers into maildirs. Mount its disk on /var/spool/smtpd, and set `wait-for-lease`.',
  holds: '`rules.conf`',
  program: 'smtpd',
  port: 25,
  directory: '/var/spool/smtpd/settings',
  needsSyncMount: true,
  timeouts: seconds({ start: 120, stop: 60, interval: 10, monitor: 20 }),
  load: () => import('./program.ts'),
});
