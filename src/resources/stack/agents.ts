/** The agents between a disk and a file system, by type. */
import type { ResourceAgent } from '../agent.ts';
import { LuksAgent } from '../types/luks/agent.ts';
import { PartitionAgent } from '../types/partition/agent.ts';
import { VolumeGroupAgent } from '../types/volume-group/agent.ts';
import type { StackOptions } from './devices.ts';

export function layerAgents(options: StackOptions): readonly [string, ResourceAgent][] {
  return [
    ['partition', new PartitionAgent(options)],
    ['volume-group', new VolumeGroupAgent(options)],
    ['luks', new LuksAgent(options)],
  ];
}
