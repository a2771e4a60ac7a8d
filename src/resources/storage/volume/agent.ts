/**
 * Agent `volume`: a group's use of a volume. It mounts and fences nothing. The log gives the group only to a member,
 * and only when the previous owner has stopped or is fenced. Reference: src/volume/README.md, "The protocol".
 *
 * The membership checks the disk. While that check is late, the group is stalled here, or this node is ineligible for
 * it.
 */
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { OK, type Outcome, type ResourceAgent } from '../../agent.ts';
import { failed } from '../../outcome.ts';

/** What this node knows of its memberships, by the name of the volume. */
export type Memberships = {
  hasLost(volume: string): boolean;
  isSlow(volume: string): boolean;
};

export function volumeAgent(memberships: Memberships): ResourceAgent {
  const nothing = async (): Promise<Outcome> => OK;
  const isMember = async ({ parameters }: ResourceDefinition): Promise<Outcome> => {
    const volume = String(parameters['volume']);
    return memberships.hasLost(volume)
      ? failed('VOLUME_NOT_MOUNTED', `this node is not a member of volume ${volume}`)
      : OK;
  };
  const answers = async ({ parameters }: ResourceDefinition): Promise<Outcome> => {
    const volume = String(parameters['volume']);
    return memberships.isSlow(volume) ? failed('DISK_SLOW', `the disk of volume ${volume}`) : OK;
  };
  return {
    preflight: answers,
    prepare: nothing,
    start: isMember,
    stop: nothing,
    kill: nothing,
    suspend: nothing,
    resume: nothing,
    monitor: async (definition) => {
      const outcome = await isMember(definition);
      return outcome.status === 0 ? await answers(definition) : outcome;
    },
    watch: () => undefined,
    teardown: () => [],
  };
}
