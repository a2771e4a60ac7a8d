/**
 * Ends the extensions that their owners cannot end. Every node does this, so a change of leader costs no time.
 *
 * - A node counts an extension from the moment at which it applied the entry. The owner began to count earlier.
 * - A node that is fit for a group holds nothing of it. So it ends the extension that it had before a reboot.
 *
 * Reference: src/README.md, "Restart and disarm".
 */

import { groupNamedBy } from '../../cluster/command.ts';
import { extensionOf, groupOf, unfinishedEpoch } from '../../cluster/queries.ts';
import { allVolumes } from '../../cluster/volume-queries.ts';
import type { Epoch, GroupId, Millis } from '../../lib/ids.ts';
import type { NodeContext } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { EPSILON_MS } from '../leader/lease-granter.ts';
import { report } from '../owner/owned-group.ts';

type ExpiryEvent =
  | OfKind<NodeEvent, 'start' | 'deadline' | 'fitness-checked'>
  | OfKind<Effect, 'applied' | 'restore'>;

/** `endsMs` is Infinity once the end is submitted. */
type Known = { readonly id: string; readonly epoch: Epoch; endsMs: Millis };

export class ExtensionExpiry {
  private readonly node: NodeContext;
  private readonly known = new Map<GroupId, Known>();
  /** The same for the members of volumes. */
  private ofMembers: readonly (Known & { readonly volume: string })[] = [];

  constructor(node: NodeContext) {
    this.node = node;
  }

  step(event: ExpiryEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'deadline':
        return [...this.known]
          .flatMap(([name, { endsMs }]) => (now >= endsMs ? this.end(name, 'it has run out') : []))
          .concat(this.endOfMembers(now));
      case 'fitness-checked':
        if (event.code !== null || !this.isLeftHere(event.group)) return [];
        return this.end(event.group, 'nothing of the group runs there');
      default: {
        const named = event.kind === 'applied' ? groupNamedBy(event.envelope.command) : null;
        const names =
          named !== null
            ? [named]
            : [...this.known.keys(), ...Object.keys(this.node.replica.state.groups)];
        for (const name of names) this.follow(name, now);
        if (named === null) this.followMembers(now);
        return [];
      }
    }
  }

  get nextDeadlineMs(): Millis {
    let next: Millis = Infinity;
    for (const { endsMs } of this.known.values()) next = Math.min(next, endsMs);
    return next;
  }

  private follow(name: GroupId, now: Millis): void {
    const group = groupOf(this.node.replica.state, name);
    const extension = group && extensionOf(group);
    const known = this.known.get(name);
    if (group === null || extension === null) this.known.delete(name);
    else if (known?.id !== extension.id || known.epoch !== group.epoch) {
      const lastsMs = extension.forMs * (1 + 2 * this.node.config.times.clockDrift) + EPSILON_MS;
      this.known.set(name, { id: extension.id, epoch: group.epoch, endsMs: now + lastsMs });
    }
  }

  private followMembers(now: Millis): void {
    const { config, replica } = this.node;
    this.ofMembers = allVolumes(replica.state).flatMap(({ definition: { volume }, members }) =>
      members.flatMap(({ epoch, extension }) => {
        if (extension === null) return [];
        const { id, forMs } = extension;
        const endsMs = now + forMs * (1 + 2 * config.times.clockDrift) + EPSILON_MS;
        return (
          this.ofMembers.find((one) => one.epoch === epoch && one.id === id) ?? {
            volume,
            epoch,
            id,
            endsMs,
          }
        );
      }),
    );
  }

  private endOfMembers(now: Millis): Effect[] {
    const over = this.ofMembers.filter(({ endsMs }) => now >= endsMs);
    for (const known of over) known.endsMs = Infinity;
    return over.map(({ volume, epoch, id }) =>
      report({
        kind: 'member-report',
        volume,
        epoch,
        report: { kind: 'end-extension', id, detail: 'it has run out' },
      }),
    );
  }

  /** The newest epoch is this node's, but this daemon does not run it. */
  private isLeftHere(name: GroupId): boolean {
    const { config, replica, groups } = this.node;
    const group = groupOf(replica.state, name);
    const holder = group && unfinishedEpoch(group, group.epoch)?.node;
    return holder === config.node && groups.owned(name) === undefined;
  }

  private end(group: GroupId, detail: string): Effect[] {
    const known = this.known.get(group);
    if (known === undefined || known.endsMs === Infinity) return [];
    known.endsMs = Infinity;
    const { id, epoch: expectedEpoch } = known;
    return [
      report({
        kind: 'end-extension',
        group,
        expectedEpoch,
        node: this.node.config.node,
        id,
        detail,
      }),
    ];
  }
}
