/**
 * Starts the guardian process, and exchanges lines of JSON with it over its pipes. If the process dies, the
 * client starts another one. No lease is renewed until the new guardian acknowledges it.
 */

import { createInterface } from 'node:readline';
import { type GuardianArguments, guardianArgv } from '../../../lease/guardian/argv.ts';
import type {
  FromGuardian,
  RegisteredVolume,
  ToGuardian,
  VolumeRegistered,
} from '../../../lease/guardian/messages.ts';
import type { AlarmClock } from '../../../lib/clock.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { parseJson } from '../../../lib/json.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import { Gfs2 } from '../../../linux/disk/gfs2.ts';
import { suspendMount } from '../../../linux/disk/gfs2-suspend.ts';
import type { Logger } from '../../../linux/logger/logger.ts';
import { type LongLived, startLongLived } from '../../../linux/process/long-lived.ts';
import { processStat, signalIfRunning } from '../../../linux/process/process.ts';
import { VolumeDeadlines } from '../../volume/io/volume-deadlines.ts';
import type { Guardian, GuardianCondition } from '../../world.ts';

export type GuardianClientOptions = GuardianArguments & {
  readonly clock: AlarmClock;
  readonly logger: Logger;
  /** For tests: another program in the guardian's place. */
  readonly argv?: readonly string[];
};

type Answer = FromGuardian | VolumeRegistered;

const WORDS: readonly Answer['kind'][] = [
  'volume-registered',
  'ready',
  'staying',
  'pong',
  'renewed',
  'torn-down',
];
/** The guardian tears many groups down at once. It has no log to protect, so it needs fewer threads than the daemon. */
const THREADS = { UV_THREADPOOL_SIZE: '32' };
const READY_LIMIT_MS: Millis = 30_000;
/** The delay doubles after each start that fails. */
const RESTART_DELAY = { firstMs: 200, longestMs: 5_000 } as const;
/** By the state in `/proc/PID/stat`. In any other state, the process sleeps. */
const CONDITIONS: Readonly<Record<string, GuardianCondition>> = {
  R: 'starved',
  D: 'starved',
  T: 'stopped',
  t: 'stopped',
};
/** The guardian goes on alone after this time, as with a slow stop command (`undo-steps.ts`). */
const END_LIMIT_MS: Millis = 15_000;

export class GuardianClient implements Guardian {
  readonly volumes: VolumeDeadlines;
  readonly #options: GuardianClientOptions;
  readonly #stopping = new AbortController();
  readonly #staying = Promise.withResolvers<void>();
  #process: LongLived | null = null;
  /** `#process` has said `ready`, and has neither ended nor been killed since. */
  #isReady = false;
  #handler: (message: FromGuardian) => void = () => undefined;
  #exit: () => void = () => undefined;

  constructor(options: GuardianClientOptions) {
    this.#options = options;
    this.volumes = new VolumeDeadlines({
      clock: options.clock,
      send: (message) => this.send(message),
      suspend: (table) => suspendMount(new Gfs2(table)),
      log: (detail) => options.logger.error('a volume was not suspended', { detail }),
    });
  }

  get watchdogMs(): Millis | undefined {
    return this.#options.watchdog?.timeoutMs;
  }

  condition(): GuardianCondition {
    const stat = this.#isReady && this.#process ? processStat(this.#process.mark.pid) : null;
    return stat === null ? 'gone' : (CONDITIONS[stat.state] ?? 'asleep');
  }

  /** Its successor starts only when it has ended. So two guardians never change the packet filter at once. */
  kill(): void {
    this.#isReady = false;
    if (this.#process !== null) signalIfRunning(this.#process.mark, 'SIGKILL');
  }

  onExit(handler: () => void): void {
    this.#exit = handler;
  }

  /**
   * A guardian that is killed during its start is replaced once, because that says nothing against the next one.
   *
   * @throws HoldfastError GUARDIAN_NOT_STARTED
   */
  async start(handler: (message: FromGuardian) => void): Promise<void> {
    this.#handler = handler;
    try {
      await this.#launch().catch((error: unknown) => {
        if (!(error instanceof HoldfastError) || error.context['reason'] !== 'killed') throw error;
        this.#options.logger.warn('the guardian was killed during its start');
        return this.#launch();
      });
    } catch (error) {
      // It may have inherited groups, which it must tear down.
      this.#process?.pipes?.input.end();
      throw error;
    }
  }

  /** A lost message gets no acknowledgement, so it does not count. */
  send(message: ToGuardian | RegisteredVolume): void {
    const input = this.#process?.pipes?.input;
    if (input?.writable === true) input.write(`${JSON.stringify(message)}\n`);
  }

  /**
   * Closes the pipe. The guardian tears down all that the next daemon may not adopt. A hanging guardian
   * is not killed, because it may still have something to tear down.
   */
  async stop(): Promise<void> {
    this.volumes.stop();
    this.#stopping.abort();
    const running = this.#process;
    if (running === null) return;
    running.pipes?.input.end();
    signalIfRunning(running.mark, 'SIGCONT');
    const { clock, logger } = this.#options;
    await withDeadline<unknown>({
      clock,
      timeoutMs: END_LIMIT_MS,
      work: () => Promise.race([running.ended, this.#staying.promise]),
      late: () => logger.error('the guardian does not end', { pid: running.mark.pid }),
    });
  }

  async #launch(): Promise<void> {
    const { clock, logger } = this.#options;
    const argv = this.#options.argv ?? guardianArgv(this.#options);
    const started = await startLongLived({ argv, environment: THREADS, output: { kind: 'pipes' } });
    this.#process = started;
    const pipes = started.pipes;
    if (pipes === null) throw new HoldfastError('GUARDIAN_NOT_STARTED', { reason: 'no pipes' });
    pipes.input.on('error', () => undefined); // its end is told by `ended`
    createInterface({ input: pipes.errors }).on('line', (line) =>
      logger.warn('guardian', { line, sentence: line }),
    );
    const ready = new Promise<void>((resolve) => {
      createInterface({ input: pipes.output }).on('line', (line) => {
        const message = parse(line);
        if (message === null) logger.warn('the guardian sent an unknown message', { line });
        else if (message.kind === 'staying') this.#staying.resolve();
        else if (message.kind === 'volume-registered') this.volumes.acknowledged(message.requestId);
        else this.#handler(message);
        if (message?.kind !== 'ready') return;
        this.volumes.guardianReady(message.volumes ?? []);
        resolve();
      });
    });
    const ended = started.ended.then(({ signal }) => (signal === 'SIGKILL' ? 'killed' : 'gone'));
    const reason = await withDeadline({
      clock,
      timeoutMs: READY_LIMIT_MS,
      work: () => Promise.race([ready.then(() => null), ended]),
      late: () => 'late',
    });
    if (reason !== null) throw new HoldfastError('GUARDIAN_NOT_STARTED', { reason });
    this.#isReady = true;
    // Only now, because the caller repeats a failed launch itself.
    started.ended.then((ending) => this.#ended(started, ending));
  }

  #ended(process: LongLived, ending: { readonly status: number | null }): void {
    if (this.#stopping.signal.aborted || this.#process !== process) return;
    this.#isReady = false;
    const { logger } = this.#options;
    logger.error('the guardian ended; this node renews no lease until a new one runs', ending);
    this.#relaunch().catch(() => undefined); // stopped while it waited
  }

  async #relaunch(): Promise<void> {
    const { clock, logger } = this.#options;
    let delayMs: Millis = RESTART_DELAY.firstMs;
    while (!this.#stopping.signal.aborted) {
      await clock.after(delayMs, this.#stopping.signal);
      try {
        await this.#launch();
        this.#exit();
        return;
      } catch (error) {
        logger.error('the guardian does not start', { error: String(error) });
        // One that hangs in its start may hold the watchdog, which the next one needs.
        this.kill();
        delayMs = Math.min(2 * delayMs, RESTART_DELAY.longestMs);
      }
    }
  }
}

function parse(line: string): Answer | null {
  const value = Object(parseJson(line));
  return WORDS.includes(value.kind) ? value : null;
}
