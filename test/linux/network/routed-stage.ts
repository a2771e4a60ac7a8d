/**
 * A server, a router and a machine with clients, in a row. The server is this process's network namespace, which must
 * have been made for it. The router is the neighbour of `NetworkStage`.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { NetworkStage } from '../../resources/support/network-stage.ts';
import { must } from '../../resources/support/shell.ts';
import { until } from '../../tools/until.ts';
import type { Request, States } from './silent-clients.ts';

const CLIENTS = fileURLToPath(new URL('silent-clients.ts', import.meta.url));
/** For ten thousand connections on a busy machine. */
const LIMIT_MS = 90_000;

/** The process of `silent-clients.ts`. It ends with this one. */
export class SilentClients {
  readonly #process: ChildProcessByStdio<Writable, Readable, null>;
  readonly #answers: AsyncIterator<string>;

  /** `prefix` chooses its network namespace. */
  constructor(...prefix: readonly [string, ...string[]]) {
    const [file, ...argv] = [...prefix, process.execPath, CLIENTS];
    this.#process = spawn(file, argv, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#answers = createInterface(this.#process.stdout)[Symbol.asyncIterator]();
  }

  get pid(): string {
    return String(this.#process.pid);
  }

  async ask(request: Request): Promise<States> {
    this.#process.stdin.write(`${JSON.stringify(request)}\n`);
    return JSON.parse((await this.#answers.next()).value) as States;
  }

  [Symbol.dispose](): void {
    this.#process.kill('SIGKILL');
  }

  states(): Promise<States> {
    return this.ask({ kind: 'count' });
  }

  async reach(wanted: States): Promise<void> {
    let last: States = {};
    const isReached = async () => {
      last = await this.states();
      return isDeepStrictEqual(last, wanted);
    };
    const what = `the clients are ${JSON.stringify(wanted)}`;
    await until(isReached, { what, limitMs: LIMIT_MS }, () => `but ${JSON.stringify(last)}`);
  }
}

export class RoutedStage {
  readonly clients = new SilentClients('unshare', '--net');
  readonly #network: NetworkStage;

  private constructor(network: NetworkStage) {
    this.#network = network;
  }

  /** The clients have 198.51.100.2 and 2001:db8:1::2. */
  static async build(): Promise<RoutedStage> {
    const stage = new RoutedStage(await NetworkStage.build());
    await stage.clients.states();
    const { pid } = stage.clients;
    stage.onRouter(`echo 1 | tee /proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding
      ip link add inside0 up type veth peer name wire0 netns ${pid}
      ip address add 198.51.100.1/24 dev inside0
      ip address add 2001:db8:1::1/64 dev inside0 nodad`);
    const onClients = `ip link set wire0 up
      ip address add 198.51.100.2/24 dev wire0
      ip address add 2001:db8:1::2/64 dev wire0 nodad
      ip route add default via 198.51.100.1
      ip route add default via 2001:db8:1::1`;
    must('nsenter', '-t', pid, '--net', 'sh', '-ec', onClients);
    must('ip', 'route', 'add', 'default', 'via', '192.0.2.1');
    must('ip', 'route', 'add', 'default', 'via', '2001:db8::1');
    return stage;
  }

  onRouter(script: string): string {
    return this.#network.outside('sh', '-ec', script);
  }

  /** Replaces the router's firewall. */
  setRouterRules(rules: string): void {
    this.#network.outside('nft', `flush ruleset; table inet router { ${rules} }`);
  }

  destroy(): Promise<void> {
    return this.#network.destroy();
  }
}
