/** The manual's example for alerts by e-mail, with a stand-in for sendmail(8). */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeAll, expect, it, vi } from 'vitest';
import { checkConfig } from '../../../src/config/load.ts';
import type { Notification } from '../../../src/operator/notify/notification.ts';
import { receiverOf } from '../../../src/operator/notify/receivers.ts';
import { VALID } from '../../config/fixture.ts';
import { blockUnder } from '../../tools/lab/first-hour/manual.ts';
import { JQ } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { scratch } from '../../tools/scratch.ts';
import { ROOT } from '../../tools/tiers.ts';

const FAILOVER: Notification = {
  id: 'shop/22',
  cluster: 'shop',
  from: 'node3',
  severity: 'warning',
  topic: 'assigned/db/node2',
  text: 'shop: db has failed over',
  group: 'db',
  node: 'node2',
  epoch: 2,
  index: 22,
};

beforeAll(() => provide(JQ));
afterEach(() => vi.unstubAllEnvs());

/** Returns what sendmail has got. */
async function send(notification: Notification, { sendmailStatus = 0 } = {}) {
  const directory = scratch('holdfast-mail-');
  const sendmail = `#!/bin/sh\necho "$*" > "$0.argv"; cat > "$0.input"; exit ${sendmailStatus}`;
  writeFileSync(join(directory, 'sendmail'), sendmail, { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:${process.env['PATH']}`);
  const example = blockUnder('Send alerts by e-mail', 'yaml');
  const inClone = example.replace('/usr/share/holdfast', join(ROOT, 'config'));
  const [configured] = checkConfig('holdfast.yaml', VALID + inClone).config?.notifications ?? [];
  if (configured === undefined) throw new Error("the manual's example names no valid receiver");
  await (await receiverOf(configured)).deliver(notification, new AbortController().signal);
  const read = (name: string) => readFileSync(join(directory, `sendmail.${name}`), 'utf8');
  const [header = '', ...paragraphs] = read('input').split('\n\n');
  return { argv: read('argv').trim(), header: header.split('\n'), body: paragraphs.join('\n\n') };
}

it('a notification becomes a mail to each recipient', async () => {
  const { argv, header, body } = await send(FAILOVER);
  expect(argv).toBe('-i ops@example.org dba@example.org');
  expect(header).toContain('To: ops@example.org, dba@example.org');
  expect(header).toContain('Subject: [warning] shop: db has failed over');
  expect(body).toMatch(/^shop: db has failed over\n\nSent by node3\..* shop\/22\.\n$/);
});

it("a program's output adds no header, and reaches the body unchanged", async () => {
  const text = 'shop: "café"\r\nBcc: thief@example.org';
  const { header, body } = await send({ ...FAILOVER, text });
  expect(header).toContain('Subject: [warning] shop: "caf "  Bcc: thief@example.org');
  expect(body).toContain(text);
});

it('the delivery fails if sendmail does, so that it is repeated', async () => {
  await expect(send(FAILOVER, { sendmailStatus: 75 })).rejects.toMatchObject({
    code: 'NOTIFICATION_FAILED',
  });
});
