/**
 * Debian's OpenSMTPD under delivery: every mail whose receipt was acknowledged lies in the mailbox after the
 * power loss of its machine. OpenSMTPD does not flush its queue, so its file system is mounted with `sync`;
 * without that some are lost.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import {
  MAIL_APPLICATION,
  MAILBOX,
  makeSpool,
  PORT,
  SPOOL,
} from '../../../resources/support/mail-server.ts';
import { MAIL_SERVER } from '../../sandbox/needs.ts';
import { type ClientProcess, repositoryRoot, until } from '../kernel/index.ts';
import type { Lab, Machine } from '../lab.ts';
import { FLOATING_IP } from '../lab-config.ts';
import type { Scenario } from '../scenario.ts';
import { type Customers, receiptsScenario } from './receipts.ts';

const APPLICATION = {
  name: 'server',
  type: 'application',
  needs: ['data', 'address'],
  'start-timeout': '120s',
  'stop-timeout': '60s',
  'monitor-interval': '5s',
  'monitor-timeout': '20s',
  ...MAIL_APPLICATION,
  readiness: { tcp: `${FLOATING_IP}:${PORT}` },
};
const DELIVERY_LIMIT_MS = 180_000;
const LOOK_LIMIT_MS = 60_000;

export const mail: Scenario = receiptsScenario(
  {
    name: 'mail',
    about:
      'the owner of a mail server loses its power under delivery: no acknowledged mail is lost',
    lab: { needs: MAIL_SERVER },
    sabotages: ['sync'],
  },
  ({ lab, sabotage }) => {
    const options = sabotage === 'sync' ? {} : { options: ['sync'] };
    return {
      application: APPLICATION,
      mount: { directory: SPOOL, ...options },
      prepare: () => fill(lab),
      customers: clientsOf(lab),
    };
  },
);

async function fill(lab: Lab): Promise<void> {
  const first = lab.guest(1);
  const spool = join(first.share, 'spool');
  mkdirSync(spool);
  makeSpool(spool, FLOATING_IP);
  await first.ok(
    `mount /dev/lab/lun0 /mnt && cp -a /lab/spool/. /mnt/ && umount /mnt
     blockdev --flushbufs /dev/lab/lun0; echo 3 > /proc/sys/vm/drop_caches`,
    LOOK_LIMIT_MS,
  );
}

function clientsOf(lab: Lab): Customers {
  const accepted = new Set<number>();
  let clients: ClientProcess | undefined;
  let before: number | undefined;
  return {
    begin: () => {
      const program = `${repositoryRoot}/test/resources/support/mail-clients.ts`;
      clients = lab.client.spawn([process.execPath, program, FLOATING_IP, `${PORT}`]);
      clients.stderr.pipe(process.stderr);
      createInterface({ input: clients.stdout }).on('line', (line) => accepted.add(Number(line)));
    },
    receipts: async () => accepted.size,
    isServed: async () => {
      before ??= accepted.size; // whoever asks has seen that another node serves
      return accepted.size > before;
    },
    end: () => void clients?.kill('SIGKILL'),
    missing: async (served) => {
      let lost: readonly number[] = [...accepted];
      // What is not there after so long is lost, whatever the server still says of it.
      await until(
        async () => {
          const now = await look(lab.guest((await served()).id)).catch(() => null);
          if (now === null) return false; // too slow for one look, or moved meanwhile
          lost = [...accepted].filter((number) => !now.delivered.has(number));
          return lost.length === 0 || now.queued === 0;
        },
        { what: 'all is delivered', limitMs: DELIVERY_LIMIT_MS, intervalMs: 500 },
      ).catch(() => undefined);
      return { of: accepted.size, missing: lost.map(String) };
    },
  };
}

type Mailbox = { readonly delivered: ReadonlySet<number>; readonly queued: number };

/** What lies in the mailbox, whole, and how many envelopes still say to somebody what to do. */
async function look(guest: Machine): Promise<Mailbox> {
  // The queue first: what is delivered in between is seen in the mailbox.
  const output = await guest.ok(
    `find ${SPOOL}/queue -type f -size +0 | grep -cE '/[0-9a-f]{16}$'
     find ${MAILBOX}/new -type f -exec grep -h '^body of number' {} +; true`,
    LOOK_LIMIT_MS,
  );
  const [queued = '', ...mails] = output.split('\n');
  const numbers = mails.map((line) => /^body of number (\d+)$/.exec(line)?.[1]);
  return {
    delivered: new Set(numbers.filter((n) => n !== undefined).map(Number)),
    queued: Number(queued),
  };
}
