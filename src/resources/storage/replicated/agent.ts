/**
 * Agent `replicated`: a group's use of a replicated database. The daemon runs the legs beside the group
 * (`daemon/replica/io/`), and the start of the database itself takes a leg over. So this agent only checks the leg.
 *
 * Reference: src/replica/README.md.
 */
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { type MirrorName, mirrorKey } from '../../../cluster/mirror.ts';
import type { Clock } from '../../../lib/clock.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import type { Space } from '../../../replica/port.ts';
import type { Problem } from '../../../replica/situation.ts';
import { type ActionContext, OK, type Outcome, type ResourceAgent } from '../../agent.ts';
import { failed, outcomeOf } from '../../outcome.ts';
import { DEGRADED } from '../../verdict.ts';
import { FilesystemSpace } from '../filesystem/free-space.ts';

/** What this node knows of one replicated database. Each null means that nothing is wrong. */
export type LocalReplica = {
  /** False before `mirror create`, when the directory need not exist yet. */
  readonly hasLeg: boolean;
  readonly hasStandby: boolean;
  /** The other leg could take the group. */
  readonly hasSuccessor: boolean;
  /** Why this node could not serve its leg. It reads the disk. */
  checkLeg(): Promise<Problem | null>;
  /** Why the log no longer lets this node serve. */
  loss(): Problem | null;
  measure(): Promise<Space>;
  /** Gives the standby all that the WAL does not carry. It resolves within a few seconds in any case. */
  updateStandby(): Promise<Problem | null>;
};

/** The share of a timeout after which the agent answers by itself. */
const PATIENCE = 0.8;

export function replicatedAgent(
  replicas: { of(name: MirrorName): LocalReplica },
  clock: Clock,
): ResourceAgent {
  const spaces = new Map<string, FilesystemSpace>();
  const nothing = async (): Promise<Outcome> => OK;
  const legOf = (definition: ResourceDefinition, context: ActionContext) =>
    replicas.of(nameOf(definition, context));
  const check: ResourceAgent['start'] = (definition, context) =>
    outcomeOf(async () => judge(await legOf(definition, context).checkLeg()));
  const checkDisk: ResourceAgent['monitor'] = (definition, context) =>
    outcomeOf(async () => {
      const key = mirrorKey(nameOf(definition, context));
      const space = spaces.getOrInsertComputed(key, () => new FilesystemSpace());
      return space.judge(await legOf(definition, context).measure());
    });
  return {
    async preflight(definition, context) {
      const outcome = await check(definition, context);
      const replica = legOf(definition, context);
      const isLeg = outcome.status === 0 && replica.hasLeg && replica.loss() === null;
      const disk = isLeg ? await checkDisk(definition, context) : outcome;
      // Only a warning, because this leg may be the only current one.
      return DEGRADED.has(disk.status) ? { ...disk, status: 0 } : disk;
    },
    /** The standby has a disk of its own, so the group need not wait for free space on this one. */
    async checkFreeSpace(definition, context) {
      const disk = await checkDisk(definition, context);
      const failsOver = disk.code === 'FILESYSTEM_FULL' && legOf(definition, context).hasSuccessor;
      return failsOver ? { ...disk, code: 'PRIMARY_CRASHED' } : disk;
    },
    prepare: nothing,
    // The promotion checks the leg anyway. Any other start may create data before it does.
    start: async (definition, context) =>
      legOf(definition, context).hasStandby ? OK : await check(definition, context),
    adopt: async (definition, context) => judge(legOf(definition, context).loss()),
    /** The standby learns which segments the server has archived during its shutdown. */
    stop: (definition, context) =>
      withDeadline({
        clock,
        timeoutMs: definition.stopTimeoutMs * PATIENCE,
        work: () => legOf(definition, context).updateStandby().then(nothing),
        late: () => OK,
      }),
    kill: nothing,
    suspend: nothing,
    resume: nothing,
    async monitor(definition, context) {
      const loss = legOf(definition, context).loss();
      if (loss !== null) return judge(loss);
      return await withDeadline({
        clock,
        timeoutMs: definition.monitorTimeoutMs * PATIENCE,
        work: () => checkDisk(definition, context),
        late: () => failed('DISK_SLOW', 'the disk of this node has not answered'),
      });
    },
    // The log ends the group's epoch before it makes this leg stale.
    watch: () => {},
    teardown: () => [],
  };
}

function nameOf({ name }: ResourceDefinition, { group }: ActionContext): MirrorName {
  return { group, resource: name };
}

function judge(problem: Problem | null): Outcome {
  return problem === null ? OK : failed(problem.code, problem.detail);
}
