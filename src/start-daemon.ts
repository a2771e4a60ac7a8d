/**
 * Builds a daemon from real components, and starts them in order: data before network, the guardian before
 * any group, then the operator's socket. They stop in reverse. The groups stop while the mesh still runs,
 * so another node takes them over at once.
 */

import { randomBytes, randomInt } from 'node:crypto';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Member } from './cluster/definition.ts';
import { encryptsLocks } from './cluster/encryption.ts';
import { soonMs } from './cluster/timing.ts';
import { volumeOf } from './cluster/volume-queries.ts';
import type { NodeConfig } from './config/types.ts';
import { refuseEarlyContent, refuseEarlyLog } from './conversion/index.ts';
import { IcmpPings } from './daemon/detector/io/icmp-pings.ts';
import { lostLargePings } from './daemon/detector/io/large-pings.ts';
import { MtuWatch } from './daemon/detector/io/mtu-watch.ts';
import { Driver } from './daemon/driver.ts';
import { listenForEvidence } from './daemon/lease/io/evidence-listener.ts';
import { GuardianClient } from './daemon/lease/io/guardian-client.ts';
import { selfFence } from './daemon/lease/io/self-fence.ts';
import { restartWindowMs } from './daemon/lease/restart.ts';
import { provenOwner } from './daemon/lease/teardown-evidence.ts';
import { handLeadershipOver, leave, prepareRestart } from './daemon/leave.ts';
import { Lifecycle } from './daemon/lifecycle.ts';
import { ExposureWatch } from './daemon/members/io/exposure-watch.ts';
import { productionAgents } from './daemon/owner/io/production-agents.ts';
import { renewVerdicts } from './daemon/questions/fresh-verdicts.ts';
import { Growths } from './daemon/questions/growths.ts';
import { inspect } from './daemon/questions/inspect.ts';
import { checkNextStart } from './daemon/questions/next-start.ts';
import { AddressFile } from './daemon/raft/io/address-file.ts';
import { hasLog, noteFirstStart, refuseForgottenLog } from './daemon/raft/io/first-start.ts';
import { LevelLogStore } from './daemon/raft/io/level-log-store.ts';
import { WatermarkFile } from './daemon/raft/io/watermark-file.ts';
import { commandsIn } from './daemon/raft/replica.ts';
import { Runtime } from './daemon/runtime.ts';
import { longestLeaseMs, SystemdWatchdog } from './daemon/systemd-watchdog.ts';
import { Recorder } from './daemon/trace/recorder.ts';
import { TraceRing } from './daemon/trace/trace-file.ts';
import type { World } from './daemon/world.ts';
import { successionPathOf } from './lease/guardian/argv.ts';
import { assert } from './lib/assert.ts';
import { HoldfastError } from './lib/error.ts';
import type { Millis } from './lib/ids.ts';
import { monotonicClock as clock, wallMs } from './linux/clock.ts';
import { withDeadline } from './linux/deadline.ts';
import { thisMachine } from './linux/host/machine.ts';
import { exposedAmong, type OwnFiles, refuseExposed } from './linux/host/own-files.ts';
import type { Supervisor } from './linux/host/sd-notify.ts';
import type { Logger } from './linux/logger/logger.ts';
import { prepareTrial } from './linux/network/esp-trial.ts';
import { HelloFrames } from './linux/network/hello-frames.ts';
import { KernelClients } from './linux/network/kernel-clients.ts';
import { type NameLookup, resolveHost } from './linux/network/name-lookup.ts';
import { refuseLoopbackNames } from './linux/network/own-name.ts';
import { LogKeeper } from './linux/process/log-keeper.ts';
import { isIdle } from './linux/thread-pool.ts';
import { hostNamesOf } from './mesh/address.ts';
import { loadIdentity } from './mesh/identity.ts';
import { Libp2pMesh } from './mesh/libp2p/libp2p-mesh.ts';
import { signerOf } from './mesh/signer.ts';
import { encodeToken, type JoinToken } from './mesh/wire/join-token.ts';
import { runBeforeCopy } from './mirror/kernel/before-copy.ts';
import { KERNEL_MIRRORS } from './mirror/kernel/kernel-mirror.ts';
import { createMetrics } from './operator/metrics/metrics.ts';
import type { Notifier } from './operator/notify/notifier.ts';
import { createOperatorView, type OperatorView } from './operator/operator-view.ts';
import { AdmissionServer } from './operator/orders/admission-server.ts';
import { OwnReboot } from './operator/orders/own-reboot.ts';
import { observe } from './operator/status/observe.ts';
import { serviceSummary } from './operator/status/status.ts';
import { deviceOfDisk } from './resources/storage/disk/whereabouts.ts';
import { acceptLockKey } from './volume/gfs2/lock-keys.ts';
import type { Notify, VolumePort } from './volume/port.ts';

export type DaemonOptions = {
  readonly config: NodeConfig;
  readonly logger: Logger;
  readonly version: string;
  /** It answers each lookup of a host name in this process. */
  readonly names: NameLookup;
  /** The directory of the trace, or `off`. Null: `trace` in the data directory. */
  readonly tracePath: string | null;
  readonly ownFiles: OwnFiles;
  /** Builds the operator's socket, which belongs to the layer above. */
  readonly serve: (view: OperatorView) => {
    readonly start: () => Promise<void>;
    readonly stop: () => Promise<void>;
    /** Missing: the node has no receivers. */
    readonly notifier?: Pick<Notifier, 'report' | 'trial'>;
  };
  /** Null: systemd did not start this daemon. */
  readonly supervisor: Supervisor | null;
  /** The daemon cannot go on. */
  readonly crash: (error: unknown) => void;
};

export type RunningDaemon = {
  /** Stops the daemon, and leaves its groups running for the next one. */
  readonly restart: () => Promise<void>;
  readonly stop: () => Promise<void>;
};

/** Largest incarnation + 1: fits exactly into a double. */
const INCARNATIONS = 2 ** 47;
/** `ExecStopPost` and `RestartSec` of the unit, the start of the guardian, and the handshakes. */
const RESTART_OVERHEAD_MS: Millis = 500;
const REJOIN_LIMIT_MS: Millis = 3_000;
/** A daemon that ends waits this long for its last steps to reach the trace. */
const TRACE_END_LIMIT_MS: Millis = 200;

export async function startDaemon(options: DaemonOptions): Promise<RunningDaemon> {
  const { config, logger, version, names } = options;
  const incarnation = randomInt(1, INCARNATIONS);
  const self = config.members.find((member) => member.node === config.node);
  if (self === undefined) throw new HoldfastError('NODE_NOT_IN_MEMBERS', { node: config.node });
  const identity = await loadIdentity(config.dataDirectory);
  if (identity.peerId !== self.peerId) {
    throw new HoldfastError('IDENTITY_MISMATCH', {
      node: self.node,
      configured: self.peerId,
      found: identity.peerId,
    });
  }
  const peers = config.members.filter((member) => member !== self);
  const directory = join(config.dataDirectory, 'log');
  const { clusterId, interconnects, node } = config;
  await refuseEarlyLog(config);
  await refuseForgottenLog(config.dataDirectory, directory);
  // An upgrade must not keep a node down, so a later start only raises an alert.
  if (!(await hasLog(directory))) await refuseExposed(options.ownFiles);
  const watermarks = await WatermarkFile.open(directory);
  const log = await LevelLogStore.open({ directory, clusterId, node });
  const lifecycle = new Lifecycle(logger);
  await lifecycle.start([{ name: 'log', stop: () => watermarks.flush().then(() => log.close()) }]);
  await noteFirstStart(config.dataDirectory);
  const restored = await log.load();
  refuseEarlyContent(config, restored);
  const machine = thisMachine({ isService: options.supervisor !== null });
  const driver = new Driver(
    {
      config,
      incarnation,
      restored,
      watermarks: { peerId: identity.peerId, found: watermarks.found },
      seed: randomInt(2 ** 31),
      comebackMs: comebackMs(options),
      bootId: machine.bootId,
    },
    clock.now(),
  );
  const addressFile = await AddressFile.open(config.dataDirectory);
  const hostNames = () =>
    hostNamesOf([self, ...driver.members.all], driver.replica.state.witness ?? config.witness);
  names.keep(addressFile, hostNames);
  const tracePath = options.tracePath ?? join(config.dataDirectory, 'trace');
  const trace = tracePath === 'off' ? null : new TraceRing({ directory: tracePath, clock, logger });
  const mesh = new Libp2pMesh({
    clusterId,
    self,
    incarnation,
    identity,
    interconnects,
    release: version,
    get redialMs() {
      return 2 * soonMs(driver.config.timeouts);
    },
    get connectTimeoutMs() {
      const { heartbeatMs, detectionMs } = driver.config.timeouts;
      return Math.max(1_000, 2 * heartbeatMs, 4 * detectionMs);
    },
    get handshakeTimeoutMs() {
      return 10 * this.connectTimeoutMs;
    },
    clock,
    // A member with a wrong committed address must start, or it could not learn the correction.
    get toleratesUsedPort() {
      return hasNewAddresses(driver, self);
    },
    checkAddress: (over, address) => refuseLoopbackNames({ [over]: address }, peers),
    alsoListen: (address) =>
      listenForEvidence(address, (evidence) => {
        // An unknown peer's datagrams must not reach the trace.
        if (provenOwner(driver, evidence) !== null) runtime.post({ kind: 'evidence', evidence });
      }),
    onJoin: (request) => new AdmissionServer(runtime, config).answer(request),
  });
  const guardian = new GuardianClient({
    clock,
    logger,
    clusterId,
    node,
    watchdog: config.watchdog,
    socketPath: successionPathOf(config.socketPath),
  });
  const mtu = new MtuWatch({
    clock,
    probe: lostLargePings,
    addresses: () =>
      driver.members.all.flatMap((member) =>
        member.node === node ? [] : Object.values(member.addresses),
      ),
  });
  const ownFiles = new ExposureWatch(clock, () => exposedAmong(options.ownFiles));
  const metrics = createMetrics({ build: { version, node, cluster: clusterId } });
  const output = join(config.dataDirectory, 'output');
  const growths = new Growths(driver, { clock, deviceOf: deviceOfDisk });
  const runtime: Runtime = new Runtime(driver, {
    clock,
    wallMs,
    log,
    mesh,
    pings: new IcmpPings(),
    hellos: new HelloFrames(),
    clientTcp: new KernelClients({ clusterId, clock }),
    mtu,
    ownFiles,
    failingReceivers: () => operator.notifier?.report() ?? null,
    rollback: {
      peerId: identity.peerId,
      signer: signerOf(identity, `mark of ${clusterId}`),
      store: watermarks,
    },
    openWitness: async (address, roster) =>
      (await import('./daemon/witness/io/open.ts')).openWitness(address, {
        clusterId,
        identity,
        roster,
      }),
    openVolumes: (notify) => openVolumes(runtime, guardian, { logger, notify }),
    openLocks: async () => (await import('./volume/gfs2/plock-device.ts')).openPlockDevice(),
    mirrors: KERNEL_MIRRORS,
    beforeCopy: { runBeforeCopy },
    encryption: { prepareTrial, acceptLockKey },
    hasThreadInStorage: () => !isIdle('storage'),
    ...(await productionAgents(config, logger)),
    guardian,
    logger,
    async inspect(question) {
      if (question.kind === 'grow') return growths.grow(question);
      if (question.kind === 'rescan') return growths.rescan(question.group);
      if (question.kind === 'fresh-verdicts') return renewVerdicts(runtime, question);
      if (question.kind === 'next-start') return checkNextStart(runtime, question);
      if (question.kind === 'trial-alert')
        return { ...question, receivers: (await operator.notifier?.trial()) ?? [] };
      assert(question.kind === 'disks' || question.kind === 'output', 'the runtime answers it');
      return inspect(driver, output, question);
    },
    secret: () => randomBytes(32).toString('hex'),
    record: trace === null ? () => undefined : recording(driver, trace, version),
    observe: (news) => {
      observe(news, metrics, logger);
      view.publish(news);
    },
    selfFence: (cause) => void selfFence(cause, logger),
    crash: (error) => void endTrace(trace).then(() => options.crash(error)),
  });
  const issueToken = (token: JoinToken) => encodeToken(token, identity);
  const view = createOperatorView(runtime, { metrics, version, issueToken });
  const operator = options.serve(view);
  const reboot = new OwnReboot(runtime, machine);
  const systemd = new SystemdWatchdog({
    supervisor: options.supervisor,
    clock,
    runtime,
    summary: () => serviceSummary(driver),
    leaseMs: () => longestLeaseMs(driver, clock.now()),
  });
  const logKeeper = new LogKeeper({
    clock,
    directory: output,
    // A replica without a majority may lack a group, so only a committed deletion counts.
    isWanted: (group) => !driver.replica.state.deleted.includes(group),
  });
  logger.info('starting', { node, clusterId, host: hostname(), incarnation, version });
  await lifecycle.start([
    {
      name: 'trace',
      start: () =>
        trace?.start().catch((error: unknown) => {
          // A configured path may be a mistake. The default one must not keep a node down.
          if (options.tracePath !== null) throw error;
          trace.pause(error);
        }),
      stop: () => endTrace(trace),
    },
    {
      name: 'guardian',
      start: () => guardian.start((message) => runtime.lease.receive(message)),
      stop: () => guardian.stop(),
    },
    // The runtime starts before the mesh, so that it misses no message.
    { name: 'runtime', start: () => runtime.start(), stop: () => runtime.stop() },
    // The first deadline applies the log, so the mesh starts with the committed addresses.
    { name: 'replica', start: () => runtime.post({ kind: 'deadline' }) },
    {
      name: 'host names',
      // All at once, so that a slow name server delays the mesh only once.
      start: () => {
        for (const name of hostNames()) void resolveHost(name);
      },
      stop: () => addressFile.write(),
    },
    {
      name: 'free space for the log',
      start: () =>
        log.keepReserve({
          changed: (problem) => runtime.post({ kind: 'log-problem', problem }),
          freeUpSpace: (freeBytes) => logKeeper.freeUpSpace(freeBytes),
        }),
    },
    { name: 'large pings', start: () => mtu.start(), stop: () => mtu.stop() },
    { name: 'own files', start: () => ownFiles.start(), stop: () => ownFiles.stop() },
    { name: 'output of programs', start: () => logKeeper.start(), stop: () => logKeeper.stop() },
    { name: 'signs of life', start: () => systemd.start(), stop: () => systemd.stop() },
    { name: 'mesh', start: () => mesh.start(), stop: () => mesh.stop() },
    { name: 'leadership', stop: () => handLeadershipOver(runtime) },
    { name: 'reboot', start: () => reboot.start(), stop: () => reboot.stop() },
    { name: 'operator', start: () => operator.start(), stop: () => operator.stop() },
    // `status` still answers during a long stop.
    { name: 'groups', stop: () => leave(runtime, options.supervisor) },
    {
      name: 'service manager',
      // `systemctl restart` returns only then. So a loop over all nodes never has two of them away at once.
      start: () =>
        void runtime
          .until(() => driver.groups.isCaughtUp, REJOIN_LIMIT_MS)
          .then(() => systemd.ready()),
      stop: () => systemd.stopping(),
    },
  ]);
  logger.info('running', { node });
  const withinMs = restartWindowMs(process.uptime() * 1_000);
  const stop = () => lifecycle.stop().then(() => logger.flush());
  const restart = () => prepareRestart(runtime, withinMs).then(stop);
  return { stop, restart };
}

async function openVolumes(
  { driver, encryption }: Runtime,
  guardian: GuardianClient,
  options: { readonly logger: Logger; readonly notify: Notify },
): Promise<VolumePort> {
  const { KernelVolumes } = await import('./volume/gfs2/kernel-volumes.ts');
  return new KernelVolumes({
    ...options,
    clock,
    encrypts: () => encryptsLocks(driver.replica.state),
    tryEncryption: (peer, daemons) => encryption.tryWith(peer, daemons),
    offerKey: (peer, daemons, inUse) => encryption.offerLockKey(peer, daemons, inUse),
    guard: (table, serveUntilMs) => guardian.volumes.set(table, serveUntilMs),
    addresses: () =>
      driver.members.all.find(({ node }) => node === driver.config.node)?.addresses ?? {},
    membersOf: (volume) => volumeOf(driver.replica.state, volume)?.members ?? [],
    reaches: (node, interconnect) => {
      const link = driver.detection.view(clock.now(), []).nodes[node]?.links[interconnect];
      return link?.state === 'alive' && link.hearsUs;
    },
  });
}

/** A start at boot mostly waits for the disk. So the CPU time of this start predicts the next one better. */
function comebackMs({ supervisor }: DaemonOptions): Millis {
  if (supervisor === null) return Infinity;
  const { user, system } = process.cpuUsage();
  return RESTART_OVERHEAD_MS + Math.min(process.uptime() * 1_000, (user + system) / 1_000);
}

/** Whether the log gives this node other addresses than its file, or is about to. */
function hasNewAddresses({ members, raft, replica }: Driver, inFile: Member): boolean {
  const { addresses } = members.all.find(({ node }) => node === inFile.node) ?? inFile;
  const unapplied = commandsIn(raft.entriesAfter(replica.appliedIndex));
  return (
    !isDeepStrictEqual(addresses, inFile.addresses) ||
    unapplied.some(({ kind }) => kind === 'set-interconnect')
  );
}

/** The trace leaves the last free space to Raft's log, and a fault in the trace never ends the daemon. */
function recording(driver: Driver, trace: TraceRing, version: string): World['record'] {
  const recorder = new Recorder(driver, trace, version);
  return (step) => {
    try {
      const { logProblem } = driver.raft;
      if (logProblem === null || logProblem === 'DATA_DISK_FILLING') recorder.record(step);
      else trace.pause();
    } catch (error) {
      trace.pause(error);
    }
  };
}

function endTrace(trace: TraceRing | null): Promise<void> {
  const work = async () => await trace?.stop();
  return withDeadline({ clock, timeoutMs: TRACE_END_LIMIT_MS, work, late: () => undefined });
}
