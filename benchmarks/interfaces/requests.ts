/** What requests on the socket cost the daemon, and how many it answers. Each has its own connection, as with curl. */
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { daemonFiles } from '../../test/tools/lab/daemon-command.ts';
import { quantile } from '../quantile.ts';

export type RequestCost = { readonly cpuMs: number; readonly bytes: number };
export type Flood = { readonly answersPerSecond: number; readonly medianWaitMs: number };

const TURN_MS = 500;

/** Of the main thread, which answers all requests. See the kernel's `sched-stats.rst`. */
export function cpuMsOf(pid: number): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8'), 10) / 1e6;
}

/** One request at a time. Turns of requests alternate with idle turns, whose CPU time is subtracted. */
export async function requestCost(pid: number, path: string, turns: number): Promise<RequestCost> {
  let [requests, bytes, busyCpuMs, busyMs] = [0, 0, 0, 0];
  let [idleCpuMs, idleMs] = [0, 0];
  const askForATurn = async (): Promise<void> => {
    for (const endMs = performance.now() + TURN_MS; performance.now() < endMs; requests += 1)
      bytes = await ask(path);
  };
  // V8 optimises the daemon's code during this turn.
  await askForATurn();
  requests = 0;
  for (let turn = 0; turn < turns; turn += 1) {
    const busy = await spentOn(pid, askForATurn);
    const idle = await spentOn(pid, () => pause(TURN_MS));
    [busyCpuMs, busyMs] = [busyCpuMs + busy.cpuMs, busyMs + busy.wallMs];
    [idleCpuMs, idleMs] = [idleCpuMs + idle.cpuMs, idleMs + idle.wallMs];
  }
  return { cpuMs: (busyCpuMs - (idleCpuMs * busyMs) / idleMs) / requests, bytes };
}

/** Each client asks again as soon as it has its answer. */
export async function flood(path: string, clients: number, forMs: number): Promise<Flood> {
  const waitsMs: number[] = [];
  const beganMs = performance.now();
  const client = async (): Promise<void> => {
    while (performance.now() < beganMs + forMs) {
      const askedMs = performance.now();
      await ask(path);
      waitsMs.push(performance.now() - askedMs);
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  return {
    answersPerSecond: (waitsMs.length * 1_000) / (performance.now() - beganMs),
    medianWaitMs: quantile(waitsMs, 0.5),
  };
}

async function spentOn(pid: number, work: () => Promise<unknown>) {
  const [cpuMs, wallMs] = [cpuMsOf(pid), performance.now()];
  await work();
  return { cpuMs: cpuMsOf(pid) - cpuMs, wallMs: performance.now() - wallMs };
}

/** Resolves with the length of the answer. A refusal is no answer. */
function ask(path: string): Promise<number> {
  return new Promise((resolve, reject) => {
    get({ socketPath: daemonFiles.socket, path, agent: false }, async (response) => {
      if (response.statusCode !== 200)
        return reject(new Error(`GET ${path}: ${await buffer(response)}`));
      let bytes = 0;
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
      });
      response.on('end', () => resolve(bytes)).on('error', reject);
    }).on('error', reject);
  });
}
