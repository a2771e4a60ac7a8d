/**
 * Puts Holdfast's placement beside Pacemaker's. Both start from the first status in the output of `crm_simulate`.
 * The planner assumes a majority, and that every online node is eligible for every group.
 */

import { unreadable } from '../../../src/cli/pacemaker/element.ts';
import type { Imported } from '../../../src/cli/pacemaker/translate.ts';
import { apply } from '../../../src/cluster/apply/apply.ts';
import type { Command } from '../../../src/cluster/command.ts';
import { emptyState } from '../../../src/cluster/state.ts';
import { changesFor } from '../../../src/cluster/wanted/wanted.ts';
import type { NodeView } from '../../../src/detector/view.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import { whatIf } from '../../../src/operator/what-if/what-if.ts';

export type Comparison = {
  readonly resource: string;
  /** The nodes that run the resource in the end, sorted. */
  readonly pacemaker: readonly string[];
  readonly holdfast: readonly string[];
  readonly same: boolean;
};

type Status = {
  readonly online: readonly string[];
  readonly running: ReadonlyMap<string, readonly string[]>;
};

/** @throws {HoldfastError} IMPORT_UNREADABLE */
export function compare(imported: Imported, output: string): readonly Comparison[] {
  const [, first, last] = output.split(/^(?:current|revised) cluster status:/im);
  if (first === undefined || last === undefined) {
    throw unreadable(
      'the comparison needs the current and the revised status, as `crm_simulate --simulate` prints them',
    );
  }
  const [before, after] = [
    readStatus(first.split(/^Transition Summary/m)[0] ?? ''),
    readStatus(last),
  ];
  const services = imported.translated.filter(({ type }) => type !== 'power-fence');
  const online = imported.nodes.filter((node) => after.online.includes(node));
  const owners = new Map<string, string>();
  for (const { id, groups } of services) {
    const node = before.running.get(id)?.find((host) => online.includes(host));
    if (node !== undefined && groups.length === 1) owners.set(groups.join(), node);
  }
  const planned = plannedOwners(imported, online, owners);
  return services.map(({ id, top, groups }) => {
    const pacemaker = [...new Set(after.running.get(id) ?? after.running.get(top))].toSorted();
    const holdfast = groups.flatMap((group) => planned[group] ?? []).toSorted();
    return { resource: id, pacemaker, holdfast, same: pacemaker.join() === holdfast.join() };
  });
}

function readStatus(text: string): Status {
  const online: string[] = [];
  const running = new Map<string, string[]>();
  let clone = '';
  for (const line of text.split('\n').map((rawLine) => rawLine.replace(/^[\s*]+/, ''))) {
    const nodes = /\[ (.*) \]/.exec(line)?.[1]?.split(' ') ?? [];
    clone = /^Clone Set: (\S+)/.exec(line)?.[1] ?? clone;
    if (line.startsWith('Online:')) online.push(...nodes);
    if (line.startsWith('Started:')) running.getOrInsertComputed(clone, () => []).push(...nodes);
    const [, id, node] = /^(\S+)\s+\(\S+\):\s+Started ([^\s[]+)/.exec(line) ?? [];
    if (id && node) running.getOrInsertComputed(id, () => []).push(node);
  }
  return { online, running };
}

/** Builds a cluster of the online nodes in memory, and asks what `holdfast cluster plan` asks. */
function plannedOwners(
  { wanted }: Imported,
  nodes: readonly string[],
  owners: ReadonlyMap<string, string>,
) {
  const [self] = nodes;
  if (self === undefined) return {};
  let state = emptyState;
  const commit = (command: Command): void => {
    const { state: next, outcome } = apply(state, 0, command);
    if (!outcome.ok) throw new HoldfastError(outcome.code, { detail: outcome.detail });
    state = next;
  };
  commit({ kind: 'create-cluster', clusterId: 'import', firstEpoch: 1 });
  nodes.forEach((node, index) => {
    commit({
      kind: 'admit-member',
      member: { node, number: index + 1, peerId: node, addresses: {} },
      invitation: null,
    });
  });
  for (const { command } of changesFor(state, { ...wanted, prune: false }, 'import'))
    commit(command);
  const evidence = { kind: 'boot', observer: self, perInterconnectMs: {}, detail: '' } as const;
  for (const [group, node] of owners) {
    commit({
      kind: 'assign',
      group,
      node,
      expectedEpoch: 0,
      reason: 'boot',
      evidence,
      leaseRemainderMs: 0,
      timings: [],
    });
  }
  const seen = (node: string): NodeView => ({
    node,
    state: 'alive',
    proofOfDeath: false,
    incarnation: 1,
    links: { any: { state: 'alive', silentMs: 0, hearsUs: true } },
    silentMs: 0,
    heardByOthers: true,
    lateMs: 0,
    preflight: wanted.groups.map(({ group }) => ({ group, eligible: true, code: null, ageMs: 0 })),
    groups: Object.entries(state.groups).flatMap(([group, { owner, epoch }]) =>
      owner === node ? { group, epoch, state: 'serving' as const } : [],
    ),
  });
  const view = {
    self,
    hears: [],
    nodes: Object.fromEntries(nodes.map((node) => [node, seen(node)])),
  };
  const timeouts = { heartbeatMs: 1, silenceMs: 1, preflightIntervalMs: 1 };
  const result = whatIf({ state, view, timeouts, wallMs: null }, []);
  if (!result.ok) throw new HoldfastError(result.error.code, { detail: result.error.detail });
  return result.value.owners;
}
