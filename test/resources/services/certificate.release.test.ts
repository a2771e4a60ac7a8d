/** As `certificate.programs.test.ts`, with the builds that Debian 12 lacks. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { inSandbox } from '../../tools/sandbox/sandbox.ts';
import { certificateContract } from './certificate.ts';

certificateContract('postgresql-18', 'psql');
certificateContract('mysql-8', 'mysql');
certificateContract('mysql-9', 'mysql');

it('MariaDB 11.8, whose client verifies by default, passes the same tests on Debian 13', async ({
  signal,
}) => {
  const tests = ['--project=programs', 'services/certificate.programs', '-t', 'mariadb|MariaDB'];
  const vitest = [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', ...tests];
  const [file = '', ...argv] = inSandbox(vitest, { system: 'debian-13' });
  const { stdout } = await promisify(execFile)(file, argv, { env: { NO_COLOR: '1' }, signal });
  expect(stdout).toMatch(/Tests +3 passed/);
});
