/** All agents of this node, by resource type. The caller makes the disk agent, because it needs fencing. */
import type { ResourceDefinition } from '../cluster/definition.ts';
import type { Clock } from '../lib/clock.ts';
import type { PacketFilter } from '../linux/network/packet-filter.ts';
import type { ActionContext, ResourceAgent } from './agent.ts';
import type { Prerequisites } from './prerequisites/prerequisites.ts';
import { layerAgents } from './stack/agents.ts';
import { ApplicationAgent } from './types/application/agent.ts';
import { BindAgent } from './types/bind/agent.ts';
import { ContainerAgent } from './types/container/agent.ts';
import { withBootFitness } from './types/disk/boot-fitness.ts';
import { EmulatedAddressAgent } from './types/emulated-address/agent.ts';
import { FilesystemAgent } from './types/filesystem/agent.ts';
import { FloatingIpAgent } from './types/floating-ip/agent.ts';
import { ModuleAgent } from './types/module/agent.ts';
import { NfsExportAgent } from './types/nfs-export/agent.ts';
import { NfsServerAgent } from './types/nfs-server/agent.ts';
import { OcfAgent } from './types/ocf/agent.ts';
import { OCF_PLACES } from './types/ocf/program.ts';
import { PowerFenceAgent } from './types/power-fence/agent.ts';
import { RouteAgent } from './types/route/agent.ts';
import { RoutingRuleAgent } from './types/routing-rule/agent.ts';
import { StepsAgent } from './types/steps/agent.ts';
import { SystemdAgent } from './types/systemd/agent.ts';
import { VirtualMacAgent } from './types/virtual-mac/agent.ts';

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
