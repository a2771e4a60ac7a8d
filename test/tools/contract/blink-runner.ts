/**
 * Disturbs the network and the mount below a running application, and prints a line of JSON for each scenario:
 * `unshare --net --mount node blink-runner.ts DIRECTORY`. Run, executor, watcher and agents are those of the daemon.
 */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import type { NodeContext } from '../../../src/daemon/context.ts';
import type { NodeEvent } from '../../../src/daemon/events.ts';
import { Executor } from '../../../src/daemon/owner/io/executor.ts';
import { Watcher } from '../../../src/daemon/owner/io/watcher.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { watchLinks } from '../../../src/linux/network/link-events.ts';
import { addAddress, deleteAddress } from '../../../src/linux/network/network.ts';
import { addRule, deleteRule, hasRule } from '../../../src/linux/network/rules.ts';
import { GroupResources } from '../../../src/owner/group-resources.ts';
import type { RunEvent } from '../../../src/owner/run-types.ts';
import type { ResourceAgent } from '../../../src/resources/agent.ts';
import { RouteAgent } from '../../../src/resources/network/route/agent.ts';
import { RoutingRuleAgent } from '../../../src/resources/network/routing-rule/agent.ts';
import { virtualMacDevice } from '../../../src/resources/network/virtual-mac/agent.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import {
  addressOn,
  addressOnMac,
  filesystem,
  floatingIp,
  lease,
  MAC,
  virtualMac,
} from '../../resources/scenarios/labs.ts';
import { contextOf, filesystemOn, resource } from '../../resources/support/definitions.ts';
import { DiskStage } from '../../resources/support/disk-stage.ts';
import { NetworkStage, PUBLIC } from '../../resources/support/network-stage.ts';
import { must } from '../../resources/support/shell.ts';
import { until } from '../until.ts';
import { reporting } from './report-line.ts';

const directory = assertDefined(process.argv[2], 'usage: blink-runner.ts DIRECTORY');
const [IP, IP6] = ['192.0.2.10', '2001:db8::10'];
/** The kernel's times of an address count hundredths of a second. */
const KERNEL_TICK_MS = 20;
const agents = new Map<string, ResourceAgent>([
  ['filesystem', filesystem],
  ['virtual-mac', virtualMac],
  ['floating-ip', floatingIp],
  ['route', new RouteAgent()],
  ['routing-rule', new RoutingRuleAgent()],
  ['application', new ApplicationAgent({ clock, logDirectory: directory })],
]);
const ip = (argv: string) => must('ip', ...argv.split(' '));

/** Runs an application on top of `below`. Each resource needs the one before it. */
function begin(below: readonly ResourceDefinition[], isCutOff: boolean) {
  const resources = [
    ...below,
    resource('application', { command: ['sleep', '600'] }, { name: 'db' }),
  ].map((resource, at) => ({
    ...resource,
    monitorIntervalMs: 300,
    needs: below.slice(0, at).map(({ name }) => name),
  }));
  const context = contextOf({ resources: [...resources, ...contextOf().resources] });
  const run = new GroupResources({
    ...context,
    resources,
    incarnation: 1,
    visibleFromMs: 0,
    killTimeoutMs: 20_000,
    restarts: { count: 1, windowMs: 60_000 },
  });
  const done: { readonly act: string; readonly atMs: number }[] = [];
  const post = (event: NodeEvent): void => {
    if (event.kind === 'action-done')
      done.push({ act: `${event.verb} ${event.resource}`, atMs: clock.now() });
    if (event.kind === 'action-done' || event.kind === 'broken') step(event);
  };
  const peers = { self: context.node, nodes: isCutOff ? { node2: { links: {} } } : {} };
  const detection = { view: () => peers };
  const groups = { owned: () => run };
  const node = { replica: { state: { groups: {} } }, detection, groups } as unknown as NodeContext;
  const watcher = new Watcher({ clock, agents, post });
  const executor = new Executor({ clock, agents, post, node }, watcher);
  const step = (event: RunEvent): void => {
    for (const effect of run.step(event, clock.now())) {
      if (effect.kind === 'unwatch') watcher.unwatch(context.group, effect.resource);
      if (effect.kind !== 'act' && effect.kind !== 'watch') continue;
      const definition = assertDefined(
        resources.find(({ name }) => name === effect.resource),
        'resource',
      );
      if (effect.kind === 'act') executor.perform({ ...effect, definition, context });
      else watcher.watch({ ...effect, definition, context });
    }
  };
  step({ kind: 'begin' });
  step({ kind: 'lease', state: 'serve' });
  /** Waits until the run has acted and all is up. Returns the actions since the last call. */
  const settled = async () => {
    await until(() => done.length > 0 && run.states().every(({ state }) => state === 'started'), {
      what: 'all is up',
    });
    return done.splice(0);
  };
  const repaired = async () => {
    const all = await settled();
    deepEqual(
      all.filter(({ act }) => !act.startsWith('repair ')),
      [],
    );
    return all.at(-1)?.atMs ?? Number.NaN;
  };
  const waits = () =>
    until(() => run.states().some(({ state }) => state === 'repairing'), { what: 'it waits' });
  return { run, step, settled, repaired, waits };
}

function story(
  name: string,
  below: readonly ResourceDefinition[],
  tell: (group: ReturnType<typeof begin>) => Promise<void>,
  isCutOff = false,
) {
  return reporting()(name, async () => {
    await lease(IP, IP6);
    const group = begin(below, isCutOff);
    try {
      await group.settled();
      await tell(group);
    } finally {
      group.step({ kind: 'stop' });
      await until(() => group.run.phase === 'down', { what: 'it is down' });
    }
  });
}

const stage = await NetworkStage.build();
const disks = new DiskStage(directory);
const plain = addressOn(PUBLIC, `${IP}/24`);
const withGrace = (ms: number) =>
  resource('floating-ip', { ...plain.parameters, 'link-grace': ms });
try {
  await story(
    'a removed address is put back, and the application is not touched',
    [plain],
    async ({ repaired }) => {
      const tookMs: number[] = [];
      for (let round = 0; round < 10; round += 1) {
        equal(stage.answers(IP), true);
        const sinceMs = clock.now();
        await deleteAddress(PUBLIC, IP);
        tookMs.push(Math.round((await repaired()) - sinceMs));
      }
      process.stderr.write(`the address was back after ${tookMs.join(', ')} ms\n`);
    },
  );
  await reporting()('a removal is news to the listeners, and a renewal is not', async () => {
    const renew = () => Promise.all([IP, IP6].map((address) => addAddress(PUBLIC, address, 60)));
    await renew();
    await clock.after(KERNEL_TICK_MS);
    const stop = new AbortController();
    let looks = 0;
    watchLinks(stop.signal, async () => {
      looks += 1;
    });
    try {
      // The listeners also look every two seconds, and a busy machine may need that long.
      const looksDuring = async (change: () => Promise<unknown>): Promise<number> => {
        const [before, beganMs] = [looks, clock.now()];
        for (let round = 0; round < 10; round += 1) await change().then(() => clock.after(30));
        return looks - before - Math.ceil((clock.now() - beganMs) / 2_000);
      };
      ok((await looksDuring(renew)) <= 2);
      ok((await looksDuring(() => deleteAddress(PUBLIC, IP).then(renew))) > 2);
    } finally {
      stop.abort();
      for (const address of [IP, IP6]) await deleteAddress(PUBLIC, address);
    }
  });
  await reporting()('a rule is removed although a narrower one stands before it', async () => {
    const wide = { from: IP, to: '0.0.0.0/0', mark: 0, table: 101, priority: 9 };
    for (const rule of [{ ...wide, mark: 7 }, wide]) await addRule(rule);
    await deleteRule(wide);
    equal(await hasRule(wide), false);
  });
  const routed = [
    withGrace(1),
    { ...addressOn(PUBLIC, `${IP6}/64`), name: 'six' },
    resource('route', { destination: 'default', device: PUBLIC, gateway: '192.0.2.1', table: 100 }),
    resource('routing-rule', { from: IP, table: 100 }),
  ];
  await story(
    'each restart of the network and the firewall gives back the addresses, routes and rules',
    routed,
    async ({ repaired, waits }) => {
      for (let round = 0; round < 4; round += 1) {
        ip(`link set ${PUBLIC} down`);
        ip(`addr flush dev ${PUBLIC}`);
        ip('rule del table 100');
        must('nft', 'flush', 'ruleset');
        await waits();
        const elsewhere = resource('route', { destination: 'default', device: PUBLIC });
        equal((await new RouteAgent().preflight(elsewhere, contextOf())).code, 'LINK_DOWN');
        ip(`link set ${PUBLIC} up`);
        ip(`addr add 192.0.2.2/24 dev ${PUBLIC}`);
        await lease(IP, IP6);
        await repaired();
        match(ip(`route get 198.51.100.1 from ${IP}`), /via 192.0.2.1 .* table 100/);
        await until(() => stage.answers(IP) && stage.answers(IP6), { what: 'both answer' });
      }
    },
  );
  await story(
    'a link that stays down ends the group of an owner that is cut off',
    [withGrace(100)],
    async ({ run }) => {
      stage.unplug();
      await until(() => run.phase === 'down', { what: 'it is down' }).finally(() => stage.plug(IP));
      await until(() => ip(`link show ${PUBLIC}`).includes('state UP'), {
        what: 'the link is back',
      });
    },
    true,
  );
  await story(
    'a removed virtual MAC is made again',
    [MAC, addressOnMac(`${IP}/24`)],
    async ({ repaired }) => {
      ip(`link del ${virtualMacDevice(MAC.name, contextOf())}`);
      await repaired();
      await until(() => stage.answers(IP), { what: 'it answers' });
    },
  );
  // The address keeps its prefix on such a device.
  writeFileSync(`/proc/sys/net/ipv4/conf/${PUBLIC}/arp_announce`, '2');
  await story(
    "an address that is back first gives way to the node's own",
    [plain],
    async ({ repaired }) => {
      ip(`-4 addr flush dev ${PUBLIC}`);
      await repaired();
      ip(`addr add 192.0.2.2/24 dev ${PUBLIC}`);
      ip('route add default via 192.0.2.1');
      await repaired();
      equal(await stage.sourceTowards('192.0.2.1'), '192.0.2.2');
      doesNotMatch(ip('route get 198.51.100.1'), /src 192.0.2.10/);
      equal(stage.answers(IP), true);
    },
  );
  const place = disks.directory('data');
  const data = filesystemOn(
    { device: disks.disk('data', 'ext4'), directory: place, fstype: 'ext4' },
    { name: 'data' },
  );
  await story(
    'a detached file system is mounted again, with all that was written',
    [data],
    async ({ settled }) => {
      writeFileSync(`${place}/row`, '42');
      must('umount', '--lazy', place);
      const acts = (await settled()).map(({ act }) => act).filter((act) => act !== 'prepare db');
      deepEqual(acts, ['kill db', 'stop data', 'start data', 'start db']);
      equal(readFileSync(`${place}/row`, 'utf8'), '42');
    },
  );
} finally {
  await stage.destroy();
  disks.destroy();
}
process.exit(0);
