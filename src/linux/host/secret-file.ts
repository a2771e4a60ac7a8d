/**
 * Reads a secret from a file. Refuses a file that other users can read or write. It also refuses a link by which the
 * owner of the directory would get another secret of root.
 *
 * The file may lie on a file server that has gone and never answers, so each path holds one thread at most.
 * Each function throws HoldfastError SECRET_FILE_EXPOSED, SECRET_FILE_UNREADABLE or PATH_NOT_TRUSTED.
 */
import { HoldfastError } from '../../lib/error.ts';
import { textOf } from '../../lib/text.ts';
import { SingleFlight } from '../single-flight.ts';
import { isOurs } from './path-walk.ts';
import { type Pinned, pin, readPinnedBytes } from './trusted-path.ts';

const OTHERS = 0o077;
const MAX_BYTES = 4_096;
const MAX_TEXT_BYTES = 65_536;

/** The only line, without blanks at its ends. @throws HoldfastError NOT_UTF8 too */
export function readSecretFile(path: string): Promise<string> {
  return withSecret(path, async (file) => {
    const text = fits(file, MAX_BYTES)
      ? textOf(await readPinnedBytes(file, MAX_BYTES), path).trim()
      : '';
    if (text !== '' && !/[\0\r\n]/.test(text)) return text;
    return refuse(path, `expected a file with one line, of at most ${MAX_BYTES} bytes`);
  });
}

const contents = new SingleFlight<Buffer>();

/** The whole file. */
export function readSecretBytes(path: string): Promise<Buffer> {
  const read = (file: Pinned) =>
    fits(file, MAX_TEXT_BYTES)
      ? readPinnedBytes(file, MAX_TEXT_BYTES)
      : refuse(path, `expected a file of at most ${MAX_TEXT_BYTES} bytes`);
  return contents.ask(path, () => withSecret(path, read));
}

const checks = new SingleFlight<void>();

/** For a file that another program reads. */
export function checkSecretFile(path: string): Promise<void> {
  const check = async ({ facts }: Pinned) => {
    if (!facts.isFile() || facts.size === 0) refuse(path, 'expected a file with contents');
  };
  return checks.ask(path, () => withSecret(path, check));
}

async function withSecret<T>(path: string, work: (file: Pinned) => Promise<T>): Promise<T> {
  try {
    await using file = await pin(path, { followsUsersLinks: true });
    const mode = file.facts.mode & 0o777;
    if ((mode & OTHERS) === 0 && isOurs(file.facts.uid)) return await work(file);
    throw new HoldfastError('SECRET_FILE_EXPOSED', { path, mode: `0${mode.toString(8)}` });
  } catch (cause) {
    return refuse(path, cause);
  }
}

const fits = ({ facts }: Pinned, mostBytes: number) => facts.isFile() && facts.size <= mostBytes;

function refuse(path: string, cause: unknown): never {
  if (cause instanceof HoldfastError) throw cause;
  throw new HoldfastError('SECRET_FILE_UNREADABLE', { path, detail: String(cause) }, { cause });
}
