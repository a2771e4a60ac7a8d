/**
 * Sends the commands of one protocol run, and decides how long to wait for each.
 *
 * A path is slow only beside another path that answers. While no path answers, the storage pauses, and giving a path
 * up would not help. So a command waits until the caller's deadline, unless another path outruns it.
 *
 * It repeats only a command that cannot have changed the disk. The protocols get `timeout` for every other one, and
 * must expect that the disk executes it later.
 */
import { type Clock, WITHDRAWN } from '../lib/clock.ts';
import type { Millis } from '../lib/ids.ts';
import type { ProblemCode } from '../lib/problems.ts';
import { firstAnswer } from './ask-paths.ts';
import {
  changesDisk,
  type FenceDevice,
  isSlow,
  type PathId,
  type PrCommand,
  type PrReply,
  unanswered,
} from './fence-device.ts';

/** How long a path may be silent while another one answers. */
export const PATH_TIMEOUT_MS: Millis = 2_000;
const REPEAT_AFTER_MS: Millis = 25;

export type ConversationOptions = {
  readonly clock: Clock;
  readonly device: FenceDevice;
  /** The paths that may outrun a slow one. */
  readonly paths: readonly PathId[];
  /** The deadline. */
  readonly signal: AbortSignal;
  /** Default: `PATH_TIMEOUT_MS`. */
  readonly pathTimeoutMs?: Millis | undefined;
};

export class Conversation {
  readonly #options: ConversationOptions;
  /** These paths get no further command. */
  readonly #outrun = new Set<PathId>();
  readonly #lastReplies = new Map<PathId, PrReply['kind']>();
  /** A command that hangs in the target can block its whole session, so the first one on each path counts. */
  readonly #silences = new Map<PathId, string>();

  constructor(options: ConversationOptions) {
    this.#options = options;
  }

  /** At least one path may still answer. So the disk is not lost for certain. */
  get isSlow(): boolean {
    return [...this.#lastReplies.values()].some(isSlow);
  }

  /** Names the first command without an answer on each path. */
  get silences(): string {
    return [...this.#silences.values()].join('; ');
  }

  /** A protocol that has run out of paths or rounds cannot tell slow from lost. */
  explain(code: ProblemCode): ProblemCode {
    const hasRunOut = code === 'DISK_PATHS_LOST' || code === 'TAKEOVER_ROUNDS_EXHAUSTED';
    return hasRunOut && this.isSlow ? 'DISK_SLOW' : code;
  }

  /** Waits until the path answers, fails or is outrun. */
  async answers(path: PathId): Promise<boolean> {
    return isFromDisk(await this.#race({ kind: 'read-keys', path }));
  }

  async send(command: PrCommand): Promise<PrReply> {
    const { path } = command;
    const reply = await this.#race(command);
    this.#lastReplies.set(path, reply.kind);
    if ((reply.kind === 'timeout' || reply.kind === 'path-lost') && !this.#silences.has(path)) {
      this.#silences.set(path, `${path} did not answer ${command.kind}`);
    }
    return reply;
  }

  async #race(command: PrCommand): Promise<PrReply> {
    const { paths, signal } = this.#options;
    const { path } = command;
    if (this.#outrun.has(path)) return { kind: 'timeout', path };
    const others = paths.filter((other) => other !== path && !this.#outrun.has(other));
    if (others.length === 0) return await this.#persist(command, signal);
    const over = new AbortController();
    const bound = AbortSignal.any([signal, over.signal]);
    try {
      return await Promise.race([
        this.#persist(command, bound),
        this.#outrunBy(others, path, bound),
      ]);
    } finally {
      over.abort(WITHDRAWN);
    }
  }

  /** Gives `timeout` when one of the others has answered and `path` has not followed. All slow paths share one wait. */
  async #outrunBy(others: readonly PathId[], path: PathId, signal: AbortSignal): Promise<PrReply> {
    const { clock, pathTimeoutMs = PATH_TIMEOUT_MS } = this.#options;
    const half = () => clock.after(pathTimeoutMs / 2, signal).catch(() => {}); // The abort is seen below.
    for (await half(); !signal.aborted;) {
      const answered = new Set<PathId>();
      const ask = async (other: PathId) => {
        const reply = await this.#persist({ kind: 'read-keys', path: other }, signal);
        if (!isFromDisk(reply)) throw unanswered(reply.kind, other);
        answered.add(other);
      };
      await firstAnswer(others.map(ask)).catch(() => {}); // `answered` is empty then.
      // After a pause, the paths do not all return at the same moment.
      await half();
      if (signal.aborted || answered.size === 0) continue;
      for (const other of [path, ...others]) if (!answered.has(other)) this.#outrun.add(other);
      break;
    }
    return { kind: 'timeout', path };
  }

  async #persist(command: PrCommand, signal: AbortSignal): Promise<PrReply> {
    const { clock, device } = this.#options;
    while (!signal.aborted) {
      const reply = await device.execute(command, signal);
      const isHarmless =
        reply.kind === 'busy' || (reply.kind === 'timeout' && !changesDisk(command));
      if (!isHarmless) return reply;
      await clock.after(REPEAT_AFTER_MS, signal).catch(() => {}); // The abort is seen above.
    }
    return { kind: 'timeout', path: command.path };
  }
}

function isFromDisk({ kind }: PrReply): boolean {
  return kind === 'keys' || kind === 'unit-attention';
}
