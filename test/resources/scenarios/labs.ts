import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import { undo } from '../../../src/linux/undo.ts';
import type { ResourceAgent } from '../../../src/resources/agent.ts';
import type { Action } from '../../../src/resources/base-agent.ts';
import { FloatingIpAgent } from '../../../src/resources/network/floating-ip/agent.ts';
import type { floatingIpSchema } from '../../../src/resources/network/floating-ip/manifest.ts';
import { RouteAgent } from '../../../src/resources/network/route/agent.ts';
import { RoutingRuleAgent } from '../../../src/resources/network/routing-rule/agent.ts';
import { VirtualMacAgent } from '../../../src/resources/network/virtual-mac/agent.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { FilesystemAgent } from '../../../src/resources/storage/filesystem/agent.ts';
import type { AgentLab } from '../../tools/contract/resource-agent.ts';
import { until } from '../../tools/until.ts';
import { contextOf, deviceOf, resource } from '../support/definitions.ts';
import type { DiskStage } from '../support/disk-stage.ts';
import { PUBLIC } from '../support/network-stage.ts';

export const filter = new PacketFilter({ clusterId: 'stage', clock });
export const virtualMac = new VirtualMacAgent({ clock, log: () => {} });
const route = new RouteAgent();
export const floatingIp = new FloatingIpAgent({ clock, filter, log: () => {} });
export const filesystem = new FilesystemAgent({ clock, deviceOf });

const LEASE_MS = 60_000;
const calm = new AbortController().signal;

/** Plays the guardian and opens these addresses for a minute. */
export async function lease(...addresses: string[]): Promise<void> {
  // A command that takes longer than the one before it is taken back; a guardian asks again too.
  await until(() => filter.open(addresses, clock.now() + LEASE_MS), { what: 'it is open' });
}

export const MAC = resource('virtual-mac', { parent: PUBLIC }, { name: 'mac' });

export function addressOn(device: string, address: string): ResourceDefinition {
  return resource('floating-ip', { address, device });
}

export function addressOnMac(address: string): ResourceDefinition {
  return resource('floating-ip', { address, on: 'mac' });
}

/** The address over a virtual MAC needs that one started: its actions carry it along. */
class StackedAgent extends FloatingIpAgent {
  protected override async onStart(action: Action<typeof floatingIpSchema>) {
    await virtualMac.start(MAC, action);
    return await super.onStart(action);
  }
}

export const JOURNALED = ['ext3', 'ext4', 'xfs', 'btrfs'] as const;

export function labs(disks: DiskStage, directory: string): Readonly<Record<string, AgentLab>> {
  const lab = (
    agent: ResourceAgent,
    definition: ResourceDefinition,
    resources: readonly ResourceDefinition[] = [],
  ): AgentLab => ({
    agent,
    // Each of these agents takes what it needs from the same options.
    newAgent: () =>
      Reflect.construct(agent.constructor, [
        { clock, filter, deviceOf, logDirectory: directory, log: () => {} },
      ]),
    definition,
    context: contextOf({ resources }),
    lease: async () => {
      if (definition.type === 'floating-ip') await lease(String(definition.parameters['address']));
    },
    undo: (item) => undo(item, { filter, clock, timeoutMs: 20_000, signal: calm }),
    holds: true,
  });
  const mounted = (type: string) => {
    const disk = resource('disk', { device: disks.disk(`contract-${type}`, type) });
    const parameters = { disk: disk.name, directory: disks.directory(`on-${type}`) };
    return lab(filesystem, resource('filesystem', parameters), [disk]);
  };
  const stacked = new StackedAgent({ clock, filter, log: () => {} });
  return {
    'virtual-mac': lab(virtualMac, MAC),
    'floating-ip of IPv4': lab(floatingIp, addressOn(PUBLIC, '192.0.2.9/24')),
    'floating-ip of IPv6': lab(floatingIp, addressOn(PUBLIC, '2001:db8::9/64')),
    'floating-ip that is routed': lab(
      floatingIp,
      resource('floating-ip', { address: '198.18.0.8/32', routed: true, device: PUBLIC }),
    ),
    'floating-ip on a virtual MAC': lab(stacked, addressOnMac('192.0.2.10/24'), [MAC]),
    'a route of IPv4': lab(
      route,
      resource('route', {
        destination: '198.51.100.0/24',
        device: PUBLIC,
        gateway: '192.0.2.1',
        source: '192.0.2.2',
        metric: 50,
      }),
    ),
    'a route of IPv6': lab(
      route,
      resource('route', {
        destination: '2001:db8:1::/48',
        device: PUBLIC,
        gateway: '2001:db8::1',
        table: 212,
      }),
    ),
    'a rule of IPv4': lab(
      new RoutingRuleAgent(),
      resource('routing-rule', { from: '192.0.2.9', to: '198.51.100.7/24', mark: 7, table: 1_000 }),
    ),
    'a rule of IPv6': lab(
      new RoutingRuleAgent(),
      resource('routing-rule', { from: '2001:db8::9', table: 100, priority: 5 }),
    ),
    'a default route': lab(
      route,
      resource('route', { destination: 'default', device: PUBLIC, gateway: '192.0.2.1' }),
    ),
    ...Object.fromEntries(JOURNALED.map((type) => [`filesystem ${type}`, mounted(type)])),
    application: lab(
      new ApplicationAgent({ clock, logDirectory: directory }),
      resource('application', { command: ['sleep', '600'] }),
    ),
  };
}
