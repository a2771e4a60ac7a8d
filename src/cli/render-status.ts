/** Renders the status. The most urgent facts come first: a stale answer, then problems, then the tables. */

import type {
  Answer,
  ClusterStatus,
  GroupStatus,
  LinkStatus,
  MemberStatus,
} from '../api/operator.ts';
import { durationText } from '../lib/duration.ts';
import { PROBLEMS } from '../lib/problems.ts';
import { renderStaleness } from './command.ts';
import { type Cell, renderTable } from './table.ts';
import { type Lines, paint, type Style, type Terminal } from './terminal.ts';

export function renderStatus(terminal: Terminal, answer: Answer<ClusterStatus>): Lines {
  const { data } = answer;
  return [
    ...renderStaleness(terminal, answer),
    ...renderCluster(terminal, answer.clusterId, data),
    '',
    ...renderMembers(terminal, data.members),
    '',
    ...renderGroups(terminal, data.groups),
  ];
}

function renderCluster(terminal: Terminal, clusterId: string, status: ClusterStatus): Lines {
  const { node, leader, role, term, commitIndex, mode, quorate } = status;
  const quorum = quorate
    ? paint(terminal, 'green', 'quorate')
    : paint(terminal, 'alarm', 'NOT QUORATE');
  const led = leader === null ? paint(terminal, 'red', 'no leader') : `leader ${leader}`;
  const heading = paint(terminal, 'bold', `cluster ${clusterId}`);
  const unusual = mode === 'online' ? '' : `  mode ${paint(terminal, 'yellow', mode)}`;
  const raft = `term ${term}  commit ${commitIndex}`;
  return [
    `${heading}  ${quorum}  ${led}  ${raft}${unusual}`,
    `seen by ${node} (${role}, version ${status.version})`,
    ...renderLogDisk(terminal, status),
    ...(status.why === '' ? [] : [paint(terminal, 'red', `nothing is served: ${status.why}`)]),
  ];
}

/** A full disk also stalls the log. Then only the more precise message is shown. */
function renderLogDisk(terminal: Terminal, { node, logProblem, logStalled }: ClusterStatus): Lines {
  if (logProblem != null) {
    const { cause, remedy } = PROBLEMS[logProblem];
    return [paint(terminal, 'alarm', `${node}: ${logProblem}: ${cause}`), `to do: ${remedy}`];
  }
  if (!logStalled) return [];
  return [paint(terminal, 'alarm', `the log disk of ${node} does not answer: it cannot lead`)];
}

const STATE_STYLES: Readonly<Record<MemberStatus['state'], Style>> = {
  alive: 'green',
  suspect: 'yellow',
  dead: 'red',
};

export function renderMembers(terminal: Terminal, members: readonly MemberStatus[]): Lines {
  const interconnects = [
    ...new Set(members.flatMap((member) => Object.keys(member.addresses))),
  ].toSorted();
  const led = members.some(({ lag }) => lag !== null);
  const head = ['MEMBER', 'NUMBER', 'STATE', 'MODE', 'ROLE', ...(led ? ['LAG'] : [])];
  const rows = members.map((member): readonly Cell[] => [
    member.self ? `${member.node} (here)` : member.node,
    String(member.number),
    { text: member.state, style: STATE_STYLES[member.state] },
    { text: member.mode, style: member.mode === 'online' ? null : 'yellow' },
    roleCell(member),
    ...(led ? [member.lag === null ? '' : String(member.lag)] : []),
    ...interconnects.map((interconnect) => linkCell(member, interconnect)),
  ]);
  const waits = members
    .filter((member) => member.waits !== '')
    .map((member) => paint(terminal, 'yellow', `  ${member.node} waits: ${member.waits}`));
  return [...renderTable(terminal, [...head, ...interconnects], rows), ...waits];
}

/** The actual role, with an arrow to the requested role if they differ. */
function roleCell({ leader, role, raft }: MemberStatus): Cell {
  const is = leader ? 'leader' : raft;
  if (role === raft) return is;
  return { text: `${is} -> ${role === 'leaving' ? 'out' : role}`, style: 'yellow' };
}

function linkCell(member: MemberStatus, interconnect: string): Cell {
  if (member.self) return '-';
  const link = member.links.find((each) => each.interconnect === interconnect);
  if (link === undefined) return { text: 'unknown', style: 'yellow' };
  return { text: linkText(link), style: link.state === 'alive' ? null : STATE_STYLES[link.state] };
}

function linkText({ state, silentMs }: LinkStatus): string {
  if (silentMs === null) return `${state}, never heard`;
  return state === 'alive' ? state : `${state}, silent ${durationText(silentMs)}`;
}

export function renderGroups(terminal: Terminal, groups: readonly GroupStatus[]): Lines {
  if (groups.length === 0) return ['no groups are defined'];
  const head = ['GROUP', 'PHASE', 'OWNER', 'EPOCH', 'MODE', 'REASON', 'HERE'];
  const rows = groups.map((group): readonly Cell[] => [
    group.group,
    {
      text: group.phase,
      style: group.phase === 'serving' && group.why === '' ? 'green' : 'yellow',
    },
    group.owner ?? 'nobody',
    String(group.epoch),
    { text: group.mode, style: group.mode === 'online' ? null : 'yellow' },
    group.reason,
    hereText(group),
  ]);
  return [
    ...renderTable(terminal, head, rows),
    ...groups.flatMap((group) => detail(terminal, group)),
  ];
}

function hereText({ local }: GroupStatus): string {
  const { state, leaseRemainingMs } = local;
  return leaseRemainingMs === null ? state : `${state}, lease ${durationText(leaseRemainingMs)}`;
}

/** The details below the table: why the group is not served, failed takeovers, and the local resources. */
function detail(terminal: Terminal, group: GroupStatus): Lines {
  const { local, failures, fitness } = group;
  const resources = local.resources.map((resource): readonly Cell[] => [
    `    ${resource.resource}`,
    resource.type,
    { text: resource.state, style: resource.state === 'failed' ? 'red' : null },
    resource.code ?? '',
  ]);
  const lines = [
    ...(group.why === '' ? [] : [paint(terminal, 'red', `  not served: ${group.why}`)]),
    ...fitness
      .filter((each) => !each.fit)
      .map((each) => `  ${each.node} cannot take it: ${each.code ?? 'unknown'}`),
    ...failureLines(failures),
    ...(resources.length === 0
      ? []
      : renderTable(terminal, ['    RESOURCE', 'TYPE', 'STATE', 'CODE'], resources)),
  ];
  return lines.length === 0 ? [] : ['', `${group.group}:`, ...lines.map((line) => line.trimEnd())];
}

/** A line for each reason on each node, however often it was tried. */
function failureLines(failures: GroupStatus['failures']): Lines {
  const alike = Map.groupBy(failures, ({ node, code }) => `${node} ${code}`);
  return [...alike.values()].flatMap((all) => {
    const last = all.at(-1);
    if (last === undefined) return [];
    const often = all.length === 1 ? 'failed' : `failed (${all.length} times in all)`;
    return [
      `  takeover by ${last.node} in epoch ${last.epoch} ${often}: ${last.code} ${last.detail}`,
    ];
  });
}
