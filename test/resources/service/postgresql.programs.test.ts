/** Data and settings that a user brings to PostgreSQL, with the real program. */
import { describe, expect, it, vi } from 'vitest';
import { runService, type ServiceRun } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const AS_POSTGRES = 'setpriv --reuid=postgres --regid=postgres --clear-groups';
const WELL = { status: 0, detail: '' };

async function serving(): Promise<ServiceRun> {
  const service = await runService('postgresql');
  await service.admit();
  await service.write('first');
  return service;
}

async function expectAdopted({ records, type, act, read }: ServiceRun): Promise<void> {
  records.accept(type);
  expect(await act('start')).toMatchObject(WELL);
  expect(await read()).toEqual(['first']);
}

describe('data with the lock file of a server', () => {
  /** Leaves what a copy from Debian's running instance has. */
  const FROM_ELSEWHERE = "sed -i '2c /var/lib/postgresql/15/main' $data/postmaster.pid";

  it('are refused if the server ran elsewhere, until the file is removed', async () => {
    const service = await serving();
    await service.act('kill');
    await service.shell(FROM_ELSEWHERE);
    service.records.accept(service.type);
    await service.expectRefusal('SERVICE_DATA_UNSUITABLE', /copy them again, or remove .*\.pid/);
    await service.shell('rm $data/postmaster.pid');
    await expectAdopted(service);
  });

  it('are adopted after a crash in the same directory, also if the file is empty', async () => {
    const service = await serving();
    await service.act('kill');
    await expectAdopted(service);
    await service.act('kill');
    await service.shell(': > $data/postmaster.pid');
    await expectAdopted(service);
  });

  it('are adopted if they are a base backup', async () => {
    const service = await serving();
    await service.shell(`install -dm700 -o postgres $disk/backup
      ${AS_POSTGRES} $run+bin/pg_basebackup -c fast -h $run -D $disk/backup
      cp -a $data/postmaster.pid $disk/backup`);
    await service.act('stop');
    await service.shell(`rm -r $data; mv $disk/backup $data; ${FROM_ELSEWHERE}`);
    await expectAdopted(service);
  });
});
