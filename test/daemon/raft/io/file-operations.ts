/**
 * What a program did to the files of one directory, operation by operation, as `strace` saw it; and the
 * directory as it was after each of them. A process that is killed leaves one of these.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { LevelLogStore } from '../../../../src/daemon/raft/io/level-log-store.ts';
import { HoldfastError } from '../../../../src/lib/error.ts';
import { run } from '../../../../src/linux/process/run.ts';

export type Files = ReadonlyMap<string, Buffer>;

export type Moment = {
  readonly files: Files;
  /** The last number that the program had printed; 0: none. */
  readonly said: number;
  /** The file that was changed last. */
  readonly changed: string;
};

const CALLS = 'openat,write,pwrite64,rename,unlink,ftruncate';
const LIMIT_MS = 60_000;

/** Runs the program to its end. `trace`: where to put what strace says. */
export async function momentsOf(
  argv: readonly string[],
  directory: string,
  trace: string,
): Promise<readonly Moment[]> {
  const strace = ['strace', '-f', '-y', '-xx', '-s', '1000000', '-e', `trace=${CALLS}`];
  const { status, stderr } = await run([...strace, '-o', trace, ...argv], {
    signal: AbortSignal.timeout(2 * LIMIT_MS),
    timeoutMs: LIMIT_MS,
  });
  if (status !== 0) throw new Error(`strace: status ${status}: ${stderr}`);
  return replay(wholeLines(readFileSync(trace, 'latin1')), directory);
}

/** The term that node `a` finds when it starts on these files, or the code of the refusal. */
export async function termFound(files: Files, directory: string): Promise<number | string> {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory);
  for (const [name, bytes] of files) writeFileSync(join(directory, name), bytes);
  try {
    const store = await LevelLogStore.open({ directory, clusterId: 'alpha', node: 'a' });
    try {
      return (await store.load()).hardState.term;
    } finally {
      await store.close();
    }
  } catch (error) {
    if (error instanceof HoldfastError) return error.code;
    throw error;
  }
}

/** A call that was under way when another thread made one stands in two lines: it counts where it ended. */
function wholeLines(text: string): readonly string[] {
  const begun = new Map<string, string>();
  return text.split('\n').flatMap((line) => {
    const [, thread = '', rest = ''] = /^(\d+) +(.*)$/.exec(line) ?? [];
    const beginning = /^(.*) <unfinished \.\.\.>$/.exec(rest)?.[1];
    if (beginning !== undefined) begun.set(thread, beginning);
    const end = /^<\.\.\. \w+ resumed>(.*)$/.exec(rest)?.[1];
    return beginning !== undefined ? [] : [end === undefined ? rest : begun.get(thread) + end];
  });
}

function replay(lines: readonly string[], directory: string): readonly Moment[] {
  const files = new Map<string, Buffer>();
  const places = new Map<string, number>();
  const moments: Moment[] = [];
  let reported = 0;
  for (const line of lines) {
    const [, call = '', words = '', result = ''] = /^(\w+)\((.*)\) += (\S+)/.exec(line) ?? [];
    if (result === '' || result === '-1') continue;
    const strings = [...words.matchAll(/"([^"]*)"/g)].map(([, hex = '']) => bytesOf(hex));
    const [, fd = '', open = ''] = /^(\d+)<([^>]*)>/.exec(words) ?? [];
    const [first = Buffer.alloc(0), second = Buffer.alloc(0)] = strings;
    const path = (open === '' ? first : bytesOf(open)).toString();
    if (call === 'write' && fd === '1') reported = Number(first.toString());
    const name = basename(path);
    if (dirname(path) !== directory) continue;
    const content = files.get(name);
    switch (call) {
      case 'openat':
        places.set(result.split('<')[0] ?? '', 0);
        if (!/O_CREAT|O_TRUNC/.test(words)) continue;
        if (content === undefined || words.includes('O_TRUNC')) files.set(name, Buffer.alloc(0));
        break;
      case 'write':
      case 'pwrite64': {
        if (content === undefined) continue; // it was deleted
        const at = call === 'write' ? (places.get(fd) ?? 0) : Number(words.split(', ').at(-1));
        const written = first.subarray(0, Number(result)); // less than asked for on a full disk
        if (call === 'write') places.set(fd, at + written.byteLength);
        const length = Math.max(content.byteLength, at + written.byteLength);
        const longer = Buffer.concat([content], length);
        written.copy(longer, at);
        files.set(name, longer);
        break;
      }
      case 'rename':
        files.set(basename(second.toString()), content ?? Buffer.alloc(0));
        files.delete(name);
        break;
      case 'unlink':
        files.delete(name);
        break;
      case 'ftruncate':
        if (content === undefined) continue;
        files.set(name, Buffer.concat([content], Number(words.split(', ').at(-1))));
        break;
      default:
        continue;
    }
    moments.push({ files: new Map(files), said: reported, changed: name });
  }
  return moments;
}

function bytesOf(hex: string): Buffer {
  return Buffer.from(hex.replaceAll('\\x', ''), 'hex');
}
