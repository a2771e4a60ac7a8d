/**
 * Asks whether PostgreSQL answers.
 *
 * Reference: the PostgreSQL manual, "Message Formats" (StartupMessage, ErrorResponse) and "Error Codes".
 */
import { OK } from '../../agent.ts';
import { degraded, refuses, starting } from '../../programs/readiness.ts';
import { as } from '../../service/port.ts';
import { probeOf } from '../../service/probe.ts';

const QUERY = 'select count(*) from pg_database';
const PROTOCOL_3_0 = 0x3_0000;
/** The server checks this before the login, and the code is the same in every language. */
const CANNOT_CONNECT_NOW = 'C57P03';

export const probe = probeOf({
  async query({ run, port }, call) {
    const psql = as('postgres', `${run}+bin/psql`, '-Xw', '-h', run, `-p${port}`, '-c', QUERY);
    const { status, stderr } = await call(psql);
    if (status === 0) return OK;
    const message = /(?:FATAL|ERROR|fe_sendauth): +(.*)/s.exec(stderr)?.[1];
    if (message === undefined) return refuses(stderr || `psql ended with status ${status}`);
    return message.includes('the database system is') ? starting(message) : degraded(message);
  },

  // Something has removed the server's shared memory, as logind does with RemoveIPC.
  fatal: /could not open shared memory segment.*No such file/,

  greeting: () => ({ request: startupMessage(), fromLoopback: true }),

  judge(answer) {
    const fields = answer.split('\0');
    const at = fields.indexOf(CANNOT_CONNECT_NOW);
    // The message follows the code. Any other refusal is about the greeting's own login.
    return at < 0 ? OK : starting(fields[at + 1]?.slice(1) ?? '');
  },
});

function startupMessage(): Buffer {
  const message = Buffer.concat([Buffer.alloc(8), Buffer.from('user\0holdfast_probe\0\0')]);
  message.writeUInt32BE(message.length);
  message.writeUInt32BE(PROTOCOL_3_0, 4);
  return message;
}
