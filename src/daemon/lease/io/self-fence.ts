/**
 * The last resort when a visible resource cannot be stopped: resets this machine at once, without a sync.
 * If the reset is not permitted, the daemon exits. The guardian then tears down, and the packet filter expires.
 *
 * `HOLDFAST_SELF_FENCE=exit` forbids the reset. It is for demonstrations, whose nodes share one machine.
 */
import { writeFileSync } from 'node:fs';
import { exitAtOnce } from '../../../linux/host/exit.ts';
import { tellKernel } from '../../../linux/host/kernel-log.ts';
import type { Logger } from '../../../linux/logger/logger.ts';

const SYSRQ_ENABLE = '/proc/sys/kernel/sysrq';
const SYSRQ_TRIGGER = '/proc/sysrq-trigger';

export async function selfFence(cause: string, logger: Logger): Promise<void> {
  if (process.env['HOLDFAST_SELF_FENCE'] === 'exit') {
    logger.error('the daemon ends, because it may not reset this machine', { cause });
  } else await reset(cause, logger);
  await logger.flush();
  exitAtOnce(1);
}

async function reset(cause: string, logger: Logger): Promise<void> {
  logger.error('this machine resets itself', { cause });
  await logger.flush();
  tellKernel(`this machine resets itself: ${cause}`);
  try {
    writeFileSync(SYSRQ_ENABLE, '1');
    writeFileSync(SYSRQ_TRIGGER, 'b');
  } catch (error) {
    logger.error('the reset failed; the daemon ends instead', { error: String(error) });
  }
}
