/** From which address a node speaks while it has a floating one: its own, as long as it has one there. */
import { equal, match } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { addAddress } from '../../../src/linux/network/network.ts';
import { undo } from '../../../src/linux/undo.ts';
import { RouteAgent } from '../../../src/resources/network/route/agent.ts';
import { until } from '../../tools/until.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { type NetworkStage, PUBLIC } from '../support/network-stage.ts';
import { must } from '../support/shell.ts';
import type { Scenario } from './addresses.ts';
import { addressOn, addressOnMac, filter, floatingIp, lease, MAC, virtualMac } from './labs.ts';

type Net = {
  readonly floating: string;
  readonly own: string;
  readonly neighbour: string;
  readonly prefix: number;
};

const IPV4: Net = {
  floating: '192.0.2.80',
  own: '192.0.2.2',
  neighbour: '192.0.2.1',
  prefix: 24,
};
const IPV6: Net = {
  floating: '2001:db8::80',
  own: '2001:db8::2',
  neighbour: '2001:db8::1',
  prefix: 64,
};

const route = new RouteAgent();
const context = contextOf({ resources: [MAC] });

/** Of the device and of `all`, the kernel takes the greater one. */
function setArp({ announce = 0, ignore = 0 }): void {
  for (const [name, mode] of Object.entries({ arp_announce: announce, arp_ignore: ignore })) {
    writeFileSync(`/proc/sys/net/ipv4/conf/all/${name}`, '0');
    writeFileSync(`/proc/sys/net/ipv4/conf/${PUBLIC}/${name}`, String(mode));
  }
}

export function sourceScenarios(stage: NetworkStage): readonly Scenario[] {
  return [
    ...[IPV4, IPV6].flatMap((net) => [
      ...scenariosOf(stage, net, 'a device', addressOn(PUBLIC, `${net.floating}/${net.prefix}`)),
      ...scenariosOf(stage, net, 'a virtual MAC', addressOnMac(`${net.floating}/${net.prefix}`)),
    ]),
    ...routeScenarios(stage),
  ];
}

function scenariosOf(
  stage: NetworkStage,
  { floating, own, neighbour, prefix }: Net,
  place: string,
  definition: ResourceDefinition,
): readonly Scenario[] {
  const start = async () => {
    // A virtual MAC has set it, and it stays set.
    if (place === 'a device') setArp({});
    if (place !== 'a device') equal((await virtualMac.start(MAC, context)).status, 0);
    await lease(floating);
    equal((await floatingIp.start(definition, context)).status, 0);
  };
  const stop = async () => {
    equal((await floatingIp.stop(definition, context)).status, 0);
    if (place !== 'a device') equal((await virtualMac.stop(MAC, context)).status, 0);
  };
  const giveOwn = () => {
    const nodad = own.includes(':') ? ['nodad'] : [];
    must('ip', 'addr', 'add', `${own}/${prefix}`, 'dev', PUBLIC, ...nodad);
  };
  return [
    {
      name: `a node speaks from its own address, not from ${floating} on ${place}, also after a renewal`,
      run: async () => {
        await start();
        equal(await stage.sourceTowards(neighbour), own);
        const device = /^\d+: (\S+)/.exec(must('ip', '-o', 'addr', 'show', 'to', floating))?.[1];
        await addAddress(String(device), `${floating}/${prefix}`, 60);
        equal(await stage.sourceTowards(neighbour), own, 'renewed');
        equal(stage.answers(floating), true);
        const bound = await stage.sourceTowards(neighbour, floating);
        equal(bound, floating, 'a program that binds to it speaks from it');
        const destination = `${neighbour}/${neighbour.includes(':') ? 128 : 32}`;
        const way = { destination, device: String(device), source: floating };
        const exception = resource('route', way);
        equal((await route.start(exception, context)).status, 0);
        equal(await stage.sourceTowards(neighbour), floating, 'a route asks for it');
        equal((await route.stop(exception, context)).status, 0);
        equal(await stage.sourceTowards(neighbour), own, 'the route is gone');
        await stop();
      },
    },
    {
      name: `a node whose own address comes later than ${floating} on ${place} speaks from it then`,
      run: async () => {
        must('ip', 'addr', 'del', `${own}/${prefix}`, 'dev', PUBLIC);
        try {
          await start();
          equal(stage.answers(floating), true, 'the only address of its network');
          equal(await stage.sourceTowards(neighbour), floating);
        } finally {
          giveOwn();
        }
        equal(await stage.sourceTowards(neighbour), own);
        equal(stage.answers(floating), true);
        for (const item of floatingIp.teardown(definition, context)) {
          await undo(item, { filter, clock, timeoutMs: 20_000, signal: context.signal });
        }
        equal(await stage.sourceTowards(neighbour), own, 'a guardian took the address away');
        equal(must('ip', 'route', 'show', 'proto', '213'), '', 'its route went with it');
        await stop();
      },
    },
  ];
}

function routeScenarios(stage: NetworkStage): readonly Scenario[] {
  return [
    ...[{}, { announce: 2 }, { ignore: 2 }].map((arp) => ({
      name: `a network that only a floating address reaches is spoken to from that address (${JSON.stringify(arp)})`,
      run: async () => {
        setArp(arp);
        stage.outside('ip', 'addr', 'add', '203.0.113.1/24', 'dev', 'wire0');
        stage.outside('ip', 'addr', 'add', '198.18.0.1/32', 'dev', 'wire0');
        const definition = addressOn(PUBLIC, '203.0.113.9/24');
        const way = { destination: '198.18.0.0/15', device: PUBLIC, gateway: '203.0.113.1' };
        const beyond = resource('route', way);
        await lease('203.0.113.9');
        equal((await floatingIp.start(definition, context)).status, 0);
        equal((await route.start(beyond, context)).status, 0);
        must('ip', 'neigh', 'flush', 'dev', PUBLIC);
        stage.outside('ip', 'neigh', 'flush', 'dev', 'wire0');
        equal(await stage.sourceTowards('198.18.0.1'), '203.0.113.9', 'beyond the gateway');
        equal(await stage.sourceTowards('203.0.113.1'), '203.0.113.9', 'within the network');
        equal(stage.answers('203.0.113.9'), true);
        equal(
          stage.macOf('192.0.2.2'),
          '',
          'an ARP request came from an address of another network',
        );
        equal((await route.stop(beyond, context)).status, 0);
        equal((await floatingIp.stop(definition, context)).status, 0);
        stage.outside('ip', 'addr', 'del', '203.0.113.1/24', 'dev', 'wire0');
        stage.outside('ip', 'addr', 'del', '198.18.0.1/32', 'dev', 'wire0');
      },
    })),
    {
      name: 'the only address of its network is reached again when its device was down for a moment',
      run: async () => {
        setArp({});
        stage.outside('ip', 'addr', 'add', '203.0.113.1/24', 'dev', 'wire0');
        const definition = addressOn(PUBLIC, '203.0.113.9/24');
        await lease('203.0.113.9');
        equal((await floatingIp.start(definition, context)).status, 0);
        must('ip', 'link', 'set', PUBLIC, 'down');
        must('ip', 'link', 'set', PUBLIC, 'up');
        await until(() => stage.answers('203.0.113.9'), { what: 'it answers' });
        equal((await floatingIp.stop(definition, context)).status, 0);
        stage.outside('ip', 'addr', 'del', '203.0.113.1/24', 'dev', 'wire0');
        // The kernel takes addresses of IPv6 from a device that goes down.
        must('ip', '-6', 'addr', 'replace', '2001:db8::2/64', 'dev', PUBLIC, 'nodad');
      },
    },
    ...[
      { family: '-4', own: '192.0.2.1', gateway: '192.0.2.3' },
      { family: '-6', own: '2001:db8::1', gateway: '2001:db8::3' },
    ].map(({ family, own, gateway }) => ({
      name: `a default route of a group leaves the node its own (${own})`,
      run: async () => {
        const shown = () => must('ip', family, 'route', 'show', 'default');
        must('ip', family, 'route', 'add', 'default', 'via', own, 'dev', PUBLIC);
        const byDefault = resource('route', { destination: 'default', device: PUBLIC, gateway });
        for (let times = 0; times < 2; times += 1) {
          equal((await route.start(byDefault, context)).status, 0);
        }
        match(shown(), new RegExp(`^default via ${gateway} .*\n.*default via ${own} `));
        for (let times = 0; times < 2; times += 1) {
          equal((await route.stop(byDefault, context)).status, 0);
        }
        match(shown(), new RegExp(`^default via ${own} `));
        must('ip', family, 'route', 'del', 'default');
      },
    })),
  ];
}
