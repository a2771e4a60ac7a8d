import { service } from '../../../../src/resources/types/opensmtpd/program.ts';
import { MAIL_SERVER } from '../../sandbox/needs.ts';
import { CURL, type ServiceFixture } from './fixture.ts';

const ENVELOPE = '--mail-from client@example.net --mail-rcpt nobody@localhost';

export const opensmtpd: ServiceFixture = {
  service,
  needs: MAIL_SERVER,
  fixedDirectory: '/var/spool/smtpd/settings',
  admit: '',
  write: `printf 'Subject: %s\\r\\n\\r\\n' $word | ${CURL} ${ENVELOPE} -T - smtp://$ip/client.example`,
  // Delivery follows the acknowledgement, and a crash may repeat it. An envelope in the queue has sixteen digits.
  read: `while find $disk/queue -type f -size +0 | grep -qE '/[0-9a-f]{16}$'; do
      smtpctl schedule all >&2 || true
    done
    find $disk/mail -path '*/new/*' -exec sed -n 's/^Subject: //p' {} + | sort -u`,
  harden: `sed -i 's|from any|from src 127.0.0.0/8|' $data/rules.conf
    echo 'smtp max-message-size 1M' >> $data/rules.conf`,
};
