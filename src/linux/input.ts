/**
 * Reads a file that a user has named on the command line. `-` is the standard input, and the file may be a pipe, as
 * after `<(…)`. It waits for the writer without a deadline, as `cat` does.
 */
import { createReadStream } from 'node:fs';
import type { Readable } from 'node:stream';
import { stat } from './files.ts';

const STANDARD_INPUT = '-';

/** A pipe gives its bytes only once, and a command may ask twice. */
const pipes = new Map<string, Promise<Buffer>>();

/** What a message calls the input. */
export function nameOfInput(file: string): string {
  return file === STANDARD_INPUT ? 'stdin' : file;
}

export async function isPipe(file: string): Promise<boolean> {
  return file === STANDARD_INPUT || (await stat(file)).isFIFO();
}

/**
 * Stops once it has more than `mostBytes`, so the caller sees the excess, and an endless input does no harm.
 * @throws the error of the system call
 */
export async function readInput(file: string, mostBytes: number): Promise<Buffer> {
  const read = () => readUpTo(file, mostBytes);
  return await ((await isPipe(file)) ? pipes.getOrInsertComputed(file, read) : read());
}

export function streamOf(file: string): Readable {
  return file === STANDARD_INPUT ? process.stdin : createReadStream(file);
}

async function readUpTo(file: string, mostBytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of streamOf(file)) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > mostBytes) break;
  }
  return Buffer.concat(chunks);
}
