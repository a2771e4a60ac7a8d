/** As `opening.programs.test.ts`, with the builds that Debian 12 lacks. */
import { describe, expect, it, vi } from 'vitest';
import { serving, start } from '../../tools/contract/service-steps.ts';
import { provideBuild } from '../../tools/sandbox/builds.ts';
import { CODE, expectAdopted, expectConsent, expectServingOpenly, LOCAL } from './opening.ts';

vi.setConfig({ testTimeout: 180_000 });

describe('Redis 6, whose protected mode ends with any "bind",', () => {
  const program = () => `${provideBuild('redis-6')}/bin/redis-server`;

  it.each([`${LOCAL}; protected-mode yes`, 'port 6379'])('is refused: %s', (lines) =>
    expectConsent(lines, program()),
  );

  it.each([`${LOCAL}; requirepass secret`, 'protected-mode no'])('starts: %s', (lines) =>
    expectAdopted(lines, program()),
  );
});

it('Valkey is refused without its protected mode', async () => {
  const program = `${provideBuild('valkey')}/bin/valkey-server`;
  await expectConsent(`${LOCAL}; protected-mode no`, program);
});

it.each(['mysql-8', 'mysql-9'] as const)(
  'an open account of %s raises an alert, and keeps new data from starting',
  async (build) => {
    const service = await serving(build);
    await service.shell(`echo bind-address=127.0.0.1 >> $data/my.cnf
      ${provideBuild(build)}/bin/mysql --no-defaults -S $run/socket -e "create user guest@'10.%'"`);
    await expectServingOpenly(service);
    await service.act('stop');
    service.records.accept(build);
    // Even a read-only server changes the time of its directory, so `expectRefusal` is too strict.
    const listing = () => service.shell("find $data -mindepth 1 -printf '%p %s %T@\\n' | sort");
    const before = await listing();
    const detail = expect.stringContaining('guest@10');
    expect(await service.act('start')).toMatchObject({ code: CODE, detail });
    expect(await listing()).toBe(before);
    await service.shell('echo bind-address=0.0.0.0 >> $data/my.cnf');
    await start(service);
    expect(await service.read()).toEqual(['first']);
  },
);
