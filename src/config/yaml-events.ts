/**
 * Calls the YAML parser. Its result is a flat list of events, each with its offsets in the text.
 *
 * People close a list as they do in JSON, with the `]` below the beginning of its key. YAML 1.2 wants that line
 * indented by one more space, and so does the parser. It therefore gets a copy of the text that has these spaces.
 * The copy also has spaces for the tabs between words, because inside brackets the parser takes those for indentation.
 * All offsets are translated back, so each value is still cut from the original.
 */
import { EVENT_ID, type Event, parseEvents, YAMLException } from 'js-yaml';
import { LIMITS } from '../lib/limits.ts';
import { failure, type Result, success } from '../lib/result.ts';

/** `reason` is in the parser's words. */
export type ParserError = {
  readonly code: 'CONFIG_SYNTAX';
  readonly offset: number;
  readonly reason: string;
};

/** A `]` or `}` that begins a line, except for the first line of a block scalar, which sets its indentation. */
const CLOSING_BRACKET = /[\]}](?<=\n *.)(?<!\s[|>][-+\d]*(?:[ \t]+#.*|[ \t]*)\r?\n\s*.)/g;
const BETWEEN_WORDS = /(?<=[^ \t\r\n])[ \t]+/g;

export function eventsOf(text: string): Result<readonly Event[], ParserError> {
  const added: number[] = [];
  const spaced = text.includes('\t')
    ? text.replace(BETWEEN_WORDS, (blanks) => ' '.repeat(blanks.length))
    : text;
  const padded = spaced.replace(CLOSING_BRACKET, (bracket, offset: number) => {
    added.push(offset + added.length);
    return ` ${bracket}`;
  });
  const original = (offset: number): number => offset - countBelow(added, offset);
  try {
    // This protects the stack. The parser counts up to two levels more than `yaml-tree.ts`, which has the exact limit.
    const events = parseEvents(padded, { maxDepth: LIMITS.nesting.most + 2 });
    if (added.length > 0) for (const event of events) moveOffsets(event, original);
    return success(events);
  } catch (error) {
    if (!(error instanceof YAMLException)) throw error;
    const offset = original(error.mark?.position ?? 0);
    return failure({ code: 'CONFIG_SYNTAX', offset, reason: error.reason });
  }
}

function moveOffsets(event: Event, moved: (offset: number) => number): void {
  if (event.type === EVENT_ID.DOCUMENT || event.type === EVENT_ID.POP) return;
  [event.anchorStart, event.anchorEnd] = [moved(event.anchorStart), moved(event.anchorEnd)];
  if (event.type === EVENT_ID.ALIAS) return;
  [event.tagStart, event.tagEnd] = [moved(event.tagStart), moved(event.tagEnd)];
  if (event.type !== EVENT_ID.SCALAR) event.start = moved(event.start);
  else [event.valueStart, event.valueEnd] = [moved(event.valueStart), moved(event.valueEnd)];
}

/** How many of the sorted numbers are less than `bound`. */
export function countBelow(sorted: readonly number[], bound: number): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((sorted[middle] ?? bound) < bound) low = middle + 1;
    else high = middle;
  }
  return low;
}
