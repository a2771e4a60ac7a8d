/** As `opening.programs.test.ts`, with the builds that Debian 12 lacks. */
import { describe, it, vi } from 'vitest';
import { serving } from '../../tools/contract/service-steps.ts';
import { provideBuild } from '../../tools/sandbox/builds.ts';
import { expectAdopted, expectConsent, expectServingOpenly, LOCAL } from './opening.ts';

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

it('an account of MySQL without a password raises an alert', async () => {
  const service = await serving('mysql-8');
  await service.shell(`echo bind-address=127.0.0.1 >> $data/my.cnf
    ${provideBuild('mysql-8')}/bin/mysql --no-defaults -S $run/socket -e "create user guest@'10.%'"`);
  await expectServingOpenly(service);
});
