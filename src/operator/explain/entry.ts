/** History entries and other facts as text, for the command line, the log, the notifications and the dashboard. */

import type { HistoryEntry } from '../../cluster/state.ts';
import { durationText } from '../../lib/duration.ts';
import { isGiveBack, STOPPED_GRACEFULLY } from '../../lib/give-back.ts';
import type { Epoch, Millis } from '../../lib/ids.ts';
import type {
  FailoverEstimate,
  GroupStatus,
  HistoryLine,
  MemberStatus,
  MirrorStatus,
  MountStatus,
  VolumeStatus,
  WitnessStatus,
} from '../api/operator.ts';
import { causesText, isFirstStart, outagePhrase, partsText } from './outage.ts';

const REPAIR_TEXTS = {
  restart: 'began to restart',
  remount: 'began to remount',
  'put-back': 'put back',
} as const;

/** The log and the API call the mode of a stopped group `standby`. The manual keeps that word for nodes. */
const STOP_DETAIL = 'standby, ';

export function groupModeText(mode: GroupStatus['mode']): string {
  return mode === 'standby' ? 'stopped' : mode;
}

/** Null unless the group is down because of `holdfast stop`, and its stop is complete. */
export function stoppedText({ group, mode, why }: GroupStatus): string | null {
  if (mode !== 'standby' || why !== 'GROUP_STANDBY: stopped on purpose') return null;
  return `stopped on purpose; \`holdfast start ${group}\` starts it`;
}

/** The history mentions the beginning of an outage if its entry came at least this much later. */
const LATE_ENTRY_MS: Millis = 1_000;

export function entryText(entry: HistoryLine): string {
  const text = (entry.isReplicated && replicatedText(entry)) || eventText(entry);
  return `${text}${lastServiceText(entry)}`;
}

function lastServiceText({ event, unservedMs, interruption }: HistoryEntry): string {
  if (event === 'last-served') return '';
  if (unservedMs === null) return '; when it last served is unknown';
  if (unservedMs === undefined || unservedMs - (interruption?.lastedMs ?? 0) < LATE_ENTRY_MS)
    return '';
  return `; the outage began ${durationText(unservedMs)} earlier`;
}

/** Null: the words for a mirror fit a replicated database too. */
function replicatedText({ event, node, detail }: HistoryEntry): string | null {
  const more = inParentheses(detail);
  switch (event) {
    case 'fenced':
      return `${node} checked its leg of ${detail}`;
    case 'mirror-created':
      return `a replicated database was created, with its first current leg on ${node}${more}`;
    case 'mirror-synced':
      return `the standby has caught up with the primary on ${node}, and both legs are current${more}`;
    case 'mirror-forgot':
      return `${node} has found an old image in its directory${more}`;
    case 'mirror-replaced':
      return `${node} got a new directory for its leg${more}`;
    case 'mirror-deleted':
      return `the cluster forgot the legs of a replicated database${more}`;
    default:
      return null;
  }
}

function eventText(entry: HistoryLine): string {
  const { event, node, from, reason, detail } = entry;
  const who = node ?? 'no node';
  const aim = node === null ? '' : ` to ${node}`;
  const more = inParentheses(detail);
  // If the target of a move drops out, the group comes back to its owner.
  const occasion = reason === 'move' && from === node ? 'restart' : reasonText(entry);
  switch (event) {
    case 'created':
      return `the cluster was created${more}`;
    case 'member-admitted':
      return `${who} was admitted${more}`;
    case 'member-removed':
      return `${who} was removed${more}`;
    case 'invited':
      return `${node ?? 'a new member'} was invited${more}`;
    case 'invitation-revoked':
      return `an invitation${node === null ? '' : ` of ${node}`} was revoked${more}`;
    case 'role':
      return `${who} got a new role${more}`;
    case 'witness':
      return `the witness was set to ${detail}`;
    case 'recovered':
      return `an operator recovered the cluster after it lost its majority${more}`;
    case 'defined':
      return `the group was defined${more}`;
    case 'deleted':
      return `the group was deleted${more}`;
    case 'assigned':
      return `${occasion}: ${from ?? 'no owner'} -> ${who}${evidenceText(entry)}${more}`;
    case 'released':
      if (reason === 'restart') return `${from ?? 'the owner'} was told to restart it${more}`;
      if (reason === 'boot') return `${from ?? 'the owner'} was told to stop it${more}`;
      return `${reason ?? 'release'}: ${from ?? 'the owner'} was told to hand it over${aim}${more}`;
    case 'stopped':
      return stopText(who, entry);
    case 'fenced':
      return `${who} reserved ${detail || 'the disk'}`;
    case 'power-fenced':
      return detail === ''
        ? `${who} had no machine to switch off`
        : `${who} ran the power fence against ${detail}`;
    case 'data-recorded':
      return `${who} recorded the data of ${detail}`;
    case 'data-accepted':
      return `other data were accepted for ${detail}`;
    case 'serving':
      if (entry.upTo !== undefined) return `${who} brought it up to ${entry.upTo}, for maintenance`;
      return `served by ${who}${afterText(entry)}${inParentheses(partsText(entry.timings))}`;
    case 'edited':
      return `${who} reported that ${detail}`;
    case 'ordered':
      return `${who} was asked for a ${detail}`;
    case 'abandoned':
      return `${who} could not stop ${detail}, and gave the group up without that resource`;
    case 'repair':
      return `${who} ${REPAIR_TEXTS[entry.repair?.action ?? 'restart']} ${entry.repair?.resource}${more}`;
    case 'resumed': {
      if (entry.outage !== undefined && entry.interruption?.count === 1)
        return `served by ${who} again${afterText(entry)}: ${causesText(entry.outage)}`;
      const { lastedMs = 0, count = 1 } = entry.interruption ?? {};
      const what = count === 1 ? 'an interruption of' : `${count} interruptions within`;
      return `served by ${who} again, after ${what} ${durationText(lastedMs)}`;
    }
    case 'last-served':
      return `${who} last saw it served ${durationText(entry.unservedMs ?? 0)} earlier`;
    case 'takeover-failed':
      if (isGiveBack(entry)) return `${who} no longer ran the group, and gave it back${more}`;
      return `the group failed on ${who}${more}`;
    case 'mode':
      if (entry.group !== null && detail.startsWith(STOP_DETAIL))
        return `${entry.group} was told to stop, ${detail.slice(STOP_DETAIL.length)}`;
      return `${node ?? entry.group ?? 'the cluster'} was set to ${detail}`;
    case 'level':
      return `the feature level rose to ${detail}`;
    case 'forgotten':
      return `earlier failures of ${node ?? 'the group'} no longer count${more}`;
    case 'location-preference':
      return `${node === null ? 'the preference for a node was removed' : `the group prefers ${node}`}${more}`;
    case 'returned':
      return `${who} came back from a silence of ${durationText(entry.silentMs ?? 0)}, which cost a failover`;
    case 'timeouts':
      return `the cluster got new timeouts${more}`;
    case 'initiators':
      return `the storage knows ${who} as ${detail}`;
    case 'reboot':
      return `reboot of ${who}: ${detail}`;
    case 'rebooted':
      return `${who} is back after a reboot of its machine`;
    case 'interconnect':
      return `an interconnect was changed${more}`;
    case 'capacity':
      return `${who} got a new capacity${more}`;
    case 'expired':
      return `the last lease of ${who} has run out${more}`;
    case 'extended':
      return `${who} has a long lease${more}`;
    case 'extension-ended':
      return `the long lease of ${who} has ended${more}`;
    case 'owner-silent':
      return `${who} is silent, but it was disarmed, so no other node takes its groups`;
    case 'disarmed':
    case 'armed':
      return `${entry.group ?? 'the cluster'} was ${entry.event}${more}`;
    case 'to-be-defined':
      return `the group will get a new definition${more}`;
    case 'mirror-created':
      return `a mirror was created, with its first current leg on ${who}${more}`;
    case 'mirror-alone':
      return `${who} has the only current leg${more}`;
    case 'mirror-synced':
      return `${who} has finished its copy, and both legs are current${more}`;
    case 'mirror-forgot':
      return `${who} has dropped the record of changed chunks, so the next copy is a full one${more}`;
    case 'mirror-replaced':
      return `${who} got a new disk for its leg${more}`;
    case 'mirror-trusted':
      return `an operator declared the leg of ${who} current${more}`;
    case 'mirror-grows':
      return `a mirror will grow at the next start${more}`;
    case 'mirror-deleted':
      return `a mirror was deleted${more}`;
    case 'volume-defined':
      return `the volume was defined${more}`;
    case 'volume-deleted':
      return `the volume was deleted${more}`;
    case 'volume-mode':
      return `${entry.volume} was set to ${detail}`;
    case 'volume-joined':
      return `generation ${entry.generation}: ${who} joins`;
    case 'volume-left':
      return `generation ${entry.generation}: ${who} has unmounted`;
    case 'volume-expelled': {
      const cause = entry.evidence?.kind === 'silence' ? evidenceText(entry) : `: ${detail}`;
      return `generation ${entry.generation}: ${who} was expelled${cause}`;
    }
    case 'volume-retried':
      return `generation ${entry.generation}: the recovery begins again${more}`;
    case 'volume-degraded':
      return `the mount on ${who} is degraded${more}`;
    case 'volume-well':
      return `the mount on ${who} is healthy again`;
    case 'volume-fenced':
      return `${who} locked ${detail} out of the disk`;
    case 'volume-started':
      return 'the members rebuild the locks';
    case 'volume-running':
      return `mounted on ${detail}`;
  }
}

function afterText({ outage }: HistoryLine): string {
  return outage === undefined || isFirstStart(outage) ? '' : `, after ${outagePhrase(outage)}`;
}

function stopText(who: string, { detail, clean }: HistoryEntry): string {
  if (detail.endsWith('guardian'))
    return `${who}'s guardian reported that it killed the group's processes`;
  const killed = /says the owner(; .*)/s.exec(detail)?.[1] ?? '';
  const how = clean ? (killed === '' ? ' cleanly' : '') : ' after a failure or by force';
  return `${who} reported that it stopped the group${how}${killed}`;
}

/** The log calls each first start of a group `boot`, although no machine need have booted. */
export function reasonText({
  reason,
  evidence,
}: Pick<HistoryEntry, 'reason' | 'evidence'>): string {
  if (isSwitchover({ reason, evidence })) return 'switchover';
  if (reason !== 'boot') return reason ?? 'assignment';
  return evidence?.kind === 'reported' ? 'retry' : 'start';
}

/**
 * The owner has stopped the group gracefully by itself, as its daemon does when it ends. Or another node has ended an
 * ordered restart. The log says `failover` for both.
 */
export function isSwitchover({ reason, evidence }: Pick<HistoryEntry, 'reason' | 'evidence'>) {
  if (reason !== 'failover' || evidence === null) return false;
  return evidence.kind === 'operator' || evidence.detail.endsWith(STOPPED_GRACEFULLY);
}

/** What stands before the text of an entry: `web (epoch 3): `, `volume shared: `, or nothing. */
export function subjectText({ group, epoch, volume }: HistoryEntry): string {
  if (volume !== undefined) return `volume ${volume}: `;
  return group === null ? '' : `${group} (epoch ${epoch}): `;
}

export function mountedOn({ nodes }: VolumeStatus): string {
  return nodes.flatMap(({ node, state }) => (state === 'mounted' ? node : [])).join(', ');
}

const MOUNT_TEXTS: Readonly<Record<MountStatus['state'], string>> = {
  unmounted: 'has not mounted',
  joining: 'is mounting',
  mounted: 'has mounted',
  leaving: 'is unmounting',
  expelled: 'was expelled from',
};

export function mountText(volume: string, { node, state, code, why }: MountStatus): string {
  const cause = why && `: ${why.replace(`${code}: `, '')}`;
  return `${node} ${MOUNT_TEXTS[state]} ${volume}${cause}${inParentheses(code ?? '')}`;
}

/** Whether each epoch has answered clients. An epoch is missing if the history no longer shows that. */
export function servedEpochs(history: readonly HistoryEntry[]): ReadonlyMap<Epoch, boolean> {
  const steps = history.filter(({ event }) => event === 'assigned' || event === 'serving');
  return new Map(steps.map(({ epoch, event, upTo }) => [epoch, event === 'serving' && !upTo]));
}

type Failure = GroupStatus['failures'][number] & { readonly group: string; readonly times: number };

export function failureText({
  node,
  group,
  epoch,
  code,
  detail,
  hadServed,
  times,
}: Failure): string {
  const known = hadServed ? 'stopped serving' : 'could not start';
  const what = `${node} ${hadServed === undefined ? 'gave up' : known} ${group}`;
  const often = times === 1 ? '' : `, ${times} times`;
  return `${what}${detail === '' ? '' : `: ${detail}`} (${code}, epoch ${epoch}${often}).`;
}

/** One text for each kind of trouble on a member's interconnects: "silent for 4.2 s on lan-a, lan-b". */
export function linkTroubles({ links }: MemberStatus): readonly string[] {
  const down = links.filter(({ state }) => state !== 'alive');
  const alike = Map.groupBy(down, ({ refused, silentMs }) => {
    if (refused !== null) return `refused: ${refused}`;
    return silentMs === null ? 'no heartbeat yet' : 'silent';
  });
  const own = [...alike].map(([what, all]) => {
    const leastMs = Math.min(...all.map(({ silentMs }) => silentMs ?? 0));
    const since = what === 'silent' ? ` for ${durationText(leastMs)}` : '';
    return `${what}${since} on ${all.map(({ interconnect }) => interconnect).join(', ')}`;
  });
  const far = links.flatMap(({ interconnect, state, unheard }) =>
    unheard && state === 'alive' ? `does not hear ${unheard.join(', ')} on ${interconnect}` : [],
  );
  return [...own, ...far];
}

/** What the witness does, after its name: "votes". */
export function witnessText({ votes, problem, countedBy }: WitnessStatus): string {
  if (problem !== null) return `fails: ${problem.code}${inParentheses(problem.detail)}`;
  if (!votes) return 'stands by until exactly two servers vote';
  return countedBy === null ? 'votes' : `votes, and gives ${countedBy} its majority`;
}

/** Why a member does not have its requested role yet. */
export function waitText({ node, waits, state, links }: MemberStatus): string {
  const isNew = state === 'dead' && links.every(({ silentMs }) => silentMs === null);
  if (isNew && waits.startsWith('CATCHING_UP'))
    return `${node} was admitted and has not connected yet.`;
  return `${node} waits for its new role: ${waits.replace(/^(\w+): (.*)/s, '$2 ($1)')}.`;
}

function evidenceText({ evidence }: HistoryEntry): string {
  if (evidence === null) return '';
  const silence = Object.entries(evidence.perInterconnectMs).map(
    ([interconnect, ms]) => `${interconnect} ${durationText(ms)}`,
  );
  const silent = silence.length === 0 ? '' : ` (silent: ${silence.join(', ')})`;
  const detail = evidence.detail === '' ? '' : `: ${evidence.detail}`;
  if (evidence.kind === 'boot' || evidence.kind === 'operator')
    return inParentheses(evidence.detail);
  return `; ${evidence.kind}, seen by ${evidence.observer}${silent}${detail}`;
}

export function estimateText(
  { totalMs, takeoverMs, recoveryMs }: FailoverEstimate,
  mirrors: readonly MirrorStatus[] = [],
): string {
  const isPromoted = mirrors.some(({ isReplicated }) => isReplicated);
  const work = isPromoted ? 'replay before the promotion' : 'crash recovery';
  const recovery = `with ${durationText(recoveryMs)} of ${work}`;
  const unknown = takeoverMs === null ? ', plus the start, which no move has measured lately' : '';
  return `a failover now would take about ${durationText(totalMs)}, ${recovery}${unknown}`;
}

export const inParentheses = (text: string): string => (text === '' ? '' : ` (${text})`);

/** `Dec 18 17:05:09`, in the reader's time zone, as syslog writes it. */
export function localTime(atMs: Millis): string {
  // ECMA-262 fixes the form: `Fri Dec 08 2026 17:05:09 GMT…`.
  const [, month, day = '', , clock] = new Date(atMs).toString().split(' ');
  return `${month} ${day.replace(/^0/, ' ')} ${clock}`;
}

/** `Dec 18 17:05:09`, or `before Dec 18 17:05:09`. Empty if the group is not served, or the time is unknown. */
export function servedSinceText({ servedSince }: Pick<GroupStatus, 'servedSince'>): string {
  if (servedSince === undefined) return '';
  return `${servedSince.isExact ? '' : 'before '}${localTime(servedSince.atMs)}`;
}

/** `#1036 Dec 18 17:05:09`: an index that `holdfast history` shows as well, and when it was committed. */
export function placeInLog(index: number, atMs: Millis | undefined): string {
  return atMs === undefined ? `#${index}` : `#${index} ${localTime(atMs)}`;
}
