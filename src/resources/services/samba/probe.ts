/**
 * Asks whether Samba answers.
 *
 * Reference: [MS-SMB2] §2.1 (transport), §2.2.1.2 (header), §2.2.3 (NEGOTIATE).
 */
import { OK } from '../../agent.ts';
import { refuses } from '../../programs/readiness.ts';
import { toolOf } from '../installation.ts';
import { as, UNPRIVILEGED } from '../port.ts';
import { probeOf } from '../probe.ts';

const OPTIONS = ['-s', '/dev/null', '-U', 'daemon', '--use-kerberos=off'];
/** A server that demands a newer dialect answers with an error, which is enough. */
const SMB_3_0_2 = 0x0302;

export const probe = probeOf({
  async query({ directory, ips, port, server }, call) {
    // Only root can enter this directory.
    const login = await call(['head', `${directory}/private/monitor`]);
    const password = /^password = (.*)/m.exec(login.stdout)?.[1];
    if (password === undefined) return refuses(login.stderr || 'the monitor has no password');
    const client = await toolOf(server.path, 'smbclient');
    const { status, stdout, stderr } = await call(
      as(UNPRIVILEGED, client, ...OPTIONS, `//${ips[0]}/probe`, '-p', `${port}`, '-c', 'ls'),
      { PASSWD: password },
    );
    // smbclient reports its own errors in the same form as the server's, so the greeting decides.
    return status === 0 ? OK : refuses(stdout || stderr || `smbclient ended with status ${status}`);
  },

  greeting: () => ({ request: negotiateRequest(), fromLoopback: true }),
  judge: () => OK,
  mayWaitFor: 'DNS and the directory of users',
});

function negotiateRequest(): Buffer {
  const header = Buffer.alloc(64);
  header.write('\xfeSMB', 'latin1');
  header.writeUInt16LE(header.length, 4);
  const body = Buffer.alloc(38);
  body.writeUInt16LE(36, 0); // StructureSize
  body.writeUInt16LE(1, 2); // DialectCount
  body.writeUInt16LE(SMB_3_0_2, 36);
  const length = Buffer.alloc(4);
  length.writeUInt32BE(header.length + body.length);
  return Buffer.concat([length, header, body]);
}
