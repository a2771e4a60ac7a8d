/**
 * The second node of a verification (`holdfast disk attend`). It executes the commands that arrive on standard input
 * and writes the answers to standard output. When the input ends, it removes its registration.
 *
 * It decides nothing. The other end is `initiators/remote.ts`.
 */
import { HoldfastError } from '../../lib/error.ts';
import { decodeLine, encodeLine } from '../json-lines.ts';
import { isVerificationKey } from './keys.ts';
import { ask, keysOn, runTalk } from './talk.ts';
import type { Initiator, Talk, Verb } from './types.ts';

export type AttendOptions = {
  readonly initiator: Initiator;
  readonly identity: string;
  readonly node: string;
  /** The names under which the storage knows this node. */
  readonly names: readonly string[];
  /** Ends with the pipe. */
  readonly lines: AsyncIterable<string>;
  readonly write: (text: string) => void;
  readonly signal: AbortSignal;
};

/** The first line names this version. Both nodes must have the same one. */
export const VERSION = 1;
export const MAX_LINE_BYTES = 256 * 1024;
const CLEANING_MS = 15_000;

/** @throws HoldfastError DISK_FRAME_GARBLED */
export async function attend(options: AttendOptions): Promise<void> {
  const { initiator, identity, node, names, lines, signal } = options;
  const say = (frame: object) => options.write(encodeLine(frame));
  say({ holdfast: 'disk-attend', version: VERSION, node, names, device: initiator.name, identity });
  const atWork = new Set<Promise<void>>();
  try {
    for await (const line of lines) {
      const { id, verb } = decodeLine(line);
      if (typeof id !== 'number' || typeof verb !== 'object' || verb === null) {
        throw new HoldfastError('DISK_FRAME_GARBLED', { line: line.slice(0, 120) });
      }
      // Not awaited: a path that hangs must not keep the end of the pipe from being seen.
      const work: Promise<void> = answer(initiator, verb as Verb, signal)
        .then((outcome) => say({ id, ...outcome }))
        .finally(() => atWork.delete(work));
      atWork.add(work);
    }
  } finally {
    await Promise.all(atWork);
    const cleaning = AbortSignal.timeout(CLEANING_MS);
    await runTalk(cleanUp(), ({ verb }) => initiator.ask(verb, cleaning));
  }
}

async function answer(initiator: Initiator, verb: Verb, signal: AbortSignal): Promise<object> {
  try {
    return { answer: await initiator.ask(verb, signal) };
  } catch (error) {
    const known =
      error instanceof HoldfastError ? error : new HoldfastError('INTERNAL', {}, { cause: error });
    return { problem: { code: known.code, context: known.context } };
  }
}

/** The other side may have died in the middle of a check. */
function* cleanUp(): Talk<void> {
  yield* ask('first', { kind: 'regain-path' });
  yield* ask('first', { kind: 'end-writes' });
  for (const current of new Set((yield* keysOn('first'))?.filter(isVerificationKey))) {
    // The key of another path gets a conflict. The node of that path removes it.
    yield* ask('first', { kind: 'register', current, key: 0n, aptpl: false });
  }
}
