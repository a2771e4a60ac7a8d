/** One entry of the replicated history as text, for the command line, the notifications and the dashboard. */

import type { HistoryEntry } from '../../cluster/state.ts';
import { durationText } from '../../lib/duration.ts';
import type { Millis } from '../../lib/ids.ts';

export function entryText(entry: HistoryEntry): string {
  const { event, node, from, reason, detail } = entry;
  const who = node ?? 'nobody';
  const aim = node === null ? '' : ` to ${node}`;
  const more = inParentheses(detail);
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
      return `role of ${who}${more}`;
    case 'recovered':
      return `an operator recovered the cluster after it lost its majority${more}`;
    case 'defined':
      return `defined${more}`;
    case 'deleted':
      return `deleted${more}`;
    case 'assigned':
      return `${reason ?? 'assigned'}: ${from ?? 'nobody'} -> ${who}${evidenceText(entry)}${more}`;
    case 'released':
      return `${reason ?? 'release'}: ${from ?? 'the owner'} was told to hand it over${aim}${more}`;
    case 'stopped':
      return `stopped on ${who}${more}`;
    case 'fenced':
      return `fenced by ${who}${more}`;
    case 'serving':
      return `served by ${who}${entry.stamps.length === 0 ? '' : ', '}${phasesText(entry.stamps)}${more}`;
    case 'takeover-failed':
      return `takeover by ${who} failed${more}`;
    case 'mode':
      return `mode${node === null ? '' : ` of ${node}`}${more}`;
    case 'level':
      return `feature level${more}`;
    case 'forgotten':
      return `forgotten${node === null ? '' : ` of ${node}`}${more}`;
    case 'location-preference':
      return `wanted on ${node ?? 'no node in particular'}${more}`;
    case 'capacity':
      return `capacity of ${who}${more}`;
    case 'expired':
      return `the last lease of ${who} has run out${more}`;
    case 'to-be-defined':
      return `will be defined anew${more}`;
  }
}

function evidenceText({ evidence }: HistoryEntry): string {
  if (evidence === null) return '';
  const silence = Object.entries(evidence.perInterconnectMs).map(
    ([interconnect, ms]) => `${interconnect} ${durationText(ms)}`,
  );
  const silent = silence.length === 0 ? '' : ` (silent: ${silence.join(', ')})`;
  const detail = evidence.detail === '' ? '' : `: ${evidence.detail}`;
  return `; ${evidence.kind}, seen by ${evidence.observer}${silent}${detail}`;
}

export function phasesText(stamps: HistoryEntry['stamps']): string {
  return stamps.map(({ phase, durationMs }) => `${phase} ${durationText(durationMs)}`).join(', ');
}

export const inParentheses = (text: string): string => (text === '' ? '' : ` (${text})`);

/** `Dec 18 17:05:09`, in the reader's time zone, as syslog writes it. */
export function localTime(atMs: Millis): string {
  // ECMA-262 fixes the form: `Fri Dec 08 2026 17:05:09 GMT…`.
  const [, month, day = '', , clock] = new Date(atMs).toString().split(' ');
  return `${month} ${day.replace(/^0/, ' ')} ${clock}`;
}

/** `#1036 Dec 18 17:05:09`: an index that `holdfast history` shows as well, and when it was committed. */
export function placeInLog(index: number, atMs: Millis | undefined): string {
  return atMs === undefined ? `#${index}` : `#${index} ${localTime(atMs)}`;
}
