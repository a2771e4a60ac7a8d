/**
 * An initiator on another node. It talks to a command, usually `ssh NODE holdfast disk attend`, through standard
 * input and output. No port is opened, and ssh decides about access.
 *
 * It repeats nothing. When the command ends, each open request gets `path-lost`.
 */
import { createInterface } from 'node:readline';
import type { Clock } from '../../../lib/clock.ts';
import { HoldfastError, isProblemCode } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import { type LongLived, type Pipes, startLongLived } from '../../../linux/process/long-lived.ts';
import { decodeLine, PendingRequests } from '../../json-lines.ts';
import { VERSION } from '../attend.ts';
import type { Answer, Initiator, Verb } from '../types.ts';

export type RemoteOptions = {
  /** Runs `holdfast disk attend` on the other node. */
  readonly argv: readonly string[];
  readonly clock: Clock;
  /** What the command says on its standard error, line by line. */
  readonly onStderr: (line: string) => void;
  /** The storage takes two nodes with one name for one node. A verification would then blame the disk. */
  readonly ownNames: readonly string[];
};

const GREETING_LIMIT_MS: Millis = 30_000;
const END_LIMIT_MS: Millis = 10_000;
/** A child of the command may hold its output open. */
const DRAIN_MS: Millis = 1_000;

export class RemoteInitiator implements Initiator {
  /** Known after the greeting. */
  name = '';
  readonly #clock: Clock;
  readonly #process: LongLived;
  readonly #pipes: Pipes;
  readonly #pending = new PendingRequests<Answer | HoldfastError>();
  #over = false;

  /** @throws HoldfastError VERIFICATION_PEER_FAILED, COMMAND_NOT_FOUND, INITIATOR_CLASH, or the other node's error. */
  static async start({ argv, clock, onStderr, ownNames }: RemoteOptions): Promise<RemoteInitiator> {
    const failure = (reason: string) =>
      new HoldfastError('VERIFICATION_PEER_FAILED', { command: argv.join(' '), reason });
    const started = await startLongLived({ argv, output: { kind: 'pipes' } });
    const { pipes } = started;
    if (pipes === null) throw failure('it has no pipes');
    pipes.input.on('error', () => {}); // `ended` reports the end of the command.
    createInterface({ input: pipes.errors }).on('line', onStderr);
    const remote = new RemoteInitiator(clock, started, pipes);
    const problem = await withDeadline({
      clock,
      timeoutMs: GREETING_LIMIT_MS,
      work: () => remote.#listen(ownNames),
      late: () => `it did not answer within ${GREETING_LIMIT_MS / 1000} s`,
    });
    if (problem === null) return remote;
    pipes.input.end();
    throw typeof problem === 'string' ? failure(problem) : problem;
  }

  private constructor(clock: Clock, started: LongLived, pipes: Pipes) {
    this.#clock = clock;
    this.#process = started;
    this.#pipes = pipes;
  }

  async ask(verb: Verb, signal: AbortSignal): Promise<Answer> {
    if (this.#over) return { kind: 'path-lost' };
    const write = (line: string) => this.#pipes.input.write(line);
    const answer = await this.#pending.send({ verb }, write, signal);
    if (answer instanceof HoldfastError) throw answer;
    return answer;
  }

  /** Closes the pipe. The other node then removes its registration and exits. */
  async close(): Promise<void> {
    this.#pipes.input.end();
    await this.#waitFor(this.#process.ended, END_LIMIT_MS);
  }

  /** Reads the command's output until it ends. Resolves early: with null at the greeting, or with what came instead. */
  #listen(ownNames: readonly string[]): Promise<HoldfastError | string | null> {
    const output = createInterface({ input: this.#pipes.output });
    const drained = new Promise<void>((done) => output.once('close', done));
    return new Promise((greeted) => {
      output.on('line', (line) => {
        try {
          const { id, answer, problem, holdfast, version, device, node, names } = decodeLine(line);
          const error = problemOf(problem);
          if (holdfast === 'disk-attend') {
            this.name = `${device} of ${node}`;
            const name = ownNames.find(
              (candidate) => Array.isArray(names) && names.includes(candidate),
            );
            if (name !== undefined) greeted(new HoldfastError('INITIATOR_CLASH', { node, name }));
            else
              greeted(
                version === VERSION ? null : 'the other node has another release of holdfast',
              );
          } else if (id === undefined && error !== null) greeted(error);
          else this.#pending.settle(id, error ?? (answer as Answer));
        } catch {
          greeted(`it said ${JSON.stringify(line.slice(0, 80))}`);
          this.#pipes.input.end();
        }
      });
      void this.#process.ended.then(async ({ status }) => {
        this.#over = true;
        this.#pending.loseAll();
        // A last line may still be in the pipe, and it explains more than the exit status.
        await this.#waitFor(drained, DRAIN_MS);
        greeted(`it ended with status ${status}`);
      });
    });
  }

  #waitFor(event: Promise<unknown>, timeoutMs: Millis): Promise<unknown> {
    return withDeadline({ clock: this.#clock, timeoutMs, work: () => event, late: () => {} });
  }
}

function problemOf(value: unknown): HoldfastError | null {
  if (typeof value !== 'object' || value === null) return null;
  const { code, context } = value as { readonly code?: unknown; readonly context?: unknown };
  if (typeof code !== 'string' || !isProblemCode(code)) return null;
  const facts = typeof context === 'object' && context !== null ? context : {};
  return new HoldfastError(code, facts as Record<string, unknown>);
}
