/**
 * Raises a cluster that an old release has left to `MINIMUM_LEVEL`. It waits for no member: a dead one could delay the
 * rise forever, and one that knows less is refused when it comes back (`mesh/wire/hello.ts`).
 *
 * Every daemon asks for the rise, and not only the leader. The leader may run the previous release, which waits for all
 * members. Meanwhile `leader.ts` does not plan, and `proposals.ts` holds the other commands back. So no other part
 * needs to know the levels below the minimum.
 */
import { isOutdated, MINIMUM_LEVEL } from '../../cluster/level.ts';
import { Part } from '../context.ts';
import { type Effect, report } from '../effects.ts';

export class MinimumLevel extends Part<'replica'> {
  /** Until it has caught up, the replica may still be replaying the first entries of an upgraded cluster. */
  step(_: { readonly kind: 'caught-up' }): readonly Effect[] {
    if (!isOutdated(this.node.replica.state)) return [];
    return [report({ kind: 'set-level', level: MINIMUM_LEVEL })];
  }
}
