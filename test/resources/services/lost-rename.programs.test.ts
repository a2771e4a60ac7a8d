/** nginx and OpenSMTPD acknowledge a write after a rename, and ext4 does not report an I/O error in a rename. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { CURL } from '../../tools/contract/services/fixture.ts';
import { STRACE } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { until } from '../../tools/until.ts';
import {
  prepareService,
  runService,
  type ServiceRun,
  stoppedService,
} from '../support/service-run.ts';

it.each([
  ['ext4', 'renamed'],
  ['xfs', 'refused'],
] as const)('a rename that meets an I/O error on %s is %s, and lost', async (fstype, answer) => {
  const { shell, disk } = await prepareService('nginx', { fstype });
  await shell('echo upload > $disk/draft');
  await disk.failWrites(async () => {
    expect(await shell('mv $disk/draft $disk/done && echo renamed || echo refused')).toContain(
      answer,
    );
  });
  disk.remount();
  expect(await shell('ls $disk')).not.toContain('done');
});

/** With an empty journal, only the commit of the next change meets an error. */
const EMPTY_JOURNAL = 'fsfreeze --freeze $disk; fsfreeze --unfreeze $disk';

/** Stops processes at a system call. `tracing` ends with these processes. */
async function intercept({ shell, home }: ServiceRun, pids: readonly string[], injection: string) {
  provide(STRACE);
  const trace = join(home, 'trace');
  const output = () => (existsSync(trace) ? readFileSync(trace, 'utf8') : '');
  const tracing = shell(`strace -p ${pids.join(',')} ${injection} 2> ${trace}`);
  await until(() => output().split('attached').length > pids.length, {
    what: 'strace has attached',
  });
  const untilStopped = () =>
    until(() => output().includes('stopped by SIGSTOP'), { what: 'a process has stopped' });
  return { untilStopped, tracing };
}

describe('nginx', { timeout: 120_000 }, () => {
  const OWN_LOCATION = `install -do www-data $data/www/more
    echo 'location /more/ { dav_methods PUT; }' >> $data/server.conf`;
  const WORKERS = 'pgrep -P $(cat $run/pid)';
  const MOUNTS = 'findmnt -rno TARGET -R $disk';
  /**
   * With a date, nginx sets the time of a file right before it renames it, so the test can stop it there. It does so
   * once for the temporary file, and a second time for a copy.
   */
  const upload = (path: string) =>
    `echo late | ${CURL} -u client:secret -H 'Date: Thu, 01 Jan 2026 00:00:00 GMT' -T - http://$ip/${path}`;

  /** The disk fails during the rename that gives an upload its name. Returns the client's result. */
  async function uploadWithLostRename(service: ServiceRun, path: string, timesSet: number) {
    const { shell, disk } = service;
    const workers = (await shell(WORKERS)).trim().split('\n');
    const injection = `-e inject=/^utime:signal=STOP:when=${timesSet}`;
    const { untilStopped, tracing } = await intercept(service, workers, injection);
    const answer = shell(`${upload(path)} && echo acknowledged || echo refused`);
    await untilStopped();
    await shell(EMPTY_JOURNAL);
    await disk.failWrites(async () => {
      await shell(`kill -CONT ${workers.join(' ')}`);
      await answer;
    });
    await service.act('kill');
    await tracing;
    disk.remount();
    expect(existsSync(`${service.data}/www/${path}`)).toBe(false);
    return (await answer).trim();
  }

  async function serving(settings = ''): Promise<ServiceRun> {
    const service = await stoppedService('nginx');
    await service.shell(settings);
    expect(await service.act('start')).toMatchObject({ status: 0 });
    return service;
  }

  it.each([
    ['into /uploads/', 'uploads/late', ''],
    ["into a location of the operator's", 'more/late', OWN_LOCATION],
    [
      'beside other temporary files',
      'uploads/late',
      'echo "client_body_temp_path $disk/t;" > $data/server.conf',
    ],
  ])('refuses an upload %s whose rename ext4 has undone', async (_, path, settings) => {
    expect(await uploadWithLostRename(await serving(settings), path, 2)).toBe('refused');
  });

  it('would acknowledge that upload without its mount', async () => {
    const service = await serving();
    await service.shell('umount $data/incoming');
    expect(await uploadWithLostRename(service, 'uploads/late', 1)).toBe('acknowledged');
  });

  it('gets its mount once, also from the monitor, and a stop removes it', async () => {
    const { act, shell, directory, data } = await serving();
    await shell('umount $data/incoming');
    const slowly = { monitorTimeoutMs: 60_000 };
    for (const verb of ['monitor', 'monitor', 'kill', 'start'] as const) {
      expect(await act(verb, slowly)).toMatchObject({ status: 0 });
      expect(await shell(MOUNTS)).toBe(`${directory}\n${data}/incoming\n`);
    }
    await act('kill');
    await act('stop');
    expect(await shell(MOUNTS)).toBe(`${directory}\n`);
  });

  it('needs no mount on XFS', async () => {
    const { act, shell, directory } = await prepareService('nginx', { fstype: 'xfs' });
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await shell(MOUNTS)).toBe(`${directory}\n`);
    expect(await act('monitor', { monitorTimeoutMs: 60_000 })).toMatchObject({ status: 0 });
  });

  it.each(['$disk', '$home'])(
    'warns of uploads on ext4 that pass through temporary files in %s',
    async (place) => {
      const { act, shell, complaint } = await serving(OWN_LOCATION);
      expect(await act('monitor', { monitorTimeoutMs: 60_000 })).toMatchObject({ status: 0 });
      await shell(`echo "client_body_temp_path ${place}/temporary;" >> $data/server.conf`);
      expect(await complaint()).toMatchObject({
        status: 190,
        detail: expect.stringContaining('an I/O error can undo an upload'),
        isRestartUnsafe: false,
      });
    },
  );
});

describe('OpenSMTPD', { timeout: 120_000 }, () => {
  /** With the mail's bucket in place, the rename is the next change. */
  const PREPARE_RENAME = `install -dm700 -o opensmtpq $disk/queue/$(ls $disk/incoming | cut -c1-2)
    ${EMPTY_JOURNAL}`;
  const QUEUE_PROCESS =
    'for pid in $(pgrep -u opensmtpq); do [ ! /proc/$pid/root -ef $disk ] || echo $pid; done';
  /** A mail takes two renames: its text into `incoming`, and then its directory into the queue. */
  const STOP_AFTER_FIRST_RENAME = '-e inject=/^rename:signal=STOP:when=1';

  /** The server acknowledges the mail "late", although the disk fails during its last rename. Then it is killed. */
  async function afterLostRename() {
    const service = await runService('opensmtpd');
    const { shell, disk } = service;
    const pid = await until(async () => Number(await shell(QUEUE_PROCESS)) || null, {
      what: 'the queue process has changed its root',
    });
    const { untilStopped, tracing } = await intercept(
      service,
      [String(pid)],
      STOP_AFTER_FIRST_RENAME,
    );

    const acknowledged = service.write('late');
    await untilStopped();
    await shell(PREPARE_RENAME);
    await disk.failWrites(async () => {
      process.kill(pid, 'SIGCONT');
      await acknowledged;
    });
    await service.act('kill');
    await tracing;
    disk.remount();
    expect(await shell('grep -rl "Subject: late" $disk')).toMatch(/^\S+incoming\S+\n$/);
    return service;
  }

  const QUEUE_A_COPY = 'cp -a $disk/incoming/* $disk/queue/$(ls $disk/incoming | cut -c1-2)';

  it.each([
    ['on the same disk', ''],
    ['in a copy that belongs to root', 'chown -R root $disk/incoming $disk/queue'],
    ['in a backup that also has it in the queue', QUEUE_A_COPY],
    ['after an owner whose clock was ahead', "touch -d '1 hour' $disk/incoming/*/*"],
  ])('delivers a mail whose rename was undone, %s', async (_, change) => {
    const { act, shell, read } = await afterLostRename();
    await shell(change);
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await read()).toEqual(['late']);
  });

  it('drops a mail that was not complete', async () => {
    const { act, shell, write, read } = await afterLostRename();
    await shell('mv $disk/incoming/*/message $disk/temporary');
    expect(await act('start')).toMatchObject({ status: 0 });
    await write('next');
    expect(await read()).toEqual(['next']);
  });

  it('moves mails with the rights of the queue, so a link leads to no file of root', async () => {
    const { act, shell } = await stoppedService('opensmtpd');
    await shell(`mkdir -p $home/secrets/00000000; touch $home/secrets/00000000/message
      rm -r $disk/incoming; ln -s $home/secrets $disk/incoming`);
    await act('start');
    expect(await shell('ls $home/secrets/00000000')).toContain('message');
  });
});
