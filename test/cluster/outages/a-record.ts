/** A cluster whose log has dates, and its group `web` as an operator reads it. */
import { applyEntry } from '../../../src/cluster/apply/apply.ts';
import type { Command } from '../../../src/cluster/command.ts';
import { RECORD_LEVEL } from '../../../src/cluster/level.ts';
import { recordOf } from '../../../src/cluster/outages/records.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { assert, assertDefined } from '../../../src/lib/assert.ts';
import type { GroupStatus, Outage, OutageReport } from '../../../src/operator/api/operator.ts';
import { outageName } from '../../../src/operator/explain/outage.ts';
import {
  draftReport,
  finisherOf,
  type OutageQuestion,
} from '../../../src/operator/status/outage-report.ts';
import { QUORATE } from '../../operator/server/fake-daemon.ts';
import { type AssignCommand, assign, founded, group } from '../a-cluster.ts';

type Of<Kind extends Command['kind']> = Partial<Extract<Command, { kind: Kind }>>;
type Asked = Partial<OutageQuestion> & { status?: Partial<GroupStatus>; isQuorate?: boolean };

export const SILENCE = {
  kind: 'silence',
  observer: 'n3',
  perInterconnectMs: {},
  detail: 'dark',
} as const;

export class DatedCluster {
  state: ClusterState = founded;
  index = 10;

  /** n1 serves `web` from the time 1000 on. */
  static serving(level: number = RECORD_LEVEL): DatedCluster {
    const cluster = new DatedCluster().at(100, { kind: 'set-level', level });
    return cluster.assign(500, 'n1').serve(1_000);
  }

  at(atMs: number, command: Command): this {
    const { state, outcome } = applyEntry(this.state, ++this.index, { command, atMs });
    assert(outcome.ok, `refused: ${JSON.stringify({ command, outcome })}`);
    this.state = state;
    return this;
  }

  /** Names the newest epoch and its node. */
  get guard() {
    const { epoch, owner, previousOwner } = group(this.state);
    return { group: 'web', expectedEpoch: epoch, node: owner ?? previousOwner ?? '' };
  }

  assign(atMs: number, node: string, more: Partial<AssignCommand> = {}): this {
    return this.at(atMs, assign('web', this.guard.expectedEpoch, node, more));
  }

  /** The owner has fallen silent, and the leader gives the group to `node`. */
  failOver(atMs: number, node: string, unservedMs: number | null): this {
    return this.assign(atMs, node, { reason: 'failover', evidence: SILENCE, unservedMs });
  }

  serve(atMs: number, more: Of<'serving'> = {}): this {
    return this.at(atMs, { kind: 'serving', ...this.guard, timings: [], ...more });
  }

  release(atMs: number, more: Of<'release'> = {}): this {
    const { node: _, ...guard } = this.guard;
    return this.at(atMs, {
      kind: 'release',
      ...guard,
      to: null,
      reason: 'move',
      by: 'ann',
      ...more,
    });
  }

  stop(atMs: number, more: Of<'stopped'> = {}): this {
    const how = { clean: true, proof: 'owner', secret: null } as const;
    return this.at(atMs, { kind: 'stopped', ...this.guard, ...how, ...more });
  }

  fail(atMs: number, more: Of<'takeover-failed'> = {}): this {
    const why = { code: 'APPLICATION_EXITED', detail: 'wrong password' };
    return this.at(atMs, { kind: 'takeover-failed', ...this.guard, ...why, ...more });
  }

  /** The owner serves again after an interruption that began `unservedMs` before the entry. */
  resume(atMs: number, unservedMs: number, more: Of<'resumed'> = {}): this {
    const { expectedEpoch: epoch, node } = this.guard;
    const facts = { unservedMs, lastedMs: unservedMs, isPlanned: false };
    return this.at(atMs, { kind: 'resumed', group: 'web', epoch, node, ...facts, ...more });
  }

  mode(
    atMs: number,
    mode: 'online' | 'standby' | 'maintenance',
    subject: Of<'set-mode'>['subject'] = { kind: 'group', group: 'web' },
  ): this {
    return this.at(atMs, { kind: 'set-mode', subject, mode, by: 'bob' });
  }

  report(nowMs: number, { status, isQuorate = true, ...question }: Asked = {}): OutageReport {
    const { owner, phase } = group(this.state);
    const usual = assertDefined(QUORATE.groups[0], 'a group');
    const seen = { ...usual, group: 'web', owner, served: phase === 'serving', ...status };
    const record = recordOf(this.state, 'web');
    const draft = draftReport(record, { group: seen, isQuorate, nowMs }, question);
    return finisherOf([draft], 999)(draft);
  }

  /** A `?` follows the part of an outage in which the group may have served. */
  outages(nowMs = 60_000, asked: Asked = {}): readonly string[] {
    return this.report(nowMs, asked).outages.map((outage) => {
      const { startMs, unknownMs, endMs } = outage;
      const unknown = unknownMs === 0 ? '' : `?${startMs + unknownMs}`;
      return `${startMs}${unknown}-${endMs ?? ''} ${outageName(outage)}`;
    });
  }

  newest(nowMs = 60_000): Outage {
    return assertDefined(this.report(nowMs).outages.at(-1), 'an outage');
  }
}
