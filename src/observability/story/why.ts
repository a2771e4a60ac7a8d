/**
 * The sentences of `holdfast why GROUP` and `holdfast why NODE`. `../README.md` lists which function makes which.
 *
 * A sentence from the history carries the log index that proves it. A sentence about the present has no index.
 * This file judges nothing: it repeats the reasons that the leader committed.
 */
import type {
  ClusterStatus,
  Explanation,
  GroupStatus,
  MemberStatus,
  Sentence,
} from '../../api/operator.ts';
import type { HistoryEntry } from '../../cluster/state.ts';
import { waitedMs } from '../../failover/timeline.ts';
import { durationText } from '../../lib/duration.ts';
import { isProblemCode } from '../../lib/error.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { entryText, inParentheses, phasesText } from './entry.ts';

type History = readonly HistoryEntry[];

/** Shorter pauses lie between any two phases, and need no explanation. */
const NOTABLE_WAIT_MS = 250;
/** `why NODE` shows this many failures and lost groups. `holdfast history` has the rest. */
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
    sentences.push(...handover(history, assigned), ...ofEpoch('fenced').map(fenced));
    sentences.push(...ofEpoch('serving').map((entry) => served(assigned, entry)));
  }
  const ofCluster = history.filter((entry) => entry.group === null && entry.node === null);
  sentences.push(
    ...recentFailures(own),
    ...unusualMode(name, group.mode, own),
    ...unusualMode('The whole cluster', status.mode, ofCluster),
    ...candidates(group),
  );
  const troubles = isServed(group) ? [] : [group.why, ...group.failures.map(({ code }) => code)];
  return { kind: 'group', name, sentences, remedies: remediesIn(troubles) };
}

/** Returns null if the node is no member and the history does not mention it. */
export function whyNode(status: ClusterStatus, history: History, name: string): Explanation | null {
  const member = status.members.find((one) => one.node === name);
  const own = history.filter(({ node }) => node === name);
  const past = own.filter(({ group, event }) => group === null && NODE_EVENTS.includes(event));
  if (member === undefined && past.length === 0) return null;
  const owned = status.groups.filter(({ owner }) => owner === name);
  const failures = own.filter(({ event }) => event === 'takeover-failed').slice(-NEWEST);
  const fitness = status.groups.flatMap(({ group, fitness }) =>
    fitness.filter(({ node }) => node === name).map((one) => ({ ...one, group })),
  );
  const sentences = [
    ...(member === undefined ? [now(`${name} is not a member.`)] : nodeNow(member, status.node)),
    ...past.map((entry) => proven(entry, `${entryText(entry)}.`)),
    ...owned.map(({ group, epoch, phase }) => now(`It owns ${group} in epoch ${epoch}: ${phase}.`)),
    ...lostGroups(history, name),
    ...failures.map((entry) => failure(entry, 1)),
    ...fitness.filter(({ fit }) => !fit).map(({ group, code }) => unfit(name, group, code)),
  ];
  const codes = fitness.map(({ code }) => code ?? '');
  const troubles = [member?.waits ?? '', member?.self === true ? status.why : '', ...codes];
  return { kind: 'node', name, sentences, remedies: remediesIn(troubles) };
}

const now = (text: string): Sentence => ({ text, index: null });
const isServed = ({ phase, why }: GroupStatus): boolean => phase === 'serving' && why === '';

/** The history is bounded, so the entry may be missing. */
function proven(entry: HistoryEntry | undefined, text: string): Sentence {
  return { text, index: entry?.index ?? null, atMs: entry?.atMs };
}

function groupNow(status: GroupStatus, serving: HistoryEntry | undefined): Sentence {
  const { group, owner, epoch, phase, why } = status;
  if (isServed(status)) return proven(serving, `${group} is served by ${owner} in epoch ${epoch}.`);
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

function release(own: History, { index, from }: HistoryEntry): readonly Sentence[] {
  const before = own.filter((entry) => entry.index < index);
  const entry = before.findLast(({ event }) => event === 'assigned' || event === 'released');
  if (entry?.event !== 'released' || entry.from !== from) return [];
  const { node, reason, detail } = entry;
  const target = node === null ? '' : ` to ${node}`;
  return [proven(entry, `${from} was told to hand it over${target} (${reason}), ${detail}.`)];
}

/** `evidence.detail` is the planner's own text, from `failover/recovery.ts` or `failover/planner.ts`. */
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
      return `${given} by ${reason ?? 'failover'}. ${loser} had given the group up${detail}.`;
    case 'operator':
      return `${given} by ${reason ?? 'move'}, as ordered${detail}.`;
  }
}

function previousOwner(own: History, { from, epoch, index }: HistoryEntry): readonly Sentence[] {
  const older = own.filter((entry) => entry.epoch < epoch);
  const last = older.findLast(({ event, node }) => event === 'assigned' && node === from);
  if (from === null || last === undefined) return [];
  const stopped = older.find((entry) => entry.event === 'stopped' && entry.epoch === last.epoch);
  if (stopped === undefined) return [leaseRanOut(last)];
  const when = stopped.index < index ? 'had stopped' : 'stopped only later';
  return [proven(stopped, `${from} ${when}: epoch ${last.epoch} ended ${stopped.detail}.`)];
}

/** The previous owner never reported a stop, so its epoch ended with its lease. */
function leaseRanOut({ node, epoch }: HistoryEntry): Sentence {
  return now(
    `${node} has not confirmed that it stopped epoch ${epoch}. The disks refuse its writes, ` +
      'and its addresses fell silent when its lease ran out.',
  );
}

function fenced(entry: HistoryEntry): Sentence {
  const { node, detail: disk } = entry;
  return proven(entry, `${node} reserved ${disk}, which now refuses writes of older epochs.`);
}

function served(assigned: HistoryEntry, serving: HistoryEntry): Sentence {
  const stamps = [...assigned.stamps, ...serving.stamps];
  const parts = [`${serving.node} began to answer clients.`];
  if (stamps.length > 0) parts.push(`Phases: ${phasesText(stamps)}.`);
  if (waitedMs(stamps) >= NOTABLE_WAIT_MS) {
    parts.push(
      `Another ${durationText(waitedMs(stamps))} passed between the phases.`,
      'An address waits until the previous owner confirms its stop, or until its lease runs out.',
    );
  }
  return proven(serving, parts.join(' '));
}

/** The failures since the group last served: for each node, the newest one of each code. */
function recentFailures(own: History): readonly Sentence[] {
  // A group that has just begun to serve shows the failures on its way there.
  const since = own.slice(0, -1).findLastIndex(({ event }) => event === 'serving');
  const failures = own.slice(since + 1).filter(({ event }) => event === 'takeover-failed');
  const alike = Map.groupBy(failures, ({ node, detail }) => `${node} ${detail.split(':')[0]}`);
  return [...alike.values()].flatMap((all) => all.slice(-1).map((one) => failure(one, all.length)));
}

function failure(entry: HistoryEntry, times: number): Sentence {
  const { group, node, epoch, detail } = entry;
  const [code = ''] = detail.split(':');
  const cause = isProblemCode(code) ? ` (${PROBLEMS[code].cause})` : '';
  const often = times === 1 ? '' : ` (${times} times in all)`;
  return proven(entry, `${node} gave ${group} back in epoch ${epoch}${often}: ${detail}${cause}.`);
}

function unusualMode(subject: string, mode: string, own: History): readonly Sentence[] {
  if (mode === 'online') return [];
  const entry = own.findLast(({ event }) => event === 'mode');
  return [proven(entry, `${subject} is in ${mode}${inParentheses(entry?.detail ?? '')}.`)];
}

function candidates({ group, owner, fitness }: GroupStatus): readonly Sentence[] {
  const others = fitness.filter(({ node }) => node !== owner);
  const fit = others.filter((one) => one.fit).map(({ node }) => node);
  return [
    now(`${fit.join(' or ') || 'No other node'} could take it now.`),
    ...others.filter((one) => !one.fit).map(({ node, code }) => unfit(node, group, code)),
  ];
}

function unfit(node: string, group: string, code: string | null): Sentence {
  const cause = code !== null && isProblemCode(code) ? `: ${PROBLEMS[code].cause}` : '';
  return now(`${node} cannot take ${group}: ${code ?? 'unknown'}${cause}.`);
}

const RAFT_ROLES: Readonly<Record<MemberStatus['raft'], string>> = {
  voter: 'a voter',
  joining: 'about to become a voter',
  outgoing: 'about to lose its vote',
  learner: 'a learner',
  none: 'neither a voter nor a learner',
};

function nodeNow(member: MemberStatus, seenBy: string): readonly Sentence[] {
  const { node, self, state, links, raft, role, leader, waits, lag } = member;
  const down = links.filter((link) => link.state !== 'alive');
  const silent = down.map(({ interconnect: over, silentMs }) =>
    silentMs === null ? `${over} never heard` : `${over} silent for ${durationText(silentMs)}`,
  );
  const seen = self ? `${node} is this node` : `${seenBy} sees ${node} as ${state}`;
  const parts = [`${seen}${inParentheses(silent.join(', '))}.`];
  parts.push(`${node} is ${leader ? 'the leader' : RAFT_ROLES[raft]}.`);
  if (raft !== role && !leader) parts.push(`Its requested role is ${role}.`);
  if (lag !== null && lag > 0) parts.push(`It lacks ${lag} log entries.`);
  return [now(parts.join(' ')), ...(waits === '' ? [] : [now(`It waits: ${waits}.`)])];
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

/** The remedy of each problem code that occurs in the texts. */
function remediesIn(texts: readonly string[]): readonly string[] {
  const codes = new Set(texts.join(' ').match(/\b[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+\b/g));
  return [...codes].filter(isProblemCode).map((code) => `${code}: ${PROBLEMS[code].remedy}`);
}
