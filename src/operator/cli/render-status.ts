/**
 * Renders the status. The most urgent facts come first: a stale answer, the verdict, the alerts, then the tables.
 * No line is wider than the terminal, or than 80 columns in a pipe.
 */

import { durationText } from '../../lib/duration.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import type {
  Answer,
  ClusterStatus,
  GroupStatus,
  MemberStatus,
  VolumeStatus,
} from '../api/operator.ts';
import { conditionText, mtuMismatches } from '../api/verdict.ts';
import {
  estimateText,
  failureText,
  groupModeText,
  inParentheses,
  linkTroubles,
  mountedOn,
  mountText,
  stoppedText,
  waitText,
  witnessText,
} from '../explain/entry.ts';
import { mirrorText } from '../explain/mirror-text.ts';
import { waitSentences } from '../explain/wait-times.ts';
import { renderStaleness } from './command.ts';
import { type Cell, renderTable } from './table.ts';
import { type Lines, paint, type Style, type Terminal, wrapped } from './terminal.ts';

const PIPE_WIDTH = 80;
/** The line about a mirror's legs says this already. */
const TOLD_BY_LEGS: readonly (string | null)[] = ['MIRROR_LEG_STALE', 'MIRROR_NOT_CREATED'];
const LEVEL_STYLES = { ok: 'green', warning: 'yellow', critical: 'red' } as const;
const STATE_STYLES = { alive: 'green', suspect: 'yellow', dead: 'red' } as const;

export function renderStatus(terminal: Terminal, answer: Answer<ClusterStatus>): Lines {
  const { verdict, logProblem, members, witness, volumes, groups, noPulse = [] } = answer.data;
  const { cause, remedy } = PROBLEMS.NO_PULSE;
  const note = `note: NO_PULSE for ${noPulse.join(', ')}: ${cause} -> ${remedy}`;
  return [
    ...renderStaleness(bounded(terminal), answer),
    ...prose(terminal, verdict.line, LEVEL_STYLES[verdict.level]),
    ...verdict.dangers.flatMap(({ level, text, command }) => {
      const [alert, next] = [`  ${level}: ${text}`, `-> ${command}`];
      const both = prose(terminal, `${alert} ${next}`);
      return both.length === 1
        ? both
        : [alert, `    ${next}`].flatMap((line) => prose(terminal, line));
    }),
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
    ...(volumes && groups.length === 0 ? [] : ['', ...renderGroups(terminal, groups)]),
  ];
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

export function renderGroups(terminal: Terminal, groups: readonly GroupStatus[]): Lines {
  if (groups.length === 0) return ['no groups are defined; `holdfast apply -f FILE` defines them'];
  const head = ['GROUP', 'PHASE', 'OWNER', 'EPOCH', 'MODE', 'REASON'];
  const rows = groups.map(
    ({ group, phase, served, owner, epoch, mode, reason, upTo }): readonly Cell[] => [
      group,
      {
        text: phase === 'serving' && !served ? (upTo?.isUp ? 'partly up' : 'unconfirmed') : phase,
        style: served ? 'green' : 'yellow',
      },
      owner ?? '-',
      String(epoch),
      { text: groupModeText(mode), style: mode === 'online' ? null : 'yellow' },
      reason,
    ],
  );
  return [
    ...renderTable(bounded(terminal), head, rows),
    ...groups.flatMap((group) => detail(terminal, group)),
  ];
}

/** The details below the table: why the group is not served, its failures, and its resources. */
function detail(terminal: Terminal, status: GroupStatus): Lines {
  const { group, owner, epoch, served, why, local, preflight, resources, mirrors = [] } = status;
  const rows = resources.map(({ resource, type, state, code, detail }): readonly Cell[] => [
    resource,
    type,
    { text: conditionText({ state, code, detail }), style: code === null ? null : 'red' },
  ]);
  const lease =
    local.leaseRemainingMs === null || local.epoch !== epoch
      ? ''
      : ` (lease ${durationText(local.leaseRemainingMs)})`;
  const isBehind = local.state !== 'stopped' && local.epoch !== epoch;
  const notes = [
    ...(why === '' ? [] : [stoppedText(status) ?? `${served ? 'waits' : 'not served'}: ${why}`]),
    ...waitSentences(status),
    ...(isBehind ? [`epoch ${local.epoch} is still ${local.state} on this node`] : []),
    ...mirrors.map((mirror) => `legs of ${mirror.resource}: ${mirrorText(mirror)}`),
    ...preflight.flatMap(({ node, eligible, code, detail = '' }) =>
      (eligible && code === null) || TOLD_BY_LEGS.includes(code)
        ? []
        : `${node} ${eligible ? 'may fail with' : 'cannot take'} it: ${code ?? 'unknown'}${inParentheses(detail)}`,
    ),
    ...failureLines(status),
    ...(status.failoverEstimate ? [estimateText(status.failoverEstimate)] : []),
  ];
  const indented = { ...bounded(terminal), width: bounded(terminal).width - 2 };
  return [
    '',
    ...prose(terminal, `${group}${owner === null ? '' : ` on ${owner}`}${lease}:`),
    ...notes.flatMap((line) => prose(terminal, `  ${line}`)),
    ...renderTable(indented, ['RESOURCE', 'TYPE', 'STATE'], rows).map((line) => `  ${line}`),
  ];
}

/** A line for each reason on each node, however often it was tried. A program's message is printed only once. */
function failureLines({ group, failures, why }: GroupStatus): Lines {
  const alike = Map.groupBy(failures, ({ node, code }) => `${node} ${code}`);
  const newest = [...alike.values()].flatMap((all) =>
    all.slice(-1).map((last) => ({ ...last, group, times: all.length })),
  );
  return newest.map((failure, at) => {
    const { detail } = failure;
    const isRepeated =
      why.includes(detail) || newest.slice(0, at).some((earlier) => earlier.detail === detail);
    return failureText(isRepeated ? { ...failure, detail: '' } : failure);
  });
}
