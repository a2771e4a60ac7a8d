/** The process of a daemon that systemd runs in a guest. */
import type { Machine } from './lab.ts';

const MAIN_PID = 'systemctl show holdfast --property=MainPID --value';
const MOST_LOOKS = 50;

/** `0`: it has none now. */
export async function daemonPid(node: Machine): Promise<string> {
  return (await node.ok(MAIN_PID)).trim();
}

export async function hasOtherDaemon(node: Machine, oldPid: string): Promise<boolean> {
  return ![oldPid, '0'].includes(await daemonPid(node));
}

/**
 * A command that ends this daemon for a restart. It signals at once and returns before the next daemon runs, and
 * `systemctl restart` does neither.
 */
export const endForRestart = (pid: string): string =>
  `kill -USR2 ${pid}; while kill -0 ${pid} 2>/dev/null; do sleep 0.1; done`;

/**
 * Runs `command` as soon as a thread of the daemon has waited in the kernel for a while. `$pid` is the daemon.
 * False: no thread has waited within some seconds.
 */
export async function whenDaemonWaits(node: Machine, command = 'true'): Promise<boolean> {
  const waits = `grep -qs '^State:.D' /proc/$pid/task/*/status`;
  const { output } = await node.exec(
    `pid=$(${MAIN_PID}); for look in $(seq ${MOST_LOOKS}); do
       if ${waits} && sleep 0.3 && ${waits}; then ${command}; echo it-waits; break; fi; sleep 0.1
     done`,
  );
  return output.includes('it-waits');
}
