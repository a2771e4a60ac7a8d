/**
 * The picture of the wiring. Each node is a column. Each interconnect and each group's disks are a line across the
 * columns, and a mark shows whether the node reaches that line. It is a table, so a screen reader can read it too.
 */

import type {
  GroupStatus,
  LatencyStatus,
  MemberStatus,
  VolumeStatus,
  WitnessStatus,
} from '../../operator/api/operator.ts';
import { witnessText } from '../../operator/explain/entry.ts';
import { buttonsFor, type Child, h, mark, quiet, type Tone } from './dom.ts';
import type { Facts } from './facts.ts';
import { refusalOfOrders } from './offers.ts';
import { ALL, may } from './roles.ts';
import { toneOf } from './view-volumes.ts';

type Joint = readonly [Tone | 'holds', string];
type Line = Readonly<{ kind: string; name: string; joint(member: MemberStatus): Joint }>;

const TONES = { alive: 'good', suspect: 'warn', dead: 'bad' } as const;
const MOST_DISKS = 6;
const MOST_GROUPS = 4;
const COLUMN_PX = 130;
const DISK_PROBLEM = /^(DISK|DEVICE)_|RESERVATION/;

/** If the nodes do not fit into `widthPx`, the picture continues below. */
export function nodesView(
  { status, user }: Facts,
  latencies: readonly LatencyStatus[],
  widthPx: number,
): Child[] {
  const { members, groups, volumes = [], node, witness } = status.data;
  const interconnects = new Set(members.flatMap(({ addresses }) => Object.keys(addresses)));
  const isCut = ({ joint }: Line) => Number(members.some((member) => joint(member)[0] === 'bad'));
  const disks = groups.flatMap(diskLine).sort((a, b) => isCut(b) - isCut(a));
  const lines = [
    ...[...interconnects].map((name) => networkLine(name, members, latencies)),
    ...volumes.map(volumeLine),
    ...disks.slice(0, MOST_DISKS),
  ];
  const columns = Math.max(3, Math.floor(widthPx / COLUMN_PX) - 1);
  const parts = Map.groupBy(members, (_, at) => Math.floor(at / columns));
  const ownedBy = Map.groupBy(groups, ({ owner }) => owner);
  const tables = [...parts.values()].map((part) => {
    const cards = part.map((member) =>
      card(
        member,
        ownedBy.get(member.node) ?? [],
        may(user, 'move', ALL),
        refusalOfOrders(status.data),
      ),
    );
    const rows = lines.map(({ kind, name, joint }) => {
      const cells = part
        .map(joint)
        .map(([tone, text]) => h('td', { class: tone }, h('span', {}, text)));
      return h(
        'tr',
        { 'data-line': name },
        h('th', { scope: 'row' }, quiet(kind), ' ', name),
        ...cells,
      );
    });
    return h(
      'table',
      { class: 'wiring' },
      h('thead', {}, h('tr', {}, h('td', {}), ...cards)),
      h('tbody', {}, ...rows),
    );
  });
  const more =
    disks.length > MOST_DISKS
      ? ` It shows the disks of ${MOST_DISKS} of ${disks.length} groups, unreachable disks first.`
      : '';
  return [
    ...tables,
    witness ? witnessCard(witness) : '',
    legend(
      lines.flatMap(({ joint }) => members.map(joint)),
      node,
    ),
    quiet(`This is the view from ${node}.${more}`),
  ];
}

/** Explains the marks that the picture has now. `self` is the node that answers. */
function legend(joints: readonly Joint[], self: string): HTMLElement {
  const meanings = {
    here: `This page comes from ${self}.`,
    ms: `The round-trip time from ${self}.`,
    alive: `${self} can reach the node on this network.`,
    suspect: 'The heartbeats of the node are late.',
    silent: `${self} cannot reach the node on any network.`,
    cut: 'The node is up, but this connection is down.',
    alone: `${self} cannot reach any other node on this network.`,
    refused: `${self} refuses to connect to the node.`,
    'holds it': 'The node has reserved the disk.',
    ready: 'The node reaches the disk.',
    unusable: 'The node cannot use the disk.',
    expelled: 'The cluster has fenced the node from the volume.',
    unknown: `${self} has no report about this.`,
  };
  const items = Object.entries(meanings).flatMap(([word, meaning]) => {
    const [tone] = joints.find(([, text]) => text.replace(/^[\d.]+ /, '') === word) ?? [];
    return tone === undefined
      ? []
      : h('div', {}, h('dt', { class: tone }, word), h('dd', {}, meaning));
  });
  return h('dl', { class: 'legend' }, ...items);
}

function witnessCard(witness: WitnessStatus): HTMLElement {
  const tone = witness.problem === null ? 'good' : 'bad';
  const why = h('div', { class: 'buttons' }, buttonsFor('node', 'witness')('why', 'Why'));
  return h(
    'div',
    { class: `node witness ${tone}` },
    h('b', {}, 'witness'),
    mark(tone, witnessText(witness)),
    quiet(witness.address),
    why,
  );
}

/** `serves a, b`, and `owns c` for the groups that the node has but does not serve. */
function groupLines(owned: readonly GroupStatus[]): Child[] {
  const byVerb = Map.groupBy(owned, ({ served }) => (served ? 'serves' : 'owns'));
  return [...byVerb].map(([verb, groups]) => {
    const names = groups.slice(0, MOST_GROUPS).map(({ group }) => group);
    const more = groups.length > names.length ? ` and ${groups.length - names.length} more` : '';
    return h('span', { class: 'own-groups' }, `${verb} ${names.join(', ')}${more}`);
  });
}

function card(
  member: MemberStatus,
  owned: readonly GroupStatus[],
  mayOrder: boolean,
  refusal: string | null,
): HTMLElement {
  const { node, state, mode, refused, leader, raft, role, version } = member;
  const button = buttonsFor('node', node);
  const toggle =
    mode === 'online' ? button('standby', 'Standby', refusal) : button('online', 'Online', refusal);
  const isOut = state === 'alive' && mode !== 'online';
  const tone = isOut ? 'warn' : TONES[state];
  const about = [leader ? 'leader' : raft, role === 'leaving' && role, version].filter(Boolean);
  const content = [
    h('b', {}, node),
    mark(tone, isOut ? mode : refused === null ? state : `refused: ${refused}`),
    quiet(about.join(', ')),
    ...groupLines(owned),
    h('div', { class: 'buttons' }, button('why', 'Why'), mayOrder ? toggle : ''),
  ];
  return h(
    'th',
    { scope: 'col', 'data-node': node },
    h('div', { class: `node ${tone}` }, ...content),
  );
}

function networkLine(
  name: string,
  members: readonly MemberStatus[],
  latencies: readonly LatencyStatus[],
): Line {
  const linkOf = ({ links }: MemberStatus) => links.find((link) => link.interconnect === name);
  const isAlone =
    members.length > 1 &&
    members.every((member) => member.self || linkOf(member)?.state === 'dead');
  const joint = (member: MemberStatus): Joint => {
    if (member.self) return isAlone ? ['bad', 'alone'] : ['good', 'here'];
    const link = linkOf(member);
    if (link === undefined) return ['unknown', 'unknown'];
    if (link.state === 'suspect') return ['warn', 'suspect'];
    if (link.state === 'dead')
      return ['bad', link.refused ? 'refused' : member.state === 'alive' ? 'cut' : 'silent'];
    const ms = latencies.find(
      (latency) => latency.node === member.node && latency.interconnect === name,
    )?.roundTripMs;
    return ['good', ms == null ? 'alive' : `${ms.toFixed(1)} ms`];
  };
  return { kind: 'network', name, joint };
}

function volumeLine({ volume, nodes }: VolumeStatus): Line {
  const joint = (member: MemberStatus): Joint => {
    const mount = nodes.find(({ node }) => node === member.node);
    if (mount === undefined) return ['unknown', 'unknown'];
    return [mount.state === 'mounted' ? 'holds' : toneOf(mount), mount.state];
  };
  return { kind: 'volume', name: volume, joint };
}

/** A node reports only the first obstacle for a whole group. If that is no disk, the disks are unknown. */
function diskLine({ group, owner, resources, preflight }: GroupStatus): Line[] {
  const disks = resources.filter(({ type }) => type === 'disk');
  const joint = ({ node }: MemberStatus): Joint => {
    if (node === owner) {
      const { state } = disks.find((disk) => disk.state !== 'started') ?? {};
      if (state === undefined) return ['holds', 'holds it'];
      return [state === 'unknown' ? state : state === 'failed' ? 'bad' : 'warn', state];
    }
    const { eligible, code } = preflight.find((check) => check.node === node) ?? {};
    if (eligible) return ['good', 'ready'];
    if (!DISK_PROBLEM.test(code ?? '')) return ['unknown', 'unknown'];
    return ['bad', /NOT_FOUND|PATHS_LOST/.test(code ?? '') ? 'cut' : 'unusable'];
  };
  return disks.length === 0
    ? []
    : [{ kind: disks.length === 1 ? 'disk of' : 'disks of', name: group, joint }];
}
