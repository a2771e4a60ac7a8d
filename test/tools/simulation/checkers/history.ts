/**
 * At the end: the committed history explains what was seen. Each epoch in which clients were served
 * has a line that says who got the group, why, and on what evidence; and its timeline has every phase
 * that an owner runs through, none of them of negative length. The parts of each outage add up to its length.
 */

import { isReplicated } from '../../../../src/cluster/mirror.ts';
import { recordOf } from '../../../../src/cluster/outages/records.ts';
import type { ClusterState, HistoryEntry } from '../../../../src/cluster/state.ts';
import { volumesUsedBy } from '../../../../src/cluster/volume-queries.ts';
import type { Phase } from '../../../../src/lib/phases.ts';
import { outagesIn, withParts } from '../../../../src/operator/status/outages.ts';
import type { Report } from './report.ts';

/** Of the owner; `detect`, `elect` and `decide` are the leader's and not in every failover. */
const OWNERS_PHASES: readonly Phase[] = ['fence', 'mount', 'address', 'application'];
const PHASES_ON_A_VOLUME: readonly Phase[] = ['address', 'application'];

export class HistoryChecker {
  readonly #report: Report;
  /** By group: the epochs in which a client was served, and by whom. */
  readonly #served = new Map<string, Map<number, string>>();

  constructor(report: Report) {
    this.#report = report;
  }

  served(group: string, epoch: number, host: string): void {
    const epochs = this.#served.get(group) ?? new Map<number, string>();
    this.#served.set(group, epochs.set(epoch, host));
  }

  judge(state: ClusterState): void {
    const first = Math.min(...state.history.slice(0, 1).map(({ index }) => index));
    for (const [group, epochs] of this.#served) {
      for (const [epoch, host] of epochs) {
        const line = state.history.find(
          (entry) => entry.event === 'assigned' && entry.group === group && entry.epoch === epoch,
        );
        if (line !== undefined) this.#explains(line, host);
        else if (first <= 1) this.#report('history', host, `${group} in epoch ${epoch} is missing`);
      }
    }
    for (const group of Object.keys(state.groups)) this.#addsUp(state, group);
    for (const { event, group, epoch, node, timings } of state.history) {
      if (event !== 'serving' || group === null) continue;
      const to = `${node}`;
      const { definition } = state.groups[group] ?? {};
      const isOnVolume = definition !== undefined && volumesUsedBy(definition).length > 0;
      const mounts = definition?.resources.some(isReplicated) !== true;
      const phases = OWNERS_PHASES.filter((phase) => mounts || phase !== 'mount');
      for (const phase of isOnVolume ? PHASES_ON_A_VOLUME : phases) {
        const some = timings.filter((timing) => timing.phase === phase);
        if (some.length === 0) this.#report('timeline', to, `${group} epoch ${epoch}: no ${phase}`);
        for (const { durationMs } of some) {
          if (durationMs >= 0) continue;
          this.#report('timeline', to, `${group} epoch ${epoch}: ${phase} of ${durationMs} ms`);
        }
      }
    }
  }

  #addsUp(state: ClusterState, group: string): void {
    for (const outage of outagesIn(recordOf(state, group), 0).map(withParts)) {
      const { parts, knownMs, unknownMs, epoch } = outage;
      const sumMs = parts?.reduce((sum, { durationMs }) => sum + durationMs, 0);
      if (knownMs >= 0 && unknownMs >= 0 && (sumMs ?? knownMs + unknownMs) === knownMs + unknownMs)
        continue;
      this.#report('timeline', 'world', `${group} epoch ${epoch}: ${JSON.stringify(outage)}`);
    }
  }

  #explains(line: HistoryEntry, host: string): void {
    const { group, epoch, node, reason, evidence } = line;
    const what = `${group} in epoch ${epoch}`;
    if (node !== host) this.#report('history', host, `${what} was given to ${node}`);
    if (reason === null || evidence === null) {
      this.#report('history', host, `${what}: nobody says why it is there`);
    }
  }
}
