/** The part of `holdfast apply` that changes timeouts, interconnects and addresses. */

import { writtenDuration } from '../../lib/duration.ts';
import type { Interconnect, NodeId } from '../../lib/ids.ts';
import { lookup, membersInOrder } from '../queries.ts';
import type { ClusterState } from '../state.ts';
import type { Timeouts } from '../timing.ts';
import type { Change } from './wanted.ts';

/** A missing part stays as it is. */
export type WantedSettings = {
  readonly timeouts?: Timeouts | undefined;
  /** The whole list. */
  readonly interconnects?: readonly Interconnect[] | undefined;
  readonly addresses?: Readonly<Record<NodeId, Readonly<Record<Interconnect, string>>>> | undefined;
};

/** New interconnects come first, and removals last. So the others carry the cluster during each step. */
const ORDER: readonly Change['what'][] = ['create', 'change', 'delete'];

export function settingChanges(state: ClusterState, wanted: WantedSettings, by: string): Change[] {
  const names = new Set([
    ...membersInOrder(state).flatMap(({ member }) => Object.keys(member.addresses)),
    ...Object.values(wanted.addresses ?? {}).flatMap((own) => Object.keys(own)),
    ...(wanted.interconnects ?? []),
  ]);
  const interconnects = [...names]
    .flatMap((name) => interconnectChange(state, name, { ...wanted, by }))
    .toSorted((a, b) => ORDER.indexOf(a.what) - ORDER.indexOf(b.what));
  return [...timeoutsChange(state, wanted.timeouts, by), ...interconnects];
}

function timeoutsChange(state: ClusterState, wanted: Timeouts | undefined, by: string): Change[] {
  const before = state.timing?.wanted;
  if (wanted === undefined || before === undefined) return [];
  const differences = (['detection', 'lease'] as const).flatMap((key) => {
    const [from, to] = [before, wanted].map((timeouts) => writtenDuration(timeouts[`${key}Ms`]));
    return from === to ? [] : `${key}: ${from} → ${to}`;
  });
  if (differences.length === 0) return [];
  const command = { kind: 'set-timeouts', wanted, by } as const;
  return [
    {
      subject: 'cluster',
      name: 'timeouts',
      what: 'change',
      words: differences,
      interrupts: false,
      command,
    },
  ];
}

function interconnectChange(
  state: ClusterState,
  name: Interconnect,
  { interconnects, addresses: wanted = {}, by }: WantedSettings & { readonly by: string },
): Change[] {
  const head = { subject: 'interconnect', name, interrupts: false } as const;
  const order = { kind: 'set-interconnect', interconnect: name, by } as const;
  const current = (node: NodeId) =>
    lookup(lookup(state.members, node)?.member.addresses ?? {}, name);
  const exists = Object.keys(state.members).some((node) => current(node) !== null);
  if (interconnects?.includes(name) === false) {
    return exists
      ? [{ ...head, what: 'delete', words: [], command: { ...order, addresses: null } }]
      : [];
  }
  const moved = Object.entries(wanted).flatMap(([node, own]) => {
    const address = lookup(own, name);
    return address === null || address === current(node) ? [] : [[node, address] as const];
  });
  if (exists && moved.length === 0) return [];
  const differences = moved.map(
    ([node, address]) => `${node}: ${exists ? `${current(node) ?? 'none'} → ` : ''}${address}`,
  );
  const command = { ...order, addresses: Object.fromEntries(moved) };
  return [{ ...head, what: exists ? 'change' : 'create', words: differences, command }];
}
