/** How a guardian is started: the daemon passes this to `startLongLived` and speaks over the pipes. */
import { fileURLToPath } from 'node:url';
import { isBundled } from '../../linux/host/release.ts';
import { NO_DEBUGGER } from '../../linux/host/signals.ts';

export type GuardianArguments = {
  readonly clusterId: string;
  /** The socket of `succession.ts`. Without it, no group outlives its daemon. */
  readonly socketPath?: string | undefined;
  /** Without it, the guardian releases no mirror (`stuck-daemon.ts`). */
  readonly node?: string | undefined;
  /** The watchdog that the guardian feeds, if any. */
  readonly watchdog?: { readonly device: string; readonly timeoutMs: number } | undefined;
};

const SMALL = ['--optimize-for-size', '--max-opt=0', '--no-lazy', '--single-threaded'];
/** The guardian computes little, so it needs no optimizing compiler. A checkout needs one to strip its types. */
const OPTIONS = ['--max-old-space-size=64', '--no-flush-bytecode', ...(isBundled ? SMALL : [])];

export function guardianArgv({
  clusterId,
  watchdog,
  socketPath,
  node,
}: GuardianArguments): readonly string[] {
  const main = fileURLToPath(new URL(isBundled ? 'guardian.js' : 'main.ts', import.meta.url));
  const last = watchdog === undefined ? [] : [watchdog.device, String(watchdog.timeoutMs)];
  const socket = socketPath === undefined ? [] : ['--socket', socketPath];
  const named = node === undefined ? [] : ['--node', node];
  return [process.execPath, NO_DEBUGGER, ...OPTIONS, main, clusterId, ...last, ...socket, ...named];
}

/** The command that releases the mirrors. `pid` is a daemon that is stuck, or the process that runs this command. */
export function releaseArgv(clusterId: string, node: string, pid: number): readonly string[] {
  const path = isBundled ? 'holdfast.js' : '../../holdfast.js';
  const program = fileURLToPath(new URL(path, import.meta.url));
  return [process.execPath, NO_DEBUGGER, program, '--release-mirrors', clusterId, node, `${pid}`];
}

/** Parses the arguments after `main.ts`. Returns null if they are wrong. */
export function parseGuardianArguments(argv: readonly string[]): GuardianArguments | null {
  if (argv.at(-2) === '--node') {
    const others = parseGuardianArguments(argv.slice(0, -2));
    return others && { ...others, node: argv.at(-1) };
  }
  if (argv.at(-2) === '--socket') {
    const others = parseGuardianArguments(argv.slice(0, -2));
    return others && { ...others, socketPath: argv.at(-1) };
  }
  const [clusterId, device, timeout, ...rest] = argv;
  if (clusterId === undefined || rest.length > 0) return null;
  if (device === undefined) return { clusterId };
  const timeoutMs = Number(timeout);
  return timeoutMs > 0 ? { clusterId, watchdog: { device, timeoutMs } } : null;
}

/** Where a guardian offers its groups to the next one (`succession.ts`). */
export function successionPathOf(operatorSocket: string): string {
  return `${operatorSocket}.next`;
}
