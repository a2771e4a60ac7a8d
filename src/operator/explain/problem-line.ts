/**
 * A problem in one line: what has failed, the program's own words, and what happens next.
 *
 *     web failed on all 3 nodes: "FATAL: cannot bind port 80"; next try in 12.0 s -> holdfast why web
 *
 * Each line is made from the fields of a status. It leaves out paths, epochs, remedies and all failures but the last,
 * because `holdfast why` has those. The dashboard loads this file, so it imports only from `explain/` and `lib/`.
 */

import { durationText } from '../../lib/duration.ts';
import { OWNER_RESTARTED } from '../../lib/give-back.ts';
import { fatalSignalIn, lastOutputIn } from '../../lib/last-output.ts';
import { beginningOf, shortened } from '../../lib/shortened.ts';
import type { Alert, GroupStatus, MemberStatus } from '../api/operator.ts';
import { inParentheses } from './entry.ts';

export type ProblemLine = Pick<Alert, 'text' | 'outlook'>;
type Failure = GroupStatus['failures'][number];

/** A database's timestamp and its error fit into this many characters. */
const LONGEST_WORDS = 160;
const MOST_REFUSALS = 3;
/** The planner waits because of earlier failures. */
const AFTER_FAILURES = ['RETRY_BACKS_OFF', 'GROUP_RESTS', 'GIVEN_UP', 'FAILOVERS_SPENT'];
/** The node has not answered yet. That is no refusal. */
const UNCHECKED: readonly (string | null)[] = [
  'PREFLIGHT_UNKNOWN',
  'PREFLIGHT_STALE',
  'DOES_NOT_HEAR_LEADER',
];
/** The leader waits to learn whether a silent owner is gone. */
const OWNER_IN_DOUBT = ['OWNER_SUSPECT', 'OWNER_MAY_RETURN', 'OWNER_HEARD_BY_OTHERS'];
/** Each healthy start and stop may pass through these waits, and the group's phase says more than they do. */
const USUAL_WAITS = [
  'BOOT_GRACE',
  'NODE_BUSY',
  'NO_ELIGIBLE_NODE',
  'OWNER_NOT_RUNNING',
  'OWNER_STOPPING',
  'PREFLIGHT_UNKNOWN',
  ...AFTER_FAILURES,
];

/** The problem and what happens next. */
export function problemText({ text, outlook }: ProblemLine): string {
  return outlook === undefined ? text : `${text}; ${outlook}`;
}

/** The same, with the command to type next. */
export function alertLine(alert: ProblemLine & Pick<Alert, 'command'>): string {
  return `${problemText(alert)} -> ${alert.command}`;
}

/** A group that waits for its storage or its network is up, but its clients get no answer. */
export function servesClients({
  served,
  stalled,
}: Pick<GroupStatus, 'served' | 'stalled'>): boolean {
  return served && stalled === undefined;
}

/** The problem code with which `why` begins. Empty if it has none. */
export function waitCodeOf({ why }: Pick<GroupStatus, 'why'>): string {
  return /^([A-Z_]+): /.exec(why)?.[1] ?? '';
}

/** Stands before the line about a group that `isOnItsWay`. */
export const PLANNED = 'planned: ';

/** The group is down because of a planned stop or start, and nothing has gone wrong with that so far. */
export function isOnItsWay(status: GroupStatus, members: readonly MemberStatus[]): boolean {
  const { owner, phase, reason, stalled } = status;
  const looksPlanned =
    phase === 'releasing' || (phase === 'taking-over' && ['move', 'boot'].includes(reason));
  if (!(status.isPlanned ?? looksPlanned) || stalled !== undefined || isBlocked(status))
    return false;
  const isAlive = members.some(({ node, state }) => node === owner && state === 'alive');
  const code = waitCodeOf(status);
  return (owner === null || isAlive) && ['', 'WAITS_FOR_GROUP', ...USUAL_WAITS].includes(code);
}

/** Why a group that should run is not served. The node that made the status must be quorate. */
export function outageLine(status: GroupStatus, members: readonly MemberStatus[]): ProblemLine {
  const { group, owner, phase, stalled, edit } = status;
  const down = (cause: string, outlook?: string): ProblemLine => ({
    text: `${group} is not served: ${cause}`,
    ...(outlook !== undefined && { outlook }),
  });
  const code = waitCodeOf(status);
  const ownerState = members.find(({ node }) => node === owner)?.state ?? 'alive';
  if (code === 'LEASE_EXTENDED')
    return down(
      `${owner ?? status.previousOwner} still has a long lease`,
      'no failover until it ends',
    );
  if (code === 'STOP_BLOCKED') return down(plannersCause(status));
  if (stalled === 'network')
    return down(`${owner} is cut off from the clients' network`, moveOutlook(status));
  if (stalled !== undefined) return down(`${owner} waits for its ${stalled}`, moveOutlook(status));
  if (code === 'OWNER_WITHOUT_LEASE') return down(`${owner} gets no lease`, moveOutlook(status));
  if (ownerState !== 'alive' || OWNER_IN_DOUBT.includes(code))
    return down(`its owner ${owner} does not answer`, moveOutlook(status));
  if (edit?.failure)
    return down(`an edit fails for ${edit.failure.resource}: ${wordsOf(edit.failure)}`);
  const failed = failureLine(status);
  if (failed !== null) return failed;
  if (code !== '' && !USUAL_WAITS.includes(code)) return down(plannersCause(status));
  if (phase === 'releasing' || code === 'OWNER_STOPPING')
    return down(`${owner ?? status.previousOwner} is stopping it`, 'it starts again after that');
  if (owner === null) return refusalLine(status) ?? down('the leader is choosing a node');
  if (phase === 'taking-over') return down(`${owner} is starting it`, startOutlook(status));
  const changing = status.resources.find(({ state }) => ['starting', 'stopping'].includes(state));
  if (changing === undefined) return down(`${owner} does not report that it serves`);
  return down(`${owner} is ${changing.state} ${changing.resource}`, startOutlook(status));
}

/** The planner says the rare causes in one clause. */
function plannersCause(status: GroupStatus): string {
  const code = waitCodeOf(status);
  return `${briefly(status.why.slice(`${code}: `.length))} (${code})`;
}

/** What becomes of a group whose owner is in trouble. */
export function moveOutlook({ candidates }: Pick<GroupStatus, 'candidates'>): string {
  // A group that runs with another one is barred only for as long as that one stays.
  const hasTarget = candidates.some(({ code }) => code === null || code === 'NOT_WITH_GROUP');
  return hasTarget ? 'it moves if that lasts' : 'no other node can take it';
}

/** Undefined: nothing is known about the start's progress. */
function startOutlook({ resources, ownerWait }: GroupStatus): string | undefined {
  const slow = resources.find(({ state, detail }) => state === 'starting' && detail);
  if (slow !== undefined) return `${slow.resource}: ${slow.detail}`;
  if (ownerWait === undefined) return undefined;
  const { action, lastedMs, leftMs } = ownerWait;
  if (action !== undefined) return `${action.resource} has taken ${durationText(lastedMs)} so far`;
  return leftMs === null ? undefined : `the old owner's lease ends in ${durationText(leftMs)}`;
}

/** Null unless a failure keeps the group down, or has caused the start that is under way. */
export function failureLine(status: GroupStatus): ProblemLine | null {
  const { served, owner, phase, servedEpoch = 0 } = status;
  const code = waitCodeOf(status);
  const isStarting = owner === null || phase === 'taking-over';
  const isHeldOtherwise =
    code !== '' && code !== 'OWNER_NOT_RUNNING' && !AFTER_FAILURES.includes(code);
  const failures = realFailures(status);
  const last = failures.at(-1);
  if (served || !isStarting || isHeldOtherwise || last === undefined || last.epoch < servedEpoch)
    return null;
  // A program that exits at once has served for a moment on each node.
  const alike = failures.filter(({ epoch, code }) => epoch >= servedEpoch || code === last.code);
  return {
    text: `${status.group} ${failedText(status, alike, last)}`,
    outlook: retryOutlook(status),
  };
}

/** Such as `failed on node1: "no such table"`. Null: the cluster remembers no failure of the group. */
export function pastFailuresText(status: GroupStatus): string | null {
  const failures = realFailures(status);
  const last = failures.at(-1);
  return last === undefined ? null : failedText(status, failures, last);
}

/** A node that gives a group back after its own restart has not failed. */
function realFailures({ failures }: GroupStatus): readonly Failure[] {
  return failures.filter(({ code }) => code !== OWNER_RESTARTED);
}

function failedText(status: GroupStatus, failures: readonly Failure[], last: Failure): string {
  const nodes = nodesText(status, failures);
  const hasOneCause = failures.every(({ node, code }) => code === last.code || node === last.node);
  return `failed on ${nodes}${hasOneCause ? '' : `, last on ${last.node}`}: ${wordsOf(quotedLike(last, failures))}`;
}

/** A program without a probe that exits at once has served for a moment, so only its first node quotes it. */
function quotedLike(last: Failure, failures: readonly Failure[]): Failure {
  const statusIn = ({ detail }: Failure) => /process ended with status \d+/.exec(detail)?.[0];
  const isLike = (failure: Failure) =>
    statusIn(failure) === statusIn(last) && lastOutputIn(failure.detail) !== null;
  return (statusIn(last) === undefined ? undefined : failures.findLast(isLike)) ?? last;
}

function retryOutlook(status: GroupStatus): string {
  const { owner, wait } = status;
  if (owner !== null) {
    const progress = startOutlook(status);
    return `${owner} tries now${inParentheses(progress ?? '')}`;
  }
  if (waitCodeOf(status) === 'GIVEN_UP') return 'no further try until you fix the cause';
  const leftMs = wait?.leftMs ?? null;
  return leftMs === null ? 'another try follows' : `next try in ${durationText(leftMs)}`;
}

/** The program's own words in quotation marks. If no program has spoken, the code and Holdfast's finding. */
function wordsOf({ code, detail }: Pick<Failure, 'code' | 'detail'>): string {
  const output = lastOutputIn(detail);
  if (output === null) return detail === '' ? code : `${code}: ${briefly(detail)}`;
  const quote = `"${beginningOf(output, LONGEST_WORDS)}"`;
  // A program that is killed has no time to say why, so its last words alone would mislead.
  const signal = fatalSignalIn(detail);
  return signal === null ? quote : `${signal} after ${quote}`;
}

function briefly(text: string): string {
  return shortened(text.replace(/\s+/g, ' '), LONGEST_WORDS);
}

/** Null unless the group has no owner, and no node can take it. */
export function refusalLine(status: GroupStatus): ProblemLine | null {
  if (waitCodeOf(status) !== 'NO_ELIGIBLE_NODE' || status.owner !== null) return null;
  const refusals = refusalsText(status);
  if (refusals === '')
    return {
      text: `${status.group} is not served: the nodes are checking whether they can run it`,
    };
  return {
    text: `${status.group} cannot start: ${refusals}`,
    outlook: 'it starts as soon as a node can run it',
  };
}

/** The group should run and has no owner, because it has failed or because the nodes refuse it. */
export function isBlocked(status: GroupStatus): boolean {
  const isRefused = refusalLine(status) !== null && refusalsText(status) !== '';
  return isRefused || (AFTER_FAILURES.includes(waitCodeOf(status)) && status.owner === null);
}

/** Such as `LINK_DOWN on node2, node3; NODE_DEAD on node4`. Empty if no node has refused the group. */
export function refusalsText(status: GroupStatus): string {
  const refusals = status.candidates
    .filter(({ code }) => code !== null && !UNCHECKED.includes(code))
    .map(({ node, code }) => {
      const check = status.preflight.find((each) => each.node === node && each.code === code);
      return { node, cause: `${code}${inParentheses(check?.detail ?? '')}` };
    })
    // The ranking of the nodes changes often, and each new text of an alert is notified again.
    .sort((a, b) => a.node.localeCompare(b.node));
  const causes = [...Map.groupBy(refusals, ({ cause }) => cause)].map(
    ([cause, alike]) => `${cause} on ${nodesText(status, alike)}`,
  );
  const more = causes.length > MOST_REFUSALS ? '; and more' : '';
  return causes.slice(0, MOST_REFUSALS).join('; ') + more;
}

function nodesText({ candidates, owner }: GroupStatus, named: readonly { node: string }[]): string {
  const nodes = [...new Set(named.map(({ node }) => node))].sort();
  const members = [...candidates.map(({ node }) => node), ...(owner === null ? [] : [owner])];
  const isAll = nodes.length === members.length && members.every((node) => nodes.includes(node));
  return isAll && nodes.length > 2 ? `all ${nodes.length} nodes` : nodes.join(', ');
}
