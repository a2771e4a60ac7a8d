/** What the page says when its node cannot tell the state: the node does not answer, or it has no majority. */
import { durationText } from '../../lib/duration.ts';
import { problem } from '../../lib/error.ts';
import type { ClusterStatus } from '../../operator/api/operator.ts';
import { localTime } from '../../operator/explain/entry.ts';
import { type Child, h, quiet } from './dom.ts';
import type { Bearings, Facts } from './facts.ts';
import { type OtherNode, otherNodes } from './other-nodes.ts';
import type { Headline } from './view-verdict.ts';

type Members = Parameters<typeof otherNodes>[0];

export function lostHeadline({ status, atMs }: Facts, lostForMs: number): Headline {
  const ago = durationText(lostForMs);
  return {
    tone: 'unknown',
    title: `${status.data.node} does not answer`,
    text: `This page shows the state of ${localTime(atMs)}, ${ago} ago, and keeps trying.`,
  };
}

/** The page has never had a status. */
export function unknownHeadline(bearings: Bearings | null, trouble: Error | null): Headline {
  const node = bearings?.members.find(({ self }) => self)?.node;
  if (node === undefined)
    return { tone: 'unknown', title: 'The state is unknown', text: trouble?.message ?? '' };
  const text = 'The other nodes may still serve. This page keeps trying.';
  return { tone: 'unknown', title: `${node} does not answer`, text };
}

/** The way to another node, and the error. */
export function lostView(members: Members, trouble: Error): readonly Child[] {
  const others = otherNodes(members, new URL(location.href));
  const way = others.some(({ href }) => href !== null)
    ? ['For the present state, open the dashboard of ']
    : ['For the present state, run ', h('code', {}, 'holdfast dashboard'), ' on '];
  return [wayOut(way, others), h('p', {}, quiet(trouble.message.split('\n', 1).join('')))];
}

/** The remedy comes first, because the silent nodes are more often down than serving without this one. */
export function noMajorityView({ node, members, why }: ClusterStatus): readonly Child[] {
  const silent = members.filter(({ self, state }) => self || state !== 'alive');
  const others = otherNodes(silent, new URL(location.href));
  const { remedy } = problem(why.startsWith('WITNESS_AHEAD') ? 'WITNESS_AHEAD' : 'NO_QUORUM');
  const parts = remedy.split('`').map((part, at) => (at % 2 === 0 ? part : h('code', {}, part)));
  return [
    h('p', { id: 'remedy' }, h('b', {}, 'What to do: '), ...parts, '.'),
    wayOut(
      [`If only ${node} is cut off, see the dashboard of `],
      others.filter(({ href }) => href !== null),
    ),
  ];
}

function wayOut(way: readonly Child[], others: readonly OtherNode[]): Child {
  const names = others.flatMap(({ node, href }, at) => [
    at === 0 ? '' : at === others.length - 1 ? ' or ' : ', ',
    href === null ? node : h('a', { href }, node),
  ]);
  return others.length === 0 ? '' : h('p', { id: 'way-out' }, ...way, ...names, '.');
}
