/** The context of a command without a socket. A pause takes no time, and only moves the clock. */
import { type CommandContext, contextOf } from '../../src/cli/command.ts';
import type { OperationName } from '../../src/operator/api/operations.ts';

export function aContext(answer: (name: OperationName, nowMs: number, input: never) => unknown) {
  const printed: string[] = [];
  const progress: string[] = [];
  let nowMs = 0;
  const call = async (name: OperationName, input: never) => ({ data: answer(name, nowMs, input) });
  const context = {
    ...contextOf({ color: false }),
    client: { call },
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
