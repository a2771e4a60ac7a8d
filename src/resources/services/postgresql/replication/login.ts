/**
 * The login of the standby. It has a new password for each pairing, needs TLS, and is closed once the standby is
 * connected. So no clone or old image of that standby can acknowledge a commit.
 *
 * Reference: the PostgreSQL manual, "The pg_hba.conf File" and the notes of pg_rewind; RFC 5802, RFC 7677.
 */
import { createHmac, hash, pbkdf2, randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { CERTIFICATE, createCertificate, findKeyFault, KEY } from '../../certificate.ts';
import type { LegPlace } from '../../legs.ts';
import { WRITE_WHOLE } from '../../setup.ts';
import { READER, ROLE, unsupported } from './names.ts';
import { queryApart } from './session.ts';

const MARK = '# set by Holdfast';
/**
 * They name no address, because the standby's source address and its reverse lookup need not match its interconnect
 * address. The password is the protection.
 */
const RULES = [
  `hostssl replication,postgres ${ROLE} all scram-sha-256 ${MARK}`,
  `host replication,all ${ROLE} all reject ${MARK}`,
];
/** Puts the lines $1 first into the file $0, in place of its marked lines. It keeps the file's mode. */
const SET_RULES = `${WRITE_WHOLE}; file=$(realpath -e "$0") && [ -r "$file" ] || exit
rules() { printf '%s\\n' "$1"; grep -av '${MARK}$' "$file"; true; }
rules "$1" | cmp -s - "$file" || rules "$1" | write_whole "$file" "$(stat -c%a "$file")"`;
const FILE_FUNCTIONS = [
  'pg_ls_dir(text, boolean, boolean)',
  'pg_stat_file(text, boolean)',
  'pg_read_binary_file(text)',
  'pg_read_binary_file(text, bigint, bigint, boolean)',
];
/** The password is random, so more rounds would add nothing. This is PostgreSQL's default. */
const ROUNDS = 4_096;

const createRole = (role: string) =>
  `select 'create role ${role}' where to_regrole('${role}') is null \\gexec\n`;

/** Ends the sessions of the role, apart from those for which `kept` holds. */
export const endSessions = (kept: string, waitMs = 0): string =>
  `select count(pg_terminate_backend(pid, ${waitMs})) from pg_stat_activity
    where usename = '${ROLE}' and not (${kept})`;

/** The worker that copies logical slots logs in again and again. It gets neither the stream nor any file. */
export const closeLogin = (keepsPassword: boolean): string =>
  `select 'alter role ${ROLE} noreplication ${keepsPassword ? '' : 'nologin password null'}',
    'revoke ${READER} from ${ROLE}' where to_regrole('${ROLE}') is not null \\gexec\n`;

export async function openLogin(place: LegPlace, password: string): Promise<void> {
  const file = await queryApart(place, 'show hba_file');
  await place.setup.run('sh', '-c', SET_RULES, file, RULES.join('\n'));
  await queryApart(
    place,
    `${createRole(ROLE)}${createRole(READER)}
    grant execute on function ${FILE_FUNCTIONS.join(', ')} to ${READER};
    grant connect on database postgres to ${ROLE};
    alter role ${ROLE} login replication inherit connection limit -1 valid until 'infinity'
      password '${await verifierOf(password)}';
    grant ${READER} to ${ROLE}`,
  );
}

/** For data that a user has brought. Clients that do not ask for TLS go on without it. */
export async function turnTlsOn(place: LegPlace): Promise<void> {
  const { site, setup } = place;
  if (!(await setup.exists(`${site.directory}/${KEY}`))) {
    await createCertificate(site.directory, site, setup);
    await setup.run('sync', '-d', `${site.directory}/${KEY}`, `${site.directory}/${CERTIFICATE}`);
  }
  const fault = await findKeyFault(site, setup);
  if (fault !== null) throw unsupported(`the standby needs TLS, but ${fault}`);
  await queryApart(
    place,
    `alter system set ssl_key_file = '${KEY}'; alter system set ssl_cert_file = '${CERTIFICATE}';
    alter system set ssl = on`,
  );
}

/** The server stores this, and so never sees the password itself. */
async function verifierOf(password: string): Promise<string> {
  const salt = randomBytes(16);
  const salted = await promisify(pbkdf2)(password, salt, ROUNDS, 32, 'sha256');
  const keyOf = (name: string) => createHmac('sha256', salted).update(name).digest();
  const stored = hash('sha256', keyOf('Client Key'), 'base64');
  return `SCRAM-SHA-256$${ROUNDS}:${salt.toString('base64')}$${stored}:${keyOf('Server Key').toString('base64')}`;
}
