/** What a command costs. It takes turns with `node -e 0`, so a host that changes its speed affects both. */
import { spawnSync } from 'node:child_process';
import { quantile } from '../quantile.ts';

export type CommandCost = {
  /** User and system time of the command and its children. */
  readonly cpuMs: number;
  readonly wallMs: number;
  /** `cpuMs`, as a multiple of that of `node -e 0`. */
  readonly timesNode: number;
};

type Argv = readonly string[];

const EMPTY_NODE = [process.execPath, '-e', '0'];
/** Bash reports milliseconds, while `/proc` has only hundredths of a second. */
const TIMED = 'TIMEFORMAT="%3R %3U %3S"; time "$@" >/dev/null 2>&3';

/** Medians. `statuses`: the exit statuses of a command that has answered. */
export function commandCost(argv: Argv, runs: number, statuses = [0]): CommandCost {
  // The first run fills the caches.
  timed(argv, statuses);
  const turns = Array.from({ length: runs }, () => ({
    empty: timed(EMPTY_NODE, [0]),
    command: timed(argv, statuses),
  }));
  const median = (of: (turn: (typeof turns)[number]) => number): number =>
    quantile(turns.map(of), 0.5);
  return {
    cpuMs: median(({ command }) => command.cpuMs),
    wallMs: median(({ command }) => command.wallMs),
    timesNode: median(({ command, empty }) => command.cpuMs / empty.cpuMs),
  };
}

function timed(argv: Argv, statuses: readonly number[]): Omit<CommandCost, 'timesNode'> {
  const { status, output } = spawnSync('bash', ['-c', TIMED, 'bash', ...argv], {
    encoding: 'utf8',
    stdio: ['ignore', 'ignore', 'pipe', 'pipe'],
  });
  if (status === null || !statuses.includes(status))
    throw new Error(`${argv.join(' ')} has ended with status ${status}: ${output[3]}`);
  const [wall = NaN, user = NaN, system = NaN] = String(output[2]).split(' ').map(Number);
  return { cpuMs: (user + system) * 1_000, wallMs: wall * 1_000 };
}
