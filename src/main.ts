/**
 * The daemon's entry: reads the configuration, starts the node, and ends it gracefully on SIGTERM or
 * SIGINT. On SIGUSR2 it ends too, but leaves its groups running for the next daemon.
 * On SIGHUP or SIGUSR1 it opens its log file again.
 * An error of the configuration is reported before anything runs.
 */
import { flushCompileCache } from 'node:module';
import type { RunOptions } from './cli/local.ts';
import { placeText } from './config/fault.ts';
import { type ConfigOverrides, loadConfig } from './config/load.ts';
import type { NodeConfig } from './config/types.ts';
import { EndRequest, type EndSignal } from './daemon/end-request.ts';
import { successionPathOf } from './lease/guardian/argv.ts';
import { HoldfastError } from './lib/error.ts';
import { monotonicClock } from './linux/clock.ts';
import { stat } from './linux/files.ts';
import { groupId } from './linux/host/accounts.ts';
import { exitAtOnce } from './linux/host/exit.ts';
import { lockFileMaps } from './linux/host/locked-maps.ts';
import { shareMallocArenas, trimMalloc } from './linux/host/malloc.ts';
import { avoidOutOfMemoryKill, DAEMON_OOM_SCORE } from './linux/host/out-of-memory.ts';
import type { OwnFiles } from './linux/host/own-files.ts';
import { releaseVersion } from './linux/host/release.ts';
import { comeFirst, DAEMON_NICE, enterRealTime, isRealTime } from './linux/host/scheduling.ts';
import { Supervisor } from './linux/host/sd-notify.ts';
import { onLogRotation } from './linux/host/signals.ts';
import { createLogger, type Logger } from './linux/logger/logger.ts';
import { shareNameLookups } from './linux/network/name-lookup.ts';
import { endNonlocalBindAfterCrash } from './linux/network/nonlocal-bind.ts';
import { Notifier } from './operator/notify/notifier.ts';
import type { Receiver } from './operator/notify/outbox.ts';
import { receiverOf } from './operator/notify/receivers.ts';
import type { OperatorView } from './operator/operator-view.ts';
import type { AccessRules } from './operator/server/access.ts';

/**
 * A new daemon is busy with handshakes, the log and V8's compilers. At a high priority it would take two
 * CPUs from the machine's other services, so it raises its priority only after this time.
 */
const SETTLE_MS = 2_000;

/** EX_TEMPFAIL of sysexits.h. The unit starts a new daemon after this status. */
const EXIT_RESTART = 75;

/**
 * Resolves when the daemon runs. It checks the configuration before it loads the rest of the program.
 * `endSignal` is the first signal to end since the launcher began.
 * @throws HoldfastError for everything an operator can mend.
 */
export async function main(
  options: RunOptions,
  overrides: ConfigOverrides,
  endSignal: Promise<EndSignal>,
): Promise<void> {
  shareMallocArenas();
  const names = shareNameLookups(monotonicClock);
  // One small buffer keeps its whole slab alive. With Node's slabs of 64 KB, heartbeats hold several MB.
  Buffer.poolSize = 8_192;
  const supervisor = Supervisor.of(process.env, process.pid);
  const warnings: string[] = [];
  const config = await loadConfig(options.config, overrides, (fault) => {
    // The file names only the founding members. `status` warns if the cluster really has too few voters.
    if (fault.path === 'members') return;
    warnings.push(`${fault.code}: ${placeText(fault)}: ${fault.detail}; ${fault.remedy}`);
  });
  const { log } = config;
  const logger = await createLogger({
    level: log?.level ?? 'info',
    file: options.logFile ?? log?.file ?? null,
    format: options.logFormat,
    identity: { node: config.node, cluster: config.clusterId },
  });
  onLogRotation(() => void logger.reopen());
  const ending = await listenForEnd(config, logger);
  void endSignal.then((signal) => ending.ask(signal));
  logger.info('protection from the OOM killer', { ...avoidOutOfMemoryKill(DAEMON_OOM_SCORE) });
  endNonlocalBindAfterCrash();
  for (const warning of warnings) logger.warn('check the configuration', { warning });
  const logFatal = (event: string, error: unknown): Promise<void> => {
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
    const code = error instanceof HoldfastError ? error.code : 'INTERNAL';
    logger.error(event, { code, detail });
    return logger.flush();
  };
  const crash = (error: unknown): void => {
    // The guardian sees its pipe close and tears down what was served.
    void logFatal('the daemon ends', error).then(() => exitAtOnce(70));
  };
  process.on('uncaughtException', crash);
  process.on('unhandledRejection', crash);
  const { startDaemon } = await import('./start-daemon.ts');
  const { createOperatorServer } = await import('./operator/server/server.ts');
  const { MetricsServer } = await import('./operator/metrics/metrics-server.ts');
  // With NODE_COMPILE_CACHE the next start is quicker. The call writes files, so it comes before the node serves.
  flushCompileCache();
  const version = releaseVersion();
  const access = accessRules(config);
  const receivers = await Promise.all((config.notifications ?? []).map(receiverOf));
  const daemon = await startDaemon({
    config,
    logger,
    version,
    names,
    tracePath: options.trace ?? log?.trace ?? null,
    serve: (view) => {
      const server = createOperatorServer({
        daemon: view,
        socketPath: config.socketPath,
        version,
        access,
        failed: (error) => logger.error('the operator socket has failed', { error: String(error) }),
      });
      const notifier = notifierOf(config, receivers, { view, logger });
      const metrics =
        config.metrics === undefined
          ? null
          : new MetricsServer({ ...config.metrics, text: () => view.metrics(), logger });
      return {
        notifier,
        start: async () => {
          notifier.start();
          await server.start();
          metrics?.start();
        },
        stop: async () => {
          await metrics?.stop();
          await server.stop();
          notifier.stop();
        },
      };
    },
    ownFiles: ownFilesOf(config, options),
    supervisor,
    crash,
  }).catch(async (error: unknown) => {
    await logFatal('the daemon does not start', error);
    throw error;
  });
  ending.started((signal) => {
    if (signal === 'SIGUSR2') daemon.restart().then(() => exitAtOnce(EXIT_RESTART), crash);
    else daemon.stop().then(() => exitAtOnce(0), crash);
  });
  logger.info('code locked in memory', { ...lockFileMaps() });
  monotonicClock.alarm(SETTLE_MS, () => {
    trimMalloc();
    // A volume may have made the daemon real-time already.
    logger.info('scheduling', { ...(isRealTime() ? enterRealTime() : comeFirst(DAEMON_NICE)) });
  });
}

function ownFilesOf({ dataDirectory, socketPath, log }: NodeConfig, options: RunOptions): OwnFiles {
  const trace = options.trace ?? log?.trace ?? 'off';
  const traceDirectory = trace === 'off' ? undefined : trace;
  return { path: options.config, dataDirectory, socketPath, traceDirectory };
}

/** Call it before the slow imports, because `systemctl stop` may come at any moment of a restart. */
async function listenForEnd({ socketPath }: NodeConfig, logger: Logger): Promise<EndRequest> {
  const offer = await stat(successionPathOf(socketPath)).catch(() => null);
  const ending = new EndRequest({
    mayInherit: offer !== null,
    asked: (signal) => logger.info('asked to end', { signal }),
    die: (signal) => process.removeAllListeners(signal).kill(process.pid, signal),
  });
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGUSR2'] as const)
    process.on(signal, () => ending.ask(signal));
  return ending;
}

function notifierOf(
  { clusterId: cluster, node }: NodeConfig,
  receivers: readonly Receiver[],
  { view, logger }: { readonly view: OperatorView; readonly logger: Logger },
): Notifier {
  return new Notifier({
    cluster,
    node,
    receivers,
    clock: monotonicClock,
    status: () => view.ownStatus(),
    subscribe: (listener) => view.subscribe(listener),
    failed: (receiver, { text }, error) =>
      logger.error('a notification could not be delivered', {
        receiver,
        text,
        error: String(error),
      }),
    broken: (error) => logger.error('failed to send alerts', { error: String(error) }),
  });
}

/** @throws HoldfastError OPERATOR_GROUP_UNKNOWN */
function accessRules({ operators }: NodeConfig): AccessRules {
  const numberOf = (group: string | null | undefined): number | null => {
    if (group === null || group === undefined) return null;
    const id = groupId(group);
    if (id === null) throw new HoldfastError('OPERATOR_GROUP_UNKNOWN', { group });
    return id;
  };
  return {
    adminGroup: numberOf(operators?.adminGroup),
    readOnlyGroup: numberOf(operators?.readOnlyGroup),
  };
}
