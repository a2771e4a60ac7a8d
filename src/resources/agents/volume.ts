/**
 * Agent `volume`: a group's use of a volume. It mounts and fences nothing. The log gives the group only to a member,
 * and only when the previous owner has stopped or is fenced. Reference: src/README.md, "Volumes".
 */
import type { ResourceDefinition } from '../../cluster/definition.ts';
import { OK, type Outcome, type ResourceAgent } from '../agent.ts';
import { failed } from '../outcome.ts';

export function volumeAgent(hasLost: (volume: string) => boolean): ResourceAgent {
  const nothing = async (): Promise<Outcome> => OK;
  const monitor = async ({ parameters }: ResourceDefinition): Promise<Outcome> => {
    const volume = String(parameters['volume']);
    return hasLost(volume)
      ? failed('VOLUME_NOT_MOUNTED', `this node is no member of volume ${volume}`)
      : OK;
  };
  return {
    validateAll: nothing,
    fitness: nothing,
    prepare: nothing,
    start: monitor,
    stop: nothing,
    kill: nothing,
    suspend: nothing,
    resume: nothing,
    monitor,
    watch: () => undefined,
    teardown: () => [],
  };
}
