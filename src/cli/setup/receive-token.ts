/**
 * Reads the token for `join`, or another secret, from the terminal or from a pipe. A token in the arguments is refused:
 * every user of the machine can read those, and the first user of a token becomes a member.
 */
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { HoldfastError } from '../../lib/error.ts';
import { type CommandContext, usage } from '../command.ts';

/** A token among other words: all that `holdfast invite` prints may come through the pipe. */
const TOKEN = /\bhf\d+\.[\w-]+/;

/** @throws {HoldfastError} TOKEN_GARBLED if the pipe ends without a token */
export async function receiveToken(context: CommandContext): Promise<string> {
  const token = await receiveSecret(context, 'token', TOKEN);
  if (token === null)
    throw new HoldfastError('TOKEN_GARBLED', { detail: 'no token came on stdin' });
  return token;
}

/**
 * Returns the first match on stdin, or null if the pipe ends without one. On a terminal it returns any first line,
 * which the caller then checks.
 */
export async function receiveSecret(
  context: CommandContext,
  name: string,
  pattern: RegExp,
): Promise<string | null> {
  const { stdin } = process;
  const terminal = stdin.isTTY === true;
  // readline echoes to this stream, so nothing is shown. The kernel would also cut a line after 4095 characters.
  const output = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input: stdin, output, terminal, historySize: 0 });
  lines.on('SIGINT', () => process.kill(process.pid, 'SIGINT'));
  if (terminal) process.stderr.write(`${name} (it is not shown): `);
  else context.progress(`reads the ${name} from stdin`);
  try {
    for await (const line of lines) {
      const found = pattern.exec(line)?.[0];
      if (found !== undefined || terminal) return found ?? line;
    }
  } finally {
    lines.close();
    if (terminal) process.stderr.write('\n');
  }
  return null;
}

/** @throws {HoldfastError} TOKEN_EXPOSED with the command that revokes it; USAGE if the word is no token */
export async function refuseArgument(word: string): Promise<never> {
  if (!TOKEN.test(word)) {
    throw usage('join takes no argument: it asks for the token, or reads it from a pipe');
  }
  const { bearerOf, readToken } = await import('../../mesh/wire/join-token.ts');
  const token = await readToken(word, Date.now());
  const context = token.ok
    ? { revoke: `holdfast invite --revoke ${(await bearerOf(token.value)).peerId}` }
    : {};
  throw new HoldfastError('TOKEN_EXPOSED', context);
}
