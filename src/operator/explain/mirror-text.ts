/** The state of a mirror or a replicated database as text, for the command line, the alerts and the dashboard. */
import { durationText } from '../../lib/duration.ts';
import type { Millis } from '../../lib/ids.ts';
import { sizeText } from '../../lib/size.ts';
import type { GroupStatus, MirrorStatus } from '../api/operator.ts';

type Leg = MirrorStatus['legs'][number];
type Problem = NonNullable<MirrorStatus['problem']>;
type Copy = NonNullable<MirrorStatus['copy']>;
/** How exactly a text gives the figures that change all the time. */
export type Figures = {
  readonly progress: (copy: Copy) => string;
  readonly lag: (bytes: number) => string;
};

export const EXACT: Figures = { progress: exactProgress, lag: exactLag };
const ROUGH: Figures = { progress: roughProgress, lag: roughLag };
/** For a page that stays open. The lag of a healthy standby never changes its text. */
export const STEADY_LAG: Figures = { progress: exactProgress, lag: roughLag };
/** One segment of WAL. */
const SMALL_LAG_BYTES = 16 * 2 ** 20;

/** What holds a leg. */
export function mediumOf({ isReplicated }: Pick<MirrorStatus, 'isReplicated'>): string {
  return isReplicated ? 'directory' : 'disk';
}

/** The only current leg, and the one that needs a copy. Null: both legs are current, or none is. */
export function unequalLegs({
  legs,
}: MirrorStatus): { readonly source: Leg; readonly target: Leg } | null {
  const source = legs.find(({ state }) => state === 'current');
  const target = legs.find(({ state }) => state !== 'current');
  return source && target ? { source, target } : null;
}

/** Why the only current leg cannot serve. Null: there is no such trouble. */
export function lossOfSource(
  { candidates }: Pick<GroupStatus, 'candidates'>,
  mirror: MirrorStatus,
): { readonly kind: 'node' | 'disk'; readonly text: string } | null {
  const source = unequalLegs(mirror)?.source;
  if (source === undefined) return null;
  const place = `the only current leg of ${mirror.resource} is on ${source.node}`;
  if (!source.isNodeAlive) return { kind: 'node', text: `${place}, which is dead` };
  const { node, code } = mirror.problem ?? {};
  const isBarred = candidates.some((each) => each.node === node && each.code === code);
  if (node !== source.node || !isBarred) return null;
  return { kind: 'disk', text: `${place}, whose ${mediumOf(mirror)} is unusable` };
}

/** Both legs will be current without an operator's help. */
export function isCatchingUp({ state }: MirrorStatus): boolean {
  return state === 'pairing' || state === 'copying';
}

/** The owner of a replicated database has not promoted its server yet, and no copy can begin before that. */
function awaitsPrimary({ isReplicated, state, legs }: MirrorStatus): boolean {
  return isReplicated === true && state === 'pairing' && !legs.some(({ role }) => role);
}

/** Why the other leg is not current yet. */
export function catchUpText(mirror: MirrorStatus): string {
  const { source, target } = unequalLegs(mirror) ?? {};
  return awaitsPrimary(mirror)
    ? `${source?.node} replays its WAL before it serves, and then ${target?.node} catches up`
    : `${target?.node} is catching up`;
}

/** Such as `node1 current, node2 incomplete; copying to node2: 42 %, 3 min 10 s left; over lan-a`. */
export function mirrorText(mirror: MirrorStatus, figures: Figures = EXACT): string {
  if (mirror.state === 'not-created') return 'not created';
  const legs = mirror.legs.map(legText).join(', ');
  const lag = mirror.lagBytes === undefined ? null : figures.lag(mirror.lagBytes);
  const parts = [legs, repairText(mirror, figures), lag, linkText(mirror)];
  return parts.filter((part) => part !== null).join('; ');
}

function legText({ node, state, role }: Leg): string {
  return role === undefined ? `${node} ${state}` : `${node} ${state} (${role})`;
}

function linkText({ link }: MirrorStatus): string | null {
  if (link === undefined) return null;
  const { interconnect, preferred = interconnect, isEncrypted } = link;
  const how = isEncrypted === false ? 'in clear text ' : '';
  return `${how}over ${interconnect}${preferred === interconnect ? '' : `, although ${preferred} is preferred`}`;
}

/** For a command that waits, and prints each new text. So the figures change only now and then. */
export function awaitedCopyText(group: string, mirror: MirrorStatus): string {
  const repair = repairText(mirror, ROUGH) ?? 'no leg is current';
  return `both legs of ${group}/${mirror.resource} to be current (${repair})`;
}

function repairText(mirror: MirrorStatus, { progress }: Figures): string | null {
  const { copy, problem } = mirror;
  const target = unequalLegs(mirror)?.target.node;
  if (target === undefined) return problem === undefined ? null : problemText(problem);
  if (copy !== undefined) {
    const trouble = problem === undefined ? '' : `, although ${problemText(problem)}`;
    return `copying to ${target}: ${progress(copy)}${trouble}`;
  }
  if (problem !== undefined) return `no copy, because ${problemText(problem)}`;
  return mirror.lagBytes === undefined && !awaitsPrimary(mirror)
    ? `a copy to ${target} is about to begin`
    : catchUpText(mirror);
}

/** Names the node, because either one may have the problem. It has no detail that could change. */
export function causeText(problem: Problem): string {
  return plainCause(problem) ?? `${problem.node} has ${problem.code}`;
}

function problemText(problem: Problem): string {
  const needsDetail = plainCause(problem) === null && problem.detail !== '';
  return needsDetail ? `${causeText(problem)}: ${problem.detail}` : causeText(problem);
}

/** Null: the operator needs the problem's code. */
function plainCause({ node, code, detail }: Problem): string | null {
  if (code === 'NODE_DEAD') return `${node} is dead`;
  return code === 'MIRROR_SUSPENDED' || code === 'REPLICA_NO_PRIMARY' ? detail : null;
}

function percentOf({ doneBytes, totalBytes }: Copy): number {
  return totalBytes === 0 ? 100 : Math.floor((100 * doneBytes) / totalBytes);
}

function exactProgress(copy: Copy): string {
  return `${percentOf(copy)} %${copy.leftMs === null ? '' : `, ${durationText(copy.leftMs)} left`}`;
}

function roughProgress(copy: Copy): string {
  const percent = 10 * Math.floor(percentOf(copy) / 10);
  return `${percent} %${copy.leftMs === null ? '' : `, less than ${roundedUp(copy.leftMs)} left`}`;
}

function exactLag(bytes: number): string {
  if (bytes === 0) return 'no lag';
  return bytes < 1_024 ? 'lag under 1 KiB' : `lag ${sizeText(bytes)}`;
}

/** The next power of two. */
function roughLag(bytes: number): string {
  const bound = Math.max(SMALL_LAG_BYTES, 2 ** Math.ceil(Math.log2(bytes + 1)));
  return `lag under ${sizeText(bound).replace('.0', '')}`;
}

function roundedUp(ms: Millis): string {
  const minutes = Math.floor(ms / 60_000) + 1;
  if (minutes > 120) return `${Math.ceil(minutes / 60)} h`;
  return `${minutes > 10 ? 10 * Math.ceil(minutes / 10) : minutes} min`;
}
