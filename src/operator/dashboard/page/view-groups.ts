/** One line for each group. An open group also shows its resources, its measured times and its log. */
import type { GroupStatus } from '../../api/operator.ts';
import { buttonsFor, type Child, h, mark, quiet, type Tone } from './dom.ts';
import type { Facts } from './facts.ts';
import { may } from './roles.ts';
import { failoverView } from './view-failover.ts';
import { historyView } from './view-history.ts';

const TONES: Readonly<Record<string, Tone>> = {
  started: 'good',
  failed: 'bad',
  stopped: 'off',
  unknown: 'unknown',
};

/** The order never depends on the state, so no button moves away under the pointer. */
export function groupsView(facts: Facts, opened: ReadonlyMap<string, string>): readonly Child[] {
  const { groups } = facts.status.data;
  if (groups.length === 0)
    return [h('p', {}, 'No groups. Define one with holdfast apply -f FILE.')];
  return groups.map((status) => {
    const { group, served, owner, mode, why, upTo } = status;
    const epoch = opened.get(group);
    const button = buttonsFor('group', group);
    const down = mark(mode === 'standby' || upTo?.isUp ? 'off' : 'bad', 'not served');
    const reach = upTo?.isUp ? `, up to ${upTo.resource} on ${owner}` : '';
    const next = mode === 'online' ? button('move', 'Move') : button('online', 'Online');
    return foldedLine(group, {
      state: served ? mark('good', `served by ${owner}`) : down,
      note: mode === 'online' ? why : `in ${mode}${reach}`,
      buttons: [button('why', 'Why'), may(facts.user, 'move', group) ? next : ''],
      inside: epoch === undefined ? null : insideView(facts, status, epoch),
    });
  });
}

type Line = Readonly<{
  state: Child;
  note: string;
  buttons: readonly Child[];
  inside: Child | null;
}>;

/** The line of a group or a volume. Its name opens and closes `inside`. */
export function foldedLine(name: string, { state, note, buttons, inside }: Line): Child {
  const opener = {
    type: 'button',
    'data-action': 'open',
    'data-group': name,
    'aria-expanded': String(inside !== null),
  };
  const line = [
    h('h3', {}, h('button', opener, name)),
    h('div', {}, state, ' ', quiet(note)),
    h('div', { class: 'buttons' }, ...buttons),
  ];
  return h(
    'div',
    { class: 'group', 'data-group': name },
    h('div', { class: 'line' }, ...line),
    inside ?? '',
  );
}

export const part = (title: string, ...body: Child[]) => h('div', {}, h('h4', {}, title), ...body);

function insideView({ user, history, timelines }: Facts, status: GroupStatus, epoch: string) {
  const { group, mode, owner, unmanaged = [] } = status;
  const isOwn = (one: { group: string | null }) => one.group === group;
  const resources = status.resources.map(({ resource, type, state, code, detail }) => {
    const words = [state, code, detail, unmanaged.includes(resource) && 'in maintenance'].filter(
      Boolean,
    );
    return h(
      'li',
      {},
      h('span', {}, resource, ' ', quiet(type)),
      mark(TONES[state] ?? 'warn', words.join(', ')),
    );
  });
  const others = status.preflight.filter(({ node }) => node !== owner);
  const spares = others.map(({ node, eligible, code }) =>
    eligible && code === null
      ? `${node} is ready for it.`
      : `${node} ${eligible ? 'may fail with' : 'cannot take'} it: ${code}.`,
  );
  const button = buttonsFor('group', group);
  const buttons = [
    may(user, 'move', group) ? button('output', 'Output') : '',
    may(user, 'move', group) && mode === 'online' ? button('standby', 'Standby') : '',
    may(user, 'define', group) ? button('edit', 'Edit') : '',
  ];
  return h(
    'div',
    { class: 'inside' },
    part(
      'Resources',
      h('ul', { class: 'resources' }, ...resources),
      h('p', {}, quiet(spares.join(' '))),
      h('div', { class: 'buttons' }, ...buttons),
    ),
    part('Measured times', ...failoverView(timelines.data.filter(isOwn), epoch)),
    part('Log', historyView(history.data.filter(isOwn), group)),
  );
}
