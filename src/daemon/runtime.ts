/**
 * The runtime connects the pure driver to a world. It turns what the ports report into events, and it
 * performs the driver's outputs. Slow work is only begun here, and its result comes back as an event.
 *
 * The daemon and the simulation use the same runtime with different worlds. Replay needs none.
 */

import type { Applied } from '../cluster/apply/apply.ts';
import type { Command } from '../cluster/command.ts';
import { optionalIn } from '../cluster/critical.ts';
import { BASE_LEVEL } from '../cluster/level.ts';
import { soonMs } from '../cluster/timing.ts';
import { MOST_LEFTOVERS, MOST_WAITS, type OwnerWait } from '../detector/heartbeat.ts';
import { MOST_MIRROR_REPORTS } from '../detector/mirror-report.ts';
import type { Epoch, Millis, NodeId } from '../lib/ids.ts';
import { PROBLEMS } from '../lib/problems.ts';
import { withDeadline } from '../linux/deadline.ts';
import type { ControlMessage } from '../mesh/control.ts';
import type { MeshEvent } from '../mesh/mesh.ts';
import { mirrorAgent } from '../resources/storage/mirror/agent.ts';
import { volumeAgent } from '../resources/storage/volume/agent.ts';
import { ClientHolds } from './clients/io/client-holds.ts';
import { ConnectionResets } from './clients/io/connection-resets.ts';
import { HelloRounds } from './detector/io/hello-rounds.ts';
import { PingKeys } from './detector/io/ping-keys.ts';
import { PulseTimer } from './detector/io/pulse-timer.ts';
import type { Driver } from './driver.ts';
import type { Output } from './effects.ts';
import type { NodeEvent, OfKind } from './events.ts';
import { GuardianLink } from './lease/io/guardian-link.ts';
import { GuardianWatch } from './lease/io/guardian-watch.ts';
import { WatermarkSigner } from './members/io/watermark-signer.ts';
import { LocalMirrors } from './mirror/io/local-mirrors.ts';
import { probeAddresses } from './owner/io/address-probe.ts';
import { dataRecordsOf } from './owner/io/data-records.ts';
import { Executor } from './owner/io/executor.ts';
import { Flusher } from './owner/io/flusher.ts';
import { Leftovers } from './owner/io/leftovers.ts';
import { MountPointWatch } from './owner/io/mount-point-watch.ts';
import { longestWaits } from './owner/io/owner-waits.ts';
import { PreflightProbe } from './owner/io/preflight-probe.ts';
import { Reloader } from './owner/io/reloader.ts';
import { Watcher } from './owner/io/watcher.ts';
import { Encryption } from './questions/encryption.ts';
import { Questions } from './questions/questions.ts';
import { Reactor } from './reactor.ts';
import { LockCaller } from './volume/io/lock-caller.ts';
import { VolumeCaller } from './volume/io/volume-caller.ts';
import { WitnessCaller } from './witness/io/witness-caller.ts';
import type { Ports, World } from './world.ts';

const POLL_MS: Millis = 20;

export class Runtime {
  /** Steps are synchronous, so other code can read the driver at any time and see one state. */
  readonly driver: Driver;
  readonly world: World;
  readonly guardian: GuardianLink;
  readonly watcher: Watcher;
  readonly witness: WitnessCaller;
  readonly questions: Questions;
  readonly mirrors: LocalMirrors;
  readonly encryption: Encryption;
  readonly #guardianWatch: GuardianWatch;
  readonly #signer: WatermarkSigner | undefined;
  readonly #pingKeys: PingKeys;
  /** Each is reported once. */
  readonly #peersOfOldRelease = new Set<NodeId>();
  readonly #pulse: PulseTimer | undefined;
  readonly #hellos: HelloRounds | undefined;
  readonly #resets: ConnectionResets | undefined;
  readonly #holds: ClientHolds | undefined;
  readonly #locks: LockCaller;
  readonly leftovers: Leftovers;
  readonly #executor: Executor;
  readonly #flusher: Flusher;
  readonly #reloader: Reloader;
  readonly #preflight: PreflightProbe;
  readonly #mountPoints: MountPointWatch;
  readonly #volumes: VolumeCaller;
  readonly #reactor: Reactor;
  /** Requests of operators that wait for their `answer`. */
  readonly #requests = new Map<number, (outcome: Applied | null) => void>();
  readonly #restartReady = Promise.withResolvers<void>();
  #lastRequestId = 0;

  constructor(driver: Driver, world: World) {
    this.driver = driver;
    this.world = world;
    const volume = volumeAgent(driver.volumes);
    const crash = (error: unknown) => this.#reactor.fail(error);
    const ask: Questions['ask'] = (to, question) => this.questions.ask(to, question);
    this.encryption = new Encryption({ ...world, node: driver, ask });
    this.mirrors = new LocalMirrors({
      ...world,
      node: driver,
      crash,
      submit: this.submit.bind(this),
      confirmRead: this.confirmRead.bind(this),
      ask,
      tryEncryption: (peer, daemons) => this.encryption.tryWith(peer, daemons),
    });
    const mirror = mirrorAgent(this.mirrors, world.clock);
    const agents = new Map([['volume', volume], ['mirror', mirror], ...world.agents]);
    const log = { state: () => driver.replica.state, submit: this.submit.bind(this) };
    const ports: Ports = {
      ...world,
      agents,
      node: driver,
      post: (event) => this.post(event),
      dataRecords: (context) => dataRecordsOf(log, context),
      isLeaseChecked: (epoch) => this.#isLeaseChecked(epoch),
    };
    const leaseMs = () => driver.config.timeouts.leaseMs;
    this.#guardianWatch = new GuardianWatch({ ...ports, leaseMs });
    this.guardian = new GuardianLink({
      ...ports,
      heard: () => this.#guardianWatch.heard(),
      unfinishedWork: (group) => this.#executor.unfinishedWork(group),
    });
    this.watcher = new Watcher(ports);
    this.#signer = world.rollback && new WatermarkSigner({ ...ports, crash, ...world.rollback });
    this.#pingKeys = new PingKeys(world.secret);
    this.#pulse = world.pings && new PulseTimer(ports, world.pings, this.#pingKeys);
    this.#hellos =
      world.hellos && new HelloRounds({ ...ports, crash }, world.hellos, this.#pingKeys);
    this.#locks = new LockCaller({ ...ports, crash });
    this.#resets = world.clientTcp && new ConnectionResets({ ...ports, crash }, world.clientTcp);
    this.#holds = world.clientTcp && new ClientHolds(ports, world.clientTcp);
    this.leftovers = new Leftovers(ports);
    this.#executor = new Executor(
      {
        ...ports,
        beforeAction: (action) => this.#holds?.beforeAction(action) ?? null,
        afterSuccess: (action) => this.#resets?.afterAction(action),
        afterFailedKill: ({ definition, context }) => {
          if (optionalIn(context.resources).includes(definition.name))
            void this.leftovers.check(definition, context);
        },
      },
      this.watcher,
    );
    this.#flusher = new Flusher(ports);
    this.#reloader = new Reloader(ports);
    this.#preflight = new PreflightProbe(ports, this.#executor, this.leftovers);
    this.#mountPoints = new MountPointWatch(ports);
    this.witness = new WitnessCaller(ports);
    this.questions = new Questions(ports, this.mirrors, this.encryption);
    this.#volumes = new VolumeCaller(ports);
    this.#reactor = new Reactor({
      ...world,
      step: (event) => this.#step(event),
      get lateMs() {
        return Math.max(20, soonMs(driver.config.timeouts) / 2);
      },
    });
  }

  /** False before the start, after the stop and after a crash. */
  get isRunning(): boolean {
    return this.#reactor.isRunning;
  }

  start(): void {
    this.world.mesh.events((event) => this.#fromMesh(event));
    this.world.guardian.onExit(() => this.guardian.restarted());
    this.#reactor.start();
    this.#pulse?.start();
    this.#guardianWatch.start();
    this.#hellos?.start();
    this.#resets?.start();
    this.#mountPoints.start();
    this.mirrors.look();
    this.guardian.announceInherited(this.driver.config.node);
  }

  stop(): void {
    this.#reactor.stop();
    this.#pulse?.stop();
    this.#guardianWatch.stop();
    this.#hellos?.stop();
    this.#resets?.stop();
    this.#holds?.stop();
    this.#locks.stop();
    this.#preflight.stop();
    this.#mountPoints.stop();
    this.leftovers.stop();
    this.#flusher.stop();
    this.#reloader.stop();
    this.watcher.stop();
    this.#volumes.stop();
    this.mirrors.stop();
    this.witness.use(null);
  }

  post(event: NodeEvent): void {
    // The answer must hold for a moment after the question, also if this process has stalled.
    if (event.kind === 'dark-poll') this.#pulse?.read();
    this.#reactor.post(event);
  }

  /** Resolves with the state machine's answer. Null: no majority answered, and the result is unknown. */
  submit(command: Command, timeoutMs: Millis): Promise<Applied | null> {
    const { answer, ...request } = this.#request(timeoutMs);
    this.post({ kind: 'command', command, ...request });
    return answer;
  }

  /** True: the replica now holds every entry that was committed before the call. */
  async confirmRead(timeoutMs: Millis): Promise<boolean> {
    const { answer, ...request } = this.#request(timeoutMs);
    this.post({ kind: 'confirm-read', ...request });
    return (await answer) !== null;
  }

  /** Resolves when the daemon may end, and leave its groups to a daemon that follows within this time. */
  async prepareRestart(withinMs: Millis): Promise<void> {
    const { mirrors, world } = this;
    const cannotExit = () => world.hasThreadInStorage?.() === true;
    const isHeldByDisk = () => cannotExit() && mirrors.isAnyWaitingForDisk;
    const isHeldByMirror = () => cannotExit() && mirrors.mayHoldRequests;
    const isNeeded = () => isHeldByMirror() || mirrors.anyGroupNeedsDaemon;
    // A disk may hang for any time, and this daemon serves on meanwhile.
    await this.#delayRestart('the disk of a leg', isHeldByDisk, Infinity);
    mirrors.keepForNextDaemon();
    // Only a daemon can release a held write. This wait comes first, so that it does not use up the long lease.
    await this.#delayRestart('a mirror that holds requests', isNeeded, withinMs);
    this.post({ kind: 'restart', withinMs });
    await this.#restartReady.promise;
    // A monitor may have made a new request meanwhile.
    await this.#delayRestart('a request to a mirror', isHeldByMirror, withinMs);
  }

  /** Waits until a condition on the driver holds. False: the time ran out first. */
  async until(holds: () => boolean, timeoutMs: Millis): Promise<boolean> {
    const { clock } = this.world;
    const endMs = clock.now() + timeoutMs;
    while (!holds() && clock.now() < endMs) await clock.after(POLL_MS);
    return holds();
  }

  async #delayRestart(cause: string, lasts: () => boolean, timeoutMs: Millis): Promise<void> {
    if (lasts()) this.world.logger.info(`the restart waits for ${cause}`);
    await this.until(() => !lasts(), timeoutMs);
  }

  /** Only a grant that was requested after a stall shows that no node has taken over. None can under an extension. */
  #isLeaseChecked(epoch: Epoch): boolean {
    const { lease } = this.driver;
    if (!lease.covers(epoch, this.world.clock.now())) return false;
    const stallEndedMs = this.#pulse?.stallEndedMs ?? null;
    if (stallEndedMs === null || lease.isExtended) return true;
    const { oldestRequest } = lease;
    return oldestRequest.kind === 'made' && oldestRequest.atMs >= stallEndedMs;
  }

  #request(timeoutMs: Millis) {
    const { promise: answer, resolve } = Promise.withResolvers<Applied | null>();
    const requestId = ++this.#lastRequestId;
    this.#requests.set(requestId, resolve);
    return { answer, requestId, deadlineMs: this.world.clock.now() + timeoutMs };
  }

  #step(event: NodeEvent): void {
    const atMs = this.world.clock.now();
    let outputs: readonly Output[] | null = null;
    try {
      outputs = this.driver.step(event, atMs);
    } finally {
      this.world.record({ atMs, event, outputs });
    }
    for (const output of outputs) if (this.isRunning) this.#perform(output);
    // The kernel holds the writes to a mirror until the runner has seen the darkness.
    if (event.kind === 'pulse' && event.level === 'dark') this.mirrors.look();
  }

  #perform(output: Output): void {
    const { mesh, log, logger } = this.world;
    switch (output.kind) {
      case 'send-raft':
        mesh.sendRaft(output.message);
        break;
      case 'send':
        if (output.message.to === this.driver.config.node) this.post(output.message);
        else mesh.sendControl(output.message);
        break;
      case 'send-heartbeat':
        this.#sendHeartbeat(output);
        break;
      case 'save-watermarks':
        this.world.rollback?.store.save(output.watermarks);
        break;
      case 'outdated':
        void this.#signer?.condemn(output.detail);
        break;
      case 'restart-ready':
        this.#restartReady.resolve();
        break;
      case 'admit':
        this.#admit(output);
        break;
      case 'reset-link':
        mesh.reset(output.node, output.over);
        break;
      case 'probe':
        void this.#probe(output);
        break;
      case 'use-witness':
        this.witness.use(output.address);
        break;
      case 'ask-witness':
        void this.witness.ask(output.command);
        break;
      case 'answer-locks':
        this.#locks.perform(output);
        break;
      case 'persist':
        this.#afterWrite(log.append(output.batch), { kind: 'durable', mark: output.batch.mark });
        break;
      case 'compact':
        this.#afterWrite(log.compact(output.meta, output.state), { ...output, kind: 'compacted' });
        break;
      case 'guard':
      case 'redefine':
      case 'renew':
      case 'silence':
      case 'freeze':
      case 'frozen':
      case 'thawed':
      case 'update-teardown':
      case 'handover':
      case 'tear-down':
        this.guardian.perform(output);
        break;
      case 'unregister':
        this.guardian.perform(output);
        this.#executor.endEpoch(output);
        break;
      case 'act':
        this.#reloader.interrupt(output);
        if (output.verb === 'prepare')
          this.leftovers.forget(output.context.group, output.definition.name);
        this.#executor.perform(output);
        break;
      case 'reload':
        void this.#reloader.reload(output);
        break;
      case 'hold-action':
        this.#executor.holdAction(output);
        break;
      case 'adopt': {
        const note = this.guardian.noteOf(output.context.group, output.definition.name);
        this.#executor.perform({ ...output, kind: 'act', verb: 'start', inherited: { note } });
        break;
      }
      case 'watch':
        this.watcher.watch(output);
        break;
      case 'unwatch':
        this.watcher.unwatch(output.group, output.resource);
        break;
      case 'flush':
        void this.#flusher.flush(output);
        break;
      case 'check-writes':
        void this.#flusher.checkWrites(output);
        break;
      case 'cancel-flush':
        this.#flusher.cancel(output.group);
        break;
      case 'probe-addresses':
        void probeAddresses({ ...this.world, post: (event) => this.post(event) }, output);
        break;
      case 'announce-addresses':
        for (const agent of this.world.agents.values()) agent.announceAgain?.();
        break;
      case 'check-preflight':
        void this.#preflight.check(output.group);
        break;
      case 'volume-call':
        void this.#volumes.perform(output);
        break;
      case 'suspend-inherited-volumes':
        this.world.guardian.volumes?.endInherited();
        break;
      case 'self-fence':
        // The log takes a moment to flush, and the node must do nothing more.
        this.stop();
        this.world.selfFence(output.cause);
        break;
      case 'answer':
        this.#requests.get(output.requestId)?.(output.outcome);
        this.#requests.delete(output.requestId);
        break;
      case 'log':
        logger[output.level](output.text, output.facts);
        break;
      case 'wake-at':
        this.#reactor.wakeAt(output.atMs);
        break;
      case 'applied':
        this.#holds?.applied(output);
        this.mirrors.look();
        this.world.observe(output);
        break;
      case 'local':
        this.#holds?.groupChanged(output);
        this.world.observe(output);
        break;
      default:
        this.world.observe(output);
    }
  }

  /** What each group that runs here waits for. */
  ownerWaits(): readonly OwnerWait[] {
    const oldLeases = this.driver.groups.waitsForOldLeases(this.world.clock.now());
    return longestWaits(this.#executor.waits(), oldLeases);
  }

  #sendHeartbeat(output: OfKind<Output, 'send-heartbeat'>): void {
    const signed = this.#signer?.signed(output) ?? output.heartbeat;
    const ownerWaits = this.ownerWaits().slice(0, MOST_WAITS);
    const mirrors = this.mirrors.reports().slice(0, MOST_MIRROR_REPORTS);
    const leftovers = this.leftovers.list().slice(0, MOST_LEFTOVERS);
    const exposed = this.world.ownFiles?.exposed;
    const heartbeat = {
      ...signed,
      ...(exposed && { exposed }),
      ...(leftovers.length > 0 && { leftovers }),
      ...(ownerWaits.length > 0 && { ownerWaits }),
      ...(mirrors.length > 0 && { mirrors }),
    };
    for (const to of output.to) {
      const withKey = this.#pingKeys.withKey(heartbeat, to);
      for (const over of output.over) this.world.mesh.sendHeartbeat(to, over, withKey);
    }
  }

  #admit({ members, guests }: OfKind<Output, 'admit'>): void {
    const { node, interconnects } = this.driver.config;
    const self = members.find((member) => member.node === node);
    if (self !== undefined) this.world.mesh.listenOn?.(self, interconnects);
    this.world.mesh.admit(members, guests);
    this.guardian.publishTo(members.flatMap(({ addresses }) => Object.values(addresses)));
  }

  /** A failed write ends the daemon, because the content of the log is unknown afterwards. */
  #afterWrite(write: Promise<void>, done: NodeEvent): void {
    const post = () => this.post(done);
    write.then(post, (error: unknown) => {
      this.world.logger.error('the log cannot be written', { detail: String(error) });
      this.#reactor.fail(error);
    });
  }

  async #probe({ node, over }: OfKind<Output, 'probe'>): Promise<void> {
    const silent = () => 'silent' as const;
    const result = await withDeadline({
      clock: this.world.clock,
      timeoutMs: this.driver.config.timeouts.silenceMs,
      work: (signal) => this.world.mesh.probe(node, over, signal).catch(silent),
      late: silent,
    });
    this.post({ kind: 'probe', node, over, result });
  }

  #fromMesh(event: MeshEvent): void {
    if (event.kind === 'heartbeat') {
      const heartbeat = this.#pingKeys.takeKey(event.heartbeat);
      if (heartbeat.level < BASE_LEVEL) this.#reportOldRelease(heartbeat.from);
      this.post({ ...event, heartbeat: this.#signer?.verified(heartbeat) ?? heartbeat });
    } else if (event.kind === 'raft') this.post({ kind: 'message', message: event.message });
    else if (event.kind === 'control') this.#receive(event.message);
    else this.post(event);
  }

  #reportOldRelease(node: NodeId): void {
    if (this.#peersOfOldRelease.has(node)) return;
    this.#peersOfOldRelease.add(node);
    const code = 'RELEASE_TOO_OLD';
    this.world.logger.error(`node ${node} runs release 0.1.0`, {
      code,
      detail: PROBLEMS[code].remedy,
    });
  }

  #receive(message: ControlMessage): void {
    switch (message.kind) {
      case 'question':
      case 'question-reply':
        void this.questions.receive(message);
        break;
      case 'connections':
      case 'connections-stored':
        this.#resets?.receive(message);
        break;
      case 'held-syns':
        this.#holds?.receive(message);
        break;
      default:
        this.post(message);
    }
  }
}
