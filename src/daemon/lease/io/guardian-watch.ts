/**
 * Finds a guardian that hangs, and has it replaced. A lease counts only with the guardian's acknowledgement, so a node
 * with such a guardian can serve nothing. The watch pings the guardian, also on a node that runs no group.
 *
 * - After a second without an answer, the driver hears of it. The node is then ineligible.
 * - After `patienceMs`, the watch kills the guardian. The port starts a new one, which gets every list again.
 *
 * The watch counts unanswered pings and not time. So a stall of the daemon, or of the whole machine, is no silence.
 * A guardian answers during a teardown too, because that runs in the background.
 *
 * Reference: src/lease/guardian/README.md, "A hung guardian".
 */
import type { Millis } from '../../../lib/ids.ts';
import type { Guardian, GuardianCondition, Ports } from '../../world.ts';

type WatchPorts = Pick<Ports, 'clock' | 'post'> & {
  readonly logger: Pick<Ports['logger'], 'info' | 'warn' | 'error'>;
  readonly guardian: Pick<Guardian, 'send' | 'condition' | 'kill' | 'watchdogMs'>;
  readonly leaseMs: () => Millis;
};

const PING_EVERY_MS: Millis = 500;
const INELIGIBLE_AFTER_MS: Millis = 1_000;

export class GuardianWatch {
  readonly #ports: WatchPorts;
  /** Pings since the guardian's last message. */
  #unanswered = 0;
  #state: 'answering' | 'silent' = 'answering';
  #cancel: () => void = () => undefined;

  constructor(ports: WatchPorts) {
    this.#ports = ports;
  }

  start(): void {
    this.#cancel = this.#ports.clock.alarm(PING_EVERY_MS, () => {
      this.start();
      this.#judge(this.#unanswered * PING_EVERY_MS);
      this.#unanswered += 1;
      this.#ports.guardian.send({ kind: 'ping' });
    });
  }

  stop(): void {
    this.#cancel();
  }

  /** Call it for each message of the guardian. */
  heard(): void {
    this.#unanswered = 0;
    if (this.#state === 'answering') return;
    this.#state = 'answering';
    this.#ports.logger.info('the guardian answers again');
    this.#ports.post({ kind: 'guardian-state', state: 'answering' });
  }

  #judge(silentMs: Millis): void {
    if (silentMs < INELIGIBLE_AFTER_MS) return;
    const { guardian, logger, post, leaseMs } = this.#ports;
    const condition = guardian.condition();
    if (this.#state === 'answering') {
      this.#state = 'silent';
      logger.warn('the guardian does not answer, so this node takes no group', { condition });
      post({ kind: 'guardian-state', state: 'silent' });
    }
    // The watchdog that the guardian no longer feeds would reset the machine, which costs more than any kill.
    const beforeResetMs = (guardian.watchdogMs ?? Infinity) / 2;
    if (silentMs < Math.min(patienceMs(condition, leaseMs()), beforeResetMs)) return;
    if (condition === 'gone') return;
    logger.error('the guardian hangs, and is replaced', { condition, silentMs });
    guardian.kill();
  }
}

/** How long a guardian may be silent. Only proof justifies a kill while the lease lasts. */
function patienceMs(condition: GuardianCondition, leaseMs: Millis): Millis {
  switch (condition) {
    // It does not continue by itself. Its successor can still renew the lease in time.
    case 'stopped':
      return Math.max(leaseMs / 4, INELIGIBLE_AFTER_MS);
    // It may wait for a slow packet filter. When the lease is over, a kill can no longer make things worse.
    case 'asleep':
      return Math.max(leaseMs, 3_000);
    // A new process would need far more of the CPU and the disk than this one does.
    case 'starved':
      return Math.max(3 * leaseMs, 10_000);
    case 'gone':
      return Infinity;
  }
}
