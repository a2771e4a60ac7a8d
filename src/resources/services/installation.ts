/**
 * Finds a service's program and account on this node, and compares them with the record of its data. A node that
 * differs could not open the files, or could not read their format.
 */
import { basename, dirname, isAbsolute, join } from 'node:path';
import type { DataRecord } from '../../cluster/service-data.ts';
import { hasCode } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { type Login, localGroups, localUsers } from '../../linux/host/accounts.ts';
import { requireProtected } from '../../linux/host/trusted-path.ts';
import { loginOf } from '../../linux/process/program-environment.ts';
import { isInstalled, run } from '../../linux/process/run.ts';
import { OK, type Outcome } from '../agent.ts';
import { failed, noProgram, outcomeOfError } from '../outcome.ts';
import { type Account, as, type Server, type Service, type Site } from './port.ts';
import { setupFailure } from './setup.ts';

/** The parameters with which an operator names the program and its user. */
export type Named = { readonly program?: string | undefined; readonly user?: string | undefined };

/** What this node has. Both lists begin with the type's first choice. */
export type Installation = {
  readonly servers: readonly Server[];
  readonly accounts: readonly Account[];
  /** Why there is no server although a program is installed: it fails to run, or root must not run it. */
  readonly problem?: Outcome;
};

type Choice = Pick<Site, 'server' | 'servers' | 'account'>;

export const NOTHING_INSTALLED: Installation = { servers: [], accounts: [] };

const LOOKUP = { timeoutMs: 60_000 satisfies Millis };

/** @throws HoldfastError if a program or the name service does not answer */
export async function readInstallation(service: Service, named: Named): Promise<Installation> {
  const [accounts, paths] = await Promise.all([
    knownAccounts(named.user === undefined ? service.accounts : [named.user]),
    named.program === undefined ? service.servers() : [named.program],
  ]);
  const [account] = accounts;
  const servers = paths.map(async (path): Promise<Server | readonly []> => {
    if (!(await isInstalled(path))) return [];
    if (service.needsRoot && isAbsolute(path)) await requireProtectedPrograms(service, path);
    if (service.identify === undefined || account === undefined) return { path, version: '' };
    const release = await service.identify(path, (...options) =>
      versionText([path, ...options], account),
    );
    return release === null ? [] : { path, ...release };
  });
  const answers = await Promise.allSettled(servers);
  const found = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
  // A broken installation must not hide one that works.
  const broken = answers.find((answer) => answer.status === 'rejected');
  if (found.length > 0 || broken === undefined)
    return { accounts, servers: service.preferred?.(found) ?? found };
  if (!hasCode(broken.reason, 'SERVICE_SETUP_FAILED', 'PATH_NOT_TRUSTED')) throw broken.reason;
  return { accounts, servers: [], problem: outcomeOfError(broken.reason) };
}

/** A name service may hang, so it is asked only if none of the accounts is local. */
async function knownAccounts(names: readonly string[]): Promise<readonly Account[]> {
  const [users, groups] = await Promise.all([localUsers(), localGroups()]);
  const local = names.flatMap((name) => users.find((user) => user.name === name) ?? []);
  const ask = async () => await Promise.all(names.map((name) => loginOf(name, LOOKUP)));
  const logins: readonly (Login | null)[] = local.length > 0 ? local : await ask();
  return logins
    .filter((login) => login !== null)
    .map((login) => ({
      ...login,
      group: groups.find(({ gid }) => gid === login.gid)?.name ?? login.gid,
    }));
}

async function requireProtectedPrograms(service: Service, path: string): Promise<void> {
  const tools = await Promise.all((service.tools?.(path) ?? []).map((name) => toolOf(path, name)));
  for (const program of [path, ...tools].filter(isAbsolute)) await requireProtected(program);
}

/** The service's user may own the program, so root must not run it. */
async function versionText(argv: readonly string[], account: Account): Promise<string> {
  const { status, stdout, stderr } = await run(as(account, ...argv, '--version'), LOOKUP);
  if (status === 0) return stdout;
  throw setupFailure(`${argv[0]} names no version: ${(stderr || stdout).trim()}`);
}

/** The tool that belongs to a server. A server outside PATH has its tools near it, or else in PATH. */
export async function toolOf(server: string, name: string): Promise<string> {
  for (const place of isAbsolute(server) ? ['.', '../bin', '../scripts'] : []) {
    const path = join(dirname(server), place, name);
    if (await isInstalled(path)) return path;
  }
  return name;
}

/** The first of these that is installed, in a list of its own. Empty if there is none. */
export async function firstInstalled(...paths: readonly string[]): Promise<readonly string[]> {
  for (const path of paths) if (await isInstalled(path)) return [path];
  return [];
}

/** Negative if version `a` is older than `b`. */
export function compareVersions(a: string, b: string): number {
  const [ofA, ofB] = [numbersOf(a), numbersOf(b)];
  const differences = [0, 1, 2].map((at) => (ofA[at] ?? 0) - (ofB[at] ?? 0));
  return differences.find((difference) => difference !== 0) ?? 0;
}

const numbersOf = (version: string) => version.split('.').map(Number);

/**
 * The program and the account with which this node would serve the data. Without an installation, these are only the
 * usual names, for a step that must not wait. So no step ever gets a `program` that has not passed its checks.
 */
export function choose(
  service: Service,
  named: Named,
  { servers, accounts }: Installation,
  record: DataRecord | null,
): Choice {
  const server = servers.find((candidate) => record !== null && fits(service, candidate, record)) ??
    servers[0] ?? { path: service.programName, version: '' };
  const name = named.user ?? service.accounts[0] ?? 'root';
  const account = accounts.find((candidate) => record?.accounts.some(hasIdsOf(candidate))) ??
    accounts.find((candidate) => basename(server.path).startsWith(candidate.name)) ??
    accounts[0] ?? { name, group: name, uid: '', gid: '', home: '', shell: '' };
  return { server, servers, account };
}

/** What the record says about a node's account. Empty if the service has none. */
export function recordedAccounts({ account: { name, uid, gid } }: Choice): readonly string[] {
  return uid === '' ? [] : [`${name}=${uid}:${gid}`];
}

/** Files belong to numbers, so the distributions may call the account what they like. */
const hasIdsOf = (account: Account) => (recorded: string) =>
  recorded.endsWith(`=${account.uid}:${account.gid}`);

/** What the record says about data that this server has written. */
export function writtenBy({ program, version }: Server): Pick<DataRecord, 'program' | 'version'> {
  return { version, ...(program !== undefined && { program }) };
}

function fits(service: Service, server: Server, { program, version }: DataRecord): boolean {
  if (program !== undefined && program !== server.program) return false;
  return (
    version === '' || (service.canRead?.(server.version, version) ?? server.version === version)
  );
}

/** Whether this node has the service's programs at all. */
export async function judgePrograms(
  service: Service,
  { server, servers }: Choice,
  { program = server.path }: Named,
): Promise<Outcome> {
  if (servers.length === 0 || !(await isInstalled(server.path))) {
    const isOther = await isInstalled(program);
    const lack = noProgram(program);
    return isOther ? { ...lack, detail: `${program} is a server of another type` } : lack;
  }
  for (const name of service.tools?.(server.path) ?? []) {
    if (!(await isInstalled(await toolOf(server.path, name)))) return noProgram(name);
  }
  return OK;
}

/** Whether this node's account and version can serve the data. `record` is null if there is none yet. */
export function judgeFit(service: Service, choice: Choice, record: DataRecord | null): Outcome {
  const { account, server, servers } = choice;
  const foreign = record?.accounts.find((wanted) => !hasIdsOf(account)(wanted));
  if (foreign !== undefined) return unfitAccount(foreign, recordedAccounts(choice));
  if (account.uid === '' && service.accounts.length > 0)
    return { ...failed('USER_UNKNOWN', `there is no user ${account.name}`), missing: account.name };
  if (record === null || fits(service, server, record)) return OK;
  const missing = `${record.program ?? 'version'} ${record.version}`;
  const here = servers.map(({ program = '', version }) => `${program} ${version}`.trim());
  return { ...failed('SERVICE_VERSION_UNFIT', lacking(missing, here)), missing };
}

export function unfitAccount(missing: string, here: readonly string[]): Outcome {
  return { ...failed('SERVICE_ACCOUNT_UNFIT', lacking(`the account ${missing}`, here)), missing };
}

const lacking = (what: string, here: readonly string[]) =>
  `the data need ${what}, but this node has ${here.join(', ') || 'none'}`;
