/** What is seen of a floating address from the outside, at each step of its life. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { probeDuplicate } from '../../../src/linux/network/announce.ts';
import { addAddress, addressState, deleteLink, link } from '../../../src/linux/network/network.ts';
import { nftablesCommand, nftablesLibrary } from '../../../src/linux/network/nftables.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import { FloatingIpAgent } from '../../../src/resources/network/floating-ip/agent.ts';
import { derivedMac, virtualMacDevice } from '../../../src/resources/network/virtual-mac/agent.ts';
import { until } from '../../tools/until.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { type NetworkStage, PUBLIC } from '../support/network-stage.ts';
import { must } from '../support/shell.ts';
import { addressOn, addressOnMac, filter, floatingIp, lease, MAC, virtualMac } from './labs.ts';

export type Scenario = { readonly name: string; readonly run: () => Promise<void> };

const calm = new AbortController().signal;

export function addressScenarios(stage: NetworkStage): readonly Scenario[] {
  return [
    ...['192.0.2.20', '2001:db8::20'].flatMap((address) => lifeOf(stage, address)),
    ...virtualMacScenarios(stage),
    ...watchfulScenarios(stage),
    ...filterScenarios(stage),
  ];
}

function lifeOf(stage: NetworkStage, address: string): readonly Scenario[] {
  const definition = addressOn(PUBLIC, `${address}/${address.includes(':') ? 64 : 24}`);
  const context = contextOf();
  const started = async () => {
    await floatingIp.kill(definition, context);
    await lease(address);
    equal((await floatingIp.start(definition, context)).status, 0);
  };
  return [
    {
      name: `${address} finds the device of its network, and a stranger to all networks finds none`,
      run: async () => {
        const bare = resource('floating-ip', { address: String(definition.parameters['address']) });
        equal((await floatingIp.clientPlace(bare, context))?.device, PUBLIC);
        await floatingIp.prepare(bare, context);
        await lease(address);
        equal((await floatingIp.start(bare, context)).status, 0);
        equal(await addressState(PUBLIC, address), 'usable');
        await floatingIp.stop(bare, context);
        equal(await addressState(PUBLIC, address), 'absent');
        const lost = resource('floating-ip', {
          address: address.includes(':') ? '2001:db9::1/64' : '192.0.3.1/24',
        });
        equal((await floatingIp.preflight(lost, context)).code, 'DEVICE_NOT_FOUND');
        equal((await floatingIp.stop(lost, context)).status, 0);
      },
    },
    {
      name: `${address} answers with a lease, and not before, not suspended, not after`,
      run: async () => {
        await floatingIp.prepare(definition, context);
        await addAddress(PUBLIC, `${address}/${address.includes(':') ? 64 : 24}`);
        equal(stage.answers(address), false, 'guarded, without a lease');
        await started();
        equal(stage.answers(address), true, 'started');
        await floatingIp.suspend(definition, context);
        equal(stage.answers(address), false, 'suspended');
        await lease(address);
        await floatingIp.resume(definition, context);
        equal(stage.answers(address), true, 'resumed');
        await floatingIp.stop(definition, context);
        equal(stage.answers(address), false, 'stopped');
      },
    },
    {
      name: `${address} is announced to a neighbour that remembers an old owner (pain 18: stale ARP)`,
      run: async () => {
        await floatingIp.kill(definition, context);
        stage.mislead(address);
        await started();
        await until(async () => stage.macOf(address) === (await link(PUBLIC)).mac, {
          what: 'the neighbour knows',
        });
        await floatingIp.stop(definition, context);
      },
    },
    {
      name: `${address} falls silent in the kernel when the lease runs out, announcements too`,
      run: async () => {
        await started();
        await filter.open([address], clock.now() + 700);
        await until(async () => !(await filter.isLive(address)), { what: 'silence' });
        equal(await addressState(PUBLIC, address), 'usable', 'the address itself is still there');
        equal(stage.answers(address), false);
        stage.mislead(address);
        await clock.after(1_000, calm);
        equal(stage.macOf(address), '02:00:00:00:ff:ff', 'an announcement without a lease');
        await floatingIp.stop(definition, context);
      },
    },
    {
      name: `${address} is announced only with a checked lease`,
      run: async () => {
        const { mac } = await link(PUBLIC);
        let isChecked = false;
        let refusals = 0;
        const isLeaseChecked = () => {
          if (!isChecked) refusals += 1;
          return isChecked;
        };
        await floatingIp.kill(definition, context);
        stage.mislead(address);
        await lease(address);
        equal((await floatingIp.start(definition, { ...context, isLeaseChecked })).status, 0);
        await until(() => refusals >= 5, { what: 'the announcer asks again' });
        equal(stage.macOf(address), '02:00:00:00:ff:ff', 'an announcement before the check');
        isChecked = true;
        await until(() => stage.macOf(address) === mac, { what: 'the first announcement' });
        await floatingIp.stop(definition, context);
      },
    },
    {
      name: `${address} is announced again on request`,
      run: async () => {
        const { mac } = await link(PUBLIC);
        // No timer of this agent ever fires, so no regular announcement can teach the neighbour.
        const still = {
          now: () => clock.now(),
          after: (_: number, signal?: AbortSignal) => clock.after(3_600_000, signal),
        };
        const agent = new FloatingIpAgent({ clock: still, filter, log: () => {} });
        await lease(address);
        equal((await agent.start(definition, context)).status, 0);
        stage.mislead(address);
        agent.announceAgain();
        await until(() => stage.macOf(address) === mac, { what: 'the neighbour knows' });
        await agent.stop(definition, context);
      },
    },
    {
      name: `${address} answers while the newest renewal names it, and not after its end`,
      run: async () => {
        const both = [address, '192.0.2.21'];
        const seen = async () => {
          stage.outside('ip', 'neigh', 'flush', 'all');
          return [stage.answers(address), await filter.isLive(address)];
        };
        await started();
        await lease(...both);
        deepEqual(await seen(), [true, true], 'listed');
        await new PacketFilter({ clusterId: 'stage', clock }).block([address]);
        deepEqual(await seen(), [false, false], 'blocked by another process');
        equal(await filter.isLive('192.0.2.21'), true, 'stayed');
        await lease(...both);
        deepEqual(await seen(), [true, true], 'named again');
        await filter.open(both, clock.now() + 2_000);
        await until(async () => !(await filter.isLive(address)), { what: 'silence' });
        equal(stage.answers(address), false, 'after the end');
        await lease(...both);
        deepEqual(await seen(), [true, true], 'renewed');
        await lease('192.0.2.21');
        deepEqual(await seen(), [false, false], 'left out');
        await floatingIp.stop(definition, context);
      },
    },
    {
      name: `${address} that no lease opens does not start`,
      run: async () => {
        const hasty = { ...definition, startTimeoutMs: 500 };
        equal((await floatingIp.start(hasty, context)).code, 'ADDRESS_NOT_LIVE');
        await floatingIp.kill(definition, context);
      },
    },
    {
      name: `${address} on another machine is found by the duplicate probe`,
      run: async () => {
        await floatingIp.kill(definition, context);
        equal(await floatingIp.isAnswered(definition, context, 1_000), false, 'nobody has it');
        const other = addressOn(PUBLIC, address.includes(':') ? '2001:db8::1/64' : '192.0.2.1/24');
        equal(await floatingIp.isAnswered(other, context, 1_000), true, 'the neighbour has it');
      },
    },
  ];
}

function virtualMacScenarios(stage: NetworkStage): readonly Scenario[] {
  const context = contextOf({ resources: [MAC] });
  const definition = addressOnMac('192.0.2.30/24');
  const mac = derivedMac('mac', context);
  return [
    {
      name: 'an address on a virtual MAC is known by that MAC alone',
      run: async () => {
        await virtualMac.start(MAC, context);
        await lease('192.0.2.30');
        equal((await floatingIp.start(definition, context)).status, 0);
        for (let round = 0; round < 5; round += 1) {
          equal(stage.answers('192.0.2.30'), true);
          equal(stage.macOf('192.0.2.30'), mac, 'the parent must not answer');
        }
        await floatingIp.stop(definition, context);
        await virtualMac.stop(MAC, context);
      },
    },
    {
      name: 'a prepared virtual MAC sends nothing, and tells switches where it is when it comes up',
      run: async () => {
        await virtualMac.prepare(MAC, context);
        const name = virtualMacDevice('mac', context);
        equal((await link(name)).up, false);
        equal(sentBy(name), 0);
        await virtualMac.start(MAC, context);
        await clock.after(300, calm);
        ok(sentBy(name) >= 1 && sentBy(name) <= 3, `${sentBy(name)} packets`);
        await virtualMac.stop(MAC, context);
      },
    },
    {
      name: 'a virtual MAC stops although a guardian takes it away in the same moment',
      run: async () => {
        for (let round = 0; round < 10; round += 1) {
          await virtualMac.start(MAC, context);
          const gone = deleteLink(virtualMacDevice('mac', context));
          equal((await virtualMac.stop(MAC, context)).status, 0);
          await gone;
        }
      },
    },
    {
      name: 'a wire without carrier makes address and MAC fail, and the node ineligible (pain 19: the card is down)',
      run: async () => {
        await virtualMac.start(MAC, context);
        const plain = addressOn(PUBLIC, '192.0.2.31/24');
        await lease('192.0.2.31');
        await floatingIp.start(plain, context);
        const heard: (string | null)[] = [];
        const interest = new AbortController();
        const watching = { ...context, signal: interest.signal };
        floatingIp.watch(plain, watching, (outcome) => heard.push(outcome.code));
        stage.unplug();
        await until(() => heard.includes('LINK_DOWN'), { what: 'the loss is told' });
        equal((await floatingIp.monitor(plain, context)).code, 'LINK_DOWN');
        equal((await virtualMac.preflight(MAC, context)).code, 'LINK_DOWN');
        // A device above another one hears of it a moment later.
        const monitored = async () => (await virtualMac.monitor(MAC, context)).code;
        await until(async () => (await monitored()) === 'LINK_DOWN', {
          what: 'the virtual MAC knows',
        });
        stage.plug('192.0.2.31');
        await until(() => heard.at(-1) === null, { what: 'the return is told' });
        await until(async () => stage.macOf('192.0.2.31') === (await link(PUBLIC)).mac, {
          what: 'and announced',
        });
        interest.abort();
        await floatingIp.stop(plain, context);
        await virtualMac.stop(MAC, context);
      },
    },
  ];
}

/** Packets that the device has sent. */
function sentBy(device: string): number {
  const line = new RegExp(`${device}:(.*)`).exec(readFileSync('/proc/net/dev', 'utf8'))?.[1] ?? '';
  return Number(line.trim().split(/\s+/)[9]);
}

function watchfulScenarios(stage: NetworkStage): readonly Scenario[] {
  const context = contextOf();
  const shown = (address: string) => must('ip', '-o', 'addr', 'show', 'to', address);
  const pairs = [
    ['192.0.2.70/24', '192.0.2.1/24'],
    ['2001:db8::70/64', '2001:db8::1/64'],
  ] as const;
  return pairs.flatMap(([address, neighbour]) => [
    {
      name: `${address} lives in the kernel for a minute, and is given it again when it resumes`,
      run: async () => {
        const definition = addressOn(PUBLIC, address);
        await lease(address);
        equal((await floatingIp.start(definition, context)).status, 0);
        match(shown(address), /valid_lft (5\d|60)sec/);
        await floatingIp.suspend(definition, context);
        const isAbsent = async () => (await addressState(PUBLIC, address)) === 'absent';
        await until(isAbsent, { what: 'the agent has removed it' });
        await addAddress(PUBLIC, address, 1);
        await until(isAbsent, { what: 'the kernel has removed it' });
        await lease(address);
        equal((await floatingIp.resume(definition, context)).status, 0);
        match(shown(address), /valid_lft (5\d|60)sec/);
        await floatingIp.stop(definition, context);
      },
    },
    {
      name: `${address} hears of a gateway that falls silent, and moves only where that was asked for`,
      run: async () => {
        const [gateway = ''] = neighbour.split('/');
        const place = { address, device: PUBLIC, gateway };
        const reports = resource('floating-ip', place);
        const moves = resource('floating-ip', { ...place, 'gateway-loss': 'move' });
        equal((await floatingIp.preflight(reports, context)).status, 0, 'eligible');
        await lease(address);
        equal((await floatingIp.start(reports, context)).status, 0);
        equal((await floatingIp.monitor(moves, context)).status, 0, 'the gateway answers');
        stage.outside('ip', 'addr', 'del', neighbour, 'dev', 'wire0');
        const { status, code } = await floatingIp.monitor(reports, context);
        deepEqual({ status, code }, { status: 190, code: 'GATEWAY_SILENT' });
        equal((await floatingIp.monitor(moves, context)).status, 1);
        await floatingIp.start(reports, { ...context, isLeaseChecked: () => false });
        equal((await floatingIp.monitor(moves, context)).status, 0, 'no probe before the check');
        await floatingIp.stop(reports, context);
        equal((await floatingIp.preflight(reports, context)).code, 'GATEWAY_SILENT');
        const nodad = neighbour.includes(':') ? ['nodad'] : [];
        stage.outside('ip', 'addr', 'add', neighbour, 'dev', 'wire0', ...nodad);
      },
    },
    {
      name: `${address} that somebody else has too is degraded, and well when he is gone (pain 17: a duplicate)`,
      run: async () => {
        const watchful = new FloatingIpAgent({ clock, filter, log: () => {}, aloneEveryMs: 100 });
        const definition = addressOn(PUBLIC, address);
        await lease(address);
        equal((await watchful.start(definition, context)).status, 0);
        const interest = new AbortController();
        watchful.watch(definition, { ...context, signal: interest.signal }, () => {});
        const nodad = address.includes(':') ? ['nodad'] : [];
        stage.outside('ip', 'addr', 'add', address, 'dev', 'wire0', ...nodad);
        const code = async () => (await watchful.monitor(definition, context)).code;
        await until(async () => (await code()) === 'ADDRESS_DUPLICATE', {
          what: 'the other is found',
        });
        equal((await watchful.monitor(definition, context)).status, 190);
        stage.outside('ip', 'addr', 'del', address, 'dev', 'wire0');
        await until(async () => (await code()) === null, { what: 'it is alone again' });
        interest.abort();
        await watchful.stop(definition, context);
      },
    },
  ]);
}

function filterScenarios(stage: NetworkStage): readonly Scenario[] {
  const context = contextOf();
  const definition = addressOn(PUBLIC, '192.0.2.40/24');
  return [
    {
      name: 'a rule set that somebody flushed is built again by the next renewal',
      run: async () => {
        await lease('192.0.2.40');
        await floatingIp.start(definition, context);
        must('nft', 'flush', 'ruleset');
        await filter.open(['192.0.2.40'], clock.now() + 60_000);
        equal(await filter.isLive('192.0.2.40'), true);
        await filter.block(['192.0.2.40']);
        equal(stage.answers('192.0.2.40'), false);
        await floatingIp.stop(definition, context);
      },
    },
    {
      name: 'a renewal guards its addresses again, also if another process has rebuilt the tables',
      run: async () => {
        const addresses = ['192.0.2.40'];
        await lease('192.0.2.40');
        await floatingIp.start(definition, context);
        await until(() => filter.open(addresses, clock.now() + 60_000), {
          what: 'it is open',
        });
        must('nft', 'flush', 'ruleset');
        await filter.guard(['192.0.2.43']);
        await until(() => filter.open(addresses, clock.now() + 2_000), {
          what: 'it is open',
        });
        await until(async () => !(await filter.isLive('192.0.2.40')), { what: 'silence' });
        equal(stage.answers('192.0.2.40'), false);
        await floatingIp.stop(definition, context);
      },
    },
    {
      name: 'a question about a live address makes no query fail, because a failure is slow',
      run: async () => {
        let failures = 0;
        const through = nftablesLibrary();
        const apply = async (script: string) => {
          const answer = await through.apply(script);
          if (!answer.ok && /^(get|list) /.test(script)) failures += 1;
          return answer;
        };
        const own = new PacketFilter({
          clusterId: 'asked',
          clock,
          nftables: { name: 'library', apply },
        });
        equal(await own.open(['192.0.2.52'], clock.now() + 60_000), true);
        deepEqual([await own.isLive('192.0.2.52'), await own.isLive('192.0.2.53')], [true, false]);
        equal(failures, 0);
        await own.remove();
      },
    },
    {
      name: 'an address that stays on a machine that was robbed of it does not hinder the new owner',
      run: async () => {
        await filter.guard(['192.0.2.41']);
        await addAddress(PUBLIC, '192.0.2.41/24');
        stage.outside('ip', 'addr', 'add', '192.0.2.41/24', 'dev', 'wire0');
        ok(await probeDuplicate(PUBLIC, '192.0.2.41', { clock, timeoutMs: 1_000, signal: calm }));
        stage.outside('arping', '-c', '1', '-D', '-I', 'wire0', '192.0.2.41');
        stage.outside('ip', 'addr', 'del', '192.0.2.41/24', 'dev', 'wire0');
        await floatingIp.kill(addressOn(PUBLIC, '192.0.2.41/24'), context);
      },
    },
    {
      name: 'one of several addresses of a network goes without taking the others along',
      run: async () => {
        const first = addressOn(PUBLIC, '198.51.100.1/24');
        const second = { ...addressOn(PUBLIC, '198.51.100.2/24'), name: 'second' };
        await lease('198.51.100.1', '198.51.100.2');
        await floatingIp.start(first, context);
        await floatingIp.start(second, context);
        await floatingIp.stop(first, context);
        equal((await floatingIp.monitor(second, context)).status, 0);
        await floatingIp.stop(second, context);
      },
    },
    ...Object.entries({
      library: () => nftablesLibrary(),
      'library of a slow kernel': () => nftablesLibrary(0),
      command: () => nftablesCommand,
    }).map(([way, engine]) => ({
      name: `the filter, spoken to through the ${way}, opens, closes, forgets and ends`,
      run: async () => {
        const own = new PacketFilter({ clusterId: way, clock, nftables: engine() });
        const addresses = ['192.0.2.50', '2001:db8::50/64'];
        await own.guard(addresses);
        equal(await own.open(addresses, clock.now() + 60_000), true);
        for (const address of addresses) equal(await own.isLive(address), true);
        await own.block(['192.0.2.50']);
        equal(await own.isLive('192.0.2.50'), false);
        equal(await own.isLive('2001:db8::50'), true, 'one of them only');
        await own.open(['192.0.2.50'], clock.now() + 2_000);
        await until(async () => !(await own.isLive('192.0.2.50')), { what: 'it runs out' });
        await own.forget(addresses);
        await own.remove();
        equal(must('nft', 'list', 'tables').includes(own.table), false);
        await own.remove();
      },
    })),
    {
      name: 'a machine that stood still inside the renewal does not gain that time',
      run: async () => {
        let jumps = 1;
        const through = nftablesLibrary();
        const apply = async (script: string) => {
          if (jumps > 0 && /timeout \d+ms/.test(script)) {
            jumps -= 1;
            await clock.after(400, calm);
          }
          return await through.apply(script);
        };
        const own = new PacketFilter({
          clusterId: 'still',
          clock,
          nftables: { name: 'library', apply },
        });
        const untilMs = clock.now() + 60_000;
        equal(await own.open(['192.0.2.51'], untilMs), true);
        equal(jumps, 0);
        ok((await own.liveUntilMs('192.0.2.51')) <= untilMs, 'it lives for the time that was lost');
        await own.remove();
      },
    },
    {
      name: 'a moment that has passed opens nothing, and text that is no address goes nowhere',
      run: async () => {
        equal(await filter.open(['192.0.2.42'], clock.now() - 1), false);
        equal(await filter.isLive('192.0.2.42'), false);
        const injected = {
          ...definition,
          parameters: { address: '1.2.3.4 }; flush', device: 'x' },
        };
        equal((await floatingIp.start(injected, context)).code, 'RESOURCE_MISCONFIGURED');
        await rejects(filter.guard([injected.parameters.address]), {
          code: 'FLOATING_ADDRESS_INVALID',
        });
      },
    },
  ];
}
