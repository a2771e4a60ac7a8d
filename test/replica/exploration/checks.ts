/** What must hold in each world, and what must hold in the end. The moves report the harms that are single acts. */
import { lacksGeneration } from '../../../src/cluster/mirror-generation.ts';
import { hasStream, readyOn } from './postgresql.ts';
import { flipped, type Harm, type Scene, standing } from './world.ts';

/** No bound of a scope allows for so many. */
const TOO_MANY = { pairings: 12, generations: 100 } as const;

export function harmsAt(scene: Scene): readonly Harm[] {
  const { world, me } = scene;
  const { wal, generation } = me.data;
  const known = standing(scene);
  const harms: Harm[] = [];
  // The log cannot know of a restored image. Holdfast must find it out before it uses that leg.
  const lacksCommit = world.acknowledged.some((commit) => !wal.includes(commit));
  if (known.isCurrent && me.restored !== 'unused' && lacksCommit) harms.push('lostCommit');
  const countsAsImage = known.isRolledBack || lacksGeneration(generation, known);
  if (known.isCurrent && me.restored === 'no' && countsAsImage) harms.push('falseRollback');
  if (known.isCurrent && known.isPeerCurrent && me.isLoginOpen) harms.push('openLogin');
  if (known.pairings > TOO_MANY.pairings || (generation?.count ?? 0) > TOO_MANY.generations)
    harms.push('stuck');
  return harms;
}

/** Both legs are current, the owner's primary has no waiting commit, and the other node's standby streams. */
export function isHealed(scene: Scene): boolean {
  const { me } = scene;
  const needsOperator = [scene, flipped(scene)].every(
    (each) => standing(each).isRolledBack || !standing(each).isCurrent,
  );
  if (needsOperator) return true;
  const { isCurrent, owner, epoch } = standing(scene);
  if (!isCurrent || me.daemon === null) return false;
  if (owner !== 'self') return me.server?.kind === 'standby' && hasStream(scene);
  return me.group?.epoch === epoch && readyOn(me)?.waiting.length === 0;
}
