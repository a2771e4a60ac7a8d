/** OpenSMTPD. The path of its queue is compiled in, so the disk is mounted there. */

import { idsIn, isRegularId } from '../file-owners.ts';
import { expandIncludes } from '../includes.ts';
import { essentials, requireSettings } from '../places.ts';
import type { FileOwners, Place, Service, Site } from '../port.ts';
import type { RestartVerdict } from '../restart-finding.ts';
import { type Setup, setupFailure, unsuitable } from '../setup.ts';
import { opening } from './opening.ts';
import { includesIn, pathsIn, placesIn } from './places.ts';
import { probe } from './probe.ts';
import { lockout, settingsOf } from './settings.ts';
import { prepareSpool, SPOOL } from './spool.ts';

const RULES = `table domains { localhost }
action "keep" maildir "${SPOOL}/mail/%{user.username}"
match from any for domain <domains> action "keep"
`;

export const service: Service = {
  needsRoot: true,
  // Debian, Fedora and a build from the source.
  accounts: ['opensmtpq', 'smtpq', '_smtpq'],
  strangersAddFileOwners: true,
  programName: 'smtpd',
  servers: async () => ['smtpd'],

  application: ({ server, run }) => ({
    command: [server.path, '-d', '-f', `${run}/smtpd.conf`],
  }),

  create: (draft, _site, setup) => setup.addFile(`${draft}/rules.conf`, RULES),

  async vet({ directory }, _setup, { has }) {
    if (await has('rules.conf')) return;
    throw unsuitable(
      `${directory} has files, but no rules.conf; copy smtpd.conf to that name, without its "listen" lines`,
    );
  },

  async adopt(_site, setup) {
    await setup.addDirectory(`${SPOOL}/mail`, '-m1777');
    await setup.addDirectory(`${SPOOL}/queue`, '-m700');
  },

  async configure({ directory, run, ips, port }, setup) {
    const listen = ips.map((ip) => `listen on ${ip} port ${port}\n`).join('');
    await setup.generate(`${run}/smtpd.conf`, `${listen}include "${directory}/rules.conf"\n`);
  },

  async inspect(site, setup) {
    const rules = await readRules(`${site.directory}/rules.conf`, setup);
    return {
      places: [...essentials(SPOOL, 'queue', 'mail'), ...placesIn(rules)],
      settings: settingsOf(rules),
      lockout: async () => lockout(rules, site.ips),
      openBySettings: async () => opening(rules),
      prepareLaunch: () => prepareSpool(site.account, setup),
      checkRestart: () => checkSyntax(site, setup),
      usage: async () => ({ paths: pathsIn(rules) }),
      fileOwners: (written) => recipients(written, setup),
    };
  },

  probe,
};

/** A mailbox belongs to its recipient. A stranger can send mail to any system account, so those do not count. */
async function recipients(places: readonly Place[], setup: Setup): Promise<FileOwners> {
  const mailboxes = places.filter(({ use }) => use === 'written');
  return {
    users: await idsIn(mailboxes, setup, { id: '%U', tests: isRegularId('-uid') }),
    groups: [],
  };
}

async function checkSyntax({ server, run }: Site, setup: Setup): Promise<RestartVerdict> {
  const { status, stderr } = await setup.ask(server.path, '-n', '-f', `${run}/smtpd.conf`);
  if (status === 0) return { kind: 'safe' };
  const reason = `smtpd ended with status ${status}: ${stderr.trim()}`;
  // Any other status means that smtpd is missing or was killed.
  return status === 1
    ? { kind: 'unsafe', error: setupFailure(reason) }
    : { kind: 'unknown', reason };
}

/** The text of a file and of all files that it includes. OpenSMTPD cannot print its configuration. */
async function readRules(first: string, setup: Setup): Promise<string> {
  let earlier = '';
  const texts = await expandIncludes<string>(first, async (file) => {
    await requireSettings(file, setup);
    const content = await setup.output('cat', file);
    const includes = includesIn(content, earlier).map(
      (path) => ({ kind: 'include', path }) as const,
    );
    earlier += `\n${content}`;
    return [{ kind: 'content', content }, ...includes];
  });
  return texts.join('\n');
}
