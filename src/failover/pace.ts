/**
 * How much one node is asked to begin at once. A node that dies with a hundred groups leaves a hundred
 * takeovers; begun in one moment they take the processor from what keeps the cluster together, leases
 * run out, and groups that were served a moment ago are taken down and begun anew, without end.
 *
 * So a node is given groups in batches, the most important first (`neighbours.ts`, `placingOrder`), and
 * smaller ones while it says that its own loop runs late. It is a rate and not a number of groups that may
 * be starting: an application that takes minutes to come up keeps nobody waiting.
 *
 * Known elsewhere as `batch-limit` and `node-action-limit` (Pacemaker's cluster options).
 */
import type { Command } from '../cluster/command.ts';
import type { GroupState } from '../cluster/state.ts';
import { nodeView } from '../failure-detection/view.ts';
import type { Millis, NodeId } from '../lib/ids.ts';
import { type Decision, waiting } from './decision.ts';
import { ageOf, type PlannerInput } from './planner-input.ts';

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
    for (const { definition, phase, owner } of Object.values(input.state.groups)) {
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
    const { view, now } = this.#input;
    const isLate = (nodeView(view, node)?.lateMs ?? 0) > 0;
    if (begun >= (isLate ? SMALL_BATCH : BATCH)) {
      const why = `${node} has begun ${begun} groups a moment ago${isLate ? ', and runs late' : ''}`;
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
