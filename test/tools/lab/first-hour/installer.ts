/**
 * Plays a person who installs Holdfast: logs in by ssh, types on a terminal, and pastes a token, a secret or a password
 * when a program asks. It types each command once. A command that fails ends the scenario.
 */

import { once } from 'node:events';
import { appendFileSync, copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { packageVersion } from '../../../../config/package/bundle.ts';
import { buildDeb, type buildWitnessDeb } from '../../../../config/package/deb.ts';
import { SECRET } from '../../../../src/daemon/witness/io/network/wire.ts';
import type { ClusterStatus } from '../../../../src/operator/api/operator.ts';
import { provide } from '../../sandbox/packages.ts';
import { askSocket } from '../daemon-command.ts';
import { debianRepository } from '../kernel/debian-image.ts';
import { goBack, goFirst } from '../kernel/go-first.ts';
import { run } from '../kernel/host.ts';
import { LabError, until } from '../kernel/index.ts';
import { guestAddress } from '../kernel/network.ts';
import type { Lab, Machine } from '../lab.ts';
import { FLOATING_IP } from '../lab-config.ts';
import { BALANCER, ownAddress } from '../routed/addresses.ts';
import type { Report } from '../scenario.ts';
import { type Command, commandsUnder } from './manual.ts';

export const LIMIT_MS = 600_000;
const WAIT = { limitMs: 300_000, intervalMs: 2_000 };
const FROM_DEBIAN = ['postgresql', 'open-iscsi', 'multipath-tools'];
const PASSWORD = 'only-for-the-laboratory';
const TOKEN = /\bhf\d+\.[\w-]+/g;
const SSH_CONFIG = 'StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nLogLevel ERROR\n';

export class Installer {
  readonly typed: Command[] = [];
  readonly sshConfig: string;
  /** That of the network witness. A command that prints one sets it. */
  secret = '';
  readonly #lab: Lab;
  readonly #report: Report;
  /** Printed and not pasted yet, oldest first. */
  readonly #tokens: string[] = [];
  /** The machines that have taken the name of a dead one. */
  readonly #standIns = new Map<string | null, Machine>();

  constructor(lab: Lab, report: Report) {
    if (lab.kind !== 'kernel') throw new LabError('USAGE', 'only --lab kernel has systemd');
    this.#lab = lab;
    this.#report = report;
    this.sshConfig = join(lab.directory, 'ssh-config');
  }

  /** Gives each machine ssh, an apt source and the package. The source also has `more`. Answers the package's path. */
  async prepare(more: readonly string[] = []): Promise<string> {
    const say = (line: string) => this.#report.say(line);
    provide({ ssh: 'openssh-client' }, say);
    const deb = await this.build(packageVersion());
    const needs = await run(['dpkg-deb', '--field', deb, 'Pre-Depends', 'Depends', 'Recommends']);
    const wanted = [
      ...FROM_DEBIAN,
      ...more,
      ...needs
        .replace(/^[\w-]+: /gm, '')
        .trim()
        .split('\n'),
    ];
    const repository = await debianRepository(wanted, say);
    const key = join(this.#lab.directory, 'id_ed25519');
    await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key]);
    appendFileSync(this.sshConfig, `${SSH_CONFIG}IdentityFile ${key}\n`);
    for (const node of this.#lab.nodes) {
      const address = this.#lab.router ? ownAddress(node.id) : guestAddress(node.id, 3);
      appendFileSync(this.sshConfig, `Host ${node.name}\nHostName ${address}\n`);
      await node.ok(
        `set -e; mkdir -p /root/.ssh; cd /root/.ssh
         cp ${hand(node, key)} .; ssh-keygen -y -f id_ed25519 > authorized_keys; echo '${SSH_CONFIG}' > config
         mv ${hand(node, deb)} /root
         mount-from-host ro ${repository} /media/packages; apt-get update; systemctl start ssh`,
        LIMIT_MS,
      );
    }
    return deb;
  }

  /** Builds at ordinary priority, so that the guests keep their CPUs. */
  async build(version: string, buildPackage: typeof buildWitnessDeb = buildDeb): Promise<string> {
    await goBack();
    const outDirectory = this.#lab.directory;
    return await buildPackage({ version, outDirectory, compression: 1 }).finally(goFirst);
  }

  /** Gives a new machine the addresses of a dead one, and its prompt in the manual. */
  async standIn(machine: Machine, dead: Machine): Promise<void> {
    for (const net of [1, 2] as const)
      await machine.ok(`ip address add ${guestAddress(dead.id, net)}/24 dev eth${net}`);
    this.#standIns.set(dead.name, machine);
  }

  /** Types all commands under a heading of the manual. */
  async follow(heading: string, nodes?: readonly string[]): Promise<void> {
    for (const command of commandsUnder(heading, nodes)) await this.type(command);
  }

  async type(command: Command): Promise<void> {
    const { text, shows } = command;
    const on = command.on === 'owner' ? (await this.served()).name : command.on;
    this.#report.say(`${on}# ${text}`);
    const { status, output } = await this.#terminal(this.#standIns.get(on)?.name ?? on, text);
    if (status !== 0 || !shows.every((line) => output.includes(line))) {
      throw new LabError('GUEST_COMMAND_FAILED', `${on}# ${text}: status ${status}: ${output}`);
    }
    if (output !== '' && !text.startsWith('apt ')) this.#report.say(`it says:\n${output}`);
    this.#tokens.push(...(output.match(TOKEN) ?? []));
    this.secret = SECRET.exec(output)?.[0] ?? this.secret;
    this.typed.push(command);
  }

  /** Waits until a machine that is on serves the group, and answers that machine. */
  served(): Promise<Machine> {
    return this.until(
      'the group is served',
      ({ groups: [group] }) =>
        group?.phase === 'serving' &&
        (this.#standIns.get(group.owner) ??
          this.#lab.nodes.find(({ name, isOn }) => isOn && name === group.owner)),
    );
  }

  /** Waits until exactly these nodes are members, and all of them are alive and vote. */
  async voting(nodes: readonly string[]): Promise<void> {
    await this.until(
      `${nodes.join(', ')} vote`,
      ({ members }) =>
        members.length === nodes.length &&
        members.every(
          ({ node, state, raft }) => nodes.includes(node) && state === 'alive' && raft === 'voter',
        ),
    );
  }

  /** Waits until both legs of the group's mirror are current. */
  async redundant(): Promise<void> {
    await this.until(
      'both legs are current',
      ({ groups: [group] }) => group?.mirrors?.[0]?.state === 'redundant',
    );
  }

  until<T>(what: string, find: (status: ClusterStatus) => T | false | undefined): Promise<T> {
    let last = '';
    const look = async () => {
      const { status, output } = await this.#anyNode().exec(
        askSocket('/v1/status?current=true', 30),
      );
      last = output;
      const answer = status === 0 && output !== '' ? JSON.parse(output) : null;
      return answer?.stale === false && find(answer.data);
    };
    return until(look, { what, ...WAIT }, () => last);
  }

  /** Waits until the load balancer has found the owner. */
  async balanced(): Promise<void> {
    const isReady = async () =>
      (await this.#anyNode().exec(`pg_isready -h ${BALANCER}`)).status === 0;
    await until(isReady, { what: 'the balancer has a healthy target', ...WAIT });
  }

  /** Checks that the floating address answers with the row that the manual's reader has written. */
  async checkOrder(when: string): Promise<void> {
    await this.served();
    if (this.#lab.router) await this.balanced();
    const address = this.#lab.router ? BALANCER : FLOATING_IP;
    const query = `PGPASSWORD=${PASSWORD} psql -h ${address} -U postgres -Atc 'select id from orders'`;
    const answer = (await this.#anyNode().exec(query)).output.trim();
    this.#report.check(`the row is there ${when}`, answer === '42', answer);
  }

  /** Saves each daemon's journal and trace where `keepTraces` looks for them. */
  async keepLogs(): Promise<void> {
    for (const node of this.#lab.nodes.filter(({ isOn }) => isOn)) {
      await node.exec(
        'journalctl -u holdfast > /lab/daemon.log; cp -r /var/lib/holdfast/trace /lab',
      );
    }
  }

  #anyNode(): Machine {
    return this.#lab.guest(this.#lab.guest(1).isOn ? 1 : 2);
  }

  async #terminal(on: string, text: string): Promise<{ status: unknown; output: string }> {
    const ssh = ['ssh', '-tt', '-F', this.sshConfig, on, `stty cols 80 rows 50; ${text}`];
    const child = this.#lab.client.spawn(['timeout', `${LIMIT_MS / 1000}`, ...ssh], {
      TERM: 'xterm',
    });
    let output = '';
    const hear = (data: string): void => {
      output += stripVTControlCharacters(data).replaceAll('\r\n', '\n');
      if (/token.*: $/i.test(output)) child.stdin.write(`${this.#tokens.shift()}\r`);
      else if (/secret.*: $/i.test(output)) child.stdin.write(`${this.secret}\r`);
      else if (/(password.*|again): $/i.test(output)) child.stdin.write(`${PASSWORD}\r`);
    };
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', hear);
    const [status] = await once(child, 'close');
    return { status, output };
  }
}

/** Copies a file of the host to a machine, and answers its path there. */
export function hand(node: Machine, path: string): string {
  copyFileSync(path, join(node.share, basename(path)));
  return `/lab/${basename(path)}`;
}
