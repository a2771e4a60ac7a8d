/**
 * `holdfast debug replay TRACE` plays a trace again, and shows the first effect that differs from the recorded
 * one. With `--list` it also prints the steps. It needs no daemon.
 */

import type { TraceLine } from '../../daemon/trace/recorder.ts';
import type { Difference, Replay } from '../../daemon/trace/replay.ts';
import { traceFiles, traceLines } from '../../daemon/trace/trace-file.ts';
import { tryDecode } from '../../lib/codec.ts';
import { HoldfastError } from '../../lib/error.ts';
import { releaseVersion } from '../../linux/host/release.ts';
import type { CommandContext } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';

export type ReplayOptions = {
  readonly list?: boolean | undefined;
  /** Lists routine steps too. */
  readonly all?: boolean | undefined;
  readonly node?: string | undefined;
  /** Lists from this time on: milliseconds on the clock of the node. */
  readonly from?: number | undefined;
};

type Fields = Readonly<Record<string, unknown>>;

/** The events, effects and messages that a healthy cluster has many times a second. */
const ROUTINE =
  /^(deadline|turn-ended|wake-at|(send-)?heartbeat|(append|lease-round)(-reply)?|renew(ed)?|.*preflight.*)$/;

/**
 * Exits with 1 at a difference. A damaged file does not stop the replay of the files after it.
 * @throws HoldfastError TRACE_UNREADABLE for the first damaged file, or if there is no step.
 */
export async function replay(
  context: CommandContext,
  path: string,
  options: ReplayOptions,
): Promise<ExitCode> {
  const player = new (await import('../../daemon/trace/replay.ts')).Replay();
  let damage: HoldfastError | null = null;
  // If the path cannot be listed, reading it gives the error.
  for (const file of await traceFiles(path).catch(() => [path])) {
    const place = { file, line: 0 };
    try {
      for await (const text of traceLines(file)) {
        place.line += 1;
        const line: TraceLine = JSON.parse(text);
        if (options.node !== undefined && line.node !== options.node && !('note' in line)) continue;
        const difference = player.feed(line);
        if (difference !== null) return report(context, player, { ...difference, ...place });
        if (!isListed(line, options)) continue;
        if (context.json) context.printJson(line);
        else context.print(draw(line, context.terminal.width));
      }
    } catch (cause) {
      damage ??= new HoldfastError('TRACE_UNREADABLE', { ...place, detail: String(cause) });
    }
  }
  if (player.steps > 0) report(context, player, null);
  else damage ??= new HoldfastError('TRACE_UNREADABLE', { file: path, detail: 'it holds no step' });
  if (damage !== null) throw damage;
  return EXIT.ok;
}

function report(
  context: CommandContext,
  { steps, effects, crashes, versions }: Replay,
  difference: (Difference & { readonly file: string; readonly line: number }) | null,
): ExitCode {
  const lines = crashes.map((error) => `The daemon crashed, and so did the replay: ${error}`);
  if (difference === null) {
    lines.push(`Replayed ${steps} events. All ${effects} effects are the same as recorded.`);
  } else {
    const { step, before, index, recorded, replayed, file, line } = difference;
    lines.push(
      `The replay differs after ${steps} events: ${file}, line ${line}.`,
      '',
      ...[...before, { ...step, outputs: [] }].flatMap((shownStep) =>
        draw(shownStep, context.terminal.width),
      ),
      '',
      `Effect ${index + 1} of the last event differs.`,
      `  recorded: ${describe(recorded)}`,
      `  replayed: ${describe(replayed)}`,
      `The trace is from release ${[...versions].join(', ')}. This is release ${releaseVersion()}.`,
    );
  }
  if (context.json)
    context.printJson({ ok: difference === null, events: steps, effects, crashes, difference });
  else context.print(lines);
  return difference === null ? EXIT.ok : EXIT.refused;
}

function isListed(line: TraceLine, { list, all, from }: ReplayOptions): boolean {
  const lists = list === true || all === true || from !== undefined;
  if (!lists || 'checkpoint' in line || line.atMs < (from ?? 0)) return false;
  if (all === true || 'note' in line || line.outputs === null) return true;
  return [line.event, ...line.outputs].some(
    (recorded) => !ROUTINE.test(String(contentOf(recorded)['kind'])),
  );
}

/** One line for the event, and one for each effect. */
function draw(line: TraceLine, width: number): readonly string[] {
  if ('note' in line) return [`${'──'.padStart(12)} ${line.node}: ${line.note}`];
  if ('checkpoint' in line) return [];
  const head = `${line.atMs.toFixed(1).padStart(12)} ${line.node}`;
  const effects = (line.outputs ?? []).filter(
    (recorded) => contentOf(recorded)['kind'] !== 'wake-at',
  );
  return [
    `${head} ${describe(line.event)}`,
    ...effects.map((recorded) => `${' '.repeat(head.length)}   → ${describe(recorded)}`),
  ].map((text) => text.slice(0, width));
}

function describe(image: unknown): string {
  if (image === null) return 'no effect';
  const { kind, ...fields } = contentOf(image);
  const facts = Object.entries(fields).map(
    ([key, recorded]) => `${key}=${JSON.stringify(recorded, unpack)}`,
  );
  return [kind, ...facts].join(' ').replaceAll('"', '');
}

/** For an event or effect that only carries a message: the message. */
function contentOf(image: unknown): Fields {
  return ((image as Fields)['message'] ?? image) as Fields;
}

/** Shows a log entry as its command. */
function unpack(_key: string, value: Fields | null): unknown {
  if (value?.['$'] === undefined) return value;
  if (value['$'] !== 'bytes') return value['of'];
  const bytes = Buffer.from(String(value['of']), 'base64');
  const decoded = tryDecode(bytes);
  return decoded.ok ? decoded.value : `${bytes.length} bytes`;
}
