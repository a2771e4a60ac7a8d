/** What must hold in each world, and what must hold in the end. */
import { isEqual } from '../../../src/lib/equal.ts';
import { isCurrent, isLinkWorking, type Scene } from './kernel.ts';
import { isServing } from './runner.ts';
import { type Harm, otherOf } from './world.ts';

/** No bound of a scope allows for so many. */
const TOO_MANY = { pairings: 12, eras: 40 } as const;

export function harmsAt(scene: Scene): readonly Harm[] {
  const { core, world, me } = scene;
  const { stack, disk } = me;
  const other = otherOf(world, me);
  const harms: Harm[] = [];
  // The log cannot know of a restored image. Holdfast must find it out before it uses that leg.
  if (isCurrent(scene, me) && !disk.isRestored && disk.durable.data < world.acknowledged)
    harms.push('lostWrite');
  if (core.standing(world.log, me.node).isRolledBack && !disk.isRestored)
    harms.push('falseRollback');
  if (stack?.table === 'alone' || stack?.table === 'copying') {
    if (!isCurrent(scene, me)) harms.push('staleServes');
    if (isCurrent(scene, other)) harms.push('leftOut');
  }
  const isQuiet = stack?.table === 'paired' && stack.operation === null && isLinkWorking(scene);
  if (isQuiet && !isEqual(disk.cached, other.disk.cached)) harms.push('unequal');
  const isOverwritten = stack?.table === 'copying' && isLinkWorking(scene);
  if (isOverwritten && core.standing(world.log, other.node).isStale) harms.push('spoiled');
  const { pairings } = core.standing(world.log, me.node);
  if (pairings > TOO_MANY.pairings || disk.cached.notes.era > TOO_MANY.eras) harms.push('stuck');
  return harms;
}

/** Both legs are current, and the owner serves. After the death of a disk, the other one serves if it is current. */
export function isHealed(scene: Scene): boolean {
  const { core, world, me } = scene;
  const { stack, disk } = me;
  const { owner, epoch } = core.standing(world.log, me.node);
  if (stack?.operation != null) return false;
  const needsOperator = world.machines.every(
    (each) => each.disk.isRestored || !isCurrent(scene, each),
  );
  if (needsOperator) return true;
  if (disk.health === 'dead') return stack?.openedIn == null;
  const serves = stack?.openedIn === epoch && isServing(scene);
  if (otherOf(world, me).disk.health === 'dead') return serves || !isCurrent(scene, me);
  if (!isCurrent(scene, me)) return false;
  return owner === 'other' ? stack === null : serves && isLinkWorking(scene);
}
