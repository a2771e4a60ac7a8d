/** A client outside the cluster verifies a new database as the manual says, whichever node serves it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { ENCRYPTED, UNTRUSTED } from '../../../resources/services/certificate.ts';
import { askVersion, verifyCommand } from '../../../resources/services/certificate-manual.ts';
import { MARIADB, POSTGRESQL } from '../../sandbox/needs.ts';
import { scratch } from '../../scratch.ts';
import { floatingAddress } from '../lab-config.ts';
import { localPsql } from '../psql.ts';
import { timeMove } from './runbook.ts';
import { Stage } from './stage.ts';

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({ luns: 2, needs: { ...POSTGRESQL, ...MARIADB } });
  return () => stage.close();
});

it.each([
  {
    type: 'postgresql',
    client: 'psql',
    lun: 0,
    admit: `${localPsql('postgresql')} -c "create user app password 'secret'"`,
    byDefault: `PGPASSWORD=secret psql -h ${floatingAddress(0)} -U app -d postgres`,
  },
  {
    type: 'mariadb',
    client: 'mariadb',
    lun: 1,
    admit: `mariadb -S /run/holdfast.mariadb/mariadb/socket -e "create user app identified by 'secret'"`,
    byDefault: `mariadb -h ${floatingAddress(1)} -u app -psecret`,
  },
] as const)(
  '$type is verified before and after a move, and its key stays on its disk',
  async ({ type, client, lun, admit, byDefault }) => {
    const data = `/srv/${type}/data`;
    await stage.apply([await stage.serviceGroup(type, lun, { type })]);
    await stage.served(type, 1);
    await stage.ok(1, admit);
    expect(await stage.client(`${byDefault} ${askVersion(client)}`)).toMatch(ENCRYPTED);

    const certificate = join(scratch('holdfast-tls-'), 'shop.crt');
    const verify = () =>
      stage.client(
        verifyCommand(client, { address: floatingAddress(lun), user: 'app', certificate }),
      );
    writeFileSync(certificate, await stage.ok(1, `cat ${data}/server.crt`));
    expect(await verify()).toMatch(ENCRYPTED);
    await timeMove(stage, type, 2);
    expect(await verify()).toMatch(ENCRYPTED);

    const other = `openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=other -keyout /run/other.key \\
      -addext subjectAltName=IP:${floatingAddress(lun)} 2>/dev/null`;
    writeFileSync(certificate, await stage.ok(1, other));
    await expect(verify()).rejects.toThrow(UNTRUSTED);

    // This line holds most of the secret bits.
    const secret = await stage.ok(2, `sed -n 3p ${data}/server.key`);
    for (const id of [1, 2]) {
      const written = await stage.ok(
        id,
        `holdfast debug report /run/${type}.tar.gz >/dev/null && tar -xzOf /run/${type}.tar.gz > /run/all &&
        holdfast logs ${type} --node node${id} -n 1000 >> /run/all &&
        find /lab/trace* -type f -exec zcat -f {} + >> /run/all &&
        grep -acF -e '${secret}' -e 'PRIVATE KEY' /run/all; grep -aq ${type} /run/all`,
      );
      expect(written).toBe('0');
      expect(stage.log(id)).not.toContain(secret);
    }
  },
);
