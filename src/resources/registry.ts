/** All agents of this node, by resource type. The caller makes the disk agent, because it needs fencing. */
import type { ResourceDefinition } from '../cluster/definition.ts';
import type { Clock } from '../lib/clock.ts';
import type { PacketFilter } from '../system/network/packet-filter.ts';
import type { ActionContext, ResourceAgent } from './agent.ts';
import { ApplicationAgent } from './agents/application.ts';
import { ContainerAgent } from './agents/container.ts';
import { withBootFitness } from './agents/disk-boot-fitness.ts';
import { EmulatedAddressAgent } from './agents/emulated-address.ts';
import { FilesystemAgent } from './agents/filesystem.ts';
import { FloatingIpAgent } from './agents/floating-ip.ts';
import { ModuleAgent } from './agents/module.ts';
import { NfsExportAgent } from './agents/nfs-export.ts';
import { NfsServerAgent } from './agents/nfs-server.ts';
import { OCF_PLACES } from './agents/ocf/program.ts';
import { OcfAgent } from './agents/ocf.ts';
import { PowerFenceAgent } from './agents/power-fence.ts';
import { RouteAgent } from './agents/route.ts';
import { RoutingRuleAgent } from './agents/routing-rule.ts';
import { layerAgents } from './agents/stack/agents.ts';
import { BindAgent } from './agents/stack/bind.ts';
import { StepsAgent } from './agents/steps.ts';
import { SystemdAgent } from './agents/systemd.ts';
import { VirtualMacAgent } from './agents/virtual-mac.ts';
import type { Prerequisites } from './prerequisites/prerequisites.ts';

export type RegistryOptions = {
  readonly clock: Clock;
  readonly filter: PacketFilter;
  readonly prerequisites?: Prerequisites;
  /** Where the output of applications goes. */
  readonly logDirectory: string;
  readonly log: (line: string) => void;
  readonly disk: ResourceAgent;
  /** The device under which this node may write to a disk that it has taken. */
  readonly deviceOf: (disk: ResourceDefinition, context: ActionContext) => Promise<string>;
};

export function createAgents(options: RegistryOptions): ReadonlyMap<string, ResourceAgent> {
  const { clock, logDirectory, log, disk, deviceOf } = options;
  return new Map<string, ResourceAgent>([
    ['disk', withBootFitness(disk, { clock, log })],
    ...layerAgents({ clock, deviceOf }),
    ['bind', new BindAgent({ clock })],
    ['filesystem', new FilesystemAgent({ clock, deviceOf })],
    ['virtual-mac', new VirtualMacAgent({ clock, log })],
    ['floating-ip', new FloatingIpAgent(options)],
    ['route', new RouteAgent()],
    ['routing-rule', new RoutingRuleAgent()],
    ['application', new ApplicationAgent({ clock, logDirectory })],
    ['steps', new StepsAgent({ clock, logDirectory })],
    ['container', new ContainerAgent({ clock, logDirectory, log })],
    ['systemd', new SystemdAgent({ clock })],
    ['ocf', new OcfAgent({ clock, logDirectory, places: OCF_PLACES })],
    [
      'nfs-server',
      new NfsServerAgent({
        clock,
        log,
        applications: new ApplicationAgent({ clock, logDirectory }),
      }),
    ],
    ['nfs-export', new NfsExportAgent({ clock })],
    ['module', new ModuleAgent({ clock, log, agentsDirectory: OCF_PLACES.agentsDirectory })],
    ['power-fence', new PowerFenceAgent({ clock, log })],
    ['emulated-address', new EmulatedAddressAgent()],
  ]);
}
