/** OpenSMTPD of Debian, and what lies in its mailbox and its queue. */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

export const SMTPD = '/usr/sbin/smtpd';
/** Where it keeps its queue: compiled in. */
export const SPOOL = '/var/spool/smtpd';
export const PORT = 2525;
export const MAILBOX: string = `${SPOOL}/mail/nobody`;

const settings = (address: string): string => `listen on ${address} port ${PORT}
action "keep" maildir "${SPOOL}/mail/%{user.username}"
match from any for any action "keep"
`;

/** What the application of a group needs to be a mail server; its spool lies on the group's disk. */
export const MAIL_APPLICATION = {
  command: [SMTPD, '-F', '-f', `${SPOOL}/smtpd.conf`],
  // Of deliveries that the power loss cut short.
  recover: ['sh', '-c', `[ "$HOLDFAST_CLEAN" = yes ] || rm -f ${SPOOL}/mail/*/tmp/*`],
} as const;

/** An empty spool with its configuration, on a file system that lies at `directory` for now. */
export function makeSpool(directory: string, address: string): void {
  writeFileSync(join(directory, 'smtpd.conf'), settings(address));
  mkdirSync(join(directory, 'mail'));
  chmodSync(join(directory, 'mail'), 0o1777);
  chmodSync(directory, 0o711);
}

/** The numbers of the mails that lie in the mailbox, whole. */
export function delivered(): ReadonlySet<number> {
  const folder = join(MAILBOX, 'new');
  if (!existsSync(folder)) return new Set();
  return new Set(
    readdirSync(folder)
      .map((name) => readFileSync(join(folder, name), 'utf8'))
      .map((text) => /^Subject: number (\d+)$/m.exec(text)?.[1] ?? '')
      .filter((number) => number !== '')
      .map(Number),
  );
}

/**
 * Nothing is left on the disk that could be delivered; the server itself also says so while it has not
 * read its queue yet. An envelope has sixteen digits; one that is empty says to nobody what to do.
 */
export function queueIsEmpty(): boolean {
  return envelopes(join(SPOOL, 'queue')).every((path) => sizeOf(path) === 0);
}

function envelopes(directory: string): readonly string[] {
  try {
    const found = readdirSync(directory, { withFileTypes: true });
    return found.flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return envelopes(path);
      return /^[0-9a-f]{16}$/.test(entry.name) ? [path] : [];
    });
  } catch {
    return []; // delivered in between, and its directory with it
  }
}

/** 0 when it was delivered in between. */
function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}
