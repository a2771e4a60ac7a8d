/**
 * An outage and an availability in words. The command line, `why`, the notifications and the dashboard all use these.
 */
import type { Cause } from '../../cluster/outages/schema.ts';
import { durationText } from '../../lib/duration.ts';
import type { Availability, OutagePart, OutageSummary } from '../api/operator.ts';

/** `6.9 s`, or `up to 41.0 s` if a part of the time is unknown. */
export function lengthText({
  knownMs,
  unknownMs,
}: Pick<OutageSummary, 'knownMs' | 'unknownMs'>): string {
  return `${unknownMs > 0 ? 'up to ' : ''}${durationText(knownMs + unknownMs)}`;
}

/** No node can tell whether the group was served at any moment of it. */
export function isWhollyUnknown({ knownMs, unknownMs }: OutageSummary): boolean {
  return knownMs === 0 && unknownMs > 0;
}

export function kindText(outage: OutageSummary): 'planned' | 'unplanned' | 'unknown' {
  return isWhollyUnknown(outage) ? 'unknown' : outage.isPlanned ? 'planned' : 'unplanned';
}

const ORDERS: Partial<Record<Cause['kind'], string>> = {
  move: 'move',
  shutdown: 'switchover',
  restart: 'restart',
  change: 'edit',
  stop: 'stop',
};

/** What happened, such as `failover from node1 to node2`. */
export function outageName(outage: OutageSummary): string {
  const { isPlanned, from, to, endMs, cause } = outage;
  if (isWhollyUnknown(outage))
    return endMs === null ? 'state unknown' : `possible outage on ${from}`;
  if (from === null) {
    if (isPlanned) return to === null ? 'start' : `start on ${to}`;
    return to === null ? 'failed to start' : `failed starts before ${to} served`;
  }
  const order = ORDERS[cause.kind];
  const hasMoved = to !== null && to !== from;
  if (order === undefined) {
    if (hasMoved) return `failover from ${from} to ${to}`;
    return to === null ? `failed on ${from}` : `outage on ${from}`;
  }
  const isMove = cause.kind === 'move' || cause.kind === 'shutdown';
  const begun = `${order} ${isMove ? 'from' : 'on'} ${from}`;
  if (!isPlanned) return `failed ${begun}${to === null ? '' : `, then served by ${to}`}`;
  if (isMove) return to === null ? begun : `${begun} ${hasMoved ? 'to' : 'back to'} ${to}`;
  return hasMoved || (to !== null && cause.kind === 'stop') ? `${begun}, start on ${to}` : begun;
}

export function causeText({ kind, node, resource, code, detail }: Cause): string {
  const more = detail === '' ? '' : ` (${detail})`;
  switch (kind) {
    case 'start':
      return 'it was told to start';
    case 'move':
      return `a move was ordered${more}`;
    case 'stop':
      return `a stop was ordered${more}`;
    case 'restart':
      return `a restart${resource === undefined ? '' : ` of ${resource}`} was ordered${more}`;
    case 'change':
      return `an edit restarted a part of it${more}`;
    case 'shutdown':
      return `the daemon on ${node} ended, and stopped it gracefully`;
    case 'node-lost':
      return `${node} stopped answering${more}`;
    case 'daemon-lost':
      return `the daemon on ${node} crashed or hung${more}`;
    case 'node-restarted':
      return `${node} no longer ran it${more}`;
    case 'failure': {
      const words = [code, detail].filter(Boolean).join(': ');
      return `${resource ?? 'it'} failed on ${node}${words === '' ? '' : ` (${words})`}`;
    }
    case 'lease':
      return `${node} could not renew its lease`;
    case 'storage':
      return `${node} had to wait for its storage${more}`;
    case 'network':
      return `${node} was cut off from the clients' network${more}`;
    case 'blocked':
      return 'no node could take it';
    case 'other':
      return node === null ? `this node cannot tell${more}` : `${node} did not serve it${more}`;
  }
}

export function causesText({ cause, setback }: OutageSummary): string {
  return `${causeText(cause)}${setback === undefined ? '' : `; then ${causeText(setback)}`}`;
}

/** Such as `an unplanned outage of 10.1 s`. */
export function outagePhrase(outage: OutageSummary): string {
  const kind = { planned: 'a planned', unplanned: 'an unplanned', unknown: 'a possible' };
  return `${kind[kindText(outage)]} outage of ${lengthText(outage)}`;
}

/** A first start interrupts nothing. */
export function isFirstStart({ from, isPlanned }: OutageSummary): boolean {
  return from === null && isPlanned;
}

const WAITS: Readonly<Record<NonNullable<OutagePart['waitsFor']>, string>> = {
  unknown: 'perhaps still served',
  recovery: 'with the old owner',
  stop: 'for the stop',
  node: 'for a node',
  operator: 'stopped on purpose',
  takeover: 'for lease and commits',
  retries: 'further takeovers',
};

/** The resource of a part, or what it waits for. Empty for the phases of the leader. */
export function partSubject({
  resource,
  waitsFor,
  hasFailed,
}: Pick<OutagePart, 'resource' | 'waitsFor' | 'hasFailed'>): string {
  if (waitsFor !== undefined) return WAITS[waitsFor];
  return `${resource ?? ''}${hasFailed ? ' (failed)' : ''}`;
}

type Timed = Pick<OutagePart, 'phase' | 'resource' | 'waitsFor' | 'durationMs'>;

/** `detect 104 ms, disk 14 ms, db 3.7 s`: one figure for each resource, and for each other kind of part. */
export function partsText(parts: readonly Timed[]): string {
  const nameOf = ({ phase, resource, waitsFor }: Timed) => {
    if (waitsFor !== undefined)
      return `waiting ${WAITS[waitsFor]}`.replace(/^waiting (?!for|with)/, '');
    return resource === undefined ? phase : phase === 'stop' ? `stop of ${resource}` : resource;
  };
  return [...Map.groupBy(parts, nameOf)]
    .map(
      ([name, own]) =>
        `${name} ${durationText(own.reduce((sum, part) => sum + part.durationMs, 0))}`,
    )
    .join(', ');
}

/** Rounded down, so that only a time without any outage reads `100 %`. Null: no time is covered. */
export function servedShareText({
  servedMs,
  plannedMs,
  unplannedMs,
  unknownMs,
}: Availability): string | null {
  const wholeMs = servedMs + plannedMs + unplannedMs + unknownMs;
  if (wholeMs === 0) return null;
  if (servedMs === wholeMs) return '100 %';
  return `${(Math.floor((servedMs / wholeMs) * 1e6) / 1e4).toFixed(4)} %`;
}

/** `4.2 s in 3`, or `-` without any. */
export function downText(ms: number, count = 0): string {
  if (ms === 0 && count === 0) return '-';
  return count === 0 ? durationText(ms) : `${durationText(ms)} in ${count}`;
}
