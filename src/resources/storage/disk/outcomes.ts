/** Turns what the disk agent finds into OCF outcomes. */
import type { KeyRange } from '../../../cluster/state.ts';
import { askPaths } from '../../../fencing/ask-paths.ts';
import { PATH_TIMEOUT_MS } from '../../../fencing/conversation.ts';
import type { Defend, DiskVerdict, Held } from '../../../fencing/fence.ts';
import {
  type FenceDevice,
  pastAttentions,
  type ReservationKey,
  type ReservationType,
  registrantsWrite,
  unanswered,
} from '../../../fencing/fence-device.ts';
import type { NotIdle } from '../../../fencing/idle-proof.ts';
import { formatKey, isOurs, unissuedAmong, unpackKey } from '../../../fencing/protocol/key.ts';
import type { Clock } from '../../../lib/clock.ts';
import { detailOf, HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import type { ProblemCode } from '../../../lib/problems.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import { type ActionContext, OK, type Outcome } from '../../agent.ts';

const DEGRADED = 190;

/** A key that survives only degrades the disk. A stop would not take the right to write from that key. */
export function verdictOutcome(verdict: DiskVerdict, type: ReservationType): Outcome {
  switch (verdict.kind) {
    case 'mine': {
      if (verdict.survivors.length > 0) {
        const code = registrantsWrite(type) ? 'FENCED_NODE_CAN_WRITE' : 'KEY_SURVIVES_PREEMPT';
        const detail = `key ${verdict.survivors.map(formatKey).join(', ')}`;
        return { status: DEGRADED, code, detail };
      }
      const [foreign] = verdict.foreignKeys;
      if (foreign !== undefined) {
        const detail = `key ${formatKey(foreign)}`;
        return { status: DEGRADED, code: 'FOREIGN_RESERVATION', detail };
      }
      if (verdict.silent.length > 0) {
        return { status: DEGRADED, code: 'DISK_PATH_LOST', detail: verdict.silent.join(', ') };
      }
      return OK;
    }
    case 'fenced':
      return failed('DISK_FENCED', verdict.by === null ? '' : `key ${formatKey(verdict.by)}`);
    case 'registration-lost':
      return failed('DISK_REGISTRATION_LOST', verdict.path);
    case 'unreachable':
      return failed('DISK_PATHS_LOST', 'the check of the reservation has failed on every path');
    case 'slow':
      return LATE;
  }
}

export function notIdle({ code, device, users }: NotIdle): Outcome {
  return failed(code, `${device}: ${users.join(', ') || 'an exclusive opener'}`);
}

export function failed(code: ProblemCode, detail = ''): Outcome {
  return { status: 1, code, detail };
}

export function summary({ rounds, commands, wasReset, guaranteed }: Held): string {
  const doubt = guaranteed ? '' : '; late writes are possible on this target';
  const reset = wasReset ? ', reset' : '';
  return `${commands} commands in ${rounds} round(s)${reset}${doubt}`;
}

/** `tag` is that of this cluster. */
export function foreignKey(key: ReservationKey, tag: number): Outcome {
  const whose = isOurs(key, tag)
    ? ', of another cluster with this name, or of this one before its log went back in time'
    : '';
  return failed('FOREIGN_RESERVATION', `key ${formatKey(key)}${whose}`);
}

/**
 * Fails for a key of another cluster, or of an epoch that this cluster does not know. Null if there is none.
 *
 * @throws HoldfastError DISK_SLOW, DISK_PATHS_LOST, RESERVATIONS_UNSUPPORTED
 */
export async function checkKeys(
  device: FenceDevice,
  context: Pick<ActionContext, 'lastEpoch' | 'signal'> & {
    readonly tag: number;
    readonly issued?: readonly KeyRange[] | undefined;
  },
): Promise<Outcome | null> {
  const keys = await askPaths(await device.paths(), context.signal, async (path, signal) => {
    const reply = await pastAttentions(() => device.execute({ kind: 'read-keys', path }, signal));
    if (reply.kind === 'keys') return reply.keys;
    if (reply.kind !== 'not-supported') throw unanswered(reply.kind, path);
    throw new HoldfastError('RESERVATIONS_UNSUPPORTED', { path });
  });
  const { tag, issued } = context;
  const foreign = keys.find((key) => !isOurs(key, tag)) ?? (issued && unissuedAmong(keys, issued));
  if (foreign !== undefined) return foreignKey(foreign, tag);
  const newer = keys.find((key) => unpackKey(key).epoch > context.lastEpoch);
  return newer === undefined ? null : failed('STATE_ROLLED_BACK', `key ${formatKey(newer)}`);
}

/** Operating failures become outcomes; a programmer's error stays one. */
export async function guarded(signal: AbortSignal, work: () => Promise<Outcome>): Promise<Outcome> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    if (signal.aborted) return LATE;
    const status = error.code === 'COMMAND_NOT_FOUND' ? 5 : 1;
    return { status, code: error.code, detail: detailOf(error) };
  }
}

export const LATE: Outcome = failed('DISK_SLOW', 'the disk did not answer within the deadline');

/** The share of the monitor timeout that a check may take. Its verdict must come before the caller gives up. */
const CHECK_SHARE = 0.8;

/** Runs a check of the disk. Gives `LATE` if the disk has not answered shortly before the monitor timeout. */
export function checked(
  limit: { readonly clock: Clock; readonly monitorTimeoutMs: Millis; readonly signal: AbortSignal },
  check: (bound: Pick<Defend, 'signal' | 'pathTimeoutMs'>) => Promise<Outcome>,
): Promise<Outcome> {
  const { clock, monitorTimeoutMs } = limit;
  // One slow path must not use up a short timeout.
  const pathTimeoutMs = Math.min(PATH_TIMEOUT_MS, monitorTimeoutMs / 2);
  return withDeadline({
    clock,
    timeoutMs: monitorTimeoutMs * CHECK_SHARE,
    outer: limit.signal,
    work: (signal) => guarded(signal, () => check({ signal, pathTimeoutMs })),
    late: () => LATE,
  });
}

const AGAIN_MS: Millis = 250;

/** Repeats an attempt while it ends with DISK_SLOW, until the signal aborts. */
export async function pastPause(
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  attempt: () => Promise<Outcome>,
): Promise<Outcome> {
  for (;;) {
    const outcome = await attempt();
    if (outcome.code !== 'DISK_SLOW') return outcome;
    await clock.after(AGAIN_MS, signal).catch(() => {}); // The abort is seen below.
    if (signal.aborted) return outcome;
  }
}
