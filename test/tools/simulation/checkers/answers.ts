/**
 * The answers to operators are true.
 *
 * - If `why` says that a node could take a group, the planner accepts a move to that node.
 * - If `status` says that an owner serves, that owner answers a client within one lease.
 * - The owners that `plan` predicts for a death are the owners after that death.
 *
 * The second rule holds only for faults that a node can see. A lying monitor or a dead NIC would break it.
 */
import type { Runtime } from '../../../../src/daemon/runtime.ts';
import type { Millis } from '../../../../src/lib/ids.ts';
import type { ClusterStatus } from '../../../../src/operator/api/operator.ts';
import { whyGroup } from '../../../../src/operator/explain/why.ts';
import type { ClusterSnapshot, WhatIf } from '../../../../src/operator/what-if/what-if.ts';
import { canMove } from '../../../../src/planner/move.ts';
import { maxPreflightAgeMs } from '../../../../src/planner/planner-input.ts';
import type { Report } from './report.ts';

/** A client notices a missing answer only after its patience, and then asks again. */
const CLIENT_MS: Millis = 400;

export function snapshotOf({ driver, world }: Runtime): ClusterSnapshot {
  const view = driver.detection.view(world.clock.now());
  return {
    state: driver.replica.state,
    view,
    timeouts: driver.config.timeouts,
    wallMs: world.wallMs(),
  };
}

export class AnswerChecker {
  readonly #report: Report;
  readonly #limitMs: Millis;
  /** By `group owner`, then by node: since when the node has said "served", while no client got an answer. */
  readonly #claims = new Map<string, Map<string, Millis>>();

  constructor(report: Report, { leaseMs }: { readonly leaseMs: Millis }) {
    this.#report = report;
    this.#limitMs = leaseMs + CLIENT_MS;
  }

  /** A client has its answer from this host. */
  served(group: string, host: string): void {
    if (this.#claims.size > 0) this.#claims.delete(`${group} ${host}`);
  }

  /** `all`: the status of each node that is awake. */
  judgeServed(all: readonly ClusterStatus[], now: Millis): void {
    const before = new Map(this.#claims);
    this.#claims.clear();
    for (const { node, groups } of all) {
      for (const { group, owner } of groups.filter(({ served }) => served)) {
        const key = `${group} ${owner}`;
        const sinceMs = before.get(key)?.get(node) ?? now;
        this.#claims.getOrInsertComputed(key, () => new Map()).set(node, sinceMs);
        if (now - sinceMs > this.#limitMs)
          this.#report(
            'served is true',
            node,
            `${owner} has not answered for ${group} since ${sinceMs.toFixed(0)}`,
          );
      }
    }
  }

  judgeWhy(status: ClusterStatus, snapshot: ClusterSnapshot): void {
    const question = { ...snapshot, maxPreflightAgeMs: maxPreflightAgeMs(snapshot) };
    for (const { group } of status.groups) {
      const answer = whyGroup(status, snapshot.state.history, group)?.answer.join('\n') ?? '';
      for (const node of /^(.*) could take it now/m.exec(answer)?.[1]?.split(' or ') ?? []) {
        const may = canMove(question, group, node);
        if (!may.ok)
          this.#report(
            'why is true',
            status.node,
            `${node} cannot take ${group}: ${may.error.code}`,
          );
      }
    }
  }

  judgePlan(predicted: WhatIf['owners'], group: string, owner: string | null): void {
    if (predicted[group] !== owner)
      this.#report(
        'plan is true',
        'world',
        `${group} went to ${owner}, not to ${predicted[group]}`,
      );
  }
}
