/**
 * What an operator may suppose: `node2 dies`, `node2 goes to standby`, `group db stops`, `group db fails`,
 * `db moves to node3`. Each changes what a leader would see, or what is committed.
 */

import { apply } from '../../cluster/apply/apply.ts';
import type { Command, Evidence } from '../../cluster/command.ts';
import { groupOf, memberOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { allVolumes, membershipOf, volumeOf } from '../../cluster/volume-queries.ts';
import type { NodeView, View } from '../../detector/view.ts';
import { showsDeath } from '../../lib/evidence.ts';
import type { GroupId, NodeId } from '../../lib/ids.ts';
import { mapValues } from '../../lib/map.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { failure, type Result, success } from '../../lib/result.ts';

export type Scenario =
  | { readonly kind: 'node-dies' | 'node-standby' | 'node-returns'; readonly node: NodeId }
  | { readonly kind: 'volume-stops'; readonly volume: string }
  | { readonly kind: 'volume-lost'; readonly volume: string; readonly node: NodeId }
  | { readonly kind: 'witness'; readonly isWell: boolean }
  | { readonly kind: 'group-stops' | 'group-fails'; readonly group: GroupId }
  | { readonly kind: 'group-moves'; readonly group: GroupId; readonly to: NodeId };

export type BadScenario = {
  readonly code: Extract<
    ProblemCode,
    'UNKNOWN_NODE' | 'UNKNOWN_GROUP' | 'UNKNOWN_VOLUME' | 'BAD_SCENARIO'
  >;
  readonly detail: string;
};

const NAME = '([A-Za-z0-9][A-Za-z0-9._-]*)';
const FORMS: readonly (readonly [pattern: string, (a: string, b: string) => Scenario])[] = [
  ['the witness (dies|returns)', (verb) => ({ kind: 'witness', isWell: verb === 'returns' })],
  [`(?:node )?${NAME} (?:dies|is dead)`, (node) => ({ kind: 'node-dies', node })],
  [`(?:node )?${NAME} (?:goes to |in )?standby`, (node) => ({ kind: 'node-standby', node })],
  [`(?:node )?${NAME} returns`, (node) => ({ kind: 'node-returns', node })],
  [`volume ${NAME} stops`, (volume) => ({ kind: 'volume-stops', volume })],
  [
    `(?:node )?${NAME} loses (?:volume )?${NAME}`,
    (node, volume) => ({ kind: 'volume-lost', node, volume }),
  ],
  [`group ${NAME} stops`, (group) => ({ kind: 'group-stops', group })],
  [`group ${NAME} fails`, (group) => ({ kind: 'group-fails', group })],
  [`(?:group )?${NAME} moves to ${NAME}`, (group, to) => ({ kind: 'group-moves', group, to })],
];

export const SCENARIOS =
  '`NODE dies`, `NODE returns`, `NODE standby`, `group GROUP stops`, `group GROUP fails`, `GROUP moves to NODE`, ' +
  '`volume VOLUME stops`, `NODE loses volume VOLUME`, `the witness dies`';

export function parseScenario(text: string): Result<Scenario, BadScenario> {
  const plain = text.trim().replace(/\s+/g, ' ');
  for (const [pattern, make] of FORMS) {
    const match = new RegExp(`^${pattern}$`).exec(plain);
    if (match !== null) return success(make(match[1] ?? '', match[2] ?? ''));
  }
  const detail = `${JSON.stringify(plain)} is none of ${SCENARIOS}`;
  return failure({ code: 'BAD_SCENARIO', detail });
}

/** What is committed and what is seen, as they would be. */
export type Supposed = {
  readonly state: ClusterState;
  readonly view: View;
  readonly isWitnessWell?: boolean;
};

export function suppose(before: Supposed, what: Scenario): Result<Supposed, BadScenario> {
  const { state, view } = before;
  if ('node' in what && memberOf(state, what.node) === null) {
    return failure({ code: 'UNKNOWN_NODE', detail: `node ${what.node}` });
  }
  if ('group' in what && groupOf(state, what.group) === null) {
    return failure({ code: 'UNKNOWN_GROUP', detail: `group ${what.group}` });
  }
  if ('volume' in what && volumeOf(state, what.volume) === null) {
    return failure({ code: 'UNKNOWN_VOLUME', detail: `volume ${what.volume}` });
  }
  switch (what.kind) {
    case 'volume-stops':
      return success(
        after(before, { kind: 'set-volume-mode', volume: what.volume, mode: 'standby', by: IF }),
      );
    case 'volume-lost':
      return success(withoutDisk(before, what));
    case 'witness':
      if (state.witness) return success({ state, view, isWitnessWell: what.isWell });
      return failure({ code: 'BAD_SCENARIO', detail: 'this cluster has no witness' });
    case 'node-dies':
      return success({ state, view: withNode(view, what.node, gone) });
    case 'node-returns':
      return success(
        offering(
          { state, view: withNode(view, what.node, (node) => back(node, state)) },
          what.node,
        ),
      );
    case 'node-standby': {
      const subject = { kind: 'node', node: what.node } as const;
      return success(after(before, { kind: 'set-mode', subject, mode: 'standby', by: IF }));
    }
    case 'group-stops': {
      const subject = { kind: 'group', group: what.group } as const;
      return success(after(before, { kind: 'set-mode', subject, mode: 'standby', by: IF }));
    }
    case 'group-moves': {
      const { group, to } = what;
      if (memberOf(state, to) === null) {
        return failure({ code: 'UNKNOWN_NODE', detail: `node ${to}` });
      }
      const guard = { group, expectedEpoch: groupOf(state, group)?.epoch ?? 0 };
      return success(after(before, { kind: 'release', ...guard, to, reason: 'move', by: IF }));
    }
    case 'group-fails':
      return success(failed(before, what.group));
  }
}

/** The silences and closed connections of a supposed death are made up, so a step does not quote them. */
export function causeText(node: NodeId | null, evidence: Evidence): string {
  return showsDeath(evidence) ? `${node} is dead` : evidence.detail;
}

const IF = 'a scenario';

function after({ state, view }: Supposed, ...commands: readonly Command[]): Supposed {
  return {
    state: commands.reduce((before, command) => apply(before, 0, command).state, state),
    view,
  };
}

/** The owner stops it gracefully and gives it up. */
function failed(supposed: Supposed, group: GroupId): Supposed {
  const known = groupOf(supposed.state, group);
  if (known === null || known.owner === null) return supposed;
  const guard = { group, expectedEpoch: known.epoch, node: known.owner } as const;
  return after(
    supposed,
    { kind: 'stopped', ...guard, clean: true, proof: 'owner', secret: null },
    { kind: 'takeover-failed', ...guard, code: 'APPLICATION_EXITED', detail: IF },
  );
}

/** The node reports the loss of the volume's disk. */
function withoutDisk(
  supposed: Supposed,
  { volume, node }: { readonly volume: string; readonly node: NodeId },
): Supposed {
  const epoch = membershipOf(volumeOf(supposed.state, volume), node)?.epoch ?? 0;
  const report = { kind: 'failed', code: 'DISK_PATHS_LOST', detail: IF } as const;
  return after(supposed, { kind: 'member-report', volume, epoch, report });
}

/** The node can mount every volume. */
function offering(supposed: Supposed, node: NodeId): Supposed {
  const offer = {
    node,
    incarnation: supposed.view.nodes[node]?.incarnation ?? 0,
    code: null,
    detail: '',
  };
  return after(
    supposed,
    ...allVolumes(supposed.state).map(
      ({ definition: { volume }, revision }): Command => ({
        kind: 'offer-mount',
        volume,
        revision,
        ...offer,
      }),
    ),
  );
}

function withNode(view: View, node: NodeId, change: (seen: NodeView) => NodeView): View {
  const seen = view.nodes[node];
  if (seen === undefined) return view;
  return { ...view, nodes: { ...view.nodes, [node]: change(seen) } };
}

/** Long enough that the node counts as dead, and every lease has run out. */
const SILENT_MS = 600_000;

function gone(seen: NodeView): NodeView {
  const link = { state: 'dead', silentMs: SILENT_MS, hearsUs: false } as const;
  return {
    ...seen,
    state: 'dead',
    proofOfDeath: true,
    links: mapValues(seen.links, () => link),
    silentMs: SILENT_MS,
    heardByOthers: false,
    preflight: [],
    // As in a real failover, the leader still knows what the owner has reported last, such as its accounts.
  };
}

/** Heard again, and as good for every group as it can be. */
function back(seen: NodeView, { groups }: ClusterState): NodeView {
  const link = { state: 'alive', silentMs: 0, hearsUs: true } as const;
  const over = Object.keys(seen.links);
  return {
    ...seen,
    incarnation: seen.incarnation ?? 0,
    state: 'alive',
    proofOfDeath: false,
    links: Object.fromEntries((over.length === 0 ? ['any'] : over).map((name) => [name, link])),
    silentMs: 0,
    preflight: Object.keys(groups).map((group) => ({
      group,
      eligible: true,
      code: null,
      ageMs: 0,
    })),
    groups: [],
  };
}
