/**
 * Runs the scenarios of `kernel-clients.programs.test.ts`, or those whose name has its argument.
 *
 * This process plays both owners: after `loseAllSockets`, its kernel knows as little as the next owner's. A packet
 * crosses the virtual cables within the call that sends it. So what has not happened after a call does not happen.
 */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { readFirewall } from '../../../src/linux/network/firewall.ts';
import { type HoldOrder, KernelClients } from '../../../src/linux/network/kernel-clients.ts';
import { nftables } from '../../../src/linux/network/nftables.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import { clearRemains } from '../../../src/linux/process/remains.ts';
import { PUBLIC } from '../../resources/support/network-stage.ts';
import { must } from '../../resources/support/shell.ts';
import { reporting } from '../../tools/contract/report-line.ts';
import { until } from '../../tools/until.ts';
import { RoutedStage, SilentClients } from './routed-stage.ts';

const MANY = 10_000;
const LONG_MS = 120_000;
const HOLD: HoldOrder = { devices: [PUBLIC], forMs: LONG_MS };
const clusterId = 'clients';
const stage = await RoutedStage.build();
const { clients } = stage;
const tcp = new KernelClients({ clusterId, clock });
const ip = (command: string) => must('ip', ...command.split(' '));
const addAddress = (address: string) =>
  ip(
    `address add ${address} dev ${PUBLIC}${address.includes(':') ? ' nodad preferred_lft 0' : ''}`,
  );
const nft = (script: string) => must('nft', script);
const chain = (hook: string, rules: string, priority = 0) =>
  `chain ${hook} { type filter hook ${hook} priority ${priority}; ${rules}; };`;

/** As a hardened firewall: it follows the sequence numbers, and admits only a SYN as a new connection. */
const STRICT_ROUTER = chain(
  'forward',
  'policy drop; ct state established accept; iifname inside0 ct state new tcp flags syn accept',
);
const MASQUERADE =
  'chain nat { type nat hook postrouting priority 100; iifname inside0 masquerade; };';
/** Each client gets one SYN through. So only a replay can connect a client that was held. */
const NO_SECOND_SYN = `set seen { type inet_service; flags dynamic; size 65535; }; ${chain(
  'prerouting',
  'iifname inside0 tcp flags syn tcp sport @seen drop; iifname inside0 tcp flags syn add @seen { tcp sport }',
)}`;
/** As ufw and firewalld. */
const hostFirewall = (port: number) =>
  `table inet firewall { ${chain(
    'input',
    `policy drop; iif lo accept; meta l4proto ipv6-icmp accept; ct state established accept;
      ct state invalid drop; tcp dport ${port} ct state new accept`,
  )} }`;

/** Each scenario has a port of its own, so that no connection meets the remains of another one. */
class Scenario {
  static #lastPort = 5_000;
  readonly port = ++Scenario.#lastPort;
  readonly host: string;
  readonly address: string;
  readonly family: 'ip' | 'ip6';
  readonly accepted: Socket[] = [];
  #server: Server | null = null;

  constructor(address: string) {
    this.address = address;
    this.host = address.replace(/\/.*/, '');
    this.family = address.includes(':') ? 'ip6' : 'ip';
  }

  async listen(host = this.host): Promise<void> {
    this.#server = createServer((socket) => this.accepted.push(socket.on('error', () => {})));
    await once(this.#server.listen({ host, port: this.port, backlog: MANY }), 'listening');
  }

  async connect(count = 1, port = this.port): Promise<void> {
    await clients.ask({ kind: 'connect', host: this.host, port, count });
  }

  /** Returns the list of the connections. */
  async serve(count = 1, host = this.host): Promise<readonly string[]> {
    await this.listen(host);
    await this.connect(count);
    await clients.reach({ open: count });
    await until(() => this.accepted.length === count, { limitMs: LONG_MS });
    return await this.list();
  }

  async list(most = 2 * MANY): Promise<readonly string[]> {
    return (await tcp.list([this.address], most)).get(this.address) ?? [];
  }

  /** As in a power loss, no client hears of it. */
  async loseAllSockets(): Promise<void> {
    nft(`table inet cut { ${chain('output', 'meta l4proto tcp drop', -400)} }`);
    await Promise.all(
      this.accepted.splice(0).map((socket) => once(socket.resetAndDestroy(), 'close')),
    );
    nft('delete table inet cut');
  }

  hold(order: Partial<HoldOrder> = {}): Promise<void> {
    return tcp.hold(this.address, { ...HOLD, ...order });
  }

  /** Clients still send to this machine meanwhile. */
  async withoutAddress(act: () => Promise<void>): Promise<void> {
    ip(`address del ${this.address} dev ${PUBLIC}`);
    await until(() => !ip(`route get ${this.host}`).startsWith('local'));
    await act().finally(() => addAddress(this.address));
    await until(() => ip(`route get ${this.host}`).startsWith('local'));
  }

  async letIn(): Promise<number> {
    const syns = await tcp.release(this.address);
    await tcp.replay(this.address, syns);
    return syns.length;
  }

  async end(): Promise<void> {
    await tcp.release(this.address);
    nft('flush ruleset');
    stage.setRouterRules('');
    for (const socket of this.accepted) socket.destroy();
    this.#server?.close();
    await clients.ask({ kind: 'forget' });
  }
}

type Scenarios = Record<string, (scenario: Scenario) => Promise<void>>;

async function resetsAll(it: Scenario, count = 1): Promise<void> {
  const connections = await it.serve(count);
  equal(connections.length, count);
  await it.loseAllSockets();
  deepEqual(await clients.states(), { open: count }, 'without a tickle, the clients wait');
  await tcp.tickle(it.address, connections);
  await clients.reach({ ECONNRESET: count });
}

const TICKLES: Scenarios = {
  'a tickle ends the wait for a dead owner': resetsAll,

  async 'a tickle passes a firewall that follows sequence numbers'(it) {
    stage.setRouterRules(`${STRICT_ROUTER} ${chain('prerouting', 'ct state invalid counter')}`);
    // Linux tolerates some wrong numbers, depending on those that the connection has drawn.
    await resetsAll(it, 40);
    ok(/packets [1-9]/.test(stage.onRouter('nft list ruleset')), 'a plain ACK was invalid');
  },

  async 'a tickle passes address translation'(it) {
    stage.setRouterRules(MASQUERADE);
    await resetsAll(it);
  },

  async 'the plain ACK suffices where the SYN-ACK is dropped'(it) {
    const connections = await it.serve();
    await it.loseAllSockets();
    stage.setRouterRules(chain('forward', 'tcp flags syn drop'));
    await tcp.tickle(it.address, connections);
    await clients.reach({ ECONNRESET: 1 });
  },

  async "the next owner's own stateful firewall lets the reset come about"(it) {
    const connections = await it.serve();
    await it.loseAllSockets();
    nft(hostFirewall(it.port));
    await tcp.tickle(it.address, connections);
    await clients.reach({ ECONNRESET: 1 });
  },

  async 'a firewall that admits only SYNs needs the rule of the manual'(it) {
    const connections = await it.serve();
    await it.loseAllSockets();
    const syns = `ct state established accept; tcp dport ${it.port} tcp flags == syn accept`;
    const rules = `policy drop; meta l4proto ipv6-icmp accept; ${syns}`;
    nft(`table inet firewall { ${chain('input', rules)} }`);
    await tcp.tickle(it.address, connections);
    deepEqual(await clients.states(), { open: 1 });
    nft(`add rule inet firewall input tcp dport ${it.port} ct state new reject with tcp reset`);
    // The client answers one tickle in half a second.
    const isReset = async () => {
      await tcp.tickle(it.address, connections);
      return (await clients.states())['ECONNRESET'];
    };
    await until(isReset, { intervalMs: 200 });
  },

  async 'an unanswered tickle leaves nothing in connection tracking'(it) {
    const connections = await it.serve();
    await it.loseAllSockets();
    nft(hostFirewall(it.port));
    stage.setRouterRules(chain('forward', 'drop'));
    await tcp.tickle(it.address, connections);
    ok(!readFileSync('/proc/net/nf_conntrack', 'utf8').includes(`port=${it.port} `));
  },

  async 'a tickle does not harm a living connection'(it) {
    stage.setRouterRules(STRICT_ROUTER);
    await tcp.tickle(it.address, await it.serve());
    deepEqual(await clients.states(), { open: 1 });
    it.accepted[0]?.end('goodbye');
    await clients.reach({ closed: 1 });
  },

  async 'an address without a lease sends no tickle'(it) {
    const connections = await it.serve();
    await it.loseAllSockets();
    stage.setRouterRules(chain('prerouting', `tcp sport ${it.port} counter`));
    await new PacketFilter({ clusterId, clock }).block([it.host]);
    await tcp.tickle(it.address, connections);
    ok(stage.onRouter('nft list ruleset').includes('packets 0 '));
  },

  async 'the list has the clients of a listener on all addresses, and no other sockets'(it) {
    const connections = await it.serve(3, '::');
    const own = it.family === 'ip' ? '192.0.2.2' : '2001:db8::2';
    await clients.ask({ kind: 'connect', host: own, port: it.port, count: 2 });
    const probe = connect({ host: it.host, port: it.port, localAddress: it.host });
    await until(() => it.accepted.length === 6);
    deepEqual((await it.list()).toSorted(), connections.toSorted());
    equal(connections.length, 3);
    equal((await it.list(2)).length, 2);
    for (const count of [3, 256, 1_000]) {
      const unused = Array.from({ length: count - 2 }, (_, at) => `2001:db8:2::${at}`);
      const found = await tcp.list([own, ...unused, it.address], MANY);
      deepEqual([found.size, found.get(own)?.length, found.get(it.address)?.length], [2, 2, 3]);
    }
    probe.destroy();
  },

  async 'the list is read again only after a connection has begun or ended'(it) {
    const before = await it.serve();
    equal(await it.list(), before);
    await it.connect();
    await until(() => it.accepted.length === 2);
    equal((await it.list()).length, 2);
    it.accepted[0]?.resetAndDestroy();
    await until(async () => (await it.list()).length === 1);
  },

  async 'ten thousand connections are reset through a stateful firewall'(it) {
    stage.setRouterRules(STRICT_ROUTER);
    await resetsAll(it, MANY);
  },
};

async function servesAll(
  it: Scenario,
  count = 1,
  devices: HoldOrder['devices'] = [PUBLIC],
): Promise<void> {
  stage.setRouterRules(`${STRICT_ROUTER} ${NO_SECOND_SYN}`);
  await it.hold({ devices });
  await it.connect(count);
  await it.listen();
  deepEqual(await clients.states(), { connecting: count });
  equal(await it.letIn(), count);
  await clients.reach({ open: count });
  await until(() => it.accepted.length === count, { limitMs: LONG_MS });
}

/** The replay of a SYN for which these rules have another plan must leave its client waiting. */
async function isNotReplayed(it: Scenario, rules: string): Promise<void> {
  stage.setRouterRules(NO_SECOND_SYN);
  await it.hold();
  await it.connect();
  await it.listen();
  nft(`table inet firewall { ${rules} ${chain('postrouting', 'meta l4proto tcp counter', 400)} }`);
  equal(await it.letIn(), 1);
  ok(nft('list table inet firewall').includes('packets 0 '));
  deepEqual(await clients.states(), { connecting: 1 });
}

const HOLDS: Scenarios = {
  async 'control: without a hold, an early client is refused'(it) {
    await it.connect();
    await clients.reach({ ECONNREFUSED: 1 });
  },

  async 'an early client waits, and is served without repeating its SYN'(it) {
    await servesAll(it);
    ok(/^(198\.51\.100\.2|2001:db8:1::2)$/.test(it.accepted[0]?.remoteAddress ?? ''));
    await it.connect();
    await clients.reach({ open: 2 });
  },

  async "the node's own stateful firewall follows a replayed connection"(it) {
    nft(hostFirewall(it.port));
    await servesAll(it);
  },

  async 'a client that the firewall drops is not let in by the replay'(it) {
    nft(hostFirewall(1));
    await it.hold();
    await it.connect();
    await it.listen();
    equal(await it.letIn(), 0);
    deepEqual(await clients.states(), { connecting: 1 });
  },

  async 'a SYN that comes after the address has left is not kept, because no firewall has seen it'(
    it,
  ) {
    await it.serve();
    stage.setRouterRules(NO_SECOND_SYN);
    await it.hold();
    await it.withoutAddress(() => it.connect());
    equal(await it.letIn(), 0);
  },

  'a replay is not forwarded past the firewall': (it) =>
    isNotReplayed(
      it,
      `chain nat { type nat hook output priority -100; tcp dport ${it.port}
        dnat ${it.family} to ${it.family === 'ip' ? '192.0.2.1' : '2001:db8::1'}; };`.replace(
        '\n',
        '',
      ),
    ),

  'a replay does not pass for a local client': (it) =>
    isNotReplayed(
      it,
      `chain nat { type nat hook postrouting priority 100; snat ${it.family} to ${it.host}; };`,
    ),

  async 'a client is refused when its hold ends without a server'(it) {
    stage.setRouterRules(NO_SECOND_SYN);
    await it.hold();
    await it.connect();
    await it.letIn();
    await clients.reach({ ECONNREFUSED: 1 });
  },

  async 'the kernel ends a hold by itself, and a new hold has its own time'(it) {
    await it.hold();
    await it.hold({ forMs: 300 });
    await it.connect();
    await clients.reach({ ECONNREFUSED: 1 });
  },

  async 'a program on the node, another device and an open connection are not held'(it) {
    await it.serve();
    await it.hold({ devices: ['lo', 'elsewhere0', 'odd"name'] });
    await it.connect();
    await clients.reach({ open: 2 });
    await it.letIn();
    await it.hold({ devices: ['lo', PUBLIC] });
    const probe = connect(it.port, it.host);
    await once(probe, 'connect');
    probe.destroy();
    for (const socket of it.accepted) socket.end('goodbye');
    await clients.reach({ closed: 2 });
  },

  async 'the hold of a routed address covers whichever device a client arrives on'(it) {
    await servesAll(it, 1, 'all');
  },

  async 'a replay takes only SYNs for its address'(it) {
    stage.setRouterRules(NO_SECOND_SYN);
    await it.hold();
    await it.connect();
    const [syn = Buffer.alloc(0)] = await tcp.release(it.address);
    await it.listen('::');
    await tcp.replay(it.family === 'ip' ? '192.0.2.2' : '2001:db8::2', [syn]);
    await tcp.replay(it.address, [syn.subarray(0, 45), Buffer.alloc(0), Buffer.alloc(80, 0xff)]);
    deepEqual(await clients.states(), { connecting: 1 });
    await tcp.replay(it.address, [syn, syn]);
    await clients.reach({ open: 1 });
  },

  async 'a firewall reload during a hold loses no client'(it) {
    stage.setRouterRules(NO_SECOND_SYN);
    await it.hold();
    await it.connect();
    nft('flush ruleset');
    await it.listen();
    await it.letIn();
    await clients.reach({ open: 1 });
  },

  async 'a hold works behind a virtual MAC'(it) {
    const flags = it.family === 'ip' ? '' : ' nodad';
    const behind = new Scenario(it.address.replace('50/', '51/'));
    ip(`link add name virtual0 link ${PUBLIC} up type macvlan mode bridge`);
    ip(`address add ${behind.address} dev virtual0 metric 4096${flags}`);
    writeFileSync(`/proc/sys/net/ipv4/conf/${PUBLIC}/arp_ignore`, '1');
    try {
      await behind.connect();
      await clients.reach({ ECONNREFUSED: 1 });
      await clients.ask({ kind: 'forget' });
      await servesAll(behind, 1, [PUBLIC, 'virtual0']);
    } finally {
      await behind.end();
      ip('link del virtual0');
    }
  },

  'ten thousand early clients are served': (it) => servesAll(it, MANY),
};

/** A server in a network namespace of its own, with the rule that publishes its port at the scenario's address. */
async function container(it: Scenario) {
  const sleeper = new SilentClients('unshare', '--net');
  await sleeper.states();
  const inside = ['-t', sleeper.pid, '--net'];
  const [net, bits] = it.family === 'ip' ? ['203.0.113.', '24'] : ['2001:db8:3::', '64 nodad'];
  const device = `box${it.port}`;
  for (const path of ['ipv4/ip_forward', 'ipv6/conf/all/forwarding'])
    writeFileSync(`/proc/sys/net/${path}`, '1');
  ip(`link add ${device} up type veth peer name eth0 netns ${sleeper.pid}`);
  ip(`address add ${net}1/${bits} dev ${device}`);
  const setUp = `ip link set eth0 up; ip address add ${net}2/${bits} dev eth0; ip route add default via ${net}1`;
  must('nsenter', ...inside, 'sh', '-ec', setUp);
  const script = `net.createServer((socket) => socket.on('error', () => {})).listen(${it.port}, console.log)`;
  const server = spawn('nsenter', [...inside, process.execPath, '-e', script]);
  await once(server.stdout, 'data');
  const rule = `${it.family} daddr ${it.host} tcp dport ${it.port} dnat ${it.family} to ${net}2`;
  nft(`table inet engine { chain nat { type nat hook prerouting priority -100; ${rule}; }; }`);
  return {
    [Symbol.dispose]() {
      ip(`link del ${device}`);
      server.kill('SIGKILL');
      sleeper[Symbol.dispose]();
    },
  };
}

const PORTS: Scenarios = {
  async 'the clients of a published port are listed, and reset by the next container'(it) {
    let connections: readonly string[];
    {
      using _lost = await container(it);
      await it.connect(3);
      await clients.reach({ open: 3 });
      connections = await it.list();
    }
    equal(connections.length, 3);
    using _next = await container(it);
    deepEqual(await clients.states(), { open: 3 });
    const areReset = async () => {
      await tcp.tickle(it.address, connections);
      return (await clients.states())['ECONNRESET'] === 3;
    };
    await until(areReset, { intervalMs: 600, limitMs: LONG_MS });
    deepEqual(await it.list(), []);
  },

  async 'a client of a published port is held, and served when it repeats its SYN'(it) {
    using _server = await container(it);
    await it.connect();
    await clients.reach({ open: 1 });
    await it.hold();
    await it.connect();
    deepEqual(await clients.states(), { open: 1, connecting: 1 });
    await it.letIn();
    await clients.reach({ open: 2 });
  },

  async 'a hold can spare the ports that are open, until it is renewed without that'(it) {
    await it.listen();
    await it.hold({ sparesListeners: true });
    await it.connect();
    await it.connect(1, it.port + 1_000);
    await clients.reach({ open: 1, connecting: 1 });
    await it.hold({ sparesListeners: true, exceptPorts: [it.port] });
    await it.connect();
    deepEqual(await clients.states(), { open: 1, connecting: 2 });
    await it.hold();
    await it.connect();
    deepEqual(await clients.states(), { open: 1, connecting: 3 });
    await it.letIn();
    await clients.reach({ open: 3, ECONNREFUSED: 1 });
  },
};

const TABLE: Scenarios = {
  async "a standby's check does not take a hold for a closed firewall"(it) {
    await it.hold();
    const firewall = await readFirewall();
    equal(firewall?.obstacle({ address: it.host, port: it.port, device: PUBLIC }, 'eth0'), null);
  },

  async 'a saved rule set with a hold can be loaded'(it) {
    await it.hold();
    nft(`flush ruleset\n${nft('list ruleset')}`);
  },

  async 'the packets of an open connection skip the rules for new connections'(it) {
    const filter = new PacketFilter({ clusterId, clock });
    await filter.guard([it.address]);
    await filter.open([it.address], clock.now() + LONG_MS);
    await tcp.prepare();
    await it.serve();
    const countSecondRule = (table: string, name: string) =>
      nft(`add rule inet ${table} ${name} index 0 meta l4proto tcp counter`);
    for (const name of ['marking', 'diverted', 'holding', 'replaying'])
      countSecondRule(`${filter.table}_clients`, name);
    countSecondRule(filter.table, 'sending');
    nft(`table inet traffic { ${chain('input', 'meta l4proto tcp counter')} }`);
    it.accepted[0]?.end('an answer');
    await until(() => /packets [1-9]/.test(nft('list table inet traffic')));
    nft('delete table inet traffic');
    deepEqual(nft('list ruleset').match(/packets \d+/g), Array(5).fill('packets 0'));
  },

  async 'a new daemon ends the holds of the old one, and no other can read its log'(it) {
    await it.hold();
    await rejects(new KernelClients({ clusterId, clock }).prepare(), {
      code: 'NETWORK_CHANGE_REFUSED',
    });
    await until(() => !nft('list ruleset').includes(it.host));
  },

  async 'a stopped service leaves no table'() {
    await tcp.prepare();
    await clearRemains(nftables());
    equal(nft('list tables'), '');
  },

  async 'a kernel without the rules is asked once, and still tickles'(it) {
    let asked = 0;
    const apply = async () => ({ ok: false, output: '', error: `refusal ${++asked}` });
    const poor = new KernelClients({
      clusterId: 'poor',
      clock,
      nftables: { name: 'library', apply },
    });
    await rejects(poor.prepare(), { code: 'PACKET_FILTER_FAILED' });
    await rejects(poor.hold(it.address, HOLD), { code: 'PACKET_FILTER_FAILED' });
    const connections = await it.serve();
    await it.loseAllSockets();
    await poor.tickle(it.address, connections);
    await clients.reach({ ECONNRESET: 1 });
    equal(asked, 1);
  },
};

writeFileSync('/proc/sys/net/core/somaxconn', `${MANY}`);
const report = reporting();
for (const address of ['192.0.2.50/24', '2001:db8::50/64']) {
  addAddress(address);
  // Afterwards, all neighbours know each other.
  const first = new Scenario(address);
  await first.serve();
  await first.end();
  for (const [title, play] of Object.entries({ ...TICKLES, ...HOLDS, ...PORTS, ...TABLE })) {
    const name = `${address}: ${title}`;
    if (!name.includes(process.argv[2] ?? '')) continue;
    const scenario = new Scenario(address);
    await report(name, () => play(scenario));
    await scenario.end();
  }
}
await stage.destroy();
process.exit(0);
