/** Settings that a user brings to MariaDB, with the real program. */
import { expect, it, vi } from 'vitest';
import { stoppedService } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

it('a server with skip-networking starts, and is degraded', async () => {
  const { shell, act } = await stoppedService('mariadb');
  await shell('echo skip-networking >> $data/my.cnf');
  expect(await act('start')).toMatchObject({ status: expect.toBeOneOf([0, 190]) });
  expect(await act('monitor')).toMatchObject({
    status: 190,
    detail: expect.stringContaining('skip-networking'),
  });
});
