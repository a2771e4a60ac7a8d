/** nginx and OpenSMTPD acknowledge a write after a rename, and ext4 does not report an I/O error in a rename. */
import { describe, expect, it } from 'vitest';
import { prepareService, runService } from '../support/service-run.ts';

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
  ])('is well on ext4, until it has %s', async (_, change) => {
    const { act, shell, complaint } = await prepareService('nginx', { fstype: 'ext4' });
    expect(await act('start')).toMatchObject({ status: 0 });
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
  /** Stops the server with the mails "kept" and "lost" in its queue, and undoes the rename of the second one. */
  async function afterLostRename() {
    const service = await runService('opensmtpd');
    await service.shell('smtpctl pause mda');
    for (const word of ['kept', 'lost']) await service.write(word);
    await service.act('kill');
    await service.shell(`mail=$(dirname $(grep -rl 'Subject: lost' $disk/queue))
      mv $mail $disk/incoming; rmdir --ignore-fail-on-non-empty $(dirname $mail)`);
    return service;
  }

  it('delivers a mail whose rename into the queue was undone', async () => {
    const { act, read } = await afterLostRename();
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await read()).toEqual(['kept', 'lost']);
  });

  it('drops a mail that was not complete', async () => {
    const { act, shell, read } = await afterLostRename();
    await shell('mv $disk/incoming/*/message $disk/temporary');
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await read()).toEqual(['kept']);
  });

  it('moves the mail with the rights of the queue, so a link leads to no file of root', async () => {
    const { act, shell } = await afterLostRename();
    await shell(`mkdir -p $home/secrets/00000000; touch $home/secrets/00000000/message
      rm -r $disk/incoming; ln -s $home/secrets $disk/incoming`);
    await act('start');
    expect(await shell('ls $home/secrets/00000000')).toContain('message');
  });
});
