/** The form of each `holdfast why`: the answer, what to do, and the evidence in the order of time. */

import type { HistoryEntry } from '../../cluster/state.ts';
import { isProblemCode } from '../../lib/error.ts';
import { PROBLEMS, type ProblemCode } from '../../lib/problems.ts';
import type { ClusterStatus, Explanation, MountStatus, Sentence } from '../api/operator.ts';
import { entryText } from './entry.ts';

export type History = readonly HistoryEntry[];

/** `why` shows this many entries of a kind. `holdfast history` has the rest. */
export const NEWEST = 3;
const ANSWER = { lines: 3, columns: 100 } as const;
/** A line break wastes the rest of its line. */
const SPARE_COLUMNS = 20;

/** Sorts the evidence, and puts the name into the remedies. The evidence has the whole of an answer that is cut. */
export function explanation({ kind, name, answer, remedies, sentences }: Explanation): Explanation {
  const spareLines = ANSWER.lines - answer.length;
  const short = answer.map((text, at) => {
    const further = at === answer.length - 1 ? spareLines : 0;
    const most = ANSWER.columns + further * (ANSWER.columns - SPARE_COLUMNS);
    const line = text.replaceAll('\n', ' ');
    return line.length <= most ? line : `${line.slice(0, most - 1)}…`;
  });
  const cut = answer.filter(
    (whole) => !short.includes(whole) && !sentences.some(({ text }) => text.includes(whole)),
  );
  const placeOf = ({ index }: Sentence) => index ?? Number.MAX_SAFE_INTEGER;
  const placeholder = new RegExp(`\\b${kind.toUpperCase()}\\b`, 'g');
  return {
    kind,
    name,
    answer: short,
    remedies: remedies.map((text) => text.replace(placeholder, name)),
    sentences: [...cut.map(now), ...sentences].sort((a, b) => placeOf(a) - placeOf(b)),
  };
}

export const now = (text: string): Sentence => ({ text, index: null });

/** The history is bounded, so the entry may be missing. */
export function proven(entry: HistoryEntry | undefined, text: string): Sentence {
  return { text, index: entry?.index ?? null, atMs: entry?.atMs };
}

export const quoted = (entry: HistoryEntry): Sentence => proven(entry, `${entryText(entry)}.`);

/** A mount that an operator does not want is no trouble. */
export function mountTroubles({ state, wanted, code }: MountStatus): readonly string[] {
  const mayWait = state === 'expelled' && code !== 'VOLUME_NEEDS_RESET';
  return wanted ? [code ?? '', mayWait ? 'VOLUME_EXPELLED' : ''] : [];
}

/** A text with the problem code of a missing quorum. Empty: this node is quorate. */
export function quorumTrouble({ quorate, why }: ClusterStatus): string {
  return quorate || /^[A-Z_]+: /.test(why) ? why : 'NO_QUORUM';
}

export type Remedies = Readonly<Partial<Record<ProblemCode, string>>>;

/**
 * The remedy of each problem code that occurs in the texts. "Nothing to do" counts only if all codes say so.
 *
 * @param own replaces the usual remedies of some codes
 */
export function remediesIn(texts: readonly string[], own: Remedies = {}): readonly string[] {
  const codes = new Set(texts.join(' ').match(/\b[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+\b/g));
  // Its remedy is to read the reason of each node, and `why` shows those.
  codes.delete('NO_ELIGIBLE_NODE');
  const all = [...codes]
    .filter(isProblemCode)
    .map((code) => `${code}: ${own[code] ?? PROBLEMS[code].remedy}`);
  const tasks = all.filter((text) => !text.includes(': nothing to do'));
  return tasks.length > 0 ? tasks : all;
}

/** The orders that `status` proposes for this subject, such as the end of a standby. */
export function ordersFor(
  { verdict }: ClusterStatus,
  kind: Explanation['kind'],
  name: string,
): readonly string[] {
  return verdict.dangers
    .filter((alert) => alert.kind === kind && alert.name === name)
    .filter(({ command }) => !/^holdfast (why|problems) /.test(command))
    .map(({ text, command }) => `${text}. The next step is \`${command}\`.`);
}
