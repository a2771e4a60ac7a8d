/** GFS2 on all nodes. A group has no disk of its own, and keeps its data on the volume. */
import { GFS2 } from '../../sandbox/needs.ts';
import { VOLUME } from '../lab-config.ts';
import { formatVolumes } from '../volume/volume-lab.ts';
import type { Setup } from './setup.ts';

export const volume: Setup = {
  name: 'volume',
  about: 'three nodes that all mount one GFS2',
  labs: ['kernel'],
  hasOneGroup: true,
  directory: `/srv/${VOLUME}`,
  // A member that is expelled while it lives cannot mount again at once (docs/configure/volumes.md).
  faults: ['power-loss', 'one-interconnect', 'application-kill', 'move', 'restart'],
  machines: () => ({ nodes: 3, luns: 1, needs: GFS2 }),
  prepare: async (lab) => ({ volumes: await formatVolumes(lab, [VOLUME], 'wait') }),
  storage: async () => ({
    resources: [{ type: 'volume', volume: VOLUME }],
    luns: [],
    directories: [],
    stamps: null,
  }),
};
