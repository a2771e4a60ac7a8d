/**
 * Holds a parsed YAML file and its faults. It knows the position of each value, so that a fault can say
 * `cluster.yaml:31:18`. It does not know what the values mean.
 */
import { HoldfastError, messageOf } from '../lib/error.ts';
import { LIMITS, limitText } from '../lib/limits.ts';
import { PROBLEMS, type ProblemCode } from '../lib/problems.ts';
import { textOf } from '../lib/text.ts';
import { nameOfInput, readInput } from '../linux/input.ts';
import { invisibleCauseOf, oddCharactersIn } from './characters.ts';
import { type Fault, type Path, pathText } from './fault.ts';
import { explained, subjectBefore } from './syntax.ts';
import { subjectAt } from './wording.ts';
import { countBelow, type ParserError } from './yaml-events.ts';
import { childOf, type SyntaxMistake, treeOf, written, type YamlNode } from './yaml-tree.ts';

type Message = { detail: string; remedy?: string | undefined; subject?: string };

/**
 * Reads the text of the file, which may be `-` or a pipe.
 * @throws {HoldfastError} CONFIG_NOT_FOUND, CONFIG_TOO_LARGE, NOT_UTF8, CONFIG_SYNTAX
 */
export async function readConfigText(file: string): Promise<string> {
  const place = nameOfInput(file);
  const bytes = await readInput(file, LIMITS.fileBytes.most).catch((cause: unknown) => {
    throw new HoldfastError('CONFIG_NOT_FOUND', { place, detail: messageOf(cause) }, { cause });
  });
  if (bytes.length > LIMITS.fileBytes.most)
    throw new HoldfastError('CONFIG_TOO_LARGE', { place, detail: limitText(LIMITS.fileBytes) });
  const text = textOf(bytes, place);
  if (text.indexOf('\0') !== text.lastIndexOf('\0')) {
    const detail = 'it has zero bytes, so it is no text, or it is UTF-16 and not UTF-8';
    throw new HoldfastError('CONFIG_SYNTAX', { place, detail });
  }
  return text;
}

/** Reads and parses a file that a command line names. @throws {HoldfastError} as `readConfigText` */
export async function readSource(file: string): Promise<Source> {
  return new Source(nameOfInput(file), await readConfigText(file));
}

/** As `checkSource`. `newRules`: the severity of a mistake that an older release has accepted. */
export function checkText<T>(
  file: string,
  text: string,
  read: (source: Source) => T | null,
  newRules: Fault['severity'] = 'error',
) {
  return checkSource(new Source(file, text, newRules), read);
}

/**
 * Lets `read` interpret a new source. Faults come in file order. After an error, `value` is null and the warnings are
 * left out, because the error may have caused them.
 */
export function checkSource<T>(source: Source, read: (source: Source) => T | null) {
  let value: T | null = null;
  try {
    if (source.faults.length === 0) value = read(source);
  } catch (error) {
    if (!(error instanceof TooManyErrors)) throw error;
  }
  const faults = [...source.faults, ...source.tolerated.values()].toSorted(
    (a, b) => a.line - b.line || a.column - b.column,
  );
  const errors = faults.filter(({ severity }) => severity === 'error');
  return errors.length > 0 ? { value: null, faults: errors } : { value, faults };
}

/** Ends the readers. It never leaves this file. */
class TooManyErrors extends Error {}

export class Source {
  readonly file: string;
  /** The content as plain values, typed as `scalars.ts` explains. It is undefined if the file is not well-formed. */
  readonly value: unknown;
  /** What was found so far, in the order in which it was found. */
  readonly faults: Fault[] = [];
  /** By place. They stay out of `faults`, because the readers skip steps after a fault. */
  readonly tolerated = new Map<string, Fault>();
  readonly newRules: Fault['severity'];
  readonly #text: string;
  readonly #root: YamlNode | null = null;
  #lineStarts: readonly number[] | undefined;
  #errors = 0;

  constructor(file: string, text: string, newRules: Fault['severity'] = 'error') {
    this.file = file;
    this.newRules = newRules;
    this.#text = text.replace(/^\ufeff/, '');
    const tree = treeOf(this.#text);
    if (!tree.ok) {
      this.#reportSyntax(tree.error);
      return;
    }
    this.#root = tree.value;
    this.value = tree.value?.value ?? null;
    if (tree.value !== null) this.#reportCharacters(tree.value);
  }

  /** Without `remedy`, the fault has the remedy of its code. */
  error(code: ProblemCode, path: Path, detail: string, remedy?: string): void {
    this.#report(code, path, this.#offset(path), { detail, remedy });
  }

  warn(path: Path, detail: string, remedy: string): void {
    this.error('CONFIG_UNWISE', path, detail, remedy);
  }

  /** Warns of a mistake after which the file is read as if it had none. */
  tolerate(code: ProblemCode, path: Path, detail: string, remedy: string): void {
    this.#tolerate(this.#fault(code, path, this.#offset(path), { detail, remedy }));
  }

  /** Reports a mistake that an older release has accepted. Returns whether it counts as an error. */
  breaksNewRule(code: ProblemCode, path: Path, detail: string, remedy: string): boolean {
    if (this.newRules === 'error') this.error(code, path, detail, remedy);
    else this.tolerate(code, path, detail, remedy);
    return this.newRules === 'error';
  }

  /** As `error`, pointing to the key itself and not to its value. */
  errorAtKey(code: ProblemCode, path: Path, detail: string, remedy: string): void {
    const parent = this.#nodeAt(path.slice(0, -1));
    const key = parent?.kind === 'map' ? parent.entries.get(String(path.at(-1)))?.key : undefined;
    this.#report(code, path, key?.start ?? this.#offset(path), { detail, remedy });
  }

  /** `line 12 (group db)`, for messages that refer to another place. */
  lineOf(path: Path): string {
    const offset = this.#offset(path);
    const line = offset === null ? pathText(path) : `line ${this.#placeOf(offset).line}`;
    const subject = subjectAt(this.value, path);
    return subject === '' ? line : `${line} (${subject})`;
  }

  /** Appends a remark to every fault found since there were `since` of them. */
  note(since: number, remark: string): void {
    for (const fault of this.faults.splice(since)) {
      this.faults.push({ ...fault, detail: `${fault.detail} (${remark})` });
    }
  }

  /** The path of the item of the list at `path` that equals `item`. */
  indexOf(path: Path, item: string): Path | null {
    const list = this.#nodeAt(path);
    const items = list?.kind === 'list' ? list.items : [];
    const at = items.findIndex((node) => node.kind === 'scalar' && node.text === item);
    return at < 0 ? null : [...path, at];
  }

  /** The text of the single value at `path`. It is empty if the file has none there. */
  spellingAt(path: Path): string {
    const node = this.#nodeAt(path);
    return node?.kind === 'scalar' ? node.text : '';
  }

  #reportSyntax(error: ParserError | SyntaxMistake): void {
    const mistake = 'reason' in error ? explained(this.#text, error) : error;
    const invisible = invisibleCauseOf(this.#text, error.offset);
    const { offset, detail, remedy } = invisible ?? mistake;
    const message = { detail, remedy, subject: subjectBefore(this.#text, offset) };
    this.#report(invisible ? 'CONFIG_CHARACTER' : mistake.code, [], offset, message);
  }

  #reportCharacters(root: YamlNode): void {
    for (const { path, offset, severity, ...message } of oddCharactersIn(this.#text, root)) {
      const fault = this.#fault('CONFIG_CHARACTER', path, offset, message);
      if (severity === 'warning' || this.newRules === 'warning') this.#tolerate(fault);
      else if (this.faults.push(fault) === LIMITS.errors.most) return;
    }
  }

  #tolerate(fault: Fault): void {
    const place = `${fault.path} ${fault.line}:${fault.column}`;
    this.tolerated.set(place, { ...fault, severity: 'warning' });
  }

  #report(code: ProblemCode, path: Path, offset: number | null, message: Message): void {
    const fault = this.#fault(code, path, offset, message);
    this.faults.push(fault);
    if (fault.severity === 'error') this.#errors += 1;
    if (this.#errors < LIMITS.errors.most) return;
    this.note(this.faults.length - 1, `the check ends here: ${limitText(LIMITS.errors)}`);
    throw new TooManyErrors();
  }

  #fault(code: ProblemCode, path: Path, offset: number | null, message: Message): Fault {
    const { detail, remedy = PROBLEMS[code].remedy } = message;
    const subject = message.subject ?? subjectAt(this.value, path);
    const severity = code === 'CONFIG_UNWISE' ? 'warning' : 'error';
    const { line, column } = offset === null ? { line: 0, column: 0 } : this.#placeOf(offset);
    const { file } = this;
    return { code, severity, file, line, column, path: pathText(path), subject, detail, remedy };
  }

  #placeOf(offset: number): Pick<Fault, 'line' | 'column'> {
    this.#lineStarts ??= lineStartsOf(this.#text);
    const line = countBelow(this.#lineStarts, offset + 1);
    return { line, column: offset - (this.#lineStarts[line - 1] ?? 0) + 1 };
  }

  /** The offset of the value. For a missing value, or one behind an alias, the offset of its nearest parent. */
  #offset(path: Path): number | null {
    let node = this.#root;
    for (const key of path) {
      const child = node === null || node.kind === 'alias' ? undefined : childOf(node, key);
      if (child === undefined) break;
      node = child;
    }
    return node?.start ?? null;
  }

  #nodeAt(path: Path) {
    const node = path.reduce(
      (parent, key) => parent && childOf(parent, key),
      this.#root ?? undefined,
    );
    return node && written(node);
  }
}

function lineStartsOf(text: string): readonly number[] {
  const starts = [0];
  const lineEnd = /\r\n?|\n/g;
  while (lineEnd.test(text)) starts.push(lineEnd.lastIndex);
  return starts;
}
