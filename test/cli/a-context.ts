/** The context of a command without a socket. A pause takes no time, and only moves the clock. */
import { type CommandContext, contextOf } from '../../src/cli/command.ts';

export function aContext(answer: (path: string, nowMs: number, body: never) => unknown) {
  const printed: string[] = [];
  const progress: string[] = [];
  let nowMs = 0;
  const ask = async (path: string, body: never) => ({ data: answer(path, nowMs, body) });
  const context = {
    ...contextOf({ color: false }),
    client: { get: ask, post: ask },
    clock: {
      now: () => nowMs,
      after: async (ms: number) => {
        nowMs += ms;
      },
    },
    print: (lines: readonly string[]) => printed.push(...lines),
    progress: (line: string) => progress.push(line),
  } as unknown as CommandContext;
  return { context, printed, progress };
}
