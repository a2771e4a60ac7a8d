/** The two kinds of client: a program that keeps its connection, and a command for each write. */
import { createInterface } from 'node:readline';
import type { Lab } from '../lab.ts';
import type { Session } from './workload.ts';

export type Dialogue = {
  readonly argv: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** The lines that store a receipt. The program must print that receipt only after the acknowledgement. */
  request(receipt: string): string;
};

/** Runs a program on the clients' network, and types one request after the other. */
export function dialogueSession(lab: Lab, dialogue: Dialogue, limitMs: number): Session {
  const program = lab.client.spawn(dialogue.argv, dialogue.environment);
  const lines = createInterface(program.stdout)[Symbol.asyncIterator]();
  let complaint = '';
  program.stderr.on('data', (text) => (complaint = String(text).trim()));
  // The program may have ended before it reads. Its complaint says why.
  program.stdin.on('error', () => {});
  const close = () => void program.kill('SIGKILL');
  return {
    close,
    async write(receipt) {
      program.stdin.write(`${dialogue.request(receipt)}\n`);
      const limit = setTimeout(close, limitMs);
      try {
        for (let line = await lines.next(); !line.done; line = await lines.next())
          if (line.value.includes(receipt)) return;
        throw new Error(program.killed ? `no answer in ${limitMs} ms` : complaint);
      } finally {
        clearTimeout(limit);
      }
    },
  };
}

/** Runs shell text on the clients' network for each write. Status 0 is the acknowledgement. */
export function commandSession(
  lab: Lab,
  script: (receipt: string) => string,
  limitMs: number,
): Session {
  // bash may take the socket on its input for a remote login, and would then read the user's .bashrc.
  const bounded = ['timeout', '--signal=KILL', `${limitMs / 1_000}`, 'bash', '--norc', '-c'];
  return {
    close() {},
    write: async (receipt) =>
      void (await lab.client.run([...bounded, script(receipt)], 2 * limitMs)),
  };
}
