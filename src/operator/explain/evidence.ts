/**
 * The evidence about a group: how its epoch came about, its failures, and what keeps it off a node.
 *
 * A sentence from the history carries the log index that proves it. A sentence about the present has no index.
 */

import { isDisk, isSharedDisk } from '../../cluster/definition.ts';
import type { HistoryEntry } from '../../cluster/state.ts';
import { durationText } from '../../lib/duration.ts';
import { isProblemCode } from '../../lib/error.ts';
import { OWNER_RESTARTED } from '../../lib/give-back.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import type { ClusterStatus, GroupStatus, Outage, Sentence } from '../api/operator.ts';
import {
  entryText,
  failureText,
  inParentheses,
  isSwitchover,
  localTime,
  reasonText,
  servedEpochs,
} from './entry.ts';
import { type History, NEWEST, now, proven, quoted } from './explanation.ts';
import { causesText, outageName, outagePhrase, partsText } from './outage.ts';
import { pauseAdvice } from './why-timeouts.ts';

/** How the newest epoch came about, and what its owner has done since. */
export function epochEvidence(
  { timeouts, members }: ClusterStatus,
  history: History,
  group: GroupStatus,
): readonly Sentence[] {
  const own = history.filter((entry) => entry.group === group.group);
  const ofEpoch = (event: HistoryEntry['event']) =>
    own.filter((entry) => entry.event === event && entry.epoch === group.epoch);
  const repairs = ofEpoch('repair').slice(-NEWEST).map(quoted);
  const [assigned] = ofEpoch('assigned');
  if (assigned === undefined) return [noAssignment(group), ...repairs];
  const reboots = rebootOfPrevious(history, own, assigned);
  return [
    ...handover(history, assigned),
    ...(reboots.length > 0 ? reboots : unconfirmed(members, group, own, assigned)),
    ...volumeFences(group, history, assigned),
    ...ofEpoch('fenced').map((entry) => fenced(group, entry)),
    ...ofEpoch('serving').map((entry) => served(entry)),
    ...repairs,
    ...ofEpoch('stopped').map(quoted),
    ...pauseAdvice(returnAfter(history, assigned), timeouts),
  ];
}

const has = ({ resources }: GroupStatus, ...types: string[]): boolean =>
  resources.some(({ type }) => types.includes(type));
const hasAddress = (group: GroupStatus): boolean => has(group, 'floating-ip', 'emulated-address');

function noAssignment({ owner, epoch }: GroupStatus): Sentence {
  if (epoch === 0) return now('It has never had an owner.');
  return now(`The history no longer shows how ${owner ?? 'its last owner'} got epoch ${epoch}.`);
}

/** One change of owner: the order to release, the leader's decision, and the end of the previous epoch. */
export function handover(history: History, assigned: HistoryEntry): readonly Sentence[] {
  const own = history.filter(({ group }) => group === assigned.group);
  const decided = proven(assigned, decision(assigned));
  const { stopped } = previousEpoch(own, assigned);
  return [...release(own, assigned), decided, ...(stopped ? [quoted(stopped)] : [])];
}

/** The return of the owner whose silence caused this assignment. */
function returnAfter(history: History, { from, index, evidence }: HistoryEntry): History {
  if (evidence?.kind !== 'silence') return [];
  const later = history.filter((entry) => entry.index > index && entry.node === from);
  return later.filter(({ event }) => event === 'returned').slice(0, 1);
}

function release(own: History, { index, from }: HistoryEntry): readonly Sentence[] {
  const before = own.filter((entry) => entry.index < index);
  const entry = before.findLast(({ event }) => event === 'assigned' || event === 'released');
  if (entry?.event !== 'released' || entry.from !== from) return [];
  const { node, reason, detail } = entry;
  if (reason === 'boot' || reason === 'restart') return [quoted(entry)];
  const target = node === null ? '' : ` to ${node}`;
  return [proven(entry, `${from} was told to hand it over${target} (${reason}), ${detail}.`)];
}

/** `evidence.detail` is the planner's own text, from `planner/recovery.ts` or `planner/planner.ts`. */
function decision({ node, from, reason, evidence, epoch }: HistoryEntry): string {
  const given = `Epoch ${epoch} was given to ${node}`;
  const loser = from ?? 'its owner';
  const leader = evidence === null ? 'The leader' : `The leader, ${evidence.observer},`;
  const detail = inParentheses(evidence?.detail ?? '');
  const links = Object.entries(evidence?.perInterconnectMs ?? {});
  const silent = links.map(([over, ms]) => `${durationText(ms)} on ${over}`).join(', ');
  const silence = silent === '' ? '' : ` Silence: ${silent}.`;
  switch (evidence?.kind ?? 'boot') {
    case 'boot':
      return `${given}. ${leader} found the group without an owner.`;
    case 'silence':
      return `${given} by failover. ${leader} had heard nothing from ${loser}${detail}.${silence}`;
    case 'proof-of-death':
      return `${given} by failover. ${leader} had proof that no daemon runs on ${loser}${detail}.${silence}`;
    case 'reported':
      if (isSwitchover({ reason, evidence })) return `${given} by switchover${detail}.`;
      return `${given} by ${reasonText({ reason, evidence })}. ${loser} could not keep the group${detail}.`;
    case 'operator':
      return `${given} by ${reasonText({ reason: reason ?? 'move', evidence })}, as ordered${detail}.`;
  }
}

/** The previous owner's epoch, and its report that this epoch has stopped. */
function previousEpoch(own: History, { from, epoch }: HistoryEntry) {
  const older = own.filter((entry) => entry.epoch < epoch);
  const last = older.findLast(({ event, node }) => event === 'assigned' && node === from);
  return {
    last,
    stopped: older.find((entry) => entry.event === 'stopped' && entry.epoch === last?.epoch),
  };
}

/** The reboot that has ended the previous owner's epoch. */
function rebootOfPrevious(
  history: History,
  own: History,
  assigned: HistoryEntry,
): readonly Sentence[] {
  const { last, stopped } = previousEpoch(own, assigned);
  if (last === undefined || stopped?.clean) return [];
  // A node may report its boot just after it got the group, but not after it has served.
  const since =
    own.findLast(({ epoch, event }) => epoch === last.epoch && event === 'serving') ?? last;
  return history
    .filter(
      ({ event, node, index }) => event === 'rebooted' && node === last.node && index > since.index,
    )
    .slice(0, 1)
    .map(quoted);
}

/** The previous owner never reported a stop. The sentence names only the protections that this group has. */
function unconfirmed(
  members: ClusterStatus['members'],
  group: GroupStatus,
  own: History,
  assigned: HistoryEntry,
): readonly Sentence[] {
  const { last, stopped } = previousEpoch(own, assigned);
  if (last === undefined || stopped !== undefined || last.node === assigned.node) return [];
  const isBack = members.some(({ node, state }) => node === last.node && state === 'alive');
  if (isBack)
    return [
      now(`${last.node} did not report the end of epoch ${last.epoch}, and is reachable now.`),
    ];
  const doubt = `${last.node} may still be running.`;
  if (!servedEpochs(own).get(assigned.epoch)) return [now(doubt)];
  const blocked = hasAddress(group) ? ', and its address is blocked' : '';
  return [now(`${doubt} ${protectionOf(group)}${blocked}.`)];
}

function protectionOf(group: GroupStatus): string {
  if (group.resources.some(isSharedDisk) || has(group, 'volume'))
    return 'It can do no harm: the disk rejects its writes';
  return group.resources.some(isDisk)
    ? 'It can do no harm: its writes no longer reach a current leg'
    : 'Its lease has run out';
}

/** A group on a volume has no fence of its own. The volume fences the previous owner before the assignment. */
function volumeFences(
  { volumes = [] }: GroupStatus,
  history: History,
  { group, from, index }: HistoryEntry,
): readonly Sentence[] {
  const before = history.filter((entry) => entry.index < index);
  return before
    .slice(before.findLastIndex((entry) => entry.group === group && entry.event === 'assigned') + 1)
    .filter(
      ({ event, volume = '', detail }) =>
        event === 'volume-fenced' &&
        volumes.includes(volume) &&
        detail.split(', ').includes(from ?? ''),
    )
    .map((entry) => proven(entry, `${entryText(entry)} of volume ${entry.volume}.`));
}

function fenced({ mirrors = [] }: GroupStatus, entry: HistoryEntry): Sentence {
  const { node, detail: disk } = entry;
  if (entry.isReplicated) return quoted(entry);
  if (mirrors.some(({ resource }) => resource === disk))
    return proven(entry, `${node} took ${disk} over, and no older epoch can write to its leg.`);
  return proven(entry, `${node} reserved ${disk}, which now refuses writes of older epochs.`);
}

function served(serving: HistoryEntry): Sentence {
  if (serving.upTo !== undefined) return proven(serving, `${entryText(serving)}.`);
  return proven(serving, `${serving.node} began to answer clients.`);
}

/** The record keeps these facts when other groups have pushed the entries out of the history. */
export function outageEvidence(outage: Outage): Sentence {
  const { startMs, endMs, index, parts } = outage;
  const spent = parts === null || parts.length < 2 ? '' : ` The time went to: ${partsText(parts)}.`;
  const what = `${outagePhrase(outage)} (${outageName(outage)}) from ${localTime(startMs)}`;
  const text = `${endMs === null ? 'So far, it has' : 'It has had'} ${what}. Cause: ${causesText(outage)}.${spent}`;
  return { text, index, atMs: endMs ?? undefined };
}

export type Failures = GroupStatus['failures'];

/** A failure is fixed when the cluster has forgotten it, or when its node has served the group since. */
export function openFailures(history: History, group: GroupStatus): Failures {
  const hasServedSince = ({ node, epoch }: Failures[number]) =>
    (group.served && group.owner === node) ||
    history.some((entry) => isService(entry, group) && entry.node === node && entry.epoch > epoch);
  return group.failures.filter(
    (failure) => failure.code !== OWNER_RESTARTED && !hasServedSince(failure),
  );
}

function isService(entry: HistoryEntry, { group }: GroupStatus): boolean {
  return entry.event === 'serving' && entry.group === group && entry.upTo === undefined;
}

/** For each node, the newest failure of each code. The newest of all comes last. */
export function failureEvidence(
  history: History,
  { group }: GroupStatus,
  failures: Failures,
): readonly Sentence[] {
  return failures.flatMap((failure) => {
    const alike = failures.filter(
      ({ node, code }) => node === failure.node && code === failure.code,
    );
    if (failure !== alike.at(-1)) return [];
    const entry = history.find(
      ({ event, epoch }) => event === 'takeover-failed' && epoch === failure.epoch,
    );
    return proven(entry, failureText({ ...failure, group, times: alike.length }));
  });
}

export function meaningOf(code: string): readonly Sentence[] {
  return isProblemCode(code) ? [now(`${code} means that ${PROBLEMS[code].cause}.`)] : [];
}

type Objection = { readonly node: string; readonly code: string; readonly text: string };

/** What keeps the group off each other node, or may break it there. */
export function objections({ group, candidates, preflight }: GroupStatus): readonly Objection[] {
  return candidates.flatMap(({ node, code: bar, why }) => {
    const checked = preflight.find((check) => check.node === node);
    const code = bar ?? checked?.code ?? null;
    if (code === null) return [];
    const what = bar === null ? `${group} may not work on ${node}` : `${node} cannot take ${group}`;
    if (bar !== null && !why.startsWith(bar))
      return { node, code, text: `${what}: ${why} (${code}).` };
    const cause = isProblemCode(code) ? `: ${PROBLEMS[code].cause}` : '';
    const which = (checked?.code === code && checked.detail) || '';
    return { node, code, text: `${what}: ${code}${inParentheses(which)}${cause}.` };
  });
}
