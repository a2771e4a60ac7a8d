/** Runs the real command as a child process, as a shell would. */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

export const LAUNCHER = fileURLToPath(new URL('../../src/holdfast.js', import.meta.url));

export type Ended = {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
};

export type Running = {
  readonly stdout: () => string;
  readonly kill: (signal: NodeJS.Signals) => void;
  readonly ended: Promise<Ended>;
};

const { PATH = '', NODE_COMPILE_CACHE = '' } = process.env;
const PLAIN = { LANG: 'C.UTF-8', PATH, NODE_COMPILE_CACHE };

export function start(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  launcher = LAUNCHER,
  node = process.execPath,
  input = '',
): Running {
  const child = spawn(node, [launcher, ...args], {
    env: { ...PLAIN, ...env },
    stdio: 'pipe',
    timeout: 25_000,
  });
  child.stdin.on('error', () => undefined); // it ended without reading
  child.stdin.end(input);
  let stdout = '';
  let stderr = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    stdout += chunk;
  });
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
    stderr += chunk;
  });
  const ended = new Promise<Ended>((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => resolve({ code, stdout, stderr }));
  });
  return { stdout: () => stdout, kill: (signal) => child.kill(signal), ended };
}

export function holdfast(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  input = '',
): Promise<Ended> {
  return start(args, env, LAUNCHER, process.execPath, input).ended;
}
