/** A firewall reload (`nft flush ruleset`) at each moment of a lease that lapses and comes back. */
import { equal } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { RouteAgent } from '../../../src/resources/network/route/agent.ts';
import { until } from '../../tools/until.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { type NetworkStage, PUBLIC } from '../support/network-stage.ts';
import { must } from '../support/shell.ts';
import type { Scenario } from './addresses.ts';
import { addressOn, addressOnMac, floatingIp, lease, MAC, virtualMac } from './labs.ts';

const context = contextOf({ resources: [MAC] });
const flush = () => must('nft', 'flush', 'ruleset');

export function flushScenarios(stage: NetworkStage): readonly Scenario[] {
  return [
    ...['192.0.2.90/24', '2001:db8::90/64'].flatMap((place) => [
      lapse(stage, addressOn(PUBLIC, place), 'a device'),
      lapse(stage, addressOnMac(place), 'a virtual MAC'),
    ]),
    { name: 'a connection and a route outlast a lapse of the lease', run: outlast },
  ];
}

function lapse(stage: NetworkStage, definition: ResourceDefinition, where: string): Scenario {
  const [address = ''] = String(definition.parameters['address']).split('/');
  return {
    name: `${address} on ${where} answers after a flush only while it has a lease`,
    run: async () => {
      await virtualMac.start(MAC, context);
      await lease(address);
      equal((await floatingIp.start(definition, context)).status, 0);
      flush();
      equal(stage.answers(address), true, 'flushed under a lease');
      await suspend(definition);
      flush();
      equal(stage.answers(address), false, 'flushed after the soft expiry');
      await lease(address);
      equal((await floatingIp.resume(definition, context)).status, 0);
      equal(stage.answers(address), true, 'resumed');
      await floatingIp.stop(definition, context);
      await virtualMac.stop(MAC, context);
    },
  };
}

async function outlast(): Promise<void> {
  const [host, route] = ['192.0.2.91', new RouteAgent()];
  const definition = addressOn(PUBLIC, `${host}/24`);
  const way = resource('route', { destination: '198.18.0.0/15', device: PUBLIC, source: host });
  await lease(host);
  await floatingIp.start(definition, context);
  equal((await route.start(way, context)).status, 0);
  const server = createServer((socket) => socket.pipe(socket)).listen(0, host);
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, host);
  await once(client, 'connect');
  await suspend(definition);
  client.write('during the lapse');
  await lease(host);
  equal((await floatingIp.resume(definition, context)).status, 0);
  equal((await route.resume(way, context)).status, 0);
  equal((await route.monitor(way, context)).status, 0);
  const [echo] = await once(client, 'data', { signal: AbortSignal.timeout(30_000) });
  equal(String(echo), 'during the lapse');
  await once(client.end(), 'close');
  server.close();
  await route.stop(way, context);
  await floatingIp.stop(definition, context);
}

async function suspend(definition: ResourceDefinition): Promise<void> {
  equal((await floatingIp.suspend(definition, context)).status, 0);
  const isAway = async () => (await floatingIp.monitor(definition, context)).status === 7;
  await until(isAway, { what: 'the address has left its device' });
}
