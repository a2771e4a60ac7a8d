/** One line for each group. An open group also shows its resources, its outages and its log. */
import type { ClusterStatus, GroupStatus, MirrorStatus } from '../../operator/api/operator.ts';
import { estimateText, servedSinceText } from '../../operator/explain/entry.ts';
import { mirrorText, STEADY_LAG } from '../../operator/explain/mirror-text.ts';
import { isOnItsWay, servesClients } from '../../operator/explain/problem-line.ts';
import { buttonsFor, type Child, h, mark, quiet, type Tone } from './dom.ts';
import type { Facts } from './facts.ts';
import { refusalOfMove, refusalOfOrders } from './offers.ts';
import type { Choice, Opened, Records } from './records.ts';
import { ALL, may } from './roles.ts';
import { historyView } from './view-history.ts';
import { availabilityView, outageChartsView, outagesView } from './view-outages.ts';

const TONES: Readonly<Record<string, Tone>> = {
  started: 'good',
  failed: 'bad',
  stopped: 'off',
  unknown: 'unknown',
};

const MIRROR_TONES: Readonly<Record<MirrorStatus['state'], Tone>> = {
  'not-created': 'off',
  redundant: 'good',
  pairing: 'warn',
  copying: 'warn',
  degraded: 'warn',
  'no-current-leg': 'bad',
};

const BACK_TO_SERVICE = {
  standby: { action: 'start', label: 'Start' },
  maintenance: { action: 'online', label: 'Online' },
};

/** The order never depends on the state, so no button moves away under the pointer. */
export function groupsView(facts: Facts, records: Records, opened: Opened): readonly Child[] {
  const { groups } = facts.status.data;
  if (groups.length === 0 && !may(facts.user, 'look', ALL))
    return [h('p', {}, 'No group that your account may see.')];
  if (groups.length === 0)
    return [h('p', {}, 'No groups. Define one with holdfast apply -f FILE.')];
  return groups.map((status) => {
    const { group, owner, mode, why, upTo } = status;
    const choice = opened.get(group);
    const button = buttonsFor('group', group);
    const reach = upTo?.isUp ? `, up to ${upTo.resource} on ${owner}` : '';
    const refusal = refusalOfOrders(facts.status.data);
    const next =
      mode !== 'online'
        ? button(BACK_TO_SERVICE[mode].action, BACK_TO_SERVICE[mode].label, refusal)
        : owner === null && status.failures.length > 0
          ? button('cleanup', 'Clean up', refusal)
          : button('move', 'Move', refusalOfMove(facts.status.data, status));
    const since = servedSinceText(status);
    // An outage and a stall have an alert, which says why.
    const wait = servesClients(status) ? why : '';
    const notes = [
      since && `since ${since}`,
      { online: wait, standby: 'stopped', maintenance: `in maintenance${reach}` }[mode],
    ];
    return foldedLine(group, {
      state: stateMark(status, facts.status.data),
      note: notes.filter(Boolean).join(' · '),
      below: (status.mirrors ?? []).map(mirrorLine),
      place: status.resources.flatMap(({ address }) => address ?? []).join(', '),
      buttons: [button('why', 'Why'), may(facts.user, 'move', group) ? next : ''],
      inside: choice === undefined ? null : insideView(facts, status, records, choice),
    });
  });
}

function stateMark(status: GroupStatus, cluster: ClusterStatus): Child {
  const { served, owner, mode, upTo, stalled } = status;
  if (stalled !== undefined) return mark('bad', `waits for its ${stalled} on ${owner}`);
  if (served) return mark('good', `served by ${owner}`);
  if (!cluster.quorate) return mark('unknown', 'state unknown');
  if ([mode, cluster.mode].includes('standby') || upTo?.isUp) return mark('off', 'not served');
  return isOnItsWay(status, cluster.members)
    ? mark('planned', 'planned interruption')
    : mark('bad', 'not served');
}

function mirrorLine(mirror: MirrorStatus): Child {
  const text = `legs of ${mirror.resource}: ${mirrorText(mirror, STEADY_LAG)}`;
  const tone = MIRROR_TONES[mirror.state];
  const isStandbyUnwell = mirror.isReplicated && (mirror.isLagging || mirror.problem);
  return h(
    'div',
    { class: 'legs' },
    mark(tone === 'good' && isStandbyUnwell ? 'warn' : tone, text),
  );
}

type Line = Readonly<{
  state: Child;
  note: string;
  /** Further lines under the state. */
  below?: readonly Child[];
  /** Where clients find it: its addresses, or its directory. */
  place: string;
  buttons: readonly Child[];
  inside: Child | null;
}>;

/** The line of a group or a volume. Its name opens and closes `inside`. */
export function foldedLine(
  name: string,
  { state, note, below = [], place, buttons, inside }: Line,
): Child {
  const opener = {
    type: 'button',
    'data-action': 'open',
    'data-group': name,
    'aria-expanded': String(inside !== null),
  };
  const line = [
    h('h3', {}, h('button', opener, name)),
    h('div', {}, state, ' ', quiet(note), ...below),
    h('div', { class: 'place' }, place),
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

function insideView(
  facts: Facts,
  status: GroupStatus,
  records: Records,
  { period, chart }: Choice,
) {
  const { user, history } = facts;
  const { group, mode, unmanaged = [] } = status;
  const details = records.details(group, period);
  const resources = status.resources.map(({ resource, type, state, code, detail }) => {
    const { verb, failure } = status.orders?.[resource] ?? {};
    const labels = [
      state,
      code,
      detail,
      unmanaged.includes(resource) && 'in maintenance',
      failure && `its last ${verb} failed: ${failure.detail || failure.code}`,
    ].filter(Boolean);
    return h(
      'li',
      {},
      h('span', {}, resource, resource === type ? '' : quiet(` (${type})`)),
      mark(TONES[state] ?? 'warn', labels.join(', ')),
    );
  });
  const spares = status.candidates.map(({ node, code, why }) => {
    if (code !== null) return `${node} cannot take it: ${why}.`;
    return `${node} is ${why || 'eligible'}.`;
  });
  const refusal = refusalOfOrders(facts.status.data);
  const button = buttonsFor('group', group);
  const mayInterrupt = may(user, 'move', group) && mode === 'online';
  const buttons = [
    may(user, 'move', group) ? button('output', 'Output') : '',
    mayInterrupt && status.owner !== null ? button('restart', 'Restart', refusal) : '',
    mayInterrupt ? button('stop', 'Stop', refusal) : '',
    may(user, 'move', group) && status.phase === 'serving'
      ? button('resource', 'Reload or restart a resource…', refusal)
      : '',
    may(user, 'define', group) ? button('edit', 'Edit', refusal) : '',
    may(user, 'define', group) ? button('delete', 'Delete', refusal) : '',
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
    part('Availability', ...availabilityView(group, details, period)),
    part('Outages', outagesView(group, details)),
    part(
      'Measured times',
      ...outageChartsView(group, details, chart),
      status.failoverEstimate
        ? h('p', {}, quiet(`Estimate: ${estimateText(status.failoverEstimate, status.mirrors)}.`))
        : '',
    ),
    part('Log', historyView(history, group)),
  );
}
