/** Durations for people: the one way in which the command line, the log and the dashboard write them. */
import type { Millis } from './ids.ts';

/** As people say them: `12 ms`, `4.2 s`, `1 min 23 s`, `3 h 5 min`, `2 d 7 h`. */
export function durationText(ms: Millis): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 60_000) return `${(ms / 1_000).toFixed(1)} s`;
  const minutes = Math.floor(ms / 60_000);
  if (minutes < 60) return `${minutes} min ${Math.floor((ms % 60_000) / 1_000)} s`;
  const hours = Math.floor(minutes / 60);
  if (hours < 48) return `${hours} h ${minutes % 60} min`;
  return `${Math.floor(hours / 24)} d ${hours % 24} h`;
}

/** Exact, as in a file: `250ms`, `2s`, `1min`. */
export function writtenDuration(ms: Millis): string {
  if (ms % 60_000 === 0) return `${ms / 60_000}min`;
  return ms % 1_000 === 0 ? `${ms / 1_000}s` : `${ms}ms`;
}

export const UNIT_MS = { ms: 1, s: 1_000, min: 60_000, h: 3_600_000, d: 86_400_000 } as const;
const UNITS: Readonly<Record<string, number>> = UNIT_MS;

export const DURATION_PATTERN = /^\s*(\d+(?:\.\d+)?)\s*(ms|s|min|h)\s*$/;

/** Reads `200ms`, `1.5s`, `2min` or `1h`. Returns null for any other text. */
export function readDuration(text: string): Millis | null {
  const [, amount, unit = ''] = DURATION_PATTERN.exec(text) ?? [];
  const ms = Number(amount) * Number(UNITS[unit]);
  return Number.isFinite(ms) ? ms : null;
}

/**
 * What to tell the person who wrote a number without a unit, as `CAUSE; REMEDY`. Null for any other value.
 * systemd and Pacemaker read such a number as seconds, so that is the first suggestion.
 */
export function missingUnit(value: unknown): string | null {
  const amount = typeof value === 'number' || typeof value === 'string' ? `${value}`.trim() : '';
  if (!/^\d+(\.\d+)?$/.test(amount) || Number(amount) === 0) return null;
  return `the duration ${amount} has no unit; write ${amount}s, or ${amount}ms if you mean milliseconds`;
}
