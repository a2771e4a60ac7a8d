/** The TLS of a new database, with its real server and client. */
import { X509Certificate } from 'node:crypto';
import { dirname } from 'node:path';
import { describe, expect, it } from 'vitest';
import { restartAfter, serving, start, takeOver } from '../../tools/contract/service-steps.ts';
import { POSTGRESQL_BIN } from '../../tools/sandbox/needs.ts';
import { A_MINUTE_PASSES, type ServiceRun } from '../support/service-run.ts';
import { askVersion, type Client, replaceCommands, verifyCommand } from './certificate-manual.ts';

export const ENCRYPTED = /TLSv1\.[23]/;
export const UNTRUSTED = /certificate verify failed|self.signed certificate|not trusted/i;

const RELOAD: Readonly<Record<Client, string>> = {
  psql: 'PGPASSWORD=secret psql -h $ip -U $owner -d postgres -c "select pg_reload_conf()"',
  mariadb: 'mariadb --no-defaults -S $run/socket -e "flush ssl"',
  mysql: 'mysql --no-defaults -S $run/socket -e "alter instance reload tls"',
};

/** Runs shell text in `$home`, with the build's own programs. `$owner` is the service's user. */
export function shellOf({ shell, definition }: ServiceRun) {
  const bin = dirname(String(definition.parameters['program'] ?? `${POSTGRESQL_BIN}/postgres`));
  return (script: string) =>
    shell(`cd $home; PATH=${bin}:$PATH; owner=$(stat -c%U $data); ${script}`);
}

export function certificateContract(type: string, client: Client): void {
  const user = client === 'psql' ? '$owner' : 'client';
  const verify = (certificate: string) =>
    verifyCommand(client, { address: '$ip', user, certificate });
  const byDefault =
    client === 'psql'
      ? `PGPASSWORD=secret psql -h $ip -U $owner -d postgres ${askVersion(client)}`
      : `${client} --no-defaults -h $ip -u client -psecret ${askVersion(client)}`;

  describe(`the TLS of a new ${type}`, { timeout: 180_000 }, () => {
    it('encrypts by default, and is verified after a power loss and after a replacement', async () => {
      const service = await serving(type);
      const shell = shellOf(service);
      expect(await shell(byDefault)).toMatch(ENCRYPTED);
      expect(await shell('find $data/server.key -user $owner -perm 600')).not.toBe('');
      const certificate = new X509Certificate(await shell('tee first.crt < $data/server.crt'));
      expect(certificate.validFromDate.getUTCFullYear()).toBe(2000);
      expect(certificate.validToDate.getUTCFullYear()).toBe(9999);
      expect(certificate.ca).toBe(false);
      expect(await shell(verify('first.crt'))).toMatch(ENCRYPTED);

      service.disk.cutPower('lost');
      await takeOver(service);
      expect(await shell(verify('first.crt'))).toMatch(ENCRYPTED);

      await shell(replaceCommands({ address: '$ip', owner: '$owner', data: '$data' }));
      await shell('cat first.crt server.crt > both.crt');
      await expect(shell(verify('server.crt'))).rejects.toThrow(UNTRUSTED);
      expect(await shell(verify('both.crt'))).toMatch(ENCRYPTED);
      await shell(RELOAD[client]);
      await expect
        .poll(() => shell(verify('server.crt')).catch(String), { timeout: 30_000 })
        .toMatch(ENCRYPTED);
      await expect(shell(verify('first.crt'))).rejects.toThrow(UNTRUSTED);
      expect(await shell(verify('both.crt'))).toMatch(ENCRYPTED);
      expect(await shell(byDefault)).toMatch(ENCRYPTED);
      expect(await service.act('monitor')).toMatchObject({ status: 0 });
    });

    it('reports a key that the next start could not use, unless TLS is off', async () => {
      const service = await serving(type);
      const shell = shellOf(service);
      const faults = [
        ['rm $data/server.key', 'server.key is missing'],
        ['chown root $data/server.crt', 'cannot read it'],
        ['openssl ecparam -name prime256v1 -genkey > $data/server.key', 'is not the key of'],
        ...(client === 'psql' ? [['chmod g+r $data/server.key', 'chmod 600']] : []),
      ];
      await shell('mkdir kept; cp -a $data/server.* kept');
      for (const [change, detail = ''] of faults) {
        await shell(`${change}; ${A_MINUTE_PASSES}`);
        expect(await service.complaint(), change).toMatchObject({
          status: 190,
          detail: expect.stringContaining(detail),
          isRestartUnsafe: client !== 'mysql',
        });
        await shell('cp -a kept/* $data');
        expect(await service.act('monitor'), change).toMatchObject({ status: 0 });
      }

      // This is a database as earlier releases have created it.
      const settings = client === 'psql' ? 'postgresql.conf' : 'my.cnf';
      await restartAfter(
        service,
        `rm $data/server.*; sed -Ei '/^(loose-)?ssl/d' $data/${settings}`,
      );
      expect(await service.act('monitor')).toMatchObject({ status: 0 });
      await service.act('stop');
      service.records.accept(type);
      await start(service);
      expect(await service.read()).toEqual(['first']);
      expect(await shell("find $data -name 'server.*'")).toBe('');
    });
  });
}
