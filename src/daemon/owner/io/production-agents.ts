/** The resource agents of production, with what each of them needs of this node. */

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeConfig } from '../../../config/types.ts';
import { HoldfastError } from '../../../lib/error.ts';
import { monotonicClock } from '../../../linux/clock.ts';
import type { Logger } from '../../../linux/logger/logger.ts';
import { PacketFilter } from '../../../linux/network/packet-filter.ts';
import type { ResourceAgent } from '../../../resources/agent.ts';
import { Fingerprints } from '../../../resources/local-files/fingerprints.ts';
import type { AgentTools } from '../../../resources/manifest.ts';
import { MANIFESTS } from '../../../resources/manifests.ts';
import { Prerequisites } from '../../../resources/prerequisites/prerequisites.ts';
import { deviceOfDisk } from '../../../resources/storage/disk/whereabouts.ts';
import { MountPointLocks } from '../../../resources/storage/mount-point-locks.ts';
import type { World } from '../../world.ts';

export async function productionAgents(
  config: NodeConfig,
  logger: Logger,
): Promise<Pick<World, 'agents' | 'prerequisites' | 'mountPoints' | 'fingerprints'>> {
  const clock = monotonicClock;
  const logDirectory = join(config.dataDirectory, 'output');
  await mkdir(logDirectory, { recursive: true, mode: 0o750 }).catch((cause: unknown) => {
    const context = { directory: logDirectory, detail: String(cause) };
    throw new HoldfastError('DATA_DIRECTORY_UNUSABLE', context, { cause });
  });
  const log = (line: string) => logger.info('resource', { line, sentence: line });
  const prerequisites = new Prerequisites({ clock, log });
  const file = join(config.dataDirectory, 'mount-points');
  const mountPoints = await MountPointLocks.open({ clock, log, file });
  const tools: AgentTools = {
    clock,
    prerequisites,
    mountPoints,
    filter: new PacketFilter({ clusterId: config.clusterId, clock }),
    logDirectory,
    log,
    initiator: config.node,
    deviceOf: (disk) => deviceOfDisk(disk),
  };
  const agents = new Map<string, ResourceAgent>();
  for (const [type, { createAgent }] of MANIFESTS)
    if (createAgent !== null) agents.set(type, await createAgent(tools));
  return { agents, prerequisites, mountPoints, fingerprints: () => new Fingerprints() };
}
