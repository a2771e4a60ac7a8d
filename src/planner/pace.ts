/**
 * Limits how many groups a node starts or stops at once. A hundred simultaneous takeovers would starve the
 * heartbeats; leases would run out and cause more takeovers.
 *
 * A node gets groups in batches, and smaller batches while its event loop is late. The limit is a rate, so a slow
 * application delays no other group. Compare Pacemaker's `batch-limit` and `node-action-limit`.
 */
import type { Command } from '../cluster/command.ts';
import type { GroupState } from '../cluster/state.ts';
import { nodeView } from '../detector/view.ts';
import type { Millis, NodeId } from '../lib/ids.ts';
import { type Decision, waiting } from './decision.ts';
import { ageOf, groupsInFocus, type PlannerInput } from './planner-input.ts';

/** Groups that a node may be asked to start or to stop within the window. */
export const BATCH = 16;
/** Of a node that is late already. */
export const SMALL_BATCH = 3;
export const WINDOW_MS: Millis = 200;

const UNDER_WAY = /^(?:assign|release):/;

export class Pace {
  readonly #input: PlannerInput;
  readonly #begun = new Map<NodeId, number>();
  /** Proposed and not yet committed, to whichever node. */
  readonly #proposed: number;

  constructor(input: PlannerInput) {
    this.#input = input;
    this.#proposed = [...input.inFlight].filter((key) => UNDER_WAY.test(key)).length;
    for (const { definition, phase, owner } of groupsInFocus(input)) {
      if (owner === null || phase === 'serving') continue;
      const { changedMs } = ageOf(input, definition.group);
      if (input.now - changedMs < WINDOW_MS) this.#count(owner);
    }
  }

  /** The decision, or a reason to wait for the next batch. */
  hold(decision: Decision, group: GroupState): Decision {
    if (decision.kind !== 'propose') return decision;
    const node = whoActs(decision.command, group);
    if (node === null) return decision;
    const begun = this.#proposed + (this.#begun.get(node) ?? 0);
    const { view, now, timeouts } = this.#input;
    // Each batch delays a node a little. That alone must not make the next ones small.
    const isLate = (nodeView(view, node)?.lateMs ?? 0) > timeouts.heartbeatMs / 2;
    if (begun >= (isLate ? SMALL_BATCH : BATCH)) {
      const why = `${node} began ${begun} takeovers a moment ago${isLate ? ', and runs late' : ''}`;
      return waiting('NODE_BUSY', why, now + WINDOW_MS);
    }
    this.#count(node);
    return decision;
  }

  #count(node: NodeId): void {
    this.#begun.set(node, (this.#begun.get(node) ?? 0) + 1);
  }
}

function whoActs(command: Command, { owner }: GroupState): NodeId | null {
  if (command.kind === 'assign') return command.node;
  return command.kind === 'release' ? owner : null;
}
