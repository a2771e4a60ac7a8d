/** An operator's ordinary day around the data of a service, on real daemons. */
import { beforeAll, expect, it } from 'vitest';
import type { GroupStatus } from '../../../../src/operator/api/operator.ts';
import { CURL } from '../../contract/services/fixture.ts';
import { MAIL_SERVER, POSTGRESQL, POSTGRESQL_BIN, SAMBA } from '../../sandbox/needs.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage } from './stage.ts';

const OFTEN = { 'monitor-interval': '500ms' };
const AS_POSTGRES = 'cd / && setpriv --reuid=postgres --regid=postgres --clear-groups';
const SOCKET = '-h /run/holdfast.shop/postgresql';

let stage: Stage;

const sql = (id: number, query: string) =>
  stage.ok(id, `${AS_POSTGRES} ${POSTGRESQL_BIN}/psql -XAt ${SOCKET} -c "${query}"`);

async function expectRefused(id: number, command: string, text: string): Promise<void> {
  const { status, output } = await stage.run(id, command);
  expect(output).toContain(text);
  expect(status).not.toBe(0);
}

/** Waits until a standby says this about the group, such as "ineligible alice=2001:100". */
function standbyIs(group: string, id: number, verdict: string) {
  return stage.waitForGroup(group, `finds node${id} ${verdict}`, ({ preflight }) =>
    preflight.some(
      ({ node, eligible, detail = '' }) =>
        node === `node${id}` && `${eligible ? '' : 'in'}eligible ${detail}`.trim() === verdict,
    ),
  );
}

beforeAll(async () => {
  stage = await Stage.open({ luns: 3, needs: { ...POSTGRESQL, ...SAMBA, ...MAIL_SERVER } });
  return () => stage.close();
});

beforeAll(async () => {
  const shop = await stage.serviceGroup('shop', 0, { type: 'postgresql', ...OFTEN });
  const files = await stage.serviceGroup('files', 1, { type: 'samba', ...OFTEN });
  const resources = [
    await stage.disk(2),
    { type: 'filesystem', directory: '/var/spool/smtpd' },
    { type: 'floating-ip', address: `${floatingAddress(2)}/24` },
    { type: 'opensmtpd', ...OFTEN },
  ];
  const { status, output } = await stage.apply([
    shop,
    files,
    { ...files, name: 'mail', resources },
  ]);
  expect(status, output).toBe(0);
  for (const name of ['shop', 'files', 'mail']) await stage.served(name, 1);
});

it('a standby with other numbers for a Samba user or a shared group is ineligible', async () => {
  await stage.ok(1, 'groupadd -g 3001 sales && useradd -u 2001 -g sales -G users alice');
  await stage.ok(2, 'groupadd -g 3002 sales && useradd -u 2002 -g users alice');
  await stage.ok(3, 'useradd -u 2001 -g users mallory');
  await stage.ok(
    1,
    "printf 'x\\nx\\n' | smbpasswd -c /run/holdfast.files/samba/smb.conf -sa alice",
  );
  await standbyIs('files', 2, 'ineligible alice=2001:3001');
  await standbyIs('files', 3, 'ineligible alice=2001:3001');
  await expectRefused(3, 'holdfast move files node2', 'SERVICE_ACCOUNT_UNFIT');

  await stage.ok(2, 'groupadd -g 3001 other && usermod -u 2001 -g other alice');
  await stage.ok(3, 'userdel mallory');
  await standbyIs('files', 2, 'eligible alice in @users');
  await standbyIs('files', 3, 'eligible alice=2001:3001');

  await stage.ok(1, 'install -dm2750 -g sales /srv/files/data/files/offers');
  await standbyIs('files', 2, 'ineligible @sales=3001');
  await stage.ok(1, 'userdel alice && rmdir /srv/files/data/files/offers');
  await standbyIs('files', 3, 'eligible');
});

it('a standby with another number for a recipient of mail is ineligible, unless that is a system account', async () => {
  for (const id of [1, 2, 3]) {
    await stage.ok(
      id,
      `useradd -u ${id === 2 ? 2004 : 2003} -g users bob && useradd -ru ${980 + id} -g users agent`,
    );
  }
  for (const user of ['agent', 'bob']) {
    await stage.client(
      `printf 'Subject: hello\\r\\n\\r\\n' | ${CURL} --mail-from a@example.net --mail-rcpt ${user}@localhost ` +
        `-T - smtp://${floatingAddress(2)}/client.example`,
    );
    const mailboxes = () => stage.ok(1, 'ls /var/spool/smtpd/mail');
    await expect.poll(mailboxes, { timeout: 60_000 }).toContain(user);
  }
  await standbyIs('mail', 2, 'ineligible bob=2003:100');
  await standbyIs('mail', 3, 'eligible');

  // Now the stranger has written to a login that node3 does not have.
  await stage.ok(3, 'usermod -l carol bob');
  await standbyIs('mail', 3, 'eligible bob=2003:100');
});

it('no command stops a database that would not start again, until that is fixed', async () => {
  const { epoch } = await stage.served('shop', 1);
  await stage.ok(1, 'install -d -o postgres /var/local/space');
  await sql(1, "create tablespace fast location '/var/local/space'");
  const isHeld = ({ unsafeRestart }: GroupStatus) => unsafeRestart !== undefined;
  await stage.waitForGroup('shop', 'is held on its node', isHeld);
  await expectRefused(1, 'holdfast move shop node2', 'RESTART_UNSAFE');
  await expectRefused(1, 'holdfast standby node1', 'RESTART_UNSAFE');
  // The standby stays in force, and a new daemon has not checked the data yet.
  await stage.restartDaemon(1);
  await expectRefused(1, 'holdfast move shop node2', 'RESTART_UNSAFE');
  await stage.ok(1, 'holdfast online node1');
  const changed = await stage.serviceGroup('shop', 0, { type: 'postgresql', port: 5433 });
  const resources = changed.resources.with(1, { ...changed.resources[1], options: ['noatime'] });
  expect((await stage.apply([{ ...changed, resources }], '--yes')).output).toContain(
    'RESTART_UNSAFE',
  );
  expect(await stage.ok(1, 'holdfast why shop')).toContain('/var/local/space');
  expect(await stage.served('shop', 1)).toMatchObject({ epoch });

  await sql(1, 'drop tablespace fast');
  await stage.waitForGroup('shop', 'may move', (group) => !isHeld(group));
  await stage.ok(1, 'holdfast move shop node2');
});

it('a base backup that was copied over the data is served only after it is accepted', async () => {
  await stage.served('shop', 2);
  await sql(2, "create table words as select 'first' word");
  await stage.ok(
    2,
    `${AS_POSTGRES} ${POSTGRESQL_BIN}/pg_basebackup ${SOCKET} -cfast -D /tmp/backup`,
  );
  await sql(2, "insert into words values ('later')");
  await stage.ok(2, 'holdfast maintenance --group shop --up-to filesystem');
  await stage.ok(2, 'cp -a /tmp/backup/. /srv/shop/data');
  await expectRefused(2, 'holdfast start shop', 'outdated copy');
  await stage.ok(2, 'holdfast data accept shop');
  const { owner } = await stage.served('shop');
  expect(await sql(Number(owner?.at(-1)), 'table words')).toContain('first');
});
