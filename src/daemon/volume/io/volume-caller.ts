/**
 * Makes the driver's calls of the volume port, and posts each result. A call that exceeds its time has failed. The next
 * call for that volume still waits until the late one has really ended.
 */
import { WITHDRAWN } from '../../../lib/clock.ts';
import { detailOf, HoldfastError, messageOf } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { STORAGE_PAUSE_MS } from '../../../lib/storage-pause.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import { KeyedMutex } from '../../../linux/keyed-mutex.ts';
import type { Failure } from '../../../volume/member-run.ts';
import { REPORT_LIMIT_MS, UNMOUNT_LIMIT_MS } from '../../../volume/plan.ts';
import type { Mount, VolumePort, Warning } from '../../../volume/port.ts';
import type { Output, VolumeCall } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { Ports } from '../../world.ts';

type TimedCall = Exclude<VolumeCall, { verb: 'register' }>;
type Answer = {
  readonly isStopped?: boolean;
  readonly initiators?: readonly string[];
  readonly warning?: Warning;
};

/** Linux 6.1 gives up after ten minutes. */
const CLEAR_LIMIT_MS: Millis = 15 * 60_000;

export class VolumeCaller {
  readonly #ports: Ports;
  readonly #stop = new AbortController();
  #port: Promise<VolumePort> | null = null;
  /** By volume. */
  readonly #mutex = new KeyedMutex();

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  async perform({ mount, call }: OfKind<Output, 'volume-call'>): Promise<void> {
    let answer: Answer = {};
    let failure: Failure | null = null;
    try {
      const port = await this.#open();
      if (call.verb === 'register') await port.register(mount, call.end);
      else answer = await this.#inTime(port, mount, call);
    } catch (error) {
      failure = {
        code: error instanceof HoldfastError ? error.code : 'INTERNAL',
        detail: detailOf(error),
      };
    }
    const { post } = this.#ports;
    const result = { volume: mount.definition.volume, epoch: mount.epoch, failure, ...answer };
    if (call.verb === 'register')
      post({ kind: 'volume-registered', source: call.source, end: call.end, ...result });
    else if (call.verb === 'check') post({ kind: 'volume-checked', ...result });
    else post({ kind: 'volume-done', verb: call.verb, ...result });
  }

  stop(): void {
    this.#stop.abort(WITHDRAWN);
    void this.#port
      ?.then((port) => port.close())
      .catch((error: unknown) =>
        this.#ports.logger.warn('the volumes were not closed', { detail: messageOf(error) }),
      );
  }

  #open(): Promise<VolumePort> {
    const { openVolumes, post } = this.#ports;
    if (openVolumes === undefined)
      throw new HoldfastError('UNKNOWN_RESOURCE_TYPE', { type: 'cluster-filesystem' });
    this.#port ??= openVolumes((volume, epoch, notice) =>
      post({ kind: 'volume-notice', volume, epoch, notice }),
    ).catch((error: unknown) => {
      this.#port = null;
      throw error;
    });
    return this.#port;
  }

  #inTime(port: VolumePort, mount: Mount, call: TimedCall): Promise<Answer> {
    const { volume } = mount.definition;
    const timeoutMs = limitMs(mount, call);
    const work = (signal: AbortSignal): Promise<Answer> => {
      const run = () => dispatch(port, mount, call, signal);
      const isOrdered = call.verb !== 'defend' && call.verb !== 'unmount';
      return isOrdered ? this.#mutex.run(volume, run) : run();
    };
    const late = (): never => {
      throw new HoldfastError('VOLUME_TIMEOUT', { step: call.verb, timeoutMs });
    };
    return withDeadline({
      clock: this.#ports.clock,
      timeoutMs,
      outer: this.#stop.signal,
      work,
      late,
    });
  }
}

async function dispatch(
  port: VolumePort,
  mount: Mount,
  call: TimedCall,
  signal: AbortSignal,
): Promise<Answer> {
  signal.throwIfAborted();
  if (call.verb === 'check' || call.verb === 'adopt') return await port[call.verb](mount, signal);
  if (call.verb === 'clear') {
    await port.clear(mount, { isFenced: call.isFenced }, signal);
    return {};
  }
  const warning = await ('generation' in call
    ? port[call.verb](mount, call.generation, signal)
    : port.unmount(mount, signal));
  return warning ? { warning } : {};
}

function limitMs({ definition: { disk } }: Mount, { verb }: TimedCall): Millis {
  if (verb === 'check' || verb === 'join') return disk.startTimeoutMs;
  if (verb === 'adopt') return disk.startTimeoutMs + STORAGE_PAUSE_MS;
  if (verb === 'fence') return REPORT_LIMIT_MS + STORAGE_PAUSE_MS;
  if (verb === 'defend') return disk.monitorTimeoutMs;
  if (verb === 'unmount') return UNMOUNT_LIMIT_MS;
  return verb === 'clear' ? CLEAR_LIMIT_MS : REPORT_LIMIT_MS;
}
