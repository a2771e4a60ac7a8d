/** What the page says above its last state when its node no longer answers. */
import { durationText } from '../../lib/duration.ts';
import { localTime } from '../../operator/explain/entry.ts';
import { type Child, h, quiet } from './dom.ts';
import type { Facts } from './facts.ts';
import { otherNodes } from './other-nodes.ts';

export function lostHeadline({ status, atMs }: Facts, lostForMs: number) {
  const ago = durationText(lostForMs);
  return {
    tone: 'unknown',
    title: `${status.data.node} does not answer`,
    text: `This page shows the state of ${localTime(atMs)}, ${ago} ago, and keeps trying.`,
  } as const;
}

/** The way to another node, and the error. */
export function lostView(facts: Facts, trouble: Error): readonly Child[] {
  return [wayOut(facts), h('p', {}, quiet(trouble.message.split('\n', 1).join('')))];
}

/** A node without a majority needs it too, because the other nodes may have one. */
export function wayOut({ status }: Facts): Child {
  const others = otherNodes(status.data.members, new URL(location.href));
  const names = others.flatMap(({ node, href }, at) => [
    at === 0 ? '' : at === others.length - 1 ? ' or ' : ', ',
    href === null ? node : h('a', { href }, node),
  ]);
  const way = others.some(({ href }) => href !== null)
    ? ['For the present state, open the dashboard of ']
    : ['For the present state, run ', h('code', {}, 'holdfast dashboard'), ' on '];
  return others.length === 0 ? '' : h('p', { id: 'way-out' }, ...way, ...names, '.');
}
