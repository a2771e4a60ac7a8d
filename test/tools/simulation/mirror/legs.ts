/** What a mirror and a replicated database share: two legs, their checker, and the operator who creates them. */
import { type MirrorName, mirrorOf } from '../../../../src/cluster/mirror.ts';
import type { ClusterState } from '../../../../src/cluster/state.ts';
import type { Millis } from '../../../../src/lib/ids.ts';
import { MirrorChecker } from '../checkers/mirror.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';

export const LEG_NODES = ['node1', 'node2'] as const;
export const MIRROR_RESOURCE = 'disk';
export const RETRY_MS: Millis = 200;

export abstract class SimulatedLegs {
  readonly cluster: Cluster;
  readonly group: string;
  readonly name: MirrorName;
  readonly checker: MirrorChecker;

  constructor(cluster: Cluster, group: string) {
    this.cluster = cluster;
    this.group = group;
    this.name = { group, resource: MIRROR_RESOURCE };
    this.checker = new MirrorChecker(cluster.report, group, (node) => this.durableOn(node));
  }

  abstract get isRedundant(): boolean;
  abstract committed(state: ClusterState): void;
  abstract heal(node: string): void;
  abstract judgeLegs(): void;
  protected abstract durableOn(node: string): readonly string[];
  protected abstract tryToCreate(via: Machine, cluster: string): Promise<void>;

  /** The machine that has a leg, and does not own the group. */
  get standby(): Machine {
    const [first, second] = LEG_NODES;
    return this.cluster.machine(this.cluster.owner(this.group)?.name === second ? first : second);
  }

  /** The operator repeats `holdfast mirror create` on the first node until it succeeds. */
  async create(): Promise<void> {
    const via = this.cluster.machine(LEG_NODES[0]);
    for (;;) {
      await this.cluster.clock.after(RETRY_MS);
      const state = via.daemon?.driver.replica.state;
      if (state?.groups[this.group] === undefined) continue;
      if (mirrorOf(state, this.name) !== null) return;
      await this.tryToCreate(via, state.clusterId ?? '').catch(() => undefined); // A node has not answered.
    }
  }
}
