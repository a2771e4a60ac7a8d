/**
 * Renders the status. The most urgent facts come first: a stale answer, the verdict, the alerts, then the tables.
 * No line is wider than the terminal. In a pipe, only an alert may be wider than 80 columns.
 */

import { durationText } from '../../lib/duration.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { conditionText, mtuMismatches, plannedText, votesOf } from '../../operator/api/alerts.ts';
import type {
  Alert,
  Answer,
  ClusterStatus,
  GroupStatus,
  MemberStatus,
  Verdict,
  VolumeStatus,
} from '../../operator/api/operator.ts';
import {
  estimateText,
  groupModeText,
  inParentheses,
  linkTroubles,
  mountedOn,
  mountText,
  servedSinceText,
  waitText,
  witnessText,
} from '../../operator/explain/entry.ts';
import { mirrorText } from '../../operator/explain/mirror-text.ts';
import {
  alertLine,
  pastFailuresText,
  problemText,
  waitCodeOf,
} from '../../operator/explain/problem-line.ts';
import { renderStaleness } from '../command.ts';
import { counted } from './faults.ts';
import { type Cell, renderTable } from './table.ts';
import { type Lines, paint, type Style, type Terminal, wrapped } from './terminal.ts';

const PIPE_WIDTH = 80;
/** The line about a mirror's legs, or the one about the group's failures, says this already. */
const TOLD_ELSEWHERE: readonly (string | null)[] = [
  'MIRROR_LEG_STALE',
  'MIRROR_NOT_CREATED',
  'GIVEN_UP',
];
/** It raises no alert, and has a note of its own. */
const RESTART_PENDING = 'SERVICE_RESTART_PENDING';
const LEVEL_STYLES = { ok: 'green', warning: 'yellow', critical: 'red' } as const;
const STATE_STYLES = { alive: 'green', suspect: 'yellow', dead: 'red' } as const;

export function renderStatus(terminal: Terminal, answer: Answer<ClusterStatus>): Lines {
  const { verdict, logProblem, members, witness, volumes, groups, noPulse = [] } = answer.data;
  const { cause, remedy } = PROBLEMS.NO_PULSE;
  const note = `note: NO_PULSE for ${noPulse.join(', ')}: ${cause} -> ${remedy}`;
  return [
    ...renderStaleness(bounded(terminal), answer),
    ...prose(terminal, headline(verdict), LEVEL_STYLES[verdict.level]),
    ...renderAlerts(terminal, verdict.dangers),
    ...quorumAdvice(answer.data).flatMap((text) => prose(terminal, `  to do: ${text}`)),
    ...(logProblem ? prose(terminal, `  to do: ${PROBLEMS[logProblem].remedy}`) : []),
    ...(mtuMismatches(members).size > 0
      ? prose(terminal, `  to do: ${PROBLEMS.MTU_MISMATCH.remedy}`)
      : []),
    '',
    ...renderCluster(terminal, answer),
    '',
    ...renderMembers(terminal, members),
    ...(noPulse.length > 0 ? prose(terminal, note) : []),
    ...(witness ? prose(terminal, `witness ${witness.address} ${witnessText(witness)}`) : []),
    ...(volumes ? ['', ...renderVolumes(terminal, volumes)] : []),
    ...(volumes && groups.length === 0
      ? []
      : ['', ...renderGroups(terminal, groups, verdict.dangers)]),
  ];
}

/** A recovery would be the wrong advice during an election, and for a node that is new or removed. */
function quorumAdvice(status: ClusterStatus): readonly string[] {
  const code = waitCodeOf(status);
  if (code === 'WITNESS_AHEAD') return [PROBLEMS[code].remedy];
  const { voters, heard } = votesOf(status);
  const isLost = !status.quorate && code === '' && voters > 0 && 2 * heard <= voters;
  return isLost ? [PROBLEMS.NO_QUORUM.remedy] : [];
}

function headline(verdict: Verdict): string {
  const [served, { dangers }] = [plannedText(verdict), verdict];
  return dangers.length === 0 ? served : `${served}; ${counted(dangers.length, 'alert')}`;
}

/** In a pipe, each alert stays on one line, so that grep finds all of it. A terminal never splits its command. */
function renderAlerts(terminal: Terminal, alerts: readonly Alert[]): Lines {
  return alerts.flatMap((alert) => {
    const line = `  ${alert.level}: ${alertLine(alert)}`;
    if (!terminal.wraps || line.length <= terminal.width) return line;
    const parts = [`  ${alert.level}: ${problemText(alert)}`, `    -> ${alert.command}`];
    return parts.flatMap((part) => prose(terminal, part));
  });
}

function bounded(terminal: Terminal): Terminal {
  return terminal.wraps ? terminal : { ...terminal, wraps: true, width: PIPE_WIDTH };
}

/** Wraps a text. Further lines are indented more than the first. */
function prose(terminal: Terminal, text: string, style: Style | null = null): Lines {
  const { width } = bounded(terminal);
  const indent = ' '.repeat(text.length - text.trimStart().length);
  if (text.length <= width) return [paint(terminal, style, text)];
  return wrapped(text.trimStart(), width - indent.length - 2).map((line, at) =>
    paint(terminal, style, `${indent}${at === 0 ? '' : '  '}${line}`),
  );
}

function renderCluster(terminal: Terminal, { clusterId, data }: Answer<ClusterStatus>): Lines {
  const quorum = data.quorate ? 'quorate' : 'NOT QUORATE';
  const led = data.leader === null ? 'no leader' : `leader ${data.leader}`;
  return prose(
    terminal,
    `cluster ${clusterId}  ${quorum}  ${led}  term ${data.term}  commit ${data.commitIndex}`,
  );
}

export function renderMembers(terminal: Terminal, members: readonly MemberStatus[]): Lines {
  const led = members.some(({ lag }) => lag !== null);
  const head = ['MEMBER', 'STATE', 'MODE', 'ROLE', ...(led ? ['LAG'] : []), 'VERSION', 'LINKS'];
  const rows = members.map((member): readonly Cell[] => {
    const { node, self, state, refused, mode, lag, version, links } = member;
    const up = links.filter((link) => link.state === 'alive').length;
    return [
      self ? `${node} (here)` : node,
      { text: refused === null ? state : 'refused', style: STATE_STYLES[state] },
      { text: mode, style: mode === 'online' ? null : 'yellow' },
      roleCell(member),
      ...(led ? [String(lag ?? '')] : []),
      version ?? '-',
      self ? '-' : { text: `${up}/${links.length} up`, style: up < links.length ? 'red' : null },
    ];
  });
  const notes = members.flatMap((member) => [
    ...linkTroubles(member).map((text) => `  ${member.node}: ${text}`),
    ...(member.waits === '' ? [] : [`  ${waitText(member)}`]),
  ]);
  return [
    ...renderTable(bounded(terminal), head, rows),
    ...notes.flatMap((line) => prose(terminal, line)),
  ];
}

/** The actual role, with an arrow to the requested role if they differ. */
function roleCell({ leader, role, raft }: MemberStatus): Cell {
  const is = leader ? 'leader' : raft;
  if (role === raft) return is;
  return { text: `${is} -> ${role === 'leaving' ? 'out' : role}`, style: 'yellow' };
}

export function renderVolumes(terminal: Terminal, volumes: readonly VolumeStatus[]): Lines {
  if (volumes.length === 0)
    return ['no volumes are defined; `holdfast apply -f FILE` defines them'];
  const head = ['VOLUME', 'PHASE', 'GENERATION', 'MODE', 'DIRECTORY', 'MOUNTED ON'];
  const rows = volumes.map((status): readonly Cell[] => {
    const { volume, phase, served, generation, mode, directory } = status;
    // The members only stop their locks, but "stopping" reads as if the volume went down.
    const labels = {
      unmounted: phase,
      stopping: 'changing',
      recovering: phase,
      running: served ? phase : 'unconfirmed',
    };
    return [
      volume,
      { text: labels[phase], style: served ? 'green' : 'yellow' },
      String(generation),
      { text: mode, style: mode === 'online' ? null : 'yellow' },
      directory,
      mountedOn(status) || '-',
    ];
  });
  const notes = volumes.flatMap(({ volume, served, why, nodes }) => [
    ...(why === '' ? [] : [`${volume} is ${served ? '' : 'not served: '}${why}`]),
    ...nodes
      .filter(({ state, wanted, code }) =>
        state === 'unmounted' ? wanted : state !== 'mounted' || code !== null,
      )
      .map((node) => mountText(volume, node)),
  ]);
  return [
    ...renderTable(bounded(terminal), head, rows),
    ...notes.flatMap((line) => prose(terminal, `  ${line}`)),
  ];
}

/** The groups with their alerts, for `holdfast groups`. Without quorum, that is why no group is served. */
export function renderGroupsAlone(terminal: Terminal, { groups, verdict }: ClusterStatus): Lines {
  const alerts = verdict.dangers.filter(
    ({ kind, level }) => kind === 'group' || (kind === 'cluster' && level === 'critical'),
  );
  const above = alerts.length === 0 ? [] : [...renderAlerts(terminal, alerts), ''];
  return [...above, ...renderGroups(terminal, groups, alerts)];
}

function renderGroups(
  terminal: Terminal,
  groups: readonly GroupStatus[],
  alerts: readonly Alert[],
): Lines {
  if (groups.length === 0) return ['no groups are defined; `holdfast apply -f FILE` defines them'];
  const head = ['GROUP', 'PHASE', 'OWNER', 'ADDRESS', 'SINCE', 'MODE'];
  const rows = groups.map((status): readonly Cell[] => {
    const { group, phase, served, owner, mode, upTo, resources } = status;
    return [
      group,
      {
        text: phase === 'serving' && !served ? (upTo?.isUp ? 'partly up' : 'unconfirmed') : phase,
        style: served ? 'green' : 'yellow',
      },
      owner ?? '-',
      resources.flatMap(({ address }) => address ?? []).join(', ') || '-',
      servedSinceText(status) || '-',
      { text: groupModeText(mode), style: mode === 'online' ? null : 'yellow' },
    ];
  });
  const bySubject = Map.groupBy(alerts, ({ kind, name }) => `${kind} ${name}`);
  const alertsOf = ({ group }: GroupStatus) =>
    ['cluster ', `group ${group}`].flatMap((subject) => bySubject.get(subject) ?? []);
  return [
    ...renderTable(bounded(terminal), head, rows),
    ...groups.flatMap((group) => detail(terminal, group, alertsOf(group))),
  ];
}

/** The notes and the resources of a group. They repeat nothing that its `alerts` have said. */
function detail(terminal: Terminal, status: GroupStatus, alerts: readonly Alert[]): Lines {
  const { group, owner, epoch, served, local, resources, mirrors = [] } = status;
  const isTold = (text: string) => alerts.some((alert) => problemText(alert).includes(text));
  const rows = resources.map(({ resource, type, state, code, detail = '' }): readonly Cell[] => [
    resource,
    type,
    {
      text: conditionText({
        state,
        code,
        detail: isTold(detail) || code === RESTART_PENDING ? '' : detail,
      }),
      style: code === null ? null : code === RESTART_PENDING ? 'yellow' : 'red',
    },
  ]);
  const lease =
    local.leaseRemainingMs === null || local.epoch !== epoch
      ? ''
      : ` (lease ${durationText(local.leaseRemainingMs)})`;
  const isBehind = local.state !== 'stopped' && local.epoch !== epoch;
  const hasCriticalAlert = alerts.some(({ level }) => level === 'critical');
  const notes = [
    ...(served ? servedNotes(status) : []),
    ...(served || hasCriticalAlert ? [] : stopNotes(status, isTold)),
    ...(isBehind ? [`epoch ${local.epoch} is still ${local.state} on this node`] : []),
    ...mirrors.map((mirror) => `legs of ${mirror.resource}: ${mirrorText(mirror)}`),
    ...objectionNotes(status, isTold),
    ...(status.failoverEstimate ? [estimateText(status.failoverEstimate, mirrors)] : []),
  ];
  const indented = { ...bounded(terminal), width: bounded(terminal).width - 2 };
  return [
    '',
    ...prose(terminal, `${group}${owner === null ? '' : ` on ${owner}`}${lease}:`),
    ...notes.flatMap((line) => prose(terminal, `  ${line}`)),
    ...renderTable(indented, ['RESOURCE', 'TYPE', 'STATE'], rows).map((line) => `  ${line}`),
  ];
}

function servedNotes(status: GroupStatus): Lines {
  const { why, stalled, resources } = status;
  const failures = pastFailuresText(status);
  return [
    ...resources.flatMap(({ resource, code, detail = '' }) =>
      code === RESTART_PENDING
        ? `a restart is pending for ${resource}${inParentheses(detail)}`
        : [],
    ),
    // A stall has an alert.
    ...(why === '' || stalled !== undefined ? [] : [`waits: ${why}`]),
    ...(failures === null ? [] : [`earlier, it ${failures}`]),
  ];
}

/** An outage that an operator has asked for has no critical alert, which would say what holds its owner up. */
function stopNotes(status: GroupStatus, isTold: (text: string) => boolean): Lines {
  const code = waitCodeOf(status);
  return status.owner === null || code === '' || isTold(code) ? [] : [status.why];
}

function objectionNotes({ preflight }: GroupStatus, isTold: (text: string) => boolean): Lines {
  return preflight.flatMap(({ node, eligible, code, detail = '' }) => {
    const cause = `${code ?? 'unknown'}${inParentheses(detail)}`;
    if ((eligible && code === null) || TOLD_ELSEWHERE.includes(code) || isTold(cause)) return [];
    return `${node} ${eligible ? 'may fail with' : 'cannot take'} it: ${cause}`;
  });
}
