/** The TLS of a new database, with Debian's programs. */
import { expect, it, vi } from 'vitest';
import { expectNewData, serving, start } from '../../tools/contract/service-steps.ts';
import { BASICS, POSTGRESQL_BIN } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { scratch } from '../../tools/scratch.ts';
import { prepareService } from '../support/service-run.ts';
import { certificateContract, ENCRYPTED, shellOf } from './certificate.ts';
import { askVersion } from './certificate-manual.ts';

vi.setConfig({ testTimeout: 180_000 });

// `certificate.release.test.ts` runs this file on Debian 13 too, where no runner has installed anything.
provide(BASICS);

const PSQL = `PGPASSWORD=secret psql -h $ip -U postgres ${askVersion('psql')}`;

certificateContract('postgresql', 'psql');
certificateContract('mariadb', 'mariadb');

it("libpq still connects if its root.crt has another authority, and encrypts once it has the server's", async () => {
  const shell = shellOf(await serving('postgresql'));
  await shell(`mkdir .postgresql
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=other -keyout other.key -out .postgresql/root.crt`);
  expect(await shell(`HOME=$home ${PSQL}`)).toBe('\n');
  await shell('cat $data/server.crt >> .postgresql/root.crt');
  expect(await shell(`HOME=$home ${PSQL}`)).toMatch(ENCRYPTED);
});

it('a PostgreSQL that was built without TLS creates its database, and says so', async () => {
  const bin = scratch('holdfast-no-tls-');
  const service = await prepareService('postgresql', {
    parameters: { program: `${bin}/postgres` },
  });
  // Debian's build lacks Bonjour, and refuses that setting with the same words.
  await service.shell(
    `chmod 755 ${bin}; ln -s ${POSTGRESQL_BIN}/* ${bin}; rm ${bin}/postgres
    echo "$script" > ${bin}/postgres; chmod 755 ${bin}/postgres`,
    {
      script: `#!/bin/bash\nexec ${POSTGRESQL_BIN}/postgres "\${@/#--ssl=on/--bonjour=on}"`,
    },
  );
  await expectNewData(service);
  expect(await shellOf(service)(PSQL)).toBe('\n');
  expect(await service.shell('cat $home/*/postgresql.log')).toContain('has no TLS');
  expect(await service.act('monitor')).toMatchObject({ status: 0 });
});

it("Holdfast's own client makes no handshake with MariaDB", async () => {
  const service = await prepareService('mariadb');
  await start(service);
  expect(await service.act('monitor')).toMatchObject({ status: 0 });
  const accepts = `mariadb --no-defaults -S $run/socket -Ne "show global status like 'Ssl_accepts'" --ssl`;
  // The question itself is the first.
  expect(await service.shell(accepts)).toBe('Ssl_accepts\t1\n');
});
