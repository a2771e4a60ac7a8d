/** What a client without special rights does must not fail a service's checks, or prevent its next start. */
import { linkSync, readdirSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import { SMB_CLIENT } from '../../tools/contract/services/samba.ts';
import { runService, stoppedService } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const WELL = { status: 0, detail: '' };
const PATIENT = { monitorTimeoutMs: 60_000 };

it('a directory with more names than a command may print is served, and can be accepted', async () => {
  const { data, shell, act, read, records } = await stoppedService('mariadb');
  // Otherwise each of the names would cost a commit. The start adds the option again.
  await shell('mount -o remount,async $disk; touch $data/first');
  for (let count = 0; count < 20_000; count++)
    linkSync(`${data}/first`, `${data}/${`${count}`.padEnd(250, 'x')}`);
  expect(await act('start')).toMatchObject(WELL);
  await act('stop');
  records.accept('mariadb');
  expect(await act('start')).toMatchObject(WELL);
  expect(await read()).toEqual(['first']);
});

it('databases that come and go hold no group back', async () => {
  const { data, client, act, records } = await runService('mariadb');
  client(`perl -e 'for (;;) { mkdir "${data}/t$_" for 1..50; rmdir "${data}/t$_" for 1..50 }'`);
  for (let check = 0; check < 15; check++) {
    expect(await act('monitor', PATIENT)).toMatchObject(WELL);
    expect(records.unsafeRestart).toBeNull();
  }
});

it("a script's error does not make Redis look as if it were loading", async () => {
  const { shell, act } = await runService('redis');
  // JavaScript's regular expressions take these three bytes for the end of a line.
  const script = String.raw`return redis.error_reply('\226\128\168loading_loaded_perc x')`;
  const info = await shell(
    `export REDISCLI_AUTH=$(sed -n 's/^requirepass //p' $data/redis.conf)
    redis-cli -h $ip eval "$script" 0; redis-cli -h $ip info`,
    { script },
  );
  expect(info).toContain('loading_loaded_perc:');
  expect(await act('monitor', PATIENT)).toMatchObject(WELL);
});

it('thousands of different errors of a script leave Redis well', async () => {
  const { shell, act } = await runService('redis');
  const info = await shell(`export REDISCLI_AUTH=$(sed -n 's/^requirepass //p' $data/redis.conf)
    seq -f "eval \\"return redis.error_reply('BUSY%020g x')\\" 0" 6000 | redis-cli -h $ip > /dev/null
    redis-cli -h $ip info | wc -c`);
  expect(Number(info)).toBeGreaterThan(200_000);
  expect(await act('monitor', PATIENT)).toMatchObject(WELL);
});

it("the owner of the database postgres cannot forge the server's fatal error", async () => {
  const { shell, act } = await runService('postgresql');
  await shell(`setpriv --reuid=postgres $run+bin/psql -XAtw -h $run -c "create user eve;
    alter database postgres owner to eve; set role eve;
    alter database postgres set local_preload_libraries = 'could not open shared memory segment'"`);
  expect(await act('monitor', PATIENT)).toMatchObject(WELL);
});

it.each([
  ['opensmtpd', 0],
  ['samba', expect.toSatisfy((status) => status !== 0)],
])("a standby of %s whose account has a file owner's uid", async (type, status) => {
  const { records, act } = await stoppedService(type);
  // On this node, that uid is the user daemon's.
  records.change(type, { fileOwners: ['admin=1:1'] });
  expect(await act('preflight')).toMatchObject({ status, code: 'SERVICE_ACCOUNT_UNFIT' });
});

it("a standby that has a recipient's name with another uid is ineligible", async () => {
  const { records, act } = await stoppedService('opensmtpd');
  records.change('opensmtpd', { fileOwners: ['daemon=2001:2001'] });
  for (const verb of ['preflight', 'start'] as const) {
    const { status, code } = await act(verb);
    expect(code).toBe('SERVICE_ACCOUNT_UNFIT');
    expect(status).not.toBe(0);
  }
});

it.each([
  ['a client', 'games', false],
  ['root', 'root', true],
])('a system group on a directory of %s', async (_, owner, isRecorded) => {
  const { shell, act, records } = await runService('samba');
  await shell(`install -dm2770 -o ${owner} -g mail $data/files/team`);
  expect(await act('monitor', PATIENT)).toMatchObject(WELL);
  expect(JSON.stringify(records.expected('samba')).includes('@mail=')).toBe(isRecorded);
});

it('an SMB1 client cannot make a link', async () => {
  const { shell, admit, act, data } = await runService('samba');
  await admit();
  await shell("printf '[global]\\nserver min protocol = NT1\\n' >> $data/shares.conf");
  await act('stop');
  expect(await act('start')).toMatchObject(WELL);
  await shell(`${SMB_CLIENT} -m NT1 --option='client min protocol=NT1' <<END || true
    mkdir plain
    posix
    symlink /tmp scans
END`);
  expect(readdirSync(`${data}/files`)).toEqual(['plain']);
});

it("Samba serves none of the node's usershares, which lie on a local disk", async () => {
  const { shell } = await runService('samba');
  expect(await shell('testparm -s --parameter-name="usershare max shares" $run/smb.conf')).toBe(
    '0\n',
  );
});
