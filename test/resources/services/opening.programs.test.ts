/** The floating address opens no server that admits clients without a login, with the real programs. */
import { describe, expect, it, vi } from 'vitest';
import { serving, start } from '../../tools/contract/service-steps.ts';
import { CODE, expectAdopted, expectConsent, expectServingOpenly, LOCAL } from './opening.ts';

vi.setConfig({ testTimeout: 180_000 });

const REDIS = `REDISCLI_AUTH=$(sed -n 's/^requirepass //p' $data/redis.conf) redis-cli -e -s $run/socket`;
const MARIADB = 'mariadb --no-defaults -S $run/socket';

describe('a Redis that moves in', () => {
  it.each([
    `${LOCAL}; protected-mode no; requirepass ""`,
    'bind 192.0.2.1 ::*; protected-mode no',
    `${LOCAL}; requirepass secret; user app on nopass ~* +get`,
    `${LOCAL}; protected-mode no; requirepass secret; aclfile users.acl`,
  ])('is refused until "bind" names the address: %s', (lines) => expectConsent(lines));

  it.each([
    [`${LOCAL}; protected-mode yes`, 'SERVICE_LOCKED_OUT'],
    [`${LOCAL}; requirepass secret; user health on nopass +ping`, null],
  ])('starts if nobody new gets in: %s', (lines, code) => expectAdopted(lines, undefined, code));
});

describe('a server that has asked for a login', () => {
  it.each([
    {
      type: 'redis',
      file: 'redis.conf',
      open: `printf '${LOCAL}\\nuser default on nopass ~* +@all\\nprotected-mode no\\n'`,
    },
    { type: 'mariadb', file: 'my.cnf', open: "printf 'bind-address=127.0.0.1\\nskip_grant\\n'" },
    {
      type: 'opensmtpd',
      file: 'rules.conf',
      open: `printf 'action "out" relay host smtp://127.0.0.1:1\\nmatch from any for any action "out"\\n'`,
    },
  ])('is not opened by an edit and a start: $type', async ({ type, file, open }) => {
    const service = await serving(type);
    expect(await service.act('monitor')).toMatchObject({ status: 0 });
    await service.shell(`cp $data/${file} $home/before; ${open} >> $data/${file}`);
    expect(await service.complaint()).toMatchObject({ code: CODE, isRestartUnsafe: true });
    await service.act('stop');
    await service.expectRefusal(CODE);
    await service.shell(`cat $home/before > $data/${file}`);
    await start(service);
    expect(await service.read()).toEqual(['first']);
  });
});

it('a Redis that its operator has opened while it ran keeps serving', async () => {
  const service = await serving('redis');
  await service.act('monitor');
  await service.shell(`${REDIS} config set protected-mode no requirepass ''
      printf '${LOCAL}\\nprotected-mode no\\n' > $data/redis.conf`);
  await expectServingOpenly(service);
});

it.each([
  {
    type: 'postgresql',
    open: `echo 'host all nobody 10.0.0.0 255.0.0.0 trust' >> $data/pg_hba.conf`,
    consent: `echo "listen_addresses = 'localhost, $ip'" >> $data/postgresql.conf`,
  },
  {
    type: 'mariadb',
    open: `${MARIADB} -e "create role staff; create user near@localhost, gone@'%' account lock"
      ${MARIADB} -e "create user guest@'10.%'"; echo bind-address=127.0.0.1 >> $data/my.cnf`,
    consent: 'echo bind-address=0.0.0.0 >> $data/my.cnf',
  },
])('an open account of $type raises an alert, and keeps new data from starting', async (row) => {
  const service = await serving(row.type);
  await service.shell(row.open);
  await expectServingOpenly(service);
  await service.act('stop');
  service.records.accept(row.type);
  await service.expectRefusal(CODE, /pg_hba.conf|guest@10/);
  await service.shell(row.consent);
  await start(service);
  expect(await service.act('monitor')).toMatchObject({ status: 0 });
});
