/** Runs the scenarios of `suspended-address.programs.test.ts`. The neighbour of `NetworkStage` is the next owner. */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { promisify } from 'node:util';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { type Nftables, nftables } from '../../../src/linux/network/nftables.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import { FloatingIpAgent } from '../../../src/resources/network/floating-ip/agent.ts';
import { reporting } from '../../tools/contract/report-line.ts';
import { until } from '../../tools/until.ts';
import type { Scenario } from '../scenarios/addresses.ts';
import { contextOf, resource } from './definitions.ts';
import { NetworkStage, PUBLIC } from './network-stage.ts';
import { must } from './shell.ts';

const stage = await NetworkStage.build();
const context = contextOf();
const kernel = nftables();

/** A node's agent and guardian. The kernel refuses each script for which `refuses` is true. */
function aNode(address: string, refuses = (_script: string) => false) {
  const isV6 = address.includes(':');
  const prefixed = `${address}/${isV6 ? 64 : 24}`;
  const apply: Nftables['apply'] = async (script) =>
    refuses(script) ? { ok: false, output: '', error: 'refused' } : await kernel.apply(script);
  const aFilter = () =>
    new PacketFilter({ clusterId: 'suspended', clock, nftables: { name: 'library', apply } });
  const guardian = aFilter();
  const agent = new FloatingIpAgent({ clock, filter: aFilter(), log: () => {} });
  const definition = resource('floating-ip', { address: prefixed, device: PUBLIC });
  const act = async (verb: 'prepare' | 'start' | 'suspend' | 'resume' | 'stop') => {
    if (verb === 'start' || verb === 'resume') await guardian.open([address], clock.now() + 60_000);
    equal((await agent[verb](definition, context)).code, null, verb);
  };
  // The kernel removes the route later than the address.
  const isHere = () => must('ip', 'route', 'get', address).startsWith('local');
  const moveAway = async () => {
    await until(() => !isHere(), { what: 'the address has left' });
    stage.outside('ip', 'address', 'add', prefixed, 'dev', 'wire0', ...(isV6 ? ['nodad'] : []));
  };
  const suspend = () => agent.suspend(definition, context);
  return { guardian, act, suspend, isHere, moveAway };
}

/** The neighbour accepts each connection that reaches it. So a refusal is the packet filter's. */
const reachesSuccessor = (address: string) => stage.sourceTowards(address);
const isRefused = (address: string) => rejects(reachesSuccessor(address), { code: 'ECONNREFUSED' });

async function sendDatagram(address: string): Promise<void> {
  const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4');
  const send = promisify<string, number, string>(socket.send.bind(socket));
  await send('stop', 7, address).finally(() => socket.close());
}

function scenariosOf(network: string): readonly Scenario[] {
  const scenario = (number: number, name: string, run: (address: string) => Promise<void>) => ({
    name: `${network}${number}: ${name}`,
    run: () => run(`${network}${number}`),
  });
  return [
    scenario(
      20,
      'the old owner reaches the successor only when its group is down',
      async (address) => {
        const { guardian, act, moveAway } = aNode(address);
        await act('start');
        await act('suspend');
        await moveAway();
        await isRefused(address);
        await rejects(sendDatagram(address), { code: 'EPERM' });
        await guardian.open([`${network}99`], clock.now() + 60_000);
        await guardian.block([address]);
        await act('stop');
        await isRefused(address);
        await guardian.forget([address]);
        await reachesSuccessor(address);
        await sendDatagram(address);
      },
    ),
    scenario(21, 'a node that prepares the address reaches its owner', async (address) => {
      const { act, moveAway } = aNode(address);
      await act('suspend');
      await moveAway();
      await act('prepare');
      await reachesSuccessor(address);
    }),
    scenario(22, 'a local connection survives, and new ones work after it', async (address) => {
      const { act } = aNode(address);
      await act('start');
      const server = createServer((socket) => socket.pipe(socket)).listen(0, '::');
      await once(server, 'listening');
      const { port } = server.address() as AddressInfo;
      const client = connect({ host: address, port, localAddress: `${network}2` });
      await once(client, 'connect');
      await act('suspend');
      const echo = once(client, 'data');
      client.write('still there');
      await act('resume');
      deepEqual((await echo).map(String), ['still there']);
      await once(connect(port, address), 'connect');
      await act('stop');
    }),
    scenario(23, 'an old table gets the new rules while it serves', async (address) => {
      const { guardian, act, moveAway } = aNode(address);
      await act('start');
      const table = `inet ${guardian.table}`;
      must(
        'nft',
        ['arriving', 'leaving', 'sending']
          .map((chain) => `flush chain ${table} ${chain};`)
          .join(''),
      );
      must('nft', `delete chain ${table} sending`);
      must('nft', `delete set ${table} suspended4; delete set ${table} suspended6`);
      await act('suspend');
      equal(await guardian.isLive(address), false);
      await moveAway();
      await isRefused(address);
    }),
    scenario(24, 'a kernel without `reject` still serves, and drops', async (address) => {
      const { act, moveAway } = aNode(address, (script) => script.includes('reject'));
      await act('start');
      equal(stage.answers(address), true);
      await act('suspend');
      await moveAway();
      await rejects(sendDatagram(address), { code: 'EPERM' });
    }),
    scenario(
      25,
      'a failing packet filter fails no suspension of an address that is gone',
      async (address) => {
        let fails = false;
        const { act, isHere } = aNode(address, () => fails);
        await act('start');
        fails = true;
        await act('suspend');
        equal(isHere(), false);
        fails = false;
        await act('resume');
        equal(stage.answers(address), true);
        await act('stop');
      },
    ),
    scenario(26, 'it fails the suspension of an address that stays', async (address) => {
      const { suspend } = aNode(address, () => true);
      must('ip', 'address', 'add', address, 'dev', 'lo');
      equal((await suspend()).code, 'PACKET_FILTER_FAILED');
    }),
    scenario(27, 'a connection is refused before the address has left, too', async (address) => {
      must('ip', 'address', 'add', address, 'dev', 'lo');
      await aNode(address).guardian.suspend([address]);
      await isRefused(address);
    }),
  ];
}

const report = reporting();
for (const { name, run } of ['192.0.2.', '2001:db8::'].flatMap(scenariosOf))
  await report(name, run);
await stage.destroy();
process.exit(0);
