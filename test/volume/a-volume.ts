/** Definitions for tests of volumes. */
import type { ResourceDefinition, VolumeDefinition } from '../../src/cluster/definition.ts';

const TIMEOUTS = {
  startTimeoutMs: 5_000,
  stopTimeoutMs: 5_000,
  monitorIntervalMs: 500,
  monitorTimeoutMs: 1_000,
};

export function aVolume(change: Partial<VolumeDefinition> = {}): VolumeDefinition {
  return {
    volume: 'shared',
    disk: {
      name: 'disk',
      type: 'disk',
      needs: [],
      parameters: { identity: 'naa.6001' },
      ...TIMEOUTS,
    },
    filesystem: { type: 'gfs2', directory: '/srv/shared', options: [] },
    nodes: [],
    interconnect: 'red',
    onExpulsion: 'wait',
    ...change,
  };
}

/** The resource by which a group uses a volume. */
export function usingVolume(volume = 'shared'): ResourceDefinition {
  return { name: 'data', type: 'volume', needs: [], parameters: { volume }, ...TIMEOUTS };
}
