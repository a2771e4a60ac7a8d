/**
 * Reads Pacemaker's durations: a number with an optional unit, or a period of ISO 8601.
 *
 * Pacemaker cuts a fraction off, and takes no period as a timeout. The import keeps what the author wrote, and says so.
 *
 * Reference: Pacemaker's `pcmk__parse_ms` and `pcmk_parse_interval_spec` in lib/common/strings.c.
 */

/** Pacemaker looks only at the beginning of a unit, so `5minutes` is valid. A plain number counts seconds. */
const UNITS_MS = [
  [/^ms/i, 1],
  [/^us/i, 0.001],
  [/^(s|$)/i, 1_000],
  [/^m/i, 60_000],
  [/^h/i, 3_600_000],
] as const;

const DATE_SECONDS = { Y: 365 * 86_400, M: 30 * 86_400, W: 7 * 86_400, D: 86_400, H: 3_600, S: 1 };
const TIME_SECONDS = { ...DATE_SECONDS, M: 60 };

const NUMBER = /^\s*\+?(\d+)(\.[\d.]*)?\s*(\D.*)?$/s;
const PERIOD = /^P((?:\d+[YMWDHS])*)(?:T((?:\d+[YMWDHS])+))?\s*$/;

/** Returns null for a form that Pacemaker does not accept. */
export function readMillis(text: string): number | null {
  const [, date = '', time = ''] = PERIOD.exec(text) ?? [];
  if (date || time) return 1_000 * (secondsIn(date, DATE_SECONDS) + secondsIn(time, TIME_SECONDS));
  const [, whole, fraction = '', unit = ''] = NUMBER.exec(text) ?? [];
  const unitMs = UNITS_MS.find(([units]) => units.test(unit))?.[1];
  if (whole === undefined || unitMs === undefined) return null;
  return Math.round(Number.parseFloat(whole + fraction) * unitMs);
}

function secondsIn(part: string, units: Readonly<Record<string, number>>): number {
  return part
    .matchAll(/(\d+)(\D)/g)
    .reduce((total, [, amount, unit = '']) => total + Number(amount) * (units[unit] ?? 0), 0);
}

/** Returns undefined for zero, with which Pacemaker means "none", and for a form that it does not accept. */
export const millisOf = (text = ''): number | undefined => readMillis(text) || undefined;

/** As in a `groups.yaml`. */
export function duration(text: string | undefined): string | undefined {
  const ms = millisOf(text);
  return ms === undefined ? undefined : `${ms / 1_000}s`;
}

/** What the operator must know about a duration that the file should carry. Null if both programs read it alike. */
export function remarkOnDuration(name: string, text: string | undefined): string | null {
  if (text === undefined) return null;
  const written = `${name}=${text}`;
  if (readMillis(text) === null) return `${written} is no valid duration, so the default applies.`;
  const meant = `The file has ${duration(text) ?? 'the default'} for ${written}`;
  if (PERIOD.test(text) && /[ _]timeout$/.test(name))
    return `${meant}, although Pacemaker ignores a timeout in that form.`;
  if (/\.\d*[1-9]/.test(text)) return `${meant}, although Pacemaker ignores the fraction.`;
  return null;
}
