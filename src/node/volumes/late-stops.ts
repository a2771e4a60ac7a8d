/**
 * Reports `stopped` for a group on a volume whose run could not: a process died only when its mount was resumed, or the
 * guardian's proof was lost. Without this report, the leader must expel the node before the group can start again.
 */
import { groupOf } from '../../cluster/queries.ts';
import { volumesUsedBy } from '../../cluster/volume-queries.ts';
import type { GroupId, Millis } from '../../lib/ids.ts';
import { RESOURCE_CLASSES } from '../../resources/agent.ts';
import type { NodeContext } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

/** The applications whose fitness asks the machine, and not the memory of this daemon, whether they still run. */
const PROVING: readonly string[] = ['application', 'systemd', 'ocf'];

export class LateStops {
  private readonly node: NodeContext;
  /** Only a check that began later counts. So the run's own report, which knows more, comes first. */
  private readonly endedMs = new Map<GroupId, Millis>();

  constructor(node: NodeContext) {
    this.node = node;
  }

  step(
    event: OfKind<NodeEvent, 'fitness-checked'> | OfKind<Effect, 'group-ended'>,
    now: Millis,
  ): readonly Effect[] {
    const { config, replica, groups, fitness } = this.node;
    const { group } = event;
    const known = groupOf(replica.state, group);
    if (known === null || volumesUsedBy(known.definition).length === 0) return [];
    if (event.kind === 'group-ended') this.endedMs.set(group, now);
    const open = known.unfinished.find(({ node }) => node === config.node);
    if (open === undefined || !groups.isCaughtUp || groups.owned(group) !== undefined) return [];
    const [verdict] = fitness.verdicts([group]);
    if (
      !verdict?.fit ||
      verdict.lastEpoch < open.epoch ||
      verdict.atMs <= (this.endedMs.get(group) ?? 0)
    )
      return [];
    // `stopped` also ends the wait for the lease. The fitness of a real address proves that it is gone.
    const isProof = known.definition.resources.every(({ type }) =>
      RESOURCE_CLASSES[type] === 'application'
        ? PROVING.includes(type)
        : type !== 'emulated-address',
    );
    if (!isProof) return [];
    const { node, epoch: expectedEpoch } = open;
    const command = {
      kind: 'stopped',
      group,
      expectedEpoch,
      node,
      clean: false,
      proof: 'owner',
      secret: null,
    } as const;
    return [
      {
        kind: 'submit',
        asker: { kind: 'owner' },
        command,
        deadlineMs: now + config.times.fitnessIntervalMs,
      },
    ];
  }
}
