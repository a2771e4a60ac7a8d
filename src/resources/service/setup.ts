/**
 * The steps with which a service sets itself up. Each change on the shared disk is a command in the application's
 * control group. So it freezes and ends with the lease, and its output is in the application's log.
 *
 * A step that fails throws RECOVERY_FAILED.
 */
import { randomBytes } from 'node:crypto';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { abortable } from '../../linux/deadline.ts';
import { readdir, rm, writeFile } from '../../linux/files.ts';
import { run } from '../../linux/process/run.ts';
import { LONGEST_START_MS } from '../programs/start-progress.ts';
import type { Command } from '../types/application/agent.ts';

export const randomPassword = (): string => randomBytes(16).toString('hex');

export class Setup {
  readonly #command: Command;
  readonly #signal: AbortSignal;

  constructor(command: Command, signal: AbortSignal) {
    this.#command = command;
    this.#signal = signal;
  }

  async run(...argv: readonly string[]): Promise<void> {
    const refusal = await this.#command(argv);
    if (refusal !== null) throw failure(refusal);
  }

  /** What a command prints. Empty if the file that it reads is missing. */
  async read(...argv: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.#ask(argv);
    if (status === 0) return stdout.trim();
    if (stderr.includes('No such file or directory')) return '';
    throw failure(`${argv[0]} ended with status ${status}: ${stderr.trim()}`);
  }

  /** For a command that answers a question with its exit status. */
  async succeeds(...argv: readonly string[]): Promise<boolean> {
    return (await this.#ask(argv)).status === 0;
  }

  /** Replaces a file. `options` are those of install(1), which follows no link at `path`. */
  write(path: string, text: string, ...options: readonly string[]): Promise<void> {
    return this.withFile(text, (file) => this.run('install', '-Tm644', ...options, file, path));
  }

  /** Hands a text to a command. In an argument, every user could read it. */
  async withFile(text: string, use: (file: string) => Promise<void>): Promise<void> {
    const file = `/run/holdfast.${randomPassword()}`;
    try {
      await this.#unlessMissing(writeFile(file, text, { mode: 0o600, flag: 'wx' }));
      await use(file);
    } finally {
      await rm(file, { force: true });
    }
  }

  /** If `directory` is missing or empty, fills a draft and renames it. So a power loss leaves no half of it. */
  async firstStart(directory: string, fill: (draft: string) => Promise<void>): Promise<void> {
    if ((await this.#unlessMissing(readdir(directory)))?.length) return;
    const draft = `${directory}.holdfast-draft`;
    await this.run('rm', '-rf', draft);
    await this.run('install', '-d', draft);
    await fill(draft);
    await this.run('sync', '-f', draft);
    await this.run('mv', '-T', draft, directory);
    await this.run('sync', '-f', directory);
  }

  /** A user may have another number on each node. chown changes the top last, so an interrupted run is repeated. */
  async giveTo(owner: string, tree: string): Promise<void> {
    if ((await this.read('stat', '-c%U:%G', tree)) !== owner)
      await this.run('chown', '-hR', owner, tree);
  }

  #ask(argv: readonly string[]) {
    return run(argv, { signal: this.#signal, timeoutMs: LONGEST_START_MS });
  }

  #unlessMissing<T>(call: Promise<T>): Promise<T | null> {
    const answer = call.catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return null;
      throw failure(messageOf(error));
    });
    return abortable(answer, this.#signal);
  }
}

const failure = (detail: string) => new HoldfastError('RECOVERY_FAILED', { detail });
