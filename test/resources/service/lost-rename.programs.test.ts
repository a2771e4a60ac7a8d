/** nginx and OpenSMTPD acknowledge a write after a rename, and ext4 does not report an I/O error in a rename. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { STRACE } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { until } from '../../tools/until.ts';
import { prepareService, runService, stoppedService } from '../support/service-run.ts';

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

describe('nginx', () => {
  const OWN_LOCATION = 'echo "location /more/ { dav_methods PUT; }" >> $data/server.conf';

  it.each([
    ['a user for /uploads/', "echo 'client:{PLAIN}secret' >> $data/passwords"],
    ['a location of its own for uploads', OWN_LOCATION],
    ['clients that need no password', "echo 'satisfy any; allow all;' >> $data/server.conf"],
  ])('is well on ext4, until it has %s', async (_, change) => {
    const { act, shell, complaint } = await prepareService('nginx', { fstype: 'ext4' });
    expect(await act('start')).toMatchObject({ status: 0 });
    await shell("echo '# NAME:HASH' > $data/passwords");
    expect(await act('monitor')).toMatchObject({ status: 0 });
    await shell(change);
    expect(await complaint()).toMatchObject({
      status: 190,
      detail: expect.stringContaining('move the data to XFS'),
      isRestartUnsafe: false,
    });
  });

  it('is well with uploads on XFS', async () => {
    const { act, shell, admit } = await runService('nginx');
    await admit();
    await shell(OWN_LOCATION);
    expect(await act('monitor')).toMatchObject({ status: 0 });
  });
});

describe('OpenSMTPD', { timeout: 120_000 }, () => {
  /** With the mail's bucket in place and the journal empty, only the commit of the rename meets the error. */
  const PREPARE_RENAME = `install -dm700 -o opensmtpq $disk/queue/$(ls $disk/incoming | cut -c1-2)
    fsfreeze --freeze $disk; fsfreeze --unfreeze $disk`;
  const QUEUE_PROCESS =
    'for pid in $(pgrep -u opensmtpq); do [ ! /proc/$pid/root -ef $disk ] || echo $pid; done';
  /** A mail takes two renames: its text into `incoming`, and then its directory into the queue. */
  const STOP_AFTER_FIRST_RENAME = '-e inject=/^rename:signal=STOP:when=1';

  /** The server acknowledges the mail "late", although the disk fails during its last rename. Then it is killed. */
  async function afterLostRename() {
    provide(STRACE);
    const service = await runService('opensmtpd');
    const { shell, disk } = service;
    const pid = Number(await shell(QUEUE_PROCESS));
    const trace = join(service.home, 'trace');
    const traceHas = (text: string) => () =>
      existsSync(trace) && readFileSync(trace, 'utf8').includes(text);
    const tracing = shell(`strace -p ${pid} ${STOP_AFTER_FIRST_RENAME} 2> ${trace}`);
    await until(traceHas('attached'), { what: 'strace has attached' });

    const acknowledged = service.write('late');
    await until(traceHas('stopped by SIGSTOP'), { what: 'the queue process has stopped' });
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
