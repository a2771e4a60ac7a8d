/** The mesh of one node, which the checkers hear: votes that leave, and questions for leases. */

import { assertDefined } from '../../../src/lib/assert.ts';
import type { Interconnect, NodeId } from '../../../src/lib/ids.ts';
import type { ControlMessage } from '../../../src/mesh/control.ts';
import type { RaftMessage } from '../../../src/raft/types.ts';
import { MemoryMesh } from '../../mesh/memory/memory-mesh.ts';
import { checkOutdated } from './checkers/outdated.ts';
import { checkReplacement } from './checkers/replacement.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';
import { TRUSTING } from './trusting-codec.ts';

export class ObservedMesh extends MemoryMesh {
  readonly #cluster: Cluster;
  readonly #machine: Machine;
  /** Connections that are open at this end. */
  readonly #open = new Set<string>();

  constructor(cluster: Cluster, machine: Machine, incarnation: number) {
    const { clusterId, interconnects, members } = cluster.configOf(machine.name);
    const self = assertDefined(
      members.find((member) => member.node === machine.name),
      `member ${machine.name}`,
    );
    const { network, options } = cluster;
    const times = { redialMs: 50, connectTimeoutMs: 200 };
    const codec = options.trusting === true ? { codec: TRUSTING } : {};
    super({ network, clusterId, self, incarnation, interconnects, ...times, ...codec });
    this.#cluster = cluster;
    this.#machine = machine;
    this.events((event) => {
      if (event.kind !== 'link') return;
      const link = `${event.node} ${event.over}`;
      if (event.state === 'open') this.#open.add(link);
      else this.#open.delete(link);
    });
  }

  /** It would send its heartbeats there. */
  speaksTo(node: NodeId, over: Interconnect): boolean {
    return this.#open.has(`${node} ${over}`);
  }

  override sendRaft(message: RaftMessage): void {
    this.#cluster.checkers.raft.sent(message);
    const known = this.#machine.daemon?.driver.replica.state.members[this.node]?.member.peerId;
    checkReplacement(this.#cluster.report, message, { own: this.peerId, known });
    if (this.#machine.isRolledBack) checkOutdated(this.#cluster.report, message);
    super.sendRaft(message);
  }

  /** A faulty member's frame. The checkers judge only what the receiver makes of it. */
  sendFaulty(message: RaftMessage): void {
    this.#cluster.effects.count('message-faulty');
    super.sendRaft(message);
  }

  override sendControl(message: ControlMessage): void {
    const { name, hostNow } = this.#machine;
    this.#cluster.checkers.lease.asked(name, message, hostNow);
    if (message.kind === 'dark-poll-reply')
      this.#cluster.machine(message.node).darkExcuse.reportedBy(this.#machine);
    super.sendControl(message);
  }
}
