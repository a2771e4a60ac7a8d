/** Splits a byte stream into lines, with backpressure and a limit on the length of a line. */
import { HoldfastError } from '../lib/error.ts';

/**
 * Complete lines without their newline; an unfinished last line is dropped.
 *
 * @throws HoldfastError PIPE_GARBLED when a line is longer than `longest` characters.
 */
export async function* lines(
  stream: AsyncIterable<Buffer | string>,
  longest: number,
): AsyncGenerator<string> {
  for await (const together of linesTogether(stream, longest)) yield* together;
}

/** Like `lines`, but yields the lines of one chunk together. */
export async function* linesTogether(
  stream: AsyncIterable<Buffer | string>,
  longest: number,
): AsyncGenerator<readonly string[]> {
  let incomplete = '';
  const decoder = new TextDecoder();
  for await (const chunk of stream) {
    incomplete += typeof chunk === 'string' ? chunk : decoder.decode(chunk, { stream: true });
    const together = incomplete.split('\n');
    incomplete = together.pop() ?? '';
    if (together.length > 0) yield together;
    if (incomplete.length > longest) throw new HoldfastError('PIPE_GARBLED', { longest });
  }
}
