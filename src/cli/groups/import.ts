/** `holdfast group import` translates a Pacemaker cluster. It needs no daemon, and changes neither cluster. */
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { LIMITS, limitText } from '../../lib/limits.ts';
import { textOf } from '../../lib/text.ts';
import { createFile } from '../../linux/host/trusted-path.ts';
import { readInput } from '../../linux/input.ts';
import { type CommandContext, printResult } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { tooLarge } from '../pacemaker/element.ts';
import { type Imported, translate } from '../pacemaker/translate.ts';
import type { Note } from '../pacemaker/unsupported.ts';
import { counted } from '../render/faults.ts';
import { renderTable } from '../render/table.ts';
import { harmless, type Lines, type Terminal, wrapped } from '../render/terminal.ts';

type ImportOptions = {
  readonly output: string;
  readonly device?: string;
};

/** @throws {HoldfastError} IMPORT_UNREADABLE, IMPORT_TOO_LARGE, IMPORT_NOT_WRITTEN, NOT_UTF8, TOO_MANY_GROUPS */
export async function importCluster(
  context: CommandContext,
  file: string,
  options: ImportOptions,
): Promise<ExitCode> {
  const imported = translate(await read(file), options.device);
  const { text, wanted: _, ...list } = imported;
  // The parameters of agents may hold passwords.
  await createFile(options.output, text, 0o600).catch((cause: unknown) => {
    throw new HoldfastError('IMPORT_NOT_WRITTEN', { detail: messageOf(cause) }, { cause });
  });
  const lines = renderList(context.terminal, imported, options.output);
  return printResult(context, { ok: true, file: options.output, ...list }, lines);
}

async function read(file: string): Promise<string> {
  const source = file === '-' ? 'the standard input' : file;
  const bytes = await readInput(file, LIMITS.cibBytes.most).catch((cause: unknown) => {
    const context = { place: file, detail: messageOf(cause) };
    throw new HoldfastError('IMPORT_UNREADABLE', context, { cause });
  });
  if (bytes.length > LIMITS.cibBytes.most)
    throw tooLarge(`${source} is too large; ${limitText(LIMITS.cibBytes)}`);
  return textOf(bytes, source);
}

function renderList(
  terminal: Terminal,
  { translated, listed, notes, migrations, blanks, wanted }: Imported,
  file: string,
): Lines {
  const rows = translated.map(({ id, agent, type, groups }) =>
    [id, agent, type, groups.join(', ')].map(harmless),
  );
  const resources = counted(translated.length + listed.length, 'resource');
  return [
    ...renderTable(terminal, ['TRANSLATED', 'AGENT', 'TYPE', 'GROUP'], rows),
    ...renderNotes(
      terminal,
      'Resources without an equivalent:',
      listed.map(({ id, agent, top, advice }) => ({
        id: `${id} (${agent}${top === id ? '' : ` in ${top}`})`,
        advice,
      })),
    ),
    ...renderNotes(terminal, 'Constraints and settings that are not in the file:', notes),
    ...renderNotes(terminal, 'Groups whose data you must bring in:', migrations),
    '',
    `${file} has ${translated.length} of ${resources} in ${counted(wanted.groups.length, 'group')}. Next:`,
    ...(blanks === 0 ? [] : [`  complete ${counted(blanks, 'line')} marked "fill in"`]),
    `  holdfast config check ${file}`,
    ...(migrations.length > 0
      ? [
          '  take a backup, and bring the data in as described above, before you apply all of the file',
        ]
      : ['  stop and disable Pacemaker on every node', `  holdfast apply -f ${file}`]),
  ];
}

/** Notes with the same advice share one paragraph. */
function renderNotes({ width }: Terminal, title: string, notes: readonly Note[]): Lines {
  const indented = (indent: string, text: string) =>
    wrapped(harmless(text), width - indent.length).map((line) => indent + line);
  const paragraphs = [...Map.groupBy(notes, ({ advice }) => advice)].flatMap(([advice, all]) => [
    ...indented('  ', all.map(({ id }) => id).join(', ')),
    ...indented('    ', advice),
  ]);
  return notes.length === 0 ? [] : ['', title, ...paragraphs];
}
