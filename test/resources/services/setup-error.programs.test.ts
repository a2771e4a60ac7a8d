/** A set-up program that fails prints its error, and then how it cleans up. */
import { expect, it } from 'vitest';
import { prepareService } from '../support/service-run.ts';

it.each(['postgresql', 'mariadb'])(
  'the first start of %s on a disk that is too small names that cause',
  { timeout: 120_000 },
  async (type) => {
    const { shell, act } = await prepareService(type);
    await shell('! cat /dev/zero > $disk/ballast; truncate -s -40M $disk/ballast; sync -f $disk');
    expect(await act('start')).toMatchObject({
      code: 'SERVICE_SETUP_FAILED',
      detail: expect.stringMatching(/No space left|error 28/),
    });
  },
);
