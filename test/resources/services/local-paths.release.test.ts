/** The paths that MySQL takes from other files than `my.cnf`. */
import { expect, it, onTestFinished } from 'vitest';
import { homeOf } from '../../tools/sandbox/builds.ts';
import { stoppedService } from '../support/service-run.ts';
import { localNeedsOf, warningAfter } from './local-paths.ts';

it("a keyring's component on a local disk is reported, and a standby needs its manifest", {
  timeout: 600_000,
}, async () => {
  const service = await stoppedService('mysql-8');
  const { shell, act, complaint } = service;
  const manifest = `${homeOf('mysql-8')}/bin/mysqld.my`;
  const settings = `${homeOf('mysql-8')}/lib/plugin/component_keyring_file.cnf`;
  onTestFinished(async () => void (await shell(`rm -f ${manifest} ${settings}`)));
  const keepKeysIn = (directory: string) =>
    shell(`install -d -o $(stat -c%U $data) ${directory}
      printf '{ "path": "%s", "read_only": false }' ${directory}/ring > $data/component_keyring_file.cnf`);
  // Other tests run this build too, so only this server's own manifest names the component.
  await shell(`echo '{ "read_local_manifest": true }' > ${manifest}
    echo '{ "components": "file://component_keyring_file" }' > $data/mysqld.my
    echo '{ "read_local_config": true }' > ${settings}`);
  await keepKeysIn('$home/keys');
  await act('start');
  expect(await shell('ls $home/keys')).toBe('ring\n');
  expect(await complaint()).toMatchObject({
    code: 'SERVICE_DATA_LOCAL',
    detail: expect.stringMatching(/component_keyring_file.cnf leads to .*keys\/ring/),
  });

  await act('stop');
  await keepKeysIn('$disk/keys');
  await shell(`install -d -o $(stat -c%U $data) $home/logs`);
  await act('start');
  await shell(`${homeOf('mysql-8')}/bin/mysql --no-defaults -S $run/socket \\
    -e "set persist general_log_file = '$home/logs/general.log'"`);
  expect(await act('monitor')).toMatchObject({ status: 0, detail: '' });
  expect(localNeedsOf(service)).toEqual(['directory /logs rwx: the setting general_log_file']);
  expect(await warningAfter(service, `rm ${manifest}`)).toContain('mysqld.my');
});
