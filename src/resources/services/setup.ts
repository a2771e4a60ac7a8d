/**
 * Runs the steps that set a service up, as one user. A user who can change a directory can also plant a link in it,
 * so each step in a service's directory runs with that user's rights, and not with root's.
 *
 * During a start, each change is a command in the application's cgroup. So it freezes and ends with the lease,
 * and its output is in the application's log. A step that fails throws SERVICE_SETUP_FAILED.
 */

import { randomBytes } from 'node:crypto';
import type { Stats } from 'node:fs';
import { basename, dirname } from 'node:path';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { hideUnparsed } from '../../lib/secrets.ts';
import { abortable } from '../../linux/deadline.ts';
import { lstat, rm, writeFile } from '../../linux/files.ts';
import { areHardLinksProtected } from '../../linux/host/path-walk.ts';
import { withPinned } from '../../linux/host/trusted-path.ts';
import { gnuProgram, syncCommand } from '../../linux/process/portable-commands.ts';
import { type Completion, type RunOptions, run } from '../../linux/process/run.ts';
import type { Command } from '../programs/application/agent.ts';
import { LONGEST_START_MS } from '../programs/start-progress.ts';

export const randomPassword = (): string => randomBytes(16).toString('hex');

/** The suffix of a file or directory that is not complete yet. */
export const DRAFT = '.holdfast-draft';

/**
 * Defines the shell function `write_whole PATH MODE [OPTION OF mv]`, which writes its standard input to a file.
 * After a power loss, the file is whole or as it was before. It also fails where the shell ignores `set -e`.
 */
export const WRITE_WHOLE = `write_whole() (
  set -C; draft=$1${DRAFT}; umask 077
  rm -f "$draft" && cat > "$draft" && chmod "$2" "$draft" && ${syncCommand('contents')} "$draft" &&
    mv -T $3 "$draft" "$1" && ${syncCommand('contents')} "$(dirname "$1")"
)`;
const ADD_FILE = `${WRITE_WHOLE}; write_whole "$0" "$1" --no-clobber`;

/** find(1) refuses `-execdir` if PATH has a relative entry. */
const chownSingleNames = (program: string) => `chown=$(command -v ${program}); PATH=/usr/bin:/bin
find "$0" -mindepth 1 -depth '(' -type d -o -links 1 ')' -execdir "$chown" -h "$@" {} + && "$chown" -h "$@" "$0"`;

/** As PostgreSQL and nginx print them. With them, each check would commit the same fault as a new finding. */
const TIME_AND_PID = /^\d{4}\D\d\d\D\d\d [\d:.]+ (?:\S+ \[\d+\] )?|\b\d+#\d+: /gm;

export class Setup {
  readonly #command: Command | null;
  readonly #signal: AbortSignal;
  readonly #prefix: readonly string[];

  /**
   * @param command runs a change among the application's processes; null outside a start
   * @param prefix the arguments that switch to the user; empty for root
   */
  constructor(command: Command | null, signal: AbortSignal, prefix: readonly string[] = []) {
    this.#command = command;
    this.#signal = signal;
    this.#prefix = prefix;
  }

  as(prefix: readonly string[]): Setup {
    return new Setup(this.#command, this.#signal, prefix);
  }

  /** The arguments that switch to the user. */
  get prefix(): readonly string[] {
    return this.#prefix;
  }

  /** Aborts when the action that the steps belong to ends. */
  get signal(): AbortSignal {
    return this.#signal;
  }

  get isOfStart(): boolean {
    return this.#command !== null;
  }

  /** Only for paths that no other user controls. */
  get asRoot(): Setup {
    return this.as([]);
  }

  /** Runs a command that changes something. */
  async run(...argv: readonly string[]): Promise<void> {
    if (this.#command === null) {
      await this.output(...argv);
      return;
    }
    const refusal = await this.#command([...this.#prefix, ...argv]);
    if (refusal !== null) throw setupFailure(refusal);
  }

  /** Like `run`, with a text on standard input. In an argument, every user could read that text. */
  async feed(text: string, ...argv: readonly string[]): Promise<void> {
    const file = `/run/holdfast.${randomPassword()}`;
    try {
      await this.wait(writeFile(file, text, { mode: 0o600, flag: 'wx' }));
      await this.asRoot.run('sh', '-c', 'exec "$@" < "$0"', file, ...this.#prefix, ...argv);
    } finally {
      await rm(file, { force: true });
    }
  }

  /** Runs a command that changes nothing. Any exit status is an answer. */
  ask(...argv: readonly string[]): Promise<Completion> {
    return run([...this.#prefix, ...argv], this.#runOptions);
  }

  /** Like `ask`, with a text on standard input. The command never runs among the application's processes. */
  askWith(input: string, ...argv: readonly string[]): Promise<Completion> {
    return run([...this.#prefix, ...argv], { ...this.#runOptions, input });
  }

  get #runOptions(): RunOptions {
    return { signal: this.#signal, timeoutMs: LONGEST_START_MS, directory: '/' };
  }

  /** What a command prints, trimmed. The command must succeed. */
  async output(...argv: readonly string[]): Promise<string> {
    return outputOf(argv, await this.ask(...argv));
  }

  /** Like `output`, but empty if the file that the command reads is missing. */
  async read(...argv: readonly string[]): Promise<string> {
    const completion = await this.ask(...argv);
    return isAboutMissingFile(completion) ? '' : outputOf(argv, completion);
  }

  /** The items that a command prints, each ended by a zero byte. */
  async list(...argv: readonly string[]): Promise<readonly string[]> {
    return (await this.output(...argv)).split('\0').slice(0, -1);
  }

  /** For a command that answers a question with its exit status. */
  async succeeds(...argv: readonly string[]): Promise<boolean> {
    return (await this.ask(...argv)).status === 0;
  }

  /** Unlike test(1), this does not take an I/O error for a missing file. A dangling link exists. */
  async exists(path: string): Promise<boolean> {
    return (await this.read('stat', '-c%i', path)) !== '';
  }

  /** Creates a file durably, unless it exists. */
  async addFile(path: string, text: string, mode = '644'): Promise<void> {
    if (!(await this.exists(path))) await this.feed(text, 'sh', '-c', ADD_FILE, path, mode);
  }

  /** Creates a directory, unless it exists. `options` are those of install(1). */
  async addDirectory(path: string, ...options: readonly string[]): Promise<void> {
    if (await this.exists(path)) return;
    await this.run('install', '-d', ...options, `${path}${DRAFT}`);
    await this.run('mv', '-T', `${path}${DRAFT}`, path);
  }

  /** Replaces a file that each start generates in the runtime directory. Only root can do this. */
  generate(path: string, text: string): Promise<void> {
    return this.feed(text, 'install', '-DTm644', '/proc/self/fd/0', path);
  }

  /**
   * Makes `USER:GROUP` the owner of a tree, unless it owns the top already. chown changes the top last, so an
   * interrupted run is repeated. If `path` is a link, nothing changes: another user may have renamed root's link to it.
   *
   * @throws HoldfastError PATH_NOT_TRUSTED if another user owns a link further up in the path
   */
  async giveTo(owner: string, path: string): Promise<void> {
    const [present, kind] = (await this.output('stat', '-c%U:%G/%F', path)).split('/');
    if (present === owner || kind === 'symbolic link') return;
    await this.changeOwners(path, owner);
  }

  /**
   * Runs chown(1) with these arguments on a tree, the top last. It follows no link in the tree. Where any user can make
   * a hard link to a file of root, it leaves out the files that have several names.
   *
   * @throws HoldfastError PATH_NOT_TRUSTED if another user owns a link further up in the path
   */
  async changeOwners(path: string, ...argv: readonly string[]): Promise<void> {
    const program = await gnuProgram('chown');
    // Another user has no access to a pinned path, and no rights that a link could abuse.
    if (this.#prefix.length > 0) return await this.run(program, '-hR', ...argv, path);
    const change = (parent: string) => {
      const top = `${parent}/${basename(path)}`;
      return areHardLinksProtected()
        ? this.run(program, '-hR', ...argv, top)
        : this.run('sh', '-c', chownSingleNames(program), top, ...argv);
    };
    await this.wait(withPinned(dirname(path), change));
  }

  /** The owner, mode and times of a file or link, as the daemon sees them. Null if it is missing. */
  metadata(path: string): Promise<Stats | null> {
    return this.wait(
      lstat(path).catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOENT') return null;
        throw error;
      }),
    );
  }

  /** Waits for a call of the daemon itself, which may hang on a dead disk. */
  wait<T>(call: Promise<T>): Promise<T> {
    const answer = call.catch((error: unknown) => {
      throw error instanceof HoldfastError ? error : setupFailure(messageOf(error));
    });
    return abortable(answer, this.#signal);
  }
}

export function isAboutMissingFile({ status, stderr }: Completion): boolean {
  return status !== 0 && stderr.includes('No such file or directory');
}

function outputOf(argv: readonly string[], { status, stdout, stderr }: Completion): string {
  if (status === 0) return stdout.trim();
  // setpriv and a shell end with this status if the program is missing on this node.
  if (status === 127) throw new HoldfastError('COMMAND_NOT_FOUND', { program: argv[0] ?? '' });
  const message = hideUnparsed(stderr).replace(TIME_AND_PID, '').trim();
  throw setupFailure(`${basename(argv[0] ?? '')} ended with status ${status}: ${message}`);
}

export const setupFailure = (detail: string) =>
  new HoldfastError('SERVICE_SETUP_FAILED', { detail });

/** Refuses data that a user has brought. `detail` says how to convert them. */
export const unsuitable = (detail: string) =>
  new HoldfastError('SERVICE_DATA_UNSUITABLE', { detail });
