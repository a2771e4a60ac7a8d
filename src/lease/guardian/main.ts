/**
 * The guardian's process. It exchanges messages with the daemon on standard input and output, and logs to standard
 * error. It treats an unreadable message or an error of its own like the death of the daemon: it tears everything down.
 *
 * Exit status:
 * - 0: the pipe closed, and each group is torn down or handed over.
 * - 64: wrong command line.
 * - 69: the watchdog cannot be opened.
 * - 70: an unexpected error (the teardown has run), or a step of `--undo` failed.
 */
import { flushCompileCache } from 'node:module';
import { setImmediate as turn } from 'node:timers/promises';
import { LONGEST_TIMER_MS } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import { monotonicClock as clock } from '../../linux/clock.ts';
import { Gfs2, holdDlmMonitor } from '../../linux/disk/gfs2.ts';
import { noteUsers } from '../../linux/disk/gfs2-suspend.ts';
import { exitAtOnce } from '../../linux/host/exit.ts';
import { tellKernel } from '../../linux/host/kernel-log.ts';
import { shareMallocArenas } from '../../linux/host/malloc.ts';
import { avoidOutOfMemoryKill, GUARDIAN_OOM_SCORE } from '../../linux/host/out-of-memory.ts';
import { comeFirst, GUARDIAN_NICE, isRealTime, setRealTime } from '../../linux/host/scheduling.ts';
import { openWatchdog, type Watchdog, type WatchdogOptions } from '../../linux/host/watchdog.ts';
import { linesTogether } from '../../linux/lines.ts';
import { shareNameLookups } from '../../linux/network/name-lookup.ts';
import { hasAddress } from '../../linux/network/network.ts';
import { nftables } from '../../linux/network/nftables.ts';
import { PacketFilter } from '../../linux/network/packet-filter.ts';
import { isStuckInExit, waitingToRun } from '../../linux/process/process.ts';
import { clearRemains } from '../../linux/process/remains.ts';
import type { Teardown } from '../../linux/teardown.ts';
import { runCommand, undo } from '../../linux/undo.ts';
import { type GuardianArguments, parseGuardianArguments, releaseArgv } from './argv.ts';
import { feedWatchdog } from './feeder.ts';
import { Guardian } from './guardian.ts';
import {
  continueEarlierGuardian,
  isAbandoned,
  isStaying,
  killStayingGuardian,
  LeftOverFile,
  leftOverPath,
  type UndoLeftOverOptions,
  undoLeftOver,
} from './left-over.ts';
import { linger } from './linger.ts';
import type { FromGuardian, RegisteredVolume, ToGuardian, VolumeRegistered } from './messages.ts';
import { parseMessage } from './parse.ts';
import { publish } from './publish.ts';
import { StarvedDaemon } from './starved-daemon.ts';
import { watchForStuckDaemon } from './stuck-daemon.ts';
import { hasNewerGuardian, inheritGroups, markAsNewest, offerGroups } from './succession.ts';
import { VolumeGuard } from './volume-guard.ts';

const UNDO_TIMEOUT_MS = 2_000;
const LONGEST_LINE = 1_048_576;
const EXIT_USAGE = 64;
const EXIT_UNAVAILABLE = 69;
const EXIT_SOFTWARE = 70;
/** The previous guardian may hold the watchdog until its teardown ends. */
const WATCHDOG_ATTEMPTS = 400;
const WATCHDOG_RETRY_MS = 50;
/** How long a teardown may take before the guardian stops feeding the watchdog. */
const OVERDUE_GRACE_MS = 2_000;

function log(line: string): void {
  process.stderr.write(`guardian: ${line}\n`);
}

/** Also writes to the kernel's log, because the daemon, which reads standard error, may be dead. */
function logToKernel(line: string): void {
  log(line);
  tellKernel(`guardian: ${line}`);
}

function protectProcess(): void {
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT', 'SIGUSR2'] as const) {
    process.on(signal, () => log(`ignores ${signal}; it ends when the daemon closes its pipe`));
  }
  // Writes fail when the daemon is dead. The end of standard input reports that.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
  avoidOutOfMemoryKill(GUARDIAN_OOM_SCORE);
  const { allowed, reason } = comeFirst(GUARDIAN_NICE);
  if (!allowed) log(`cannot raise its priority: ${reason}`);
}

async function listen(guardian: Guardian, volumes: VolumeGuard, file: LeftOverFile): Promise<void> {
  for await (const together of linesTogether(process.stdin, LONGEST_LINE)) {
    const all = together.map(parseOrThrow);
    for (const message of all.filter((inherited) => inherited.kind === 'register-volume')) {
      volumes.register(message);
      tell({ kind: 'volume-registered', requestId: message.requestId });
    }
    const messages = all.filter((inherited) => inherited.kind !== 'register-volume');
    guardian.hear(messages);
    await guardian.receive(...messages);
    // The daemon sends a new guardian every list before the first ping.
    if (messages.some(({ kind }) => kind === 'ping')) file.dropUnclaimed();
  }
}

/** @throws HoldfastError PIPE_GARBLED */
function parseOrThrow(line: string): ToGuardian | RegisteredVolume {
  const message = parseMessage(line);
  if (message === null) throw new HoldfastError('PIPE_GARBLED', { line: line.slice(0, 200) });
  return message;
}

/** The event loop runs timers before it reads pipes. After two turns it has read the pipe. */
async function caughtUp(): Promise<void> {
  await turn();
  await turn();
}

/** @throws HoldfastError WATCHDOG_BUSY, WATCHDOG_FAILED */
async function waitForWatchdog(options: WatchdogOptions): Promise<Watchdog> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await openWatchdog(options);
    } catch (error) {
      const busy = error instanceof HoldfastError && error.code === 'WATCHDOG_BUSY';
      if (!busy || attempt >= WATCHDOG_ATTEMPTS) throw error;
    }
    await clock.after(WATCHDOG_RETRY_MS);
  }
}

function undoing(filter: PacketFilter): (item: Teardown) => Promise<void> {
  return (item) => undo(item, { filter, clock, timeoutMs: UNDO_TIMEOUT_MS });
}

function tell(message: FromGuardian | VolumeRegistered): void {
  process.stdout.write(`${JSON.stringify(message)}\n`);
}

/** After the end of the daemon: resolves when no group or volume waits for the next one any more. */
async function stay(
  guardian: Guardian,
  volumes: VolumeGuard,
  path: string,
  file: LeftOverFile,
): Promise<void> {
  if (!guardian.keepForNextDaemon()) {
    if (volumes.registered.length === 0) return;
    for (const group of guardian.groups) guardian.tearDown(group);
  }
  const listening = () => {
    file.update({ isStaying: true });
    tell({ kind: 'staying' });
  };
  const found = () => file.leave();
  const isOvertaken = () => hasNewerGuardian(path);
  await offerGroups(guardian, { path, clock, volumes, listening, found, isOvertaken }).catch(
    (error: unknown) => logToKernel(`cannot wait for the next daemon: ${String(error)}`),
  );
}

function volumeGuard(filter: PacketFilter, file: LeftOverFile): VolumeGuard {
  return new VolumeGuard({
    clock,
    log,
    holdMonitor: holdDlmMonitor,
    suspend: (table) => undoing(filter)({ kind: 'suspend-volume', table }),
    noteUsers: (table) => noteUsers(new Gfs2(table)),
    remember: (volumes) => file.update({ volumes }),
  });
}

/** Lasts as long as the process `pid` holds back the next daemon, or until the signal aborts. */
function releaseMirrors(clusterId: string, node: string, pid: number, signal: AbortSignal) {
  const argv = releaseArgv(clusterId, node, pid);
  return runCommand({ argv, environment: [] }, { signal, timeoutMs: LONGEST_TIMER_MS });
}

/** The release must not go on beside a next daemon, whose guardian comes to `socketPath`. */
function helpIfStuck(
  clusterId: string,
  node: string,
  daemon: number,
  socketPath: string | undefined,
): () => Promise<void> {
  const isOvertaken = () => socketPath !== undefined && hasNewerGuardian(socketPath);
  return watchForStuckDaemon({
    clock,
    log: tellKernel,
    isStuck: () => isStuckInExit(daemon) && !isOvertaken(),
    releaseMirrors: (signal) => releaseMirrors(clusterId, node, daemon, signal),
  });
}

async function main({
  clusterId,
  watchdog: wanted,
  socketPath,
  node,
}: GuardianArguments): Promise<void> {
  protectProcess();
  shareMallocArenas();
  shareNameLookups(clock);
  // The call writes files, so it comes before the guardian holds a group.
  flushCompileCache();
  const filter = new PacketFilter({ clusterId, clock, nftables: nftables() });
  const path = leftOverPath(process.env);
  if (path !== null) continueEarlierGuardian(path);
  if (path !== null && isAbandoned(path)) await undoFile(path);
  const file = new LeftOverFile(path, { clusterId, node }, log);
  const guardian = new Guardian({
    clusterId,
    clock,
    filter,
    hasAddress,
    log,
    caughtUp,
    undo: undoing(filter),
    remember: (groups) => file.update({ groups }),
    publish: (evidence, to) => publish(evidence, to, { clock, log }),
    tell,
  });
  const volumes = volumeGuard(filter, file);
  const over = new AbortController();
  const watching = guardian.watch(over.signal);
  // The earlier guardian lets go of the watchdog only after this.
  if (socketPath !== undefined) {
    const earlier = await inheritGroups(guardian, socketPath, log, volumes);
    markAsNewest(socketPath, log);
    // No process would end its groups. And if it continued later, its teardown would hit a newer epoch.
    if (earlier === 'hangs' && path !== null && killStayingGuardian(path)) {
      logToKernel('the earlier guardian hangs, so it is killed and its groups are torn down');
      await undoFile(path);
    }
  }
  const watchdog =
    wanted === undefined
      ? null
      : await waitForWatchdog({ path: wanted.device, timeoutMs: wanted.timeoutMs }).catch(
          async (error: unknown) => {
            await Promise.all([guardian.tearDownAll(), volumes.suspendAll()]);
            throw error;
          },
        );
  const daemon = process.ppid; // Read once: the parent changes when the daemon dies.
  const endOfHelp = node === undefined ? null : helpIfStuck(clusterId, node, daemon, socketPath);
  const end = async (status: number, why: string) => {
    if (guardian.groups.length > 0) log(`${why}; the guardian tears down all groups`);
    else if (status !== 0) log(why);
    await Promise.all([guardian.tearDownAll(), volumes.suspendAll()]);
    over.abort();
    const left = guardian.trouble(-Infinity);
    // Feeding has stopped. If a group is still up, the watchdog resets the machine.
    if (left === null) watchdog?.disarm();
    else if (watchdog !== null) logToKernel(`the watchdog is left running: ${left}`);
    await endOfHelp?.();
    exitAtOnce(status);
  };
  const crash = (error: unknown) => end(EXIT_SOFTWARE, String(error));
  process.on('uncaughtException', crash);
  process.on('unhandledRejection', crash);
  void new StarvedDaemon({
    clock,
    progress: () => waitingToRun(daemon),
    isRealTime: () => isRealTime(daemon),
    setRealTime: (realTime) => setRealTime(daemon, realTime),
    log,
  })
    .watch(over.signal)
    .catch(crash);
  if (watchdog !== null) {
    const { identity, timeoutMs, magicClose, noWayOut } = watchdog;
    const flaw = noWayOut ? 'cannot be stopped (nowayout)' : magicClose ? '' : 'has no magic close';
    log(`feeds ${identity}, ${timeoutMs / 1000} s${flaw && `, which ${flaw}`}`);
    const trouble = () => guardian.trouble(OVERDUE_GRACE_MS);
    feedWatchdog({ watchdog, clock, trouble, log: logToKernel }, over.signal).catch(crash);
  }
  tell({
    kind: 'ready',
    ...(volumes.registered.length > 0 && { volumes: volumes.registered }),
    pid: process.pid,
    inherited: guardian.groups,
  });
  // Loads the packet filter's library now, so that the first takeover does not wait for it.
  filter.layout().catch(() => {}); // The first `renew` reports the error.
  const closed = async () => {
    file.update({ hasDaemon: false });
    await linger(guardian, clock);
    // `--undo` ends the groups that only the file knows, but it leaves the file of a staying guardian alone.
    if (socketPath !== undefined && !file.hasUnclaimed)
      await stay(guardian, volumes, socketPath, file);
    await end(0, 'the pipe was closed');
  };
  await listen(guardian, volumes, file).then(closed, crash);
  await watching;
}

/** After the service: waits for the guardian, and ends what outlived it. */
async function undoFile(
  path: string,
  help: Pick<UndoLeftOverOptions, 'releaseMirrors'> = {},
): Promise<number> {
  const engine = nftables();
  const undoItem = (clusterId: string, item: Teardown): Promise<void> =>
    undoing(new PacketFilter({ clusterId, clock, nftables: engine }))(item);
  try {
    const whole = await undoLeftOver({ path, clock, log, undo: undoItem, ...help });
    // The packet filter looks unused while a group is frozen, but it keeps that group's addresses suspended.
    if (!isStaying(path)) await clearRemains(engine);
    return whole ? 0 : EXIT_SOFTWARE;
  } catch (error) {
    log(`${path}: ${String(error)}`);
    return EXIT_SOFTWARE;
  }
}

const argv = process.argv.slice(2);
const [first, file, ...more] = argv;
if (first === '--undo' && file !== undefined && more.length === 0) {
  const status = await undoFile(file, {
    releaseMirrors: (clusterId, node, signal) =>
      releaseMirrors(clusterId, node, process.pid, signal),
  });
  process.exit(status);
}
const given = parseGuardianArguments(argv);
if (given === null) {
  log(
    'usage: guardian CLUSTER-ID [WATCHDOG TIMEOUT-MS] [--socket PATH] [--node NAME], with its pipes held by a daemon',
  );
  log('       guardian --undo FILE');
  process.exitCode = EXIT_USAGE;
} else {
  await main(given).catch((error: unknown) => {
    log(String(error));
    process.exit(EXIT_UNAVAILABLE);
  });
}
