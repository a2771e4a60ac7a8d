/**
 * A simulated cluster of one node, with its real daemon and guardian. A blackout stands in for the loss of the other
 * nodes: no lease is granted, and nothing is committed. That costs a quarter of the time that three nodes take.
 */
import type { Command } from '../../../src/cluster/command.ts';
import type { GroupDefinition } from '../../../src/cluster/definition.ts';
import { groupOf } from '../../../src/cluster/queries.ts';
import type { GroupState } from '../../../src/cluster/state.ts';
import type { Runtime } from '../../../src/daemon/runtime.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import { seededRandom } from '../../../src/lib/random.ts';
import type { AgentOptions, Agents } from '../simulation/agents.ts';
import { ask } from '../simulation/faults/operators.ts';
import type { Machine } from '../simulation/machine.ts';
import { ScenarioCluster } from '../simulation/scenario-cluster.ts';
import { EPOCH_MS } from '../simulation/world.ts';
import { agentsWithTrouble, type Trouble } from './agents.ts';
import { GROUP, NODE } from './resources.ts';
import { Rules } from './rules.ts';

export const LEASE_MS: Millis = 6_000;
/** A daemon that starts within this time adopts the group. */
export const COMEBACK_MS: Millis = 1_000;

export class LoneOwner extends ScenarioCluster {
  readonly rules = new Rules(this);
  /** By resource: what is wrong with it on this machine now. */
  readonly troubles = new Map<string, Trouble>();
  /** The last committed state of the group, also while no daemon runs. */
  committed: GroupState | null = null;
  readonly #durations;
  #blackouts = 0;
  #heldWrites: (() => void)[] = [];

  constructor(seed: number, group: GroupDefinition) {
    const times = { leaseMs: LEASE_MS, comebackMs: COMEBACK_MS };
    super({ nodes: 1, seed, groups: [group], trusting: true, ...times });
    this.#durations = seededRandom(seed);
    this.watched = (_, news) => {
      if (news.kind !== 'applied' || !this.node.driver.groups.isCaughtUp) return;
      this.committed = groupOf(news.after, GROUP);
    };
  }

  get node(): Machine {
    return this.machine(NODE);
  }

  get group(): GroupState {
    return assertDefined(this.committed, 'the group');
  }

  get wallMs(): Millis {
    return EPOCH_MS + this.clock.now();
  }

  /** Does nothing while no daemon runs. */
  order(command: Command): void {
    ask(this.node, command);
  }

  /** Returns what ends it. */
  beginBlackout(): () => void {
    this.#blackouts += 1;
    return () => {
      this.#blackouts -= 1;
      if (this.#blackouts === 0) for (const release of this.#heldWrites.splice(0)) release();
    };
  }

  override agentsOf(standard: Agents, options: AgentOptions): Agents {
    const { rules, troubles } = this;
    return agentsWithTrouble(standard, { ...options, rules, troubles, random: this.#durations });
  }

  override daemonStarts(runtime: Runtime): void {
    const post = runtime.post.bind(runtime);
    runtime.post = (event) => {
      if (this.#blackouts === 0) post(event);
      else if (event.kind === 'durable')
        this.#heldWrites.push(() => this.node.daemon?.clock.run(() => post(event)));
      else if (event.kind !== 'lease-round-reply') post(event);
    };
  }
}
