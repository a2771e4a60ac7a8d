/** What happens to a command whose output cannot be written. */
import { fstatSync, writeSync } from 'node:fs';
import { HoldfastError } from '../lib/error.ts';

/** Ends the process when stdout fails. `report` prints the error, and returns the exit status. */
export function watchOutput(report: (error: HoldfastError) => number): void {
  const { stdout, stderr } = process;
  if (fstatSync(stdout.fd).isFile()) stdout._write = writeWhole;
  stdout.on('error', ({ code, message }: NodeJS.ErrnoException) => {
    // A reader that has seen enough (`| head`) is no error.
    if (code === 'EPIPE') process.exit();
    process.exit(report(new HoldfastError('OUTPUT_LOST', { detail: message })));
  });
  // There is no place left to report this, and the command must still do its work.
  stderr.on('error', () => undefined);
}

/** Node's own stream ignores a short write. On a disk that fills up, it would leave half a file and no error. */
function writeWhole(chunk: Buffer, _encoding: string, done: (error?: Error) => void): void {
  try {
    for (let at = 0; at < chunk.length;) at += writeSync(process.stdout.fd, chunk, at);
  } catch (error) {
    done(error as Error);
    return;
  }
  done();
}
