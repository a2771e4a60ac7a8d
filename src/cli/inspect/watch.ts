/**
 * `holdfast watch` prints one line for each event. With `--status` it redraws the status after each event and once
 * a second. It does that on a terminal's alternate screen; into a pipe it prints one status after the other.
 */
import { SingleFlight } from '../../linux/single-flight.ts';
import type { WatchedEvent } from '../../operator/api/operator.ts';
import { localTime } from '../../operator/explain/entry.ts';
import { type CommandContext, interruptible, printResult, statusOf } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { eventText } from '../render/history.ts';
import { renderStatus } from '../render/status.ts';
import { harmless } from '../render/terminal.ts';

/** @throws {HoldfastError} DAEMON_UNREACHABLE when the daemon ends. */
export async function watch(
  context: CommandContext,
  { after = null, status = false }: { readonly after?: number | null; readonly status?: boolean },
): Promise<ExitCode> {
  const seen = (event: WatchedEvent): void => {
    printResult(context, event, [`${whenText(event)}  ${eventText(event)}`]);
  };
  await interruptible((signal) =>
    status ? watchStatus(context, signal) : context.client.watch(seen, { signal, after }),
  );
  return EXIT.ok;
}

/** `Dec 18 17:05:09.042`: when the event happened, by the clock of the daemon that recorded it. */
export function whenText(event: WatchedEvent): string {
  const dated = event.kind === 'history' ? event.entry : event;
  const atMs = 'atMs' in dated ? dated.atMs : undefined;
  if (atMs === undefined) return '-'.padEnd(19);
  return `${localTime(atMs)}.${String(Math.floor(atMs % 1_000)).padStart(3, '0')}`;
}

const EVERY_MS = 1_000;
const ENTER = '\u001b[?1049h\u001b[?25l';
const LEAVE = '\u001b[?25h\u001b[?1049l';
/** Home; each line is cleared to its end, and then the rest of the screen. */
const HOME = '\u001b[H';
const CLEAR_LINE = '\u001b[K';
const CLEAR_REST = '\u001b[J';

async function watchStatus(context: CommandContext, signal: AbortSignal): Promise<void> {
  const screen = context.terminal.wraps && !context.json;
  const drawing = new SingleFlight<void>();
  const draw = () => drawing.ask('status', () => drawOnce(context, screen));
  if (screen) process.stdout.write(ENTER);
  // A single request may fail. The stream of events reports a daemon that is gone.
  const redraw = (): void => void draw().catch(() => undefined);
  const timer = setInterval(redraw, EVERY_MS);
  try {
    await draw();
    await context.client.watch(redraw, { signal });
  } finally {
    clearInterval(timer);
    if (screen) process.stdout.write(LEAVE);
  }
}

async function drawOnce(context: CommandContext, screen: boolean): Promise<void> {
  const answer = await statusOf(context);
  const lines = renderStatus(context.terminal, answer);
  if (screen) process.stdout.write(frame(lines, process.stdout.rows));
  else printResult(context, answer, [...lines, '']);
}

/** Cuts off the lines that do not fit, because a screen that scrolls cannot be redrawn. */
export function frame(lines: readonly string[], rows: number): string {
  const shown = lines.slice(0, Math.max(1, rows - 1));
  return HOME + shown.map((line) => `${harmless(line)}${CLEAR_LINE}\n`).join('') + CLEAR_REST;
}
