/** `holdfast dashboard` serves the page on 127.0.0.1. Its subcommands serve it on the network, with accounts. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { overridesOf } from '../config/environment.ts';
import { loadConfig } from '../config/load.ts';
import { certificateFor } from '../dashboard/certificate.ts';
import { AccountEntrance, LinkEntrance } from '../dashboard/entrance.ts';
import { ROLES, type Role, type User, unknownNames } from '../dashboard/page/roles.ts';
import { hashPassword, PASSWORD_LENGTH, randomSecret } from '../dashboard/password.ts';
import { Dashboard } from '../dashboard/server.ts';
import { SettingsFile } from '../dashboard/settings.ts';
import type { Connect } from '../dashboard/shared-daemon.ts';
import { HoldfastError, messageOf } from '../lib/error.ts';
import { nearest } from '../lib/nearest.ts';
import { textOf } from '../lib/text.ts';
import { Client, operatorName } from '../operator/api/client.ts';
import { type CommandContext, interruptible, printResult, usage } from './command.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';
import { namesIn } from './inspect/guess-name.ts';

type Place = Readonly<{
  config: string;
  node?: string;
  dataDirectory?: string;
  socketPath?: string | undefined;
}>;
type AccountOptions = Place &
  Partial<Record<Role, string[]> & Record<'remove' | 'newPassword' | 'passwordStdin', boolean>>;

const log = (line: string): void => void process.stderr.write(`${line}\n`);
const settingsAt = ({ config }: Place) => new SettingsFile(join(dirname(config), 'dashboard.yaml'));

/** As the daemon reads it: an option overrides the environment, and the environment overrides the file. */
function loadNode({ config, node, dataDirectory, socketPath }: Place) {
  return loadConfig(config, overridesOf(process.env, { node, dataDirectory, socketPath }));
}

function connectTo(socketPath: string): Connect {
  return (author) => new Client(socketPath, author?.reason, author?.name);
}

/** @throws {HoldfastError} PORT_IN_USE, LISTEN_FAILED; DAEMON_UNREACHABLE when no daemon answers at the beginning. */
export async function local(context: CommandContext, options: Place & { port: number }) {
  const { port } = options;
  const { socketPath } = context.client;
  // Fail now if no daemon answers, instead of serving an empty page.
  const { clusterId, answeredBy } = await context.client.call('status', {});
  const entrance = new LinkEntrance(operatorName(), await roleOf(context.client));
  const page = new Dashboard({
    connect: connectTo(socketPath),
    entrance,
    port,
    log,
  });
  const link = `http://127.0.0.1:${await page.start()}/?token=${entrance.token}`;
  printResult(context, { ok: true, link }, [
    `open this link in a browser to see cluster ${clusterId} as ${answeredBy} sees it:`,
    link,
    'the link works in one browser only, which gets your rights; Ctrl-C ends the dashboard',
  ]);
  return await untilInterrupted(page);
}

/** Tries an order that changes nothing. The daemon refuses every order of a read-only user. */
export async function roleOf(client: Pick<Client, 'call'>): Promise<Role> {
  const refusal = await client.call('apply', { dryRun: true }).then(
    () => null,
    (error) => error.code,
  );
  return refusal === 'NOT_PERMITTED' ? 'look' : 'define';
}

/** Starts without a daemon too. The page then says that the daemon does not answer. */
export async function serve(context: CommandContext, place: Place) {
  const { file, node, listen, certificate, facts, lines } = await prepare({
    ...place,
    socketPath: context.socket,
  });
  let lastFault = '';
  const accounts = () => {
    try {
      return file.read().accounts;
    } catch (error) {
      // The message may quote the file, so only the journal gets it.
      if (lastFault !== messageOf(error)) log(messageOf(error));
      lastFault = messageOf(error);
      throw new HoldfastError('DASHBOARD_SETTINGS');
    }
  };
  const page = new Dashboard({
    connect: connectTo(node.socketPath),
    entrance: new AccountEntrance({ accounts, now: () => performance.now(), log }),
    port: listen.port,
    network: { host: listen.host, certificate },
    grafana: file.read().grafana,
    members: node.members.map((member) => ({
      node: member.node,
      self: member.node === node.node,
      addresses: member.addresses,
    })),
    log,
  });
  await page.start();
  printResult(context, facts, lines);
  return await untilInterrupted(page);
}

export async function info(context: CommandContext, place: Place) {
  const { file, node, facts, lines } = await prepare(place);
  const accounts = file.read().accounts.map(({ password: _, ...user }) => user);
  const warnings = await nameWarnings(context.socket ?? node.socketPath, accounts);
  return printResult(context, { ...facts, accounts, warnings }, [
    ...lines,
    ...accounts.map(userText),
    ...warnings.map((warning) => `warning: ${warning}`),
  ]);
}

export async function account(context: CommandContext, name: string, options: AccountOptions) {
  const file = settingsAt(options);
  // Read again before the write, because another command may change the file while this one waits.
  const all = () => (existsSync(file.path) ? file.read().accounts : []);
  const old = all().find((candidate) => candidate.name === name);
  const others = () => all().filter((other) => other.name !== name);
  if (options.remove) {
    if (old === undefined)
      throw usage(`there is no account ${name}; see \`holdfast dashboard info\``);
    file.writeAccounts(others());
    return printResult(context, { ok: true, removed: name }, [
      `account ${name} is removed from this node`,
    ]);
  }
  const roles = ROLES.some((role) => options[role]) ? options : old;
  if (roles === undefined)
    throw usage("a new account needs a role, such as --look '*' or --move GROUP");
  const { look = [], move = [], define = [] } = roles;
  const user = { name, look, move, define };
  const own = options.passwordStdin ? await readPassword() : null;
  const random = randomSecret();
  const keeps = old !== undefined && own === null && !options.newPassword;
  const hash = keeps ? old.password : await hashPassword(own ?? random);
  // Make the certificate now, so that the service and `info` cannot make two at once.
  const node = await loadNode(options);
  await certificateFor(node, existsSync(file.path) ? file.read().tls : undefined);
  const isFirst = all().length === 0;
  file.writeAccounts([...others(), { ...user, password: hash }]);
  const password = keeps || own !== null ? null : random;
  const { facts, lines } = await prepare(options);
  const warnings = await nameWarnings(context.socket ?? node.socketPath, [user]);
  return printResult(context, { ...facts, ...user, password, warnings }, [
    userText(user),
    ...warnings.map((warning) => `warning: ${warning}`),
    ...(password === null ? [] : [`password (shown only now): ${password}`]),
    ...(define.length > 0
      ? [`warning: with "define", ${name} can run any command as root on every node`]
      : []),
    ...lines,
    `other nodes need a copy of ${file.path}`,
    ...(isFirst ? ['next: systemctl enable --now holdfast-dashboard'] : []),
  ]);
}

/** A role may name a group that is defined later, so an unknown name is no error. */
async function nameWarnings(
  socketPath: string,
  users: readonly User[],
): Promise<readonly string[]> {
  if (users.every((user) => unknownNames(user, []).length === 0)) return [];
  const status = await new Client(socketPath).call('status', {}).catch(() => null);
  if (status === null) return ['no daemon answers, so the names of the groups were not checked'];
  const known = namesIn(status.data, 'definitions');
  return users.flatMap((user) =>
    unknownNames(user, known).map((name) => {
      const guess = nearest(name, known);
      const text = `${user.name} has a role for ${name}, but the cluster has no such group`;
      return guess === null ? text : `${text}; did you mean ${guess}?`;
    }),
  );
}

async function readPassword(): Promise<string> {
  if (process.stdin.isTTY) throw usage('--password-stdin reads from a pipe or a file');
  const password = textOf(await buffer(process.stdin), 'the password').replace(/\r?\n$/, '');
  const { least, most } = PASSWORD_LENGTH;
  if (password.length >= least && password.length <= most) return password;
  throw usage(`a password needs ${least} to ${most} characters`);
}

function userText(user: User): string {
  const roles = ROLES.filter((role) => user[role].length > 0);
  return `account ${user.name}: ${roles.map((role) => `${role} ${user[role].join(', ')}`).join('; ')}`;
}

async function prepare(place: Place) {
  const file = settingsAt(place);
  const { listen, tls } = file.read();
  const node = await loadNode(place);
  const certificate = await certificateFor(node, tls);
  const host = ['0.0.0.0', '::'].includes(listen.host) ? hostname() : listen.host;
  const link = `https://${host.includes(':') ? `[${host}]` : host}:${listen.port}/`;
  const { fingerprint } = certificate;
  const halves = [fingerprint.slice(0, 48), fingerprint.slice(48)].map((half) => `  ${half}`);
  const lines = [
    `address: ${link}`,
    'the browser must show this SHA-256 fingerprint of the certificate:',
    ...halves,
  ];
  return { file, node, listen, certificate, facts: { ok: true, link, fingerprint }, lines };
}

async function untilInterrupted(page: Dashboard): Promise<ExitCode> {
  await interruptible((signal) => once(signal, 'abort'));
  await page.stop();
  return EXIT.ok;
}
