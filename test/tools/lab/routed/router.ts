/**
 * Makes a routed network of the public one, as in a cloud. Each node has one NIC in a subnet of its own, and no frame
 * passes between two nodes. The namespace of the switches is their router, and the clients move into a subnet behind
 * it. The storage network stays as it is.
 */
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { compile } from '../c-program.ts';
import { Client, type ClientProcess } from '../kernel/client.ts';
import { PUBLIC, tapOf } from '../kernel/network.ts';
import type { Machine } from '../lab.ts';
import { BALANCER, gatewayOf, MOVABLE, ownAddress, PROVIDER, secondAddress } from './addresses.ts';

/** In each direction between two nodes. */
const LATENCY_US = 2_000;

type Node = Pick<Machine, 'id' | 'share'>;

export class Router {
  readonly #inside: Client;
  readonly #directory: string;
  readonly #processes: ClientProcess[] = [];
  #arpAnswers = 0;

  /** @param inside runs programs in the namespace of the switches */
  constructor(inside: Client, directory: string) {
    this.#inside = inside;
    this.#directory = directory;
  }

  /** Call it before the nodes boot. Returns the place of the clients. */
  async up(nodes: readonly Node[]): Promise<Client> {
    for (const node of nodes) leaveBootScript(node);
    const ids = nodes.map(({ id }) => id);
    await this.run(routing(ids));
    await this.#addLatency(ids);
    await this.#addArpAnswerer(ids);
    const clients = await this.#newHost(
      'clients',
      'ip address add 10.0.100.2/24 dev eth0; ip route add default via 10.0.100.1',
    );
    await this.run('ip address add 10.0.100.1/24 dev clients; ip link set clients up');
    return clients;
  }

  down(): void {
    for (const child of this.#processes.splice(0)) child.kill('SIGKILL');
  }

  /** Runs shell text on the router. @throws LabError COMMAND_FAILED */
  run(script: string): Promise<string> {
    return this.#inside.run(['sh', '-ec', script]);
  }

  /** Runs a program on the router until the laboratory ends. `config` is a file, whose path is the last argument. */
  serve(argv: readonly string[], config?: string): ClientProcess {
    const file = join(this.#directory, `router-${this.#processes.length}`);
    if (config !== undefined) writeFileSync(file, config);
    const child = this.#inside.spawn(config === undefined ? argv : [...argv, file]);
    child.stderr.on('data', (text) => writeFileSync(`${file}.log`, text, { flag: 'a' }));
    this.#processes.push(child);
    return child;
  }

  /** Until the result is called, the network answers ARP for every floating address, as a hypervisor may. */
  async answerArp(): Promise<() => Promise<unknown>> {
    const change = (by: number) => {
      this.#arpAnswers += by;
      return this.run(`ip link set answerer ${this.#arpAnswers > 0 ? 'up' : 'down'}`);
    };
    await change(1);
    return () => change(-1);
  }

  async #addLatency(ids: readonly number[]): Promise<void> {
    const program = await compile(join(import.meta.dirname, 'latency.c'), this.#directory);
    await this.run(`ip tuntap add dev far mode tun; ip link set far up
      echo 0 > /proc/sys/net/ipv4/conf/far/rp_filter
      ip route add default dev far table 2
      ${ids.map((id) => `ip rule add iif br${PUBLIC} to ${ownAddress(id)} table 2`).join('\n')}`);
    // A real network does not wait for a CPU.
    this.serve(['chrt', '--fifo', '5', program, 'far', `${LATENCY_US}`]);
  }

  /** A kernel that takes the addresses for its own answers even a probe without a sender, which proxy ARP does not. */
  async #addArpAnswerer(ids: readonly number[]): Promise<void> {
    const routes = [MOVABLE, ...ids.map(secondAddress)].map(
      (to) => `ip route add local ${to} dev lo`,
    );
    const script = `echo 0 | tee /proc/sys/net/ipv4/conf/*/rp_filter /proc/sys/net/ipv4/conf/*/arp_ignore`;
    await this.#newHost('answerer', [script, ...routes].join('\n'));
    await this.run(`ip link set answerer master br${PUBLIC}`);
  }

  /** A network namespace, whose `eth0` leads to the router's device `name`. */
  async #newHost(name: string, script: string): Promise<Client> {
    const holder = this.serve(['unshare', '--net', 'sh', '-c', 'echo ready; exec cat']);
    await once(holder.stdout, 'data');
    await this.run(`ip link add ${name} type veth peer name eth0 netns ${holder.pid}`);
    const host = Client.besideProcess(Number(holder.pid));
    await host.run(['sh', '-ec', `ip link set lo up; ip link set eth0 up\n${script}`]);
    return host;
  }
}

/** Each kind of machine runs this file at its boot, after it has made its usual networks. */
function leaveBootScript({ id, share }: Node): void {
  mkdirSync(share, { recursive: true });
  const script = `ip link set eth1 down; ip link set eth2 down; ip address flush dev eth3
    ip address add ${ownAddress(id)}/24 dev eth3; ip route add default via ${gatewayOf(id)}\n`;
  writeFileSync(join(share, 'network.sh'), script);
}

function routing(ids: readonly number[]): string {
  const bridge = `br${PUBLIC}`;
  const ports = `{ ${ids.map((id) => `"${tapOf(id, PUBLIC)}"`).join(', ')} }`;
  const subnets = ids.map(
    (id) => `ip address add ${gatewayOf(id)}/24 dev ${bridge}
      ip route add ${secondAddress(id)} via ${ownAddress(id)} src ${BALANCER}`,
  );
  const forgeries = ids.map(
    (id) => `ip saddr ${secondAddress(id)} iifname != "${tapOf(id, PUBLIC)}" drop;`,
  );
  return `cd /proc/sys/net/ipv4
    echo 1 > ip_forward; echo 2 > conf/all/arp_announce
    echo 0 | tee conf/*/send_redirects conf/*/rp_filter
    ip address add ${BALANCER} dev lo; ip address add ${PROVIDER} dev lo
    ip route add blackhole ${MOVABLE}
    ${subnets.join('\n')}
    nft 'table bridge routed {
      chain between { type filter hook forward priority 0; iifname ${ports} oifname ${ports} drop; }
      chain source { type filter hook prerouting priority 0; ${forgeries.join(' ')} }
    }'`;
}
