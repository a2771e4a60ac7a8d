/**
 * The sentences of `holdfast why GROUP` and `holdfast why NODE`. `./README.md` lists which function makes which.
 *
 * A sentence from the history carries the log index that proves it. A sentence about the present has no index.
 * This file judges nothing: it repeats the reasons that the leader committed.
 */

import type { HistoryEntry } from '../../cluster/state.ts';
import { durationText } from '../../lib/duration.ts';
import { isProblemCode } from '../../lib/error.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { waitedMs } from '../../planner/timeline.ts';
import type {
  ClusterStatus,
  Explanation,
  GroupStatus,
  MemberStatus,
  MountStatus,
  Sentence,
} from '../api/operator.ts';
import { conditionText } from '../api/verdict.ts';
import {
  entryText,
  failureText,
  inParentheses,
  linkTroubles,
  mountText,
  phasesText,
  servedEpochs,
  waitText,
  witnessText,
} from './entry.ts';
import { pauseAdvice } from './why-timeouts.ts';

type History = readonly HistoryEntry[];

/** Shorter pauses lie between any two phases, and need no explanation. */
const NOTABLE_WAIT_MS = 250;
/** `why` shows this many failures, repairs and lost groups. `holdfast history` has the rest. */
const NEWEST = 3;
const NODE_EVENTS = ['member-admitted', 'member-removed', 'role', 'mode'];

/** Returns null if there is no such group. */
export function whyGroup(
  status: ClusterStatus,
  history: History,
  name: string,
): Explanation | null {
  const group = status.groups.find((one) => one.group === name);
  if (group === undefined) return null;
  const own = history.filter((entry) => entry.group === name);
  const ofEpoch = (event: HistoryEntry['event']) =>
    own.filter((entry) => entry.event === event && entry.epoch === group.epoch);
  const assigned = ofEpoch('assigned').at(-1);
  const sentences = [groupNow(group, ofEpoch('serving').at(-1))];
  if (assigned === undefined) sentences.push(noAssignment(group));
  else {
    sentences.push(
      ...handover(history, assigned),
      ...volumeFences(group, history, assigned),
      ...unconfirmed(group, own, assigned),
      ...ofEpoch('fenced').map(fenced),
    );
    sentences.push(...ofEpoch('serving').map((entry) => served(group, assigned, entry)));
    sentences.push(...pauseAdvice(returnAfter(history, assigned), status.timeouts));
  }
  const unwell = group.resources.filter(({ code, detail }) => group.served && (code ?? detail));
  const volumes = (status.volumes ?? []).filter(({ volume }) => group.volumes?.includes(volume));
  const ofCluster = history.filter((entry) => entry.group === null && entry.node === null);
  sentences.push(
    ...volumes.map(({ volume, served, why }) =>
      now(`Its data lie on volume ${volume}${served ? '' : `, which is not served: ${why}`}.`),
    ),
    ...recentFailures(own),
    ...recentRepairs(own),
    ...unwell.map((one) => now(`${one.resource} is ${conditionText(one)}.`)),
    ...unusualMode(name, group.mode, own),
    ...unusualMode('The whole cluster', status.mode, ofCluster),
    ...candidates(group),
  );
  const troubles = group.served
    ? [group.why, ...[...unwell, ...group.preflight].map(({ code }) => code ?? '')]
    : [group.why, ...group.failures.map(({ code }) => code)];
  // `online --group` would not help.
  const isUnmounted = volumes.some(({ mode }) => mode === 'standby');
  return {
    kind: 'group',
    name,
    sentences,
    remedies: remediesIn(isUnmounted ? ['VOLUME_STANDBY'] : troubles),
  };
}

/** Returns null if the node is no member and the history does not mention it. */
export function whyNode(status: ClusterStatus, history: History, name: string): Explanation | null {
  const member = status.members.find((one) => one.node === name);
  const own = history.filter(({ node }) => node === name);
  const past = own.filter(({ group, event }) => group === null && NODE_EVENTS.includes(event));
  if (member === undefined && past.length === 0)
    return name === 'witness' ? whyWitness(status, history) : null;
  const owned = status.groups.filter(({ owner }) => owner === name);
  const failures = own.filter(({ event }) => event === 'takeover-failed').slice(-NEWEST);
  const preflight = status.groups.flatMap((group) =>
    group.preflight.filter(({ node }) => node === name).map((one) => ({ ...one, group })),
  );
  const mounts = (status.volumes ?? []).flatMap(({ volume, nodes }) =>
    nodes.filter(({ node }) => node === name).map((one) => ({ ...one, volume })),
  );
  const sentences = [
    ...(member === undefined ? [now(`${name} is not a member.`)] : nodeNow(member, status.node)),
    ...past.map((entry) => proven(entry, `${entryText(entry)}.`)),
    ...owned.map(({ group, epoch, phase }) => now(`It owns ${group} in epoch ${epoch}: ${phase}.`)),
    ...mounts.map((one) => now(`${mountText(one.volume, one)}.`)),
    ...lostGroups(history, name),
    ...pauseAdvice(own, status.timeouts),
    ...failures.map((entry) => failure(history, entry, 1)),
    ...preflight.flatMap((one) => objection(one.group, one)),
  ];
  const codes = preflight.map(({ code }) => code ?? '');
  const troubles = [
    member?.waits ?? '',
    ...(member?.links ?? []).map(({ refused }) => refused ?? ''),
    member?.self === true ? status.why : '',
    ...codes,
    ...mounts.flatMap(mountTroubles),
  ];
  return { kind: 'node', name, sentences, remedies: remediesIn(troubles) };
}

function whyWitness({ witness, node, why }: ClusterStatus, history: History): Explanation {
  const sentences = history
    .filter(({ event }) => event === 'witness')
    .slice(-NEWEST)
    .map((entry) => proven(entry, `${entryText(entry)}.`));
  const seen =
    witness && `As ${node} sees it, the witness ${witness.address} ${witnessText(witness)}.`;
  sentences.unshift(now(seen ?? 'This cluster has no witness.'));
  if (witness?.countedBy) {
    sentences.push(
      now(`Keep ${witness.countedBy} running: the other server may lack its newest decisions.`),
    );
  }
  return {
    kind: 'node',
    name: 'witness',
    sentences,
    remedies: remediesIn([witness?.problem?.code ?? '', why]),
  };
}

export const now = (text: string): Sentence => ({ text, index: null });
const has = ({ resources }: GroupStatus, ...types: string[]): boolean =>
  resources.some(({ type }) => types.includes(type));
const hasAddress = (group: GroupStatus): boolean => has(group, 'floating-ip', 'emulated-address');

/** The history is bounded, so the entry may be missing. */
export function proven(entry: HistoryEntry | undefined, text: string): Sentence {
  return { text, index: entry?.index ?? null, atMs: entry?.atMs };
}

function groupNow(status: GroupStatus, serving: HistoryEntry | undefined): Sentence {
  const { group, owner, epoch, phase, why } = status;
  const waits = why === '' ? '' : ` It waits: ${why}.`;
  if (status.served)
    return proven(serving, `${group} is served by ${owner} in epoch ${epoch}.${waits}`);
  const owned = owner === null ? 'It has no owner' : `${owner} owns it in epoch ${epoch}`;
  return now(`${group} is not served: ${why}. ${owned} (phase: ${phase}).`);
}

function noAssignment({ owner, epoch }: GroupStatus): Sentence {
  if (epoch === 0) return now('It has never had an owner.');
  return now(`The history no longer shows how ${owner ?? 'its last owner'} got epoch ${epoch}.`);
}

/** One change of owner: the order to release, the leader's decision, and the end of the previous epoch. */
function handover(history: History, assigned: HistoryEntry): readonly Sentence[] {
  const own = history.filter(({ group }) => group === assigned.group);
  const decided = proven(assigned, decision(assigned));
  return [...release(own, assigned), decided, ...previousOwner(own, assigned)];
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
      return `${given} by ${reason ?? 'failover'}. ${loser} could not keep the group${detail}.`;
    case 'operator':
      return `${given} by ${reason ?? 'move'}, as ordered${detail}.`;
  }
}

/** The previous owner's epoch, and its report that this epoch has stopped. */
function previousEpoch(own: History, { from, epoch }: HistoryEntry) {
  const older = own.filter((entry) => entry.epoch < epoch);
  const last = older.findLast(({ event, node }) => event === 'assigned' && node === from);
  return {
    last,
    stopped: older.find((one) => one.event === 'stopped' && one.epoch === last?.epoch),
  };
}

function previousOwner(own: History, assigned: HistoryEntry): readonly Sentence[] {
  const { stopped } = previousEpoch(own, assigned);
  if (stopped === undefined) return [];
  return [
    proven(stopped, `${stopped.index < assigned.index ? '' : 'Later, '}${entryText(stopped)}.`),
  ];
}

/** The previous owner never reported a stop. The sentence names only the protections that this group has. */
function unconfirmed(
  group: GroupStatus,
  own: History,
  assigned: HistoryEntry,
): readonly Sentence[] {
  const { last, stopped } = previousEpoch(own, assigned);
  if (last === undefined || stopped !== undefined || last.node === assigned.node) return [];
  const doubt = `${last.node} may still be running.`;
  if (!servedEpochs(own).get(assigned.epoch)) return [now(doubt)];
  const protection = has(group, 'disk', 'volume')
    ? 'It can do no harm: the disk rejects its writes'
    : 'Its lease has run out';
  return [now(`${doubt} ${protection}${hasAddress(group) ? ', and its address is blocked' : ''}.`)];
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
    .map((entry) => proven(entry, `Before that, ${entryText(entry)} of volume ${entry.volume}.`));
}

function fenced(entry: HistoryEntry): Sentence {
  const { node, detail: disk } = entry;
  return proven(entry, `${node} reserved ${disk}, which now refuses writes of older epochs.`);
}

function served(group: GroupStatus, assigned: HistoryEntry, serving: HistoryEntry): Sentence {
  if (serving.upTo !== undefined) return proven(serving, `${entryText(serving)}.`);
  const timings = [...assigned.timings, ...serving.timings];
  const parts = [`${serving.node} began to answer clients.`];
  if (timings.length > 0) parts.push(`Phases: ${phasesText(timings)}.`);
  if (waitedMs(timings) >= NOTABLE_WAIT_MS) {
    const until = `until the old owner could no longer ${hasAddress(group) ? 'use the address' : 'serve'}`;
    const what = assigned.from === null ? 'between the phases' : until;
    parts.push(`The other ${durationText(waitedMs(timings))} were spent waiting ${what}.`);
  }
  return proven(serving, parts.join(' '));
}

/** The failures since the group last served: for each node, the newest one of each code. */
function recentFailures(own: History): readonly Sentence[] {
  // A group that has just begun to serve shows the failures on its way there.
  const since = own.slice(0, -1).findLastIndex(({ event, upTo }) => event === 'serving' && !upTo);
  const failures = own.slice(since + 1).filter(({ event }) => event === 'takeover-failed');
  const alike = Map.groupBy(failures, ({ node, detail }) => `${node} ${detail.split(':')[0]}`);
  return [...alike.values()].flatMap((all) =>
    all.slice(-1).map((one) => failure(own, one, all.length)),
  );
}

function recentRepairs(own: History): readonly Sentence[] {
  return own
    .filter(({ event }) => event === 'repair')
    .slice(-NEWEST)
    .map((entry) => proven(entry, `${entryText(entry)}.`));
}

function failure(history: History, entry: HistoryEntry, times: number): Sentence {
  const { group, node, epoch } = entry;
  const [code = '', ...rest] = entry.detail.split(': ');
  const facts = {
    group: group ?? '',
    node: node ?? '',
    epoch,
    code,
    detail: rest.join(': '),
    times,
  };
  const text = failureText({ ...facts, hadServed: servedEpochs(history).get(epoch) });
  return proven(entry, isProblemCode(code) ? `${text} Cause: ${PROBLEMS[code].cause}.` : text);
}

function unusualMode(subject: string, mode: string, own: History): readonly Sentence[] {
  if (mode === 'online') return [];
  const entry = own.findLast(({ event }) => event === 'mode');
  return [proven(entry, `${subject} is in ${mode}${inParentheses(entry?.detail ?? '')}.`)];
}

function candidates(group: GroupStatus): readonly Sentence[] {
  const { owner, preflight } = group;
  const others = preflight.filter(({ node }) => node !== owner);
  const eligible = others.filter((one) => one.eligible).map(({ node }) => node);
  return [
    now(`${eligible.join(' or ') || 'No other node'} could take it now.`),
    ...others.flatMap((one) => objection(group, one)),
  ];
}

function objection(
  { group, resources }: GroupStatus,
  { node, eligible, code }: GroupStatus['preflight'][number],
): readonly Sentence[] {
  if (eligible && code === null) return [];
  const cause = code !== null && isProblemCode(code) ? `: ${PROBLEMS[code].cause}` : '';
  const units = code === 'UNIT_STRAY' ? resources.flatMap(({ unit }) => unit ?? []) : [];
  const which = inParentheses(units.join(' or '));
  const what = eligible ? `${group} may not work on ${node}` : `${node} cannot take ${group}`;
  return [now(`${what}: ${code ?? 'unknown'}${which}${cause}.`)];
}

const RAFT_ROLES: Readonly<Record<MemberStatus['raft'], string>> = {
  voter: 'a voter',
  joining: 'about to become a voter',
  outgoing: 'about to lose its vote',
  learner: 'a learner',
  none: 'neither a voter nor a learner',
};

function nodeNow(member: MemberStatus, seenBy: string): readonly Sentence[] {
  const { node, self, state, refused, raft, role, leader, waits, lag } = member;
  const sees = refused === null ? `sees ${node} as ${state}` : `refuses ${node}`;
  const seen = self ? `${node} is this node` : `${seenBy} ${sees}`;
  const parts = [`${seen}${inParentheses(linkTroubles(member).join('; '))}.`];
  parts.push(`${node} is ${leader ? 'the leader' : RAFT_ROLES[raft]}.`);
  if (raft !== role && !leader) parts.push(`Its requested role is ${role}.`);
  if (lag !== null && lag > 0) parts.push(`It lacks ${lag} log entries.`);
  return [now(parts.join(' ')), ...(waits === '' ? [] : [now(waitText(member))])];
}

function lostGroups(history: History, name: string): readonly Sentence[] {
  return history
    .filter(({ event, from, node }) => event === 'assigned' && from === name && node !== name)
    .slice(-NEWEST)
    .flatMap((assigned) =>
      handover(history, assigned)
        .filter(({ index }) => index !== null && index <= assigned.index)
        .map((sentence) => ({ ...sentence, text: `${assigned.group}: ${sentence.text}` })),
    );
}

/** A mount that an operator does not want is no trouble. */
export function mountTroubles({ state, wanted, code }: MountStatus): readonly string[] {
  return wanted ? [code ?? '', state === 'expelled' ? 'VOLUME_EXPELLED' : ''] : [];
}

/** The remedy of each problem code that occurs in the texts. */
export function remediesIn(texts: readonly string[]): readonly string[] {
  const codes = new Set(texts.join(' ').match(/\b[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+\b/g));
  return [...codes].filter(isProblemCode).map((code) => `${code}: ${PROBLEMS[code].remedy}`);
}
