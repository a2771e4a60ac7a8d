/**
 * The runtime connects the pure driver to a world. It turns what the ports report into events, and it
 * performs the driver's outputs. Slow work is only begun here, and its result comes back as an event.
 *
 * Each subject has one entrance in its `io/`, which knows the calls within that subject. The runtime joins the
 * entrances, and chooses among them.
 *
 * The daemon and the simulation use the same runtime with different worlds. Replay needs none.
 */

import type { Applied } from '../cluster/apply/apply.ts';
import type { Command } from '../cluster/command.ts';
import { soonMs } from '../cluster/timing.ts';
import type { Millis } from '../lib/ids.ts';
import type { ControlMessage } from '../mesh/control.ts';
import type { MeshEvent } from '../mesh/mesh.ts';
import { mirrorAgent } from '../resources/storage/mirror/agent.ts';
import { replicatedAgent } from '../resources/storage/replicated/agent.ts';
import { volumeAgent } from '../resources/storage/volume/agent.ts';
import { Clients } from './clients/io/clients.ts';
import { Liveness } from './detector/io/liveness.ts';
import type { Driver } from './driver.ts';
import type { Output } from './effects.ts';
import type { NodeEvent } from './events.ts';
import { LeaseEnforcer } from './lease/io/lease-enforcer.ts';
import { MemberTrust } from './members/io/member-trust.ts';
import { LocalMirrors } from './mirror/io/local-mirrors.ts';
import { Agents } from './owner/io/agents.ts';
import { dataRecordsOf } from './owner/io/data-records.ts';
import { FileComparison } from './owner/io/file-comparison.ts';
import { Encryption } from './questions/encryption.ts';
import { Questions } from './questions/questions.ts';
import { Reactor } from './reactor.ts';
import { Volumes } from './volume/io/volumes.ts';
import { WitnessCaller } from './witness/io/witness-caller.ts';
import type { Ports, World } from './world.ts';

const POLL_MS: Millis = 20;

export class Runtime {
  /** Steps are synchronous, so other code can read the driver at any time and see one state. */
  readonly driver: Driver;
  readonly world: World;
  readonly lease: LeaseEnforcer;
  readonly agents: Agents;
  readonly witness: WitnessCaller;
  readonly mirrors: LocalMirrors;
  readonly questions: Questions;
  readonly encryption: Encryption;
  readonly #members: MemberTrust;
  readonly #liveness: Liveness;
  readonly #clients: Clients | undefined;
  readonly #volumes: Volumes;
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
    const log = { state: () => driver.replica.state, submit: this.submit.bind(this) };
    const dataRecords: Ports['dataRecords'] = (context) => dataRecordsOf(log, context);
    this.mirrors = new LocalMirrors({
      ...world,
      node: driver,
      crash,
      submit: this.submit.bind(this),
      confirmRead: this.confirmRead.bind(this),
      ask,
      dataRecords,
      tryEncryption: (peer, daemons) => this.encryption.tryWith(peer, daemons),
    });
    const mirror = mirrorAgent(this.mirrors, world.clock);
    const replicated = replicatedAgent(this.mirrors.replicas, world.clock);
    const agents = new Map([...Object.entries({ volume, mirror, replicated }), ...world.agents]);
    const ports: Ports = {
      ...world,
      agents,
      node: driver,
      crash,
      post: (event) => this.post(event),
      dataRecords,
      isLeaseChecked: (epoch) => this.lease.isChecked(epoch),
    };
    this.lease = new LeaseEnforcer({
      ...ports,
      unfinishedWork: (group) => this.agents.unfinishedWork(group),
      stallEndedMs: () => this.#liveness.stallEndedMs,
    });
    this.#members = new MemberTrust(ports);
    this.#liveness = new Liveness(ports, {
      signed: (output) => this.#members.signed(output),
      ownerWaits: () => this.agents.waits(),
      mirrors: () => this.mirrors.reports(),
      leftovers: () => this.agents.leftovers(),
    });
    this.#clients = world.clientTcp && new Clients(ports, world.clientTcp);
    const files = new FileComparison({ ...ports, ask });
    this.agents = new Agents({
      ...ports,
      files,
      beforeAction: (action) => this.#clients?.beforeAction(action) ?? null,
      afterSuccess: (action) => this.#clients?.afterSuccess(action),
      noteOf: (group, resource) => this.lease.noteOf(group, resource),
      waitsForOldLeases: (now) => driver.groups.waitsForOldLeases(now),
    });
    this.witness = new WitnessCaller(ports);
    this.questions = new Questions(ports, this.mirrors, this.encryption, files);
    this.#volumes = new Volumes(ports);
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

  /** Resolves when the driver has answered `restart`: the daemon may end now. */
  get restartReady(): Promise<void> {
    return this.#restartReady.promise;
  }

  start(): void {
    this.world.mesh.events((event) => this.#fromMesh(event));
    this.lease.connect();
    this.#reactor.start();
    this.#liveness.startPulse();
    this.lease.start();
    this.#liveness.startHellos();
    this.#clients?.start();
    this.agents.start();
    this.mirrors.look();
    this.lease.announceInherited();
  }

  stop(): void {
    this.#reactor.stop();
    this.#liveness.stopPulse();
    this.lease.stop();
    this.#liveness.stopHellos();
    this.#clients?.stop();
    this.#volumes.stopLocks();
    this.agents.stop();
    this.#volumes.stopMounts();
    this.mirrors.stop();
    this.witness.stop();
  }

  post(event: NodeEvent): void {
    // The answer must hold for a moment after the question, also if this process has stalled.
    if (event.kind === 'dark-poll') this.#liveness.readPulse();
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

  /** Waits until a condition on the driver holds. False: the time ran out first. */
  async until(holds: () => boolean, timeoutMs: Millis): Promise<boolean> {
    const { clock } = this.world;
    const endMs = clock.now() + timeoutMs;
    while (!holds() && clock.now() < endMs) await clock.after(POLL_MS);
    return holds();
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
      case 'persist':
        this.#afterWrite(log.append(output.batch), { kind: 'durable', mark: output.batch.mark });
        break;
      case 'compact':
        this.#afterWrite(log.compact(output.meta, output.state), { ...output, kind: 'compacted' });
        break;
      case 'save-watermarks':
      case 'outdated':
        this.#members.perform(output);
        break;
      case 'admit':
        this.#members.perform(output);
        this.lease.perform(output);
        break;
      case 'use-witness':
      case 'ask-witness':
        this.witness.perform(output);
        break;
      case 'send-heartbeat':
      case 'probe':
      case 'reset-link':
        this.#liveness.perform(output);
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
        this.lease.perform(output);
        break;
      case 'unregister':
        this.lease.perform(output);
        this.agents.perform(output);
        break;
      case 'act':
      case 'adopt':
      case 'hold-action':
      case 'reload':
      case 'watch':
      case 'unwatch':
      case 'flush':
      case 'check-writes':
      case 'cancel-flush':
      case 'probe-addresses':
      case 'announce-addresses':
      case 'check-preflight':
        this.agents.perform(output);
        break;
      case 'volume-call':
      case 'answer-locks':
      case 'suspend-inherited-volumes':
        this.#volumes.perform(output);
        break;
      case 'restart-ready':
        this.#restartReady.resolve();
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
        this.#clients?.observe(output);
        this.mirrors.look();
        this.world.observe(output);
        break;
      case 'local':
        this.#clients?.observe(output);
        this.world.observe(output);
        break;
      default:
        this.world.observe(output);
    }
  }

  /** A failed write ends the daemon, because the content of the log is unknown afterwards. */
  #afterWrite(write: Promise<void>, done: NodeEvent): void {
    const post = () => this.post(done);
    write.then(post, (error: unknown) => {
      this.world.logger.error('the log cannot be written', { detail: String(error) });
      this.#reactor.fail(error);
    });
  }

  #fromMesh(event: MeshEvent): void {
    if (event.kind === 'heartbeat') {
      const heartbeat = this.#liveness.takeKey(event.heartbeat);
      this.post({ ...event, heartbeat: this.#members.verified(heartbeat) });
    } else if (event.kind === 'raft') this.post({ kind: 'message', message: event.message });
    else if (event.kind === 'control') this.#receive(event.message);
    else this.post(event);
  }

  #receive(message: ControlMessage): void {
    switch (message.kind) {
      case 'question':
      case 'question-reply':
        void this.questions.receive(message);
        break;
      case 'connections':
      case 'connections-stored':
      case 'held-syns':
        this.#clients?.receive(message);
        break;
      default:
        this.post(message);
    }
  }
}
