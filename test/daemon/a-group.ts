/** Definitions whose disks the simulation has. */
import type {
  GroupDefinition,
  ResourceDefinition,
  VolumeDefinition,
} from '../../src/cluster/definition.ts';
import { aVolume } from '../volume/a-volume.ts';

const resource = (name: string, type: string, needs: readonly string[]): ResourceDefinition => ({
  name,
  type,
  needs,
  parameters: {},
  startTimeoutMs: 2_000,
  stopTimeoutMs: 2_000,
  monitorIntervalMs: 200,
  monitorTimeoutMs: 1_000,
});

const diskNamed = (name: string) => ({ device: `emulated:/san#${name}`, identity: `naa.${name}` });

export function groupNamed(group: string, preferred: readonly string[]): GroupDefinition {
  return {
    group,
    preferred,
    resources: [
      { ...resource('lun', 'disk', []), parameters: diskNamed(group) },
      resource('data', 'filesystem', ['lun']),
      resource('ip', 'floating-ip', []),
      resource('app', 'application', ['data', 'ip']),
    ],
  };
}

export function volumeNamed(volume: string): VolumeDefinition {
  const { disk, filesystem, ...rest } = aVolume({ volume, interconnect: 'ic1' });
  return {
    ...rest,
    disk: { ...disk, parameters: diskNamed(volume) },
    filesystem: { ...filesystem, directory: `/srv/${volume}` },
  };
}
