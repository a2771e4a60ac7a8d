/** Prepares the spool of OpenSMTPD for a start, so that the server delivers each mail that it has accepted. */
import { requireProtected } from '../../../linux/host/trusted-path.ts';
import { type Account, as } from '../port.ts';
import type { Setup } from '../setup.ts';

export const SPOOL = '/var/spool/smtpd';

/**
 * OpenSMTPD accepts a mail by renaming its directory from `incoming` into the queue, and its start empties `incoming`.
 * But ext4 reports success for a rename that an I/O error undoes, so the sender may have got an acknowledgement.
 * If the sender has got none, the mail arrives twice, which SMTP allows (RFC 5321 §6.1).
 *
 * Only a complete mail has the file `message`. The first two digits of its name are its bucket in the queue.
 * A backup of a running server can have a mail in both places.
 */
const QUEUE_COMPLETE_MAILS = `for message in ${SPOOL}/incoming/*/message; do
  [ -e "$message" ] || continue
  mail=$(dirname "$message")
  name=$(basename "$mail")
  bucket=${SPOOL}/queue/$(printf %.2s "$name")
  mkdir -pm700 "$bucket"
  [ -e "$bucket/$name" ] || mv "$mail" "$bucket"
done`;

/** OpenSMTPD ignores a mail that is newer than its own start, and the last owner's clock may have been ahead. */
const DATE_BACK = `find ${SPOOL}/queue/ -type f -newermt now -exec touch {} +`;

export async function prepareSpool(queueUser: Account, setup: Setup): Promise<void> {
  const { name, group } = queueUser;
  // OpenSMTPD insists on these owners and modes.
  await setup.run('chmod', '711', SPOOL);
  await setup.wait(requireProtected(SPOOL));
  await setup.run('install', '-dm770', '-g', group, `${SPOOL}/offline`);
  await setup.run('install', '-dm700', '-o', name, `${SPOOL}/purge`, `${SPOOL}/temporary`);
  await setup.giveTo(`${name}:root`, `${SPOOL}/queue`);
  if (await setup.exists(`${SPOOL}/incoming`))
    await setup.giveTo(`${name}:root`, `${SPOOL}/incoming`);

  await setup.as(as(queueUser)).run('sh', '-ec', `${QUEUE_COMPLETE_MAILS}\n${DATE_BACK}`);
}
