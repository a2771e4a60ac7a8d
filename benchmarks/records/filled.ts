/** Records of outages, written by the real state machine from the entries of a year of failovers. */
import { applyEntry } from '../../src/cluster/apply/apply.ts';
import type { Command } from '../../src/cluster/command.ts';
import type { GroupDefinition } from '../../src/cluster/definition.ts';
import { FEATURE_LEVEL } from '../../src/cluster/level.ts';
import { recordOf } from '../../src/cluster/outages/records.ts';
import type { OutageRecord } from '../../src/cluster/outages/schema.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { assert, assertDefined } from '../../src/lib/assert.ts';
import { mapValues } from '../../src/lib/map.ts';
import type { Phase, PhaseTiming } from '../../src/lib/phases.ts';
import { type Random, seededRandom } from '../../src/lib/random.ts';
import { applyAll, assign, founded, group, resource } from '../../test/cluster/a-cluster.ts';

export const FILLINGS = ['empty', 'full'] as const;
/** An `empty` record has only the group's first start. */
export type Filling = (typeof FILLINGS)[number];

const GROUP = 'shop';
const DAY_MS = 86_400_000;
/** One failover a day fills the outages, and the sums of those that no longer fit. */
const DAYS = { empty: 0, full: 400 };

const STARTS: readonly (readonly [string, string, ...Phase[]])[] = [
  ['disk', 'disk', 'fence'],
  ['data', 'filesystem', 'mount'],
  ['ip', 'floating-ip', 'address'],
  ['database', 'application', 'application', 'serve'],
  ['application', 'application', 'application', 'serve'],
  ['proxy', 'application', 'application', 'serve'],
];

const DEFINITION: GroupDefinition = {
  group: GROUP,
  preferred: [],
  resources: STARTS.map(([name, type], at) => resource(name, type, STARTS[at - 1]?.slice(0, 1))),
};

function startOn(node: string, random: Random): readonly PhaseTiming[] {
  let endMs = 0;
  return STARTS.flatMap(([resource, , ...phases]) =>
    phases.map((phase) => {
      const [startedMs, durationMs] = [endMs, 1 + random.below(500)];
      endMs += durationMs;
      return { phase, resource, node, incarnation: 1, startedMs, durationMs };
    }),
  );
}

/** A cluster whose group `shop` has had a failover on each of these last days. */
function afterFailovers(days: number): ClusterState {
  const random = seededRandom(1);
  let state = applyAll(
    founded,
    { kind: 'set-level', level: FEATURE_LEVEL },
    { kind: 'define-group', definition: DEFINITION, expectedRevision: 0, by: 'bench' },
  );
  let index = state.history.length;
  const commit = (command: Command, atMs: number) => {
    const { state: after, outcome } = applyEntry(state, ++index, { command, atMs });
    assert(outcome.ok, `refused: ${JSON.stringify(outcome)}`);
    state = after;
  };
  for (let day = days; day >= 0; day -= 1) {
    const atMs = Date.now() - (day + 1) * DAY_MS + random.below(DAY_MS / 2);
    const node = `n${1 + (day % 3)}`;
    const detail = `its kernel has not answered for ${100 + random.below(100)} ms`;
    const evidence = { kind: 'silence', observer: node, perInterconnectMs: {}, detail } as const;
    const failover = { reason: 'failover', evidence, unservedMs: random.below(1_000) } as const;
    commit(assign(GROUP, group(state, GROUP).epoch, node, day < days ? failover : {}), atMs);
    const owner = { group: GROUP, expectedEpoch: group(state, GROUP).epoch, node };
    commit({ kind: 'fenced', ...owner, disk: 'disk' }, atMs + 500);
    commit({ kind: 'serving', ...owner, timings: startOn(node, random) }, atMs + 5_000);
  }
  return state;
}

export function filledRecord(filling: Filling): OutageRecord {
  return assertDefined(recordOf(afterFailovers(DAYS[filling]), GROUP), 'a record');
}

/** Each group gets a copy of this record's past, and keeps its present. */
export function withPast(state: ClusterState, record: OutageRecord): ClusterState {
  const copy = ({ present }: OutageRecord) => ({ ...structuredClone(record), present });
  return { ...state, outages: mapValues(state.outages ?? {}, copy) };
}

/** Each group has a disk, a file system, an address and three applications. The history is full. */
export function clusterOf(groups: number): ClusterState {
  const state = afterFailovers(DAYS.full);
  const names = Array.from({ length: groups }, (_, at) => `group${at}`);
  const forEach = <T>(value: (name: string) => T) =>
    Object.fromEntries(names.map((name) => [name, structuredClone(value(name))]));
  const model = group(state, GROUP);
  return {
    ...state,
    groups: forEach((name) => ({ ...model, definition: { ...model.definition, group: name } })),
    outages: forEach(() => assertDefined(recordOf(state, GROUP), 'a record')),
  };
}
