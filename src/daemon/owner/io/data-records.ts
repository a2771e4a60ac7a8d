/** Gives an agent the port `DataRecords`. It reads this node's replica, and proposes records in the action's epoch. */
import type { Applied } from '../../../cluster/apply/apply.ts';
import { pinOf } from '../../../cluster/apply/images.ts';
import { clipped } from '../../../cluster/apply/result.ts';
import type { Command } from '../../../cluster/command.ts';
import { expectedData, unsafeRestartIn } from '../../../cluster/data-past.ts';
import { namesOf } from '../../../cluster/dependencies.ts';
import { COLLATION_LEVEL, CONTAINER_LEVEL } from '../../../cluster/level.ts';
import { programsOnData } from '../../../cluster/new-programs.ts';
import { groupOf } from '../../../cluster/queries.ts';
import { type DataRecord, withoutRights } from '../../../cluster/service-data.ts';
import type { ClusterState } from '../../../cluster/state.ts';
import { isContainer, strandedDataOf } from '../../../cluster/stranded-data.ts';
import { volumeDirectoriesOf } from '../../../cluster/volume-queries.ts';
import { isEqual } from '../../../lib/equal.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { abortable } from '../../../linux/deadline.ts';
import type { DataRecords } from '../../../resources/agent.ts';
import { mountsOf, resourcesBeside } from '../../../resources/prerequisites/survey.ts';
import type { GroupContext } from '../../effects.ts';

type Log = {
  readonly state: () => ClusterState;
  /** Null: no majority has answered in time. */
  readonly submit: (command: Command, timeoutMs: Millis) => Promise<Applied | null>;
};

/** After its action has ended, a proposal is repeated for at most this long. */
const PROPOSAL_TIMEOUT_MS: Millis = 5_000;

/** Leaves out the fields that a member of the previous release would refuse. */
function atLevel(level: number, record: DataRecord): DataRecord {
  if (level >= COLLATION_LEVEL) return record;
  const { sorting: _sorting, ips: _ips, ...unsorted } = record;
  return { ...unsorted, ...(record.needs && { needs: withoutRights(record.needs) }) };
}

export function dataRecordsOf(
  log: Log,
  { group, node, epoch }: Pick<GroupContext, 'group' | 'node' | 'epoch'>,
): DataRecords {
  const guard = { group, expectedEpoch: epoch };
  const propose = (command: Command): void => {
    void log.submit(command, PROPOSAL_TIMEOUT_MS);
  };
  const commit = async (command: Command, signal: AbortSignal): Promise<void> => {
    let outcome: Applied | null = null;
    while (outcome === null) {
      signal.throwIfAborted();
      outcome = await abortable(log.submit(command, PROPOSAL_TIMEOUT_MS), signal);
    }
    if (!outcome.ok) throw new HoldfastError(outcome.code, { detail: outcome.detail });
  };
  const restartFinding = (resource: string): string | null => {
    const known = groupOf(log.state(), group);
    if (known !== null && isContainer(known, resource)) return strandedDataOf(known, resource);
    return known && unsafeRestartIn(known, expectedData(log.state(), known, resource));
  };
  const expected: DataRecords['expected'] = (resource) => {
    const known = groupOf(log.state(), group);
    return known === null ? { kind: 'any' } : expectedData(log.state(), known, resource);
  };
  return {
    expected,
    async commit(resource, wanted, signal) {
      const record = atLevel(log.state().level, wanted);
      // During an upgrade, each check would otherwise propose the same record again.
      const before = expected(resource);
      if (before.kind === 'recorded' && !before.stamp?.seal && isEqual(before.record, record))
        return;
      await commit({ kind: 'record-data', ...guard, node, resource, record }, signal);
    },
    imageRecord(resource, image) {
      const known = groupOf(log.state(), group);
      if (known === null || log.state().level < CONTAINER_LEVEL) return null;
      if (!namesOf(programsOnData(known.definition)).includes(resource)) return null;
      const before = pinOf(known, image);
      return {
        pin: before,
        async commit(launch, signal) {
          const pin = { parameters: { image }, node, ...launch };
          const replaces = before?.id ?? null;
          if (!isEqual(before, pin))
            await commit({ kind: 'pin-image', ...guard, pin, replaces }, signal);
        },
      };
    },
    stamp(resource, identity, stamp) {
      propose({ kind: 'stamp-data', ...guard, resource, identity, stamp });
    },
    restartFinding,
    mountsBeside() {
      const state = log.state();
      const resources = resourcesBeside(group, node, (name) => groupOf(state, name)?.definition);
      return mountsOf({ resources, ...volumeDirectoriesOf(state, { resources }) });
    },
    judgeRestart(resource, unsafe) {
      const known = groupOf(log.state(), group);
      if (log.state().level < CONTAINER_LEVEL && known && isContainer(known, resource)) return;
      if (restartFinding(resource) !== (unsafe && clipped(unsafe)))
        propose({ kind: 'judge-restart', ...guard, resource, unsafe });
    },
  };
}
