/**
 * Parses a YAML file and remembers the position of each value, so that a fault can say `cluster.yaml:31:18`.
 *
 * It accepts the YAML 1.2 core schema, in which `no` is a string, and `<<`. It refuses duplicate keys, unknown tags
 * and too many aliases. It does not know what the values mean.
 */
import { readFile, stat } from 'node:fs/promises';
import { type Document, isMap, isNode, isScalar, isSeq, LineCounter, parseDocument } from 'yaml';
import { HoldfastError, messageOf } from '../lib/error.ts';
import { PROBLEMS, type ProblemCode } from '../lib/problems.ts';
import { type Fault, type Path, pathText } from './fault.ts';
import { subjectAt, syntaxFault } from './wording.ts';

/** A configuration has a few kilobytes. A much larger file was named by mistake. */
const MAX_FILE_BYTES = 1 << 20;
/** A thousand groups may share one anchor. */
const MAX_ALIASES = 1_024;
/** The parser compares each key of a map with all keys before it. This allows one map of about 3000 keys. */
const MAX_KEY_COMPARISONS = 5_000_000;

type Message = { detail: string; remedy?: string | undefined; subject?: string };

/** Reads the text of the file. @throws {HoldfastError} CONFIG_NOT_FOUND, CONFIG_SYNTAX */
export async function readConfigText(file: string): Promise<string> {
  let text: string;
  try {
    const found = await stat(file);
    if (!found.isFile()) throw new Error('it is not a regular file');
    if (found.size > MAX_FILE_BYTES) throw new Error(`it is larger than ${MAX_FILE_BYTES} bytes`);
    text = await readFile(file, 'utf8');
  } catch (cause) {
    throw new HoldfastError(
      'CONFIG_NOT_FOUND',
      { place: file, detail: messageOf(cause) },
      { cause },
    );
  }
  if (text.includes('\u0000')) {
    throw new HoldfastError('CONFIG_SYNTAX', { place: file, detail: 'it is not a text file' });
  }
  return text;
}

/**
 * Parses the text and lets `read` interpret it. Faults come in file order. After an error, `value` is null and the
 * warnings are left out, because the error may have caused them.
 * `newRules`: the severity of a mistake that an older release has accepted.
 */
export function checkText<T>(
  file: string,
  text: string,
  read: (source: Source) => T | null,
  newRules: Fault['severity'] = 'error',
) {
  const source = new Source(file, text, newRules);
  const value = source.faults.length === 0 ? read(source) : null;
  const faults = [...source.faults, ...source.tolerated.values()].toSorted(
    (a, b) => a.line - b.line || a.column - b.column,
  );
  const errors = faults.filter(({ severity }) => severity === 'error');
  return errors.length > 0 ? { value: null, faults: errors } : { value, faults };
}

export class Source {
  readonly file: string;
  /** The content as plain values. It is undefined if the file is not well-formed. */
  readonly value: unknown;
  readonly #document: Document;
  readonly #lines = new LineCounter();
  /** What was found so far, in the order in which it was found. */
  readonly faults: Fault[] = [];
  /** By path. They stay out of `faults`, because the readers skip steps after a fault. */
  readonly tolerated = new Map<string, Fault>();
  readonly newRules: Fault['severity'];

  constructor(file: string, text: string, newRules: Fault['severity'] = 'error') {
    this.file = file;
    this.newRules = newRules;
    let comparisons = 0;
    this.#document = parseDocument(text, {
      lineCounter: this.#lines,
      schema: 'core',
      version: '1.2',
      uniqueKeys: (a, b) =>
        ++comparisons > MAX_KEY_COMPARISONS || (isScalar(a) && isScalar(b) && a.value === b.value),
      merge: true,
      stringKeys: true,
      prettyErrors: false,
    });
    // The parser loses its way at the first error. Most later errors only follow from that one.
    const first = this.#document.errors[0] ?? this.#document.warnings[0];
    if (comparisons > MAX_KEY_COMPARISONS) {
      const message = {
        detail: 'it has thousands of keys in one map',
        remedy: 'name the right file',
      };
      this.#report('CONFIG_SYNTAX', [], 0, { ...message, subject: '' });
    } else if (first !== undefined) {
      this.#report('CONFIG_SYNTAX', [], first.pos[0], syntaxFault(text, first));
    }
    this.value = this.faults.length === 0 ? this.#plain() : undefined;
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
    const fault = this.#fault(code, path, this.#offset(path), { detail, remedy });
    this.tolerated.set(fault.path, { ...fault, severity: 'warning' });
  }

  /** As `error`, pointing to the key itself and not to its value. */
  errorAtKey(code: ProblemCode, path: Path, detail: string, remedy: string): void {
    const key = path.at(-1);
    const offset = key === undefined ? null : this.#keyOffset(path.slice(0, -1), key);
    this.#report(code, path, offset ?? this.#offset(path), { detail, remedy });
  }

  /** `line 12 (group db)`, for messages that refer to another place. */
  lineOf(path: Path): string {
    const offset = this.#offset(path);
    const line = offset === null ? pathText(path) : `line ${this.#lines.linePos(offset).line}`;
    const subject = subjectAt(this.#document, path);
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
    const list: unknown = this.#document.getIn(path);
    const at = isSeq(list)
      ? list.items.findIndex((node) => isScalar(node) && node.value === item)
      : -1;
    return at < 0 ? null : [...path, at];
  }

  #plain(): unknown {
    try {
      return this.#document.toJS({ maxAliasCount: MAX_ALIASES });
    } catch (error) {
      // Unresolved or excessive aliases.
      const remedy = 'write the value itself; if it begins with *, put it in quotes';
      this.#report('CONFIG_SYNTAX', [], 0, { detail: messageOf(error), remedy });
      return undefined;
    }
  }

  #report(code: ProblemCode, path: Path, offset: number | null, message: Message): void {
    this.faults.push(this.#fault(code, path, offset, message));
  }

  #fault(code: ProblemCode, path: Path, offset: number | null, message: Message): Fault {
    const { detail, remedy = PROBLEMS[code].remedy } = message;
    const subject = message.subject ?? subjectAt(this.#document, path);
    const severity = code === 'CONFIG_UNWISE' ? 'warning' : 'error';
    const at = offset === null ? { line: 0, col: 0 } : this.#lines.linePos(offset);
    const place = { file: this.file, line: at.line, column: at.col };
    return { code, severity, ...place, path: pathText(path), subject, detail, remedy };
  }

  /** The offset of the value. For a missing value, the offset of its nearest parent. */
  #offset(path: Path): number | null {
    for (let length = path.length; length > 0; length -= 1) {
      const node: unknown = this.#document.getIn(path.slice(0, length), true);
      if (isNode(node) && node.range != null) return node.range[0];
      const key = path[length - 1];
      const offset = key === undefined ? null : this.#keyOffset(path.slice(0, length - 1), key);
      if (offset !== null) return offset;
    }
    return this.#document.contents?.range?.[0] ?? null;
  }

  #keyOffset(parent: Path, key: string | number): number | null {
    const node: unknown =
      parent.length === 0 ? this.#document.contents : this.#document.getIn(parent, true);
    if (!isMap(node)) return null;
    const pair = node.items.find((item) => isScalar(item.key) && item.key.value === String(key));
    return isNode(pair?.key) ? (pair.key.range?.[0] ?? null) : null;
  }
}
