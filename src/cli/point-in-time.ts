/** Reads the value of `--since` and `--until`. A time without a zone is local, as in `journalctl`. */
import { InvalidArgumentError } from 'commander';
import { UNIT_MS } from '../lib/duration.ts';

const AGO = /^-?(\d+) ?(s|min|h|d|w)(?: ago)?$/;
const AGO_UNIT_MS: Readonly<Record<string, number>> = { ...UNIT_MS, w: 7 * UNIT_MS.d };
const DAYS_BACK: Readonly<Record<string, number>> = { today: 0, yesterday: 1 };
const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');
/** As `holdfast history` prints it. */
const PRINTED = /^([A-Z][a-z]{2}) +(\d\d?)(?: (\d\d:\d\d(?::\d\d)?))?$/;
const FORMS =
  "expected a time such as '2026-12-18 17:05', 'Dec 18 17:05:09', 17:05, yesterday, 12h or 30d";

/** In milliseconds since 1970. A date alone means the beginning of that day. */
export function pointInTime(
  text: string,
  _previous?: unknown,
  now: Temporal.ZonedDateTime = Temporal.Now.zonedDateTimeISO(),
): number {
  try {
    return Math.max(0, read(text.trim().replace(/(?<=^| )\d:/, '0$&'), now));
  } catch (error) {
    if (error instanceof RangeError) throw new InvalidArgumentError(FORMS);
    throw error;
  }
}

/** @throws RangeError */
function read(text: string, now: Temporal.ZonedDateTime): number {
  const [, amount, unit = ''] = AGO.exec(text) ?? [];
  if (amount !== undefined)
    return now.epochMilliseconds - Number(amount) * (AGO_UNIT_MS[unit] ?? 0);
  if (text === 'now') return now.epochMilliseconds;
  if (Object.hasOwn(DAYS_BACK, text))
    return now.subtract({ days: DAYS_BACK[text] ?? 0 }).startOfDay().epochMilliseconds;
  if (/^\d\d:\d\d(:\d\d)?$/.test(text)) return now.withPlainTime(text).epochMilliseconds;
  const [, month, day, clock = '00:00'] = PRINTED.exec(text) ?? [];
  if (month !== undefined) {
    const date = { month: MONTHS.indexOf(month) + 1, day: Number(day) };
    const isAhead = date.month > now.month || (date.month === now.month && date.day > now.day);
    const year = now.year - Number(isAhead);
    return now.with({ year, ...date }, { overflow: 'reject' }).withPlainTime(clock)
      .epochMilliseconds;
  }
  if (/:\d\d(\.\d+)?(Z|[+-]\d\d(:?\d\d)?)$/i.test(text))
    return Temporal.Instant.from(text).epochMilliseconds;
  return Temporal.PlainDateTime.from(text).toZonedDateTime(now.timeZoneId).epochMilliseconds;
}
