/**
 * Keeps the kernel from killing the daemon or the guardian when an application has taken all memory.
 *
 * A child inherits the score of its parent. A protected application would make the kernel kill the rest of the machine.
 * So each program gets the old score back before it runs. A write after its start would miss its first children.
 *
 * Reference: proc_pid_oom_score_adj(5), choom(1).
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import type { Permission } from './scheduling.ts';

/** The kernel never chooses this process. */
export const GUARDIAN_OOM_SCORE = -1_000;
/** The kernel chooses this process last, as it does the kubelet. So a daemon that leaks can still be ended. */
export const DAEMON_OOM_SCORE = -999;

const SCORE = '/proc/self/oom_score_adj';
const CHOOM = '/usr/bin/choom';

let prefix: readonly string[] = [];

/** Sets the score of this process. A lower score needs CAP_SYS_RESOURCE. Never throws. */
export function avoidOutOfMemoryKill(score: number): Permission {
  if (!existsSync(CHOOM)) return { allowed: false, reason: `${CHOOM} of util-linux is missing` };
  try {
    const before = readFileSync(SCORE, 'utf8').trim();
    writeFileSync(SCORE, String(score));
    prefix = [CHOOM, '-n', before, '--'];
    return { allowed: true, reason: '' };
  } catch (error) {
    return { allowed: false, reason: String(error) };
  }
}

/** The arguments that must stand before a child's command. Empty if this process is not protected. */
export function withoutProtection(): readonly string[] {
  return prefix;
}
