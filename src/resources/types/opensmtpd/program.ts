/** OpenSMTPD. The path of its queue is compiled in, so the disk is mounted there. */
import type { Service } from '../../service/port.ts';
import { probe } from './probe.ts';

const SPOOL = '/var/spool/smtpd';
const RULES = `table domains { localhost }
action "keep" maildir "${SPOOL}/mail/%{user.username}"
match from any for domain <domains> action "keep"
`;

export const service: Service = {
  programs: async () => ['smtpd', 'curl'],

  application: ({ run }) => ({
    command: ['smtpd', '-d', '-f', `${run}/smtpd.conf`],
  }),

  async setUp({ directory, run, ips, port }, setup) {
    await setup.firstStart(directory, (draft) => setup.write(`${draft}/rules.conf`, RULES));
    await setup.run('chmod', '711', SPOOL);
    await setup.run('install', '-dm1777', `${SPOOL}/mail`);
    await setup.run('install', '-dm770', '-g', 'opensmtpq', `${SPOOL}/offline`);
    await setup.run('install', '-dm700', '-o', 'opensmtpq', `${SPOOL}/purge`, `${SPOOL}/temporary`);
    await setup.run('mkdir', '-pm700', `${SPOOL}/queue`);
    await setup.giveTo('opensmtpq:root', `${SPOOL}/queue`);
    const listen = ips.map((ip) => `listen on ${ip} port ${port}\n`).join('');
    await setup.write(`${run}/smtpd.conf`, `${listen}include "${directory}/rules.conf"\n`, '-D');
  },

  probe,
};
