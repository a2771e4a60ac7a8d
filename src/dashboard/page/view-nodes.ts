/** The table of nodes, with the state and the latency of each interconnect. */
import type { ClusterStatus, LatencyStatus, LinkStatus, MemberStatus } from '../../api/operator.ts';
import { durationText } from '../../lib/duration.ts';
import { buttonsFor, type Child, h, scrollable, table } from './dom.ts';

const STYLES = { alive: 'good', suspect: 'warn', dead: 'bad' } as const;

export function nodesView(
  status: ClusterStatus,
  latencies: readonly LatencyStatus[],
): readonly Child[] {
  const { members } = status;
  const interconnects = [
    ...new Set(members.flatMap(({ addresses }) => Object.keys(addresses))),
  ].toSorted();
  const head = ['Node', 'State', 'Role', 'Mode', ...interconnects, 'Orders'];
  const rows = members.map((member) => row(member, interconnects, latencies));
  const caption = `As ${status.node} sees them. Round trips are measured every second.`;
  return [scrollable('Nodes', table(head, rows, caption))];
}

function row(
  member: MemberStatus,
  interconnects: readonly string[],
  latencies: readonly LatencyStatus[],
): HTMLElement {
  const { node, self, state, mode, waits } = member;
  const button = buttonsFor('node', node);
  const toggle = mode === 'online' ? button('standby', 'Standby') : button('online', 'Online');
  return h(
    'tr',
    { 'data-node': node },
    h('th', { scope: 'row' }, self ? `${node} (here)` : node),
    h('td', { class: STYLES[state] }, state),
    h('td', {}, roleText(member), ...(waits === '' ? [] : [h('div', { class: 'warn' }, waits)])),
    h('td', { class: mode === 'online' ? '' : 'warn' }, mode),
    ...interconnects.map((over) => {
      if (self) return h('td', { class: 'quiet' }, 'here');
      const link = member.links.find(({ interconnect }) => interconnect === over);
      const latency = latencies.find((one) => one.node === node && one.interconnect === over);
      return linkCell(link, latency);
    }),
    h('td', {}, button('why-node', 'Why'), toggle),
  );
}

function roleText({ leader, role, raft }: MemberStatus): string {
  const is = leader ? 'leader' : raft;
  return role === raft ? is : `${is}, ${role === 'leaving' ? 'leaving' : `becomes ${role}`}`;
}

function linkCell(link: LinkStatus | undefined, latency: LatencyStatus | undefined): HTMLElement {
  if (link === undefined) return h('td', { class: 'quiet' }, 'unknown');
  const trip = latency?.roundTripMs ?? null;
  const { silentMs } = link;
  const silence = silentMs === null ? 'never heard' : `silent ${durationText(silentMs)}`;
  const detail = link.state === 'alive' && trip !== null ? `${trip.toFixed(1)} ms` : silence;
  const state = h('span', { class: STYLES[link.state] }, link.state);
  return h('td', {}, state, ' ', h('span', { class: 'quiet' }, detail));
}
