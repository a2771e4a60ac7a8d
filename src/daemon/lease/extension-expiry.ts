/**
 * Ends the extensions that their owners cannot end. Every node does this, so a change of leader costs no time.
 *
 * - A node counts an extension from the moment at which it applied the entry. The owner began to count earlier.
 * - A new daemon cannot know when that was, because no wall clock can be trusted. So the leader commits the rest of
 *   each disarm at intervals, and a node also counts from that entry. Time in which all nodes were off does not count.
 * - A node that has rebooted, or is eligible for a group, holds nothing of it. Its report frees the group.
 *
 * Reference: src/lease/README.md, "Restart and disarm".
 */

import { extensionOf, groupOf, holderOf } from '../../cluster/queries.ts';
import type { Extension } from '../../cluster/state.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../../lib/ids.ts';
import { Part } from '../context.ts';
import { type Effect, report } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { EPSILON_MS } from './lease-granter.ts';

type ExpiryEvent =
  | OfKind<NodeEvent, 'start' | 'deadline' | 'preflight-checked'>
  | OfKind<Effect, 'applied' | 'restore'>;

type Known = {
  readonly id: string;
  readonly node: NodeId;
  /** Infinity once the end is submitted. */
  endsMs: Millis;
  /** How often its remaining time is committed. Infinity for a restart, which is short. */
  readonly noteEveryMs: Millis;
  noteAtMs: Millis;
};

/** A disarm of 12 hours is noted every 15 minutes. */
const NOTES_OF_A_DISARM = 48;
const LEAST_NOTE_INTERVAL_MS: Millis = 1_000;

export class ExtensionExpiry extends Part<
  'config' | 'bootId' | 'replica' | 'raft' | 'detection' | 'groups'
> {
  private all: readonly Known[] = [];
  /** Each is reported once, because a report is repeated until it is applied. */
  private readonly vacated = new Set<Epoch>();

  step(event: ExpiryEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'deadline':
        return [...this.endOverdue(now), ...this.noteRemainders(now)];
      case 'preflight-checked':
        return this.vacate(event.group, event.code === null);
      default: {
        const extensions = Object.entries(this.node.replica.state.extensions ?? {});
        this.all = extensions.map(([node, extension]) => this.counted(node, extension, now));
        if (this.all.length === 0) this.vacated.clear();
        return [];
      }
    }
  }

  get nextDeadlineMs(): Millis {
    let next: Millis = Infinity;
    for (const { endsMs, noteAtMs } of this.all) next = Math.min(next, endsMs, noteAtMs);
    return next;
  }

  /** Each committed remaining time gives a safe end, so the earliest one holds. */
  private counted(node: NodeId, extension: Extension, now: Millis): Known {
    const { id, purpose, forMs, leftMs = forMs } = extension;
    const lastsMs = leftMs * (1 + 2 * this.node.config.timeouts.clockDrift) + EPSILON_MS;
    const endsMs = now + lastsMs;
    const known = this.all.find((candidate) => candidate.node === node);
    if (known?.id === id) {
      return known.endsMs === Infinity || known.endsMs <= endsMs ? known : { ...known, endsMs };
    }
    const noteEveryMs =
      purpose === 'disarm' ? Math.max(LEAST_NOTE_INTERVAL_MS, forMs / NOTES_OF_A_DISARM) : Infinity;
    return { id, node, endsMs, noteEveryMs, noteAtMs: now + noteEveryMs };
  }

  /** One entry serves all extensions. A note that is lost only makes a new daemon wait longer. */
  private noteRemainders(now: Millis): Effect[] {
    const { all } = this;
    if (all.every(({ noteAtMs }) => now < noteAtMs)) return [];
    for (const known of all) known.noteAtMs = now + known.noteEveryMs;
    const left = all
      .filter(({ endsMs }) => endsMs !== Infinity)
      .map(({ node, id, endsMs }) => ({ node, id, leftMs: Math.ceil(endsMs - now) }));
    if (left.length === 0 || !this.leadsAPeer(now)) return [];
    const command = { kind: 'extensions-counted', left } as const;
    const deadlineMs = now + LEAST_NOTE_INTERVAL_MS;
    return [report(command, deadlineMs)];
  }

  /** An entry that only a witness signs would keep the other server from going on alone. */
  private leadsAPeer(now: Millis): boolean {
    const { config, raft, detection } = this.node;
    if (raft.leader !== config.node) return false;
    const nodes = Object.values(detection.view(now, []).nodes);
    return nodes.some(({ node, state }) => node !== config.node && state === 'alive');
  }

  private endOverdue(now: Millis): Effect[] {
    const over = this.all.filter(({ endsMs }) => now >= endsMs);
    for (const known of over) known.endsMs = Infinity;
    const detail = 'it has run out';
    return over.map(({ node, id }) => report({ kind: 'end-extension', node, id, detail }));
  }

  /** The newest epoch is this node's, but this daemon does not run it. */
  private vacate(group: GroupId, isEligible: boolean): Effect[] {
    const { config, replica, groups, bootId } = this.node;
    const { node } = config;
    const known = groupOf(replica.state, group);
    const extension = known && extensionOf(replica.state, known);
    if (known === null || extension === null) return [];
    const hasRebooted = bootId !== '' && (extension.bootId ?? bootId) !== bootId;
    if (!isEligible && !hasRebooted) return [];
    if (holderOf(known) !== node || groups.owned(group) !== undefined) return [];
    if (this.vacated.has(known.epoch)) return [];
    this.vacated.add(known.epoch);
    return [report({ kind: 'vacated', group, expectedEpoch: known.epoch, node })];
  }
}
