/** Reads a secret from a file. Refuses a file that other users can read or write. */
import { closeSync, constants, fstatSync, openSync, readFileSync, type Stats } from 'node:fs';
import { HoldfastError } from '../../lib/error.ts';
import { open, stat } from '../files.ts';
import { SingleFlight } from '../single-flight.ts';

const OTHERS = 0o077;
const MAX_BYTES = 4_096;
const MAX_TEXT_BYTES = 65_536;
const FLAGS = constants.O_RDONLY | constants.O_NONBLOCK;

/** Without blanks at its ends. @throws HoldfastError SECRET_FILE_EXPOSED, SECRET_FILE_UNREADABLE */
export function readSecretFile(path: string): string {
  let fd: number;
  try {
    fd = openSync(path, FLAGS);
  } catch (cause) {
    refuse(path, cause);
  }
  try {
    const facts = fstatSync(fd);
    refuseExposed(path, facts);
    const text = facts.isFile() && facts.size <= MAX_BYTES ? readFileSync(fd, 'utf8').trim() : '';
    if (text !== '' && !/[\0\r\n]/.test(text)) return text;
    const detail = 'expected a file with one line, of at most 4096 bytes';
    throw new HoldfastError('SECRET_FILE_UNREADABLE', { path, detail });
  } finally {
    closeSync(fd);
  }
}

const texts = new SingleFlight<string>();

/**
 * All lines. The file may lie on a file server that has gone and never answers: a thread reads it, one only
 * for each path.
 *
 * @throws HoldfastError SECRET_FILE_EXPOSED, SECRET_FILE_UNREADABLE
 */
export async function readSecretText(path: string): Promise<string> {
  return await texts.ask(path, () => textIn(path).catch((cause) => refuse(path, cause)));
}

const checks = new SingleFlight<Stats>();

/** For a file that another program reads. @throws HoldfastError SECRET_FILE_EXPOSED, SECRET_FILE_UNREADABLE */
export async function checkSecretFile(path: string): Promise<void> {
  const facts = await checks.ask(path, () => stat(path).catch((cause) => refuse(path, cause)));
  refuseExposed(path, facts);
  if (!facts.isFile() || facts.size === 0) refuse(path, 'expected a file with contents');
}

async function textIn(path: string): Promise<string> {
  await using file = await open(path, FLAGS);
  const facts = await file.stat();
  refuseExposed(path, facts);
  if (facts.isFile() && facts.size <= MAX_TEXT_BYTES) return await file.readFile('utf8');
  const detail = `expected a file of at most ${MAX_TEXT_BYTES} bytes`;
  throw new HoldfastError('SECRET_FILE_UNREADABLE', { path, detail });
}

function refuse(path: string, cause: unknown): never {
  if (cause instanceof HoldfastError) throw cause;
  throw new HoldfastError('SECRET_FILE_UNREADABLE', { path, detail: String(cause) }, { cause });
}

function refuseExposed(path: string, facts: Stats): void {
  const mode = facts.mode & 0o777;
  const own = facts.uid === 0 || facts.uid === process.getuid?.();
  if ((mode & OTHERS) === 0 && own) return;
  throw new HoldfastError('SECRET_FILE_EXPOSED', { path, mode: `0${mode.toString(8)}` });
}
