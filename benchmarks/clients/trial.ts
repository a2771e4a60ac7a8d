/** One fault under the eyes of the clients. It knows nothing of the cluster, so Holdfast and its peers share it. */
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { assertDefined } from '../../src/lib/assert.ts';
import { monotonicClock } from '../../src/linux/clock.ts';
import type { Client, ClientProcess } from '../../test/tools/lab/kernel/client.ts';
import { run } from '../../test/tools/lab/kernel/host.ts';
import { LabError, until } from '../../test/tools/lab/kernel/index.ts';
import {
  type ClientEvent,
  experienceOf,
  lostWrites,
  parseEvent,
  readyMsOf,
  TOLD_WITHIN_MS,
} from './experience.ts';
import { Generator, usualRate } from './load.ts';
import type { Login, Service } from './services.ts';
import type { Run } from './summary.ts';

export type Load = {
  readonly seconds: number;
  readonly scale: number;
  readonly isReadOnly?: boolean;
  /** After the fault, the load runs again until its throughput is back. */
  readonly comesBack?: boolean;
};

export type Trial = {
  readonly client: Pick<Client, 'spawn' | 'run'>;
  readonly service: Service;
  /** From `buildClients`. */
  readonly program: string;
  /** It reaches whichever server takes writes. */
  readonly login: Login;
  /** Each gets its own clients. Default: the address of `login`. */
  readonly addresses?: readonly string[];
  readonly clients: 'all' | 'busy';
  /** Settings for libpq that only the clients get, and not the load. */
  readonly options?: string;
  readonly load: Load | null;
  inject(): Promise<void>;
};

export const LONG_COMMAND_MS = 900_000;
/** The age of the connections at the fault. Up to a second is added, so that no timer is always in step with it. */
export const LEAST_AGE_MS = 2_000;
const RECOVERY_LIMIT_MS = 300_000;
/** How long a client that hangs or is slow to come back is watched, after the service is ready. */
const LONGEST_WATCH_MS = 15_000;
const RECEIPTS_PER_PROGRAM = 1_000_000;

const { now } = monotonicClock;
let programsStarted = 0;

/** Returns the path of the program. */
export async function buildClients({ workload, library }: Service, directory: string) {
  const program = join(directory, `${workload.name}-clients`);
  const sources = ['clients.c', `${workload.name}.c`].map((name) =>
    join(import.meta.dirname, name),
  );
  const strict = ['-O2', '-Wall', '-Wextra', '-Werror', '-pthread'];
  await run(['gcc', ...strict, '-o', program, ...sources, ...library.flags], {
    timeoutMs: LONG_COMMAND_MS,
  });
  return program;
}

/** @throws LabError if the load ends early, or if the service does not come back */
export async function runTrial(trial: Trial): Promise<Run> {
  const { client, service, login, load } = trial;
  const processes: ClientProcess[] = [];
  const events: ClientEvent[] = [];
  try {
    if (load?.isReadOnly && service.readOnly)
      await client.run(service.readOnly.prepare(login), LONG_COMMAND_MS);
    if (service.checkpoint) await client.run(service.checkpoint(login), LONG_COMMAND_MS);
    const before = load && (await warmUp(trial, load, processes));
    const addresses = trial.addresses ?? [login.address];
    const clients = addresses.map((address) => startClients(trial, address, events));
    processes.push(...clients);
    const lastEvents = () => JSON.stringify(events.slice(-5));
    const hasWritten = (sinceMs: number) =>
      events.some(({ kind, endedMs }) => kind === 'stored' && endedMs >= sinceMs);
    await until(() => hasWritten(0), { what: 'a client writes', limitMs: 60_000 }, lastEvents);
    await pause(LEAST_AGE_MS + 1_000 * Math.random());
    processes.forEach(checkRuns);

    const faultMs = now();
    await trial.inject();
    const readyMs = await until(
      () => readyMsOf(events, faultMs) ?? undefined,
      { what: 'the service is back', limitMs: RECOVERY_LIMIT_MS, intervalMs: 250 },
      lastEvents,
    );
    // The load has ended with its connections, and comes back as an application's pool would.
    const loadAgain =
      load?.comesBack && before?.usualPerSecond ? startLoad(trial, load, processes) : null;
    await pause(2 * TOLD_WITHIN_MS);
    while (!hasWritten(readyMs) && now() < readyMs + LONGEST_WATCH_MS) await pause(250);
    const endMs = now();
    const seen = [...events];
    // The usual rate was measured without them.
    for (const started of clients) started.kill('SIGKILL');
    const backMs = (await loadAgain?.untilBack(before?.usualPerSecond ?? 0)) ?? null;
    const list = await client.run(service.receipts(login), LONG_COMMAND_MS);
    return {
      ...experienceOf(seen, { faultMs, endMs }),
      acknowledged: seen.filter(({ kind }) => kind === 'stored').length,
      lost: lostWrites(seen, list),
      ...(before && { transactionsPerSecond: before.transactionsPerSecond }),
      ...(backMs !== null && { throughputBackMs: Math.round(backMs - faultMs) }),
    };
  } finally {
    for (const started of processes) started.kill('SIGKILL');
  }
}

function startLoad({ client, service, login }: Trial, load: Load, processes: ClientProcess[]) {
  const argv = load.isReadOnly ? service.readOnly?.load(login) : service.load(login, load.scale);
  const generator = new Generator(client.spawn(assertDefined(argv, 'a read-only load')), service);
  processes.push(generator.process);
  return generator;
}

/** Starts the load, and leaves it running. `usualPerSecond` is null if the load prints no progress. */
async function warmUp(trial: Trial, load: Load, processes: ClientProcess[]) {
  const { client, service, login } = trial;
  const count = async () => Number(await client.run(service.transactions(login), LONG_COMMAND_MS));
  const before = await count();
  const generator = startLoad(trial, load, processes);
  const beganMs = now();
  await pause(1_000 * load.seconds);
  const tookMs = now() - beganMs;
  const usualPerSecond = generator.rates.length === 0 ? null : usualRate(generator.rates);
  const perSecond = load.isReadOnly
    ? (usualPerSecond ?? 0)
    : (1_000 * ((await count()) - before)) / tookMs;
  if (perSecond > 0 && generator.process.exitCode === null)
    return { transactionsPerSecond: Math.round(perSecond), usualPerSecond };
  throw new LabError('EXPECTATION_FAILED', `the load does not run: ${generator.complaint}`);
}

/** Starts the program of `buildClients`, and appends what it reports to `events`. */
export function startClients(
  trial: Pick<Trial, 'client' | 'program' | 'login' | 'clients' | 'options'>,
  address: string,
  events: ClientEvent[],
): ClientProcess {
  const { client, program, login, clients } = trial;
  const options = `${login.options ?? ''} ${trial.options ?? ''}`;
  programsStarted += 1;
  const firstReceipt = `${programsStarted * RECEIPTS_PER_PROGRAM}`;
  const started = client.spawn([program, address, login.secret, options, firstReceipt, clients]);
  started.stderr.pipe(process.stderr);
  createInterface(started.stdout).on('line', (line) => {
    const event = parseEvent(line, address);
    if (event !== null) events.push(event);
  });
  return started;
}

function checkRuns({ exitCode, signalCode, spawnargs }: ClientProcess): void {
  if (exitCode === null && signalCode === null) return;
  throw new LabError(
    'EXPECTATION_FAILED',
    `this has ended before the fault: ${spawnargs.join(' ')}`,
  );
}
