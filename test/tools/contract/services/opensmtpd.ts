import { service } from '../../../../src/resources/services/opensmtpd/program.ts';
import { MAIL_SERVER } from '../../sandbox/needs.ts';
import { CURL, NEW_CERTIFICATE, type ServiceFixture } from './fixture.ts';

const ENVELOPE = '--mail-from client@example.net --mail-rcpt nobody@localhost';
const SEND = `printf 'Subject: %s\\r\\n\\r\\n' $word | ${CURL} ${ENVELOPE} -T - smtp://$ip/client.example`;

export const opensmtpd: ServiceFixture = {
  service,
  needs: MAIL_SERVER,
  fixedDirectory: '/var/spool/smtpd/settings',
  admit: '',
  write: SEND,
  // Delivery follows the acknowledgement, and a crash may repeat it. An envelope in the queue has sixteen digits.
  read: `while find $disk/queue -type f -size +0 | grep -qE '/[0-9a-f]{16}$'; do
      smtpctl schedule all >&2 || true
    done
    find $disk/mail -path '*/new/*' -exec sed -n 's/^Subject: //p' {} + | sort -u`,
  harden: `sed -i 's|from any|from src 127.0.0.0/8|' $data/rules.conf
    echo 'smtp max-message-size 1M' >> $data/rules.conf`,
  essentials: ['$data/rules.conf', '$disk/queue', '$disk/mail'],
  localPlace: `printf 'action "more" maildir "%s"\\n' $home >> $data/rules.conf`,
  outsiders: {
    'a client that sends nothing': {
      begin: 'exec bash -c "exec 3<> /dev/tcp/$ip/$port; sleep 900"',
      isReady: 'ss -Htn src $ip:$port | grep .',
    },
  },
  needFile: `${NEW_CERTIFICATE}; printf 'pki mail cert "%s"\\npki mail key "%s"\\n' $file $file >> $data/rules.conf`,
  existing: {
    // The mail waits in the queue. Debian's aliases would send it to root.
    make: `mkdir $data; chmod 711 $disk
      sed 's/ alias <aliases>//' /etc/smtpd.conf > $data/smtpd.conf
      smtpd -d -P mda -f $data/smtpd.conf &
      ip=127.0.0.1 word=old
      until ${SEND}; do kill -0 $!; done`,
    refusal: {
      code: 'SERVICE_DATA_UNSUITABLE',
      advice: 'rules.conf',
      convert: `cd $data
        sed -e /^listen/d -e 's|maildir|& "/var/spool/smtpd/mail/%{user.username}"|' smtpd.conf > rules.conf`,
    },
  },
};
