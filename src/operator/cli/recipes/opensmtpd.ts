/** The recipe for OpenSMTPD. The path of its queue is compiled in, so the disk is mounted there. */
import { firstStart, ownedBy, type Recipe, script } from './recipe.ts';

export const opensmtpd: Recipe = {
  about: 'A mail server that delivers into maildirs',
  directory: '/var/spool/smtpd',
  waitsForLease: true,
  write({ directory, run, ip, host }) {
    const create = `rules=$new/rules.conf
echo 'table domains { localhost }' >> $rules
echo 'action "keep" maildir "${directory}/mail/%{user.username}"' >> $rules
echo 'match from any for domain <domains> action "keep"' >> $rules`;
    const configure = `cd ${directory}
chmod 711 .
install -d -m 1777 mail
install -d -m 770 -g opensmtpq offline
install -d -m 700 -o opensmtpq purge temporary
mkdir -p -m 700 queue
${ownedBy('opensmtpq:root', 'queue')}
install -d ${run}
printf 'listen on ${ip}\\ninclude "${directory}/settings/rules.conf"\\n' > ${run}/smtpd.conf`;
    return {
      install: 'apt install opensmtpd curl && systemctl disable --now opensmtpd',
      ports: [25],
      notes: [
        `After the first start, enter your domains in ${directory}/settings/rules.conf.`,
        'A recipient needs the same user number on every node. The server relays no mail.',
        'OpenSMTPD does not sync its queue, so the mount does.',
      ],
      mountOption: 'sync',
      resources: `- name: opensmtpd
  type: application
  needs: [data, address]
  start-timeout: 2min
  stop-timeout: 1min
  monitor-interval: 10s
  monitor-timeout: 20s
  parameters:
    recover:${script(4, firstStart(`${directory}/settings`, create), configure)}
    command: [smtpd, -d, -f, ${run}/smtpd.conf]
    readiness:
      command: [curl, -sS, --noproxy, "*", -X, NOOP, "smtp://${host}"]`,
    };
  },
};
