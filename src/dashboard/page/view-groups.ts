/** The table of failover groups: owner, phase, and the reason if a group is not served. */
import type { ClusterStatus, GroupStatus } from '../../api/operator.ts';
import { buttonsFor, type Child, h, scrollable, table } from './dom.ts';

const HEAD = ['Group', 'Phase', 'Owner', 'Epoch', 'Mode', 'Could take it', 'Orders'] as const;

export function groupsView({ groups }: ClusterStatus): readonly Child[] {
  if (groups.length === 0) return [h('p', {}, 'No groups are defined.')];
  return [scrollable('Failover groups', table(HEAD, groups.map(row)))];
}

function row(group: GroupStatus): HTMLElement {
  const { group: name, phase, owner, epoch, mode, why, fitness } = group;
  const served = phase === 'serving' && why === '';
  const fit = fitness.filter((one) => one.fit && one.node !== owner).map(({ node }) => node);
  const warn = (text: string) => h('div', { class: 'warn' }, text);
  const unfit = fitness.filter((one) => !one.fit);
  const reasons = unfit.map(({ node, code }) => warn(`${node}: ${code ?? 'not fit'}`));
  const state = h('span', { class: served ? 'good' : 'bad' }, phase);
  const button = buttonsFor('group', name);
  return h(
    'tr',
    { 'data-group': name },
    h('th', { scope: 'row' }, name),
    h('td', {}, state, ...(why === '' ? [] : [warn(why)])),
    h('td', {}, owner ?? 'no node'),
    h('td', {}, String(epoch)),
    h('td', { class: mode === 'online' ? '' : 'warn' }, mode),
    h('td', {}, fit.join(', ') || 'no node', ...reasons),
    h('td', {}, button('why-group', 'Why'), button('move', 'Move')),
  );
}
