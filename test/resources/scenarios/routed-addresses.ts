/** What a router sees of a `routed` address. The neighbour of the stage is that router. */
import { deepEqual, equal, match } from 'node:assert/strict';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { addAddress, addressState, link } from '../../../src/linux/network/network.ts';
import { FloatingIpAgent } from '../../../src/resources/network/floating-ip/agent.ts';
import { until } from '../../tools/until.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { type NetworkStage, PUBLIC } from '../support/network-stage.ts';
import { must } from '../support/shell.ts';
import type { Scenario } from './addresses.ts';
import { filter, floatingIp, lease } from './labs.ts';

type Family = { readonly address: string; readonly own: string; readonly router: string };

const FAMILIES: readonly Family[] = [
  { address: '198.18.0.9', own: '192.0.2.2', router: '192.0.2.1' },
  { address: '2001:db8:9::9', own: '2001:db8::2', router: '2001:db8::1' },
];
const WRONG_MAC = '02:00:00:00:ff:ff';
const context = contextOf();

export function routedScenarios(stage: NetworkStage): readonly Scenario[] {
  return FAMILIES.flatMap((family) =>
    Object.entries(scenariosOf(stage, family)).map(([name, run]) => ({
      name: `the routed ${family.address} ${name}`,
      run: () => withRoutes(stage, family, run),
    })),
  );
}

async function withRoutes(stage: NetworkStage, family: Family, run: () => Promise<void>) {
  const { address, own, router } = family;
  must('ip', 'route', 'add', 'default', 'via', router);
  stage.outside('ip', 'route', 'add', address, 'via', own);
  try {
    await run();
  } finally {
    stage.outside('ip', 'route', 'del', address, 'via', own);
    must('ip', 'route', 'del', 'default', 'via', router);
  }
}

function scenariosOf(stage: NetworkStage, { address, router }: Family) {
  const routed = (more = {}) => resource('floating-ip', { address, routed: true, ...more });
  const start = async (definition: ResourceDefinition, agent = floatingIp, around = context) => {
    await agent.prepare(definition, around);
    await lease(address);
    equal((await agent.start(definition, around)).status, 0);
  };
  const nodad = address.includes(':') ? ['nodad'] : [];
  return {
    async 'is on the device of the default route, and answers only with a lease'() {
      equal((await floatingIp.preflight(routed(), context)).status, 0);
      await start(routed());
      equal(await addressState(PUBLIC, address), 'usable');
      equal(stage.answers(address), true);
      await filter.block([address]);
      equal(stage.answers(address), false);
      await floatingIp.stop(routed(), context);
      equal(await addressState(PUBLIC, address), 'absent');
    },

    async 'is no source of the node, even if it comes before an own address without a network'() {
      const [own, far] = address.includes(':')
        ? ['2001:db8:7::7', '2001:db8:8::8']
        : ['198.18.7.7', '198.18.8.8'];
      must('ip', 'link', 'add', 'uplink', 'up', 'type', 'veth');
      try {
        await start(routed({ device: 'uplink' }));
        must('ip', 'addr', 'add', own, 'dev', 'uplink', ...nodad);
        must('ip', 'route', 'add', far, 'dev', 'uplink');
        match(must('ip', 'route', 'get', far), new RegExp(` src ${own} `));
        await floatingIp.stop(routed({ device: 'uplink' }), context);
      } finally {
        must('ip', 'link', 'del', 'uplink');
      }
    },

    async 'needs a `device` on a node without a default route'() {
      must('ip', 'route', 'del', 'default', 'via', router);
      const { code, detail } = await floatingIp.preflight(routed(), context);
      must('ip', 'route', 'add', 'default', 'via', router);
      equal(code, 'DEVICE_NOT_FOUND');
      match(detail, /no default route/);
    },

    async 'is not announced, although the same address without the key is'() {
      stage.mislead(address);
      await start(routed());
      floatingIp.announceAgain();
      await floatingIp.stop(routed(), context);
      equal(stage.macOf(address), WRONG_MAC);
      const prefix = address.includes(':') ? 128 : 32;
      const plain = resource('floating-ip', { address: `${address}/${prefix}`, device: PUBLIC });
      await start(plain);
      // With a narrower scope, ARP requests from a virtual MAC would name the node's own address.
      match(must('ip', 'addr', 'show', 'to', address), /scope global/);
      const { mac } = await link(PUBLIC);
      await until(() => stage.macOf(address) === mac, { what: 'the control is announced' });
      await floatingIp.stop(plain, context);
    },

    async 'ignores a network that answers for it'() {
      stage.outside('ip', 'addr', 'add', address, 'dev', 'wire0', ...nodad);
      try {
        const definition = routed();
        equal(await floatingIp.isAnswered(definition, context, 1_000), false);
        equal((await floatingIp.checkUnused(definition, context)).status, 0);
        await start(definition, floatingIp, { ...context, newAddresses: [definition.name] });
        equal((await floatingIp.monitor(definition, context)).status, 0);
        equal(await floatingIp.clientPlace(definition, context), null, 'no hello');
        await floatingIp.stop(definition, context);
      } finally {
        stage.outside('ip', 'addr', 'del', address, 'dev', 'wire0');
      }
    },

    async 'asks its gateway without naming itself'() {
      const definition = routed({ gateway: router, 'gateway-loss': 'move' });
      await start(definition);
      stage.mislead(address);
      equal((await floatingIp.monitor(definition, context)).status, 0);
      equal(stage.macOf(address), WRONG_MAC);
      const silent = routed({ gateway: `${router}7`, 'gateway-loss': 'move' });
      equal((await floatingIp.monitor(silent, context)).code, 'GATEWAY_SILENT');
      await floatingIp.stop(definition, context);
    },

    async 'has its lifetime renewed'() {
      const hasty = {
        now: () => clock.now(),
        after: (ms: number, signal?: AbortSignal) => clock.after(Math.min(ms, 50), signal),
      };
      const agent = new FloatingIpAgent({ clock: hasty, filter, log: () => {} });
      await start(routed(), agent);
      await addAddress(PUBLIC, address, 30);
      const isRenewed = () =>
        /valid_lft (5\d|60)sec/.test(must('ip', 'addr', 'show', 'to', address));
      await until(isRenewed, { what: 'the renewal' });
      await agent.stop(routed(), context);
    },

    async 'keeps the group off a node on which a guest agent has configured it, also as a route'() {
      const codes: (string | null)[] = [];
      for (const what of [
        ['addr', address],
        ['route', 'local', address],
      ]) {
        const [object = '', ...rest] = what;
        must('ip', object, 'add', ...rest, 'dev', 'lo');
        codes.push((await floatingIp.preflight(routed(), context)).code);
        must('ip', object, 'del', ...rest, 'dev', 'lo');
      }
      deepEqual(codes, ['ADDRESS_PRECONFIGURED', 'ADDRESS_PRECONFIGURED']);
    },
  };
}
