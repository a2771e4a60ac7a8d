/** Checks the clocks, the scheduling, the watchdog and the versions of this machine. */

import { readdir, readFile } from 'node:fs/promises';
import { release } from 'node:os';
import { join } from 'node:path';
import { DAEMON_NICE } from '../../linux/host/scheduling.ts';
import { wallClock } from '../../linux/host/wall-clock.ts';
import { nftablesLibrary } from '../../linux/network/nftables.ts';
import { isInstalled } from '../../linux/process/run.ts';
import { realTimeStarvesNetwork } from '../../volume/gfs2/preflight.ts';
import { type Finding, type Findings, findingsOf } from './finding.ts';

export type ClockFacts = Awaited<ReturnType<typeof clockFacts>>;
export type VersionFacts = Awaited<ReturnType<typeof versionFacts>>;
type SchedulingFacts = Awaited<ReturnType<typeof schedulingFacts>>;
type WatchdogFacts = Awaited<ReturnType<typeof watchdogFacts>>;

/** Reads a file of /proc or /sys. Returns null if it cannot be read. */
export async function kernelText(path: string): Promise<string | null> {
  return (await readFile(path, 'utf8').catch(() => null))?.trim() ?? null;
}

export async function clockFacts() {
  const directory = '/sys/devices/system/clocksource/clocksource0';
  const source = await kernelText(join(directory, 'current_clocksource'));
  try {
    return { source, ...wallClock() };
  } catch {
    // adjtimex(2) needs native calls. Without them, the finding is "unknown".
    return { source, synchronized: null, maxErrorMs: 0 };
  }
}

/** Each read of these sources asks a device, and some of them jump. */
const SLOW_SOURCES: readonly string[] = ['hpet', 'acpi_pm', 'jiffies', 'pit'];
const MOST_ERROR_MS = 1_000;

/** Leases run on the monotonic clock. The wall clock only dates invitations and logs. */
export function checkClocks(facts: ClockFacts): Findings {
  return [checkMonotonicClock(facts), checkWallClock(facts)];
}

function checkMonotonicClock({ source }: ClockFacts): Finding {
  const { good, unknown, warning } = findingsOf('clocks');
  if (source === null) return unknown('the source of the monotonic clock is unknown', 'see dmesg');
  const text = `the monotonic clock comes from ${source}`;
  if (!SLOW_SOURCES.includes(source)) return good(text);
  const advice = 'see `dmesg | grep -i tsc`; boot with a stable TSC, or apply a longer `detection`';
  return warning(`${text}, which is slow to read and often a sign of an unstable TSC`, advice);
}

function checkWallClock({ synchronized, maxErrorMs }: ClockFacts): Finding {
  const { good, unknown, warning } = findingsOf('clocks');
  const ntp = 'start chrony or systemd-timesyncd on every node';
  if (synchronized === null) return unknown('cannot tell if the wall clock is synchronized', ntp);
  if (synchronized && maxErrorMs <= MOST_ERROR_MS) {
    return good(`the wall clock is synchronized, within ${Math.ceil(maxErrorMs)} ms`);
  }
  const harm = 'invitations may expire early or late, and the times in the logs are wrong';
  return warning(`the wall clock is not synchronized: ${harm}`, ntp);
}

/** `pid` is that of the daemon, or null if no daemon answers. */
export async function schedulingFacts(pid: number | null, hasVolume: boolean) {
  const text = pid === null ? null : await kernelText(`/proc/${pid}/stat`);
  const runtime = await kernelText('/proc/sys/kernel/sched_rt_runtime_us');
  const runtimeUs = runtime === null ? null : Number(runtime);
  const daemon = text === null ? null : classOf(text);
  const isRealTimeHarmful = realTimeStarvesNetwork(release());
  return { daemon, runtimeUs, isRealTimeHarmful, needsRealTime: hasVolume && !isRealTimeHarmful };
}

/** Fields 19 and 41 of proc_pid_stat(5). The second field may hold blanks and parentheses. */
export function classOf(statText: string): { readonly policy: number; readonly nice: number } {
  const fields = statText.slice(statText.lastIndexOf(')') + 2).split(' ');
  return { nice: Number(fields[16]), policy: Number(fields[38]) };
}

const SCHED_FIFO = 1;
const SCHED_RR = 2;

/** `linux/host/scheduling.ts` explains which priority the daemon needs. */
export function checkScheduling(facts: SchedulingFacts): Findings {
  const { failure } = findingsOf('scheduling');
  if (facts.runtimeUs !== 0 || !facts.needsRealTime) return [checkClass(facts)];
  const text = 'the kernel gives real-time processes no CPU time (sched_rt_runtime_us is 0)';
  return [failure(text, 'sysctl kernel.sched_rt_runtime_us=950000'), checkClass(facts)];
}

function checkClass({ daemon, needsRealTime, isRealTimeHarmful }: SchedulingFacts): Finding {
  const { good, unknown, warning, failure } = findingsOf('scheduling');
  if (daemon === null) return unknown('no daemon answers', 'start the daemon');
  const { policy, nice } = daemon;
  const leaveIt = 'remove the setting from the unit; the daemon chooses its priority itself';
  if (policy === SCHED_RR && isRealTimeHarmful)
    return failure(
      'the daemon runs in SCHED_RR, which can starve the network before Linux 6.5',
      leaveIt,
    );
  if (policy === SCHED_RR) return good('the daemon runs in SCHED_RR');
  if (policy === SCHED_FIFO) {
    const text = 'the daemon runs in SCHED_FIFO, in which several Node processes block each other';
    return failure(text, leaveIt);
  }
  if (needsRealTime) {
    const text = 'the daemon has no real-time priority (SCHED_RR), so it may suspend a volume late';
    const advice =
      'give the service CAP_SYS_NICE or LimitRTPRIO=1. ' +
      'If this machine paused, real-time priority was taken away for now. It comes back by itself';
    return failure(text, advice);
  }
  if (nice <= DAEMON_NICE) return good(`the daemon runs at nice ${nice}`);
  const text = `the daemon runs at nice ${nice}, so load can delay a failover`;
  const advice = 'give the service CAP_SYS_NICE or LimitNICE=-20';
  return warning(text, advice);
}

/** `unguarded` names the groups without a disk or a power-fence. */
export async function watchdogFacts(pid: number | null, unguarded: readonly string[]) {
  const devices: string[] = [];
  for (const name of await readdir('/sys/class/watchdog').catch(() => [])) {
    devices.push((await kernelText(`/sys/class/watchdog/${name}/identity`)) ?? name);
  }
  const environment = pid === null ? null : await kernelText(`/proc/${pid}/environ`);
  const usec = /(?:^|\0)WATCHDOG_USEC=(\d+)/.exec(environment ?? '')?.[1];
  return { devices, serviceMs: usec === undefined ? null : Number(usec) / 1_000, unguarded };
}

/** The watchdog is the last resort, after the lease, the guardian and the packet filter. */
export function checkWatchdog({ devices, serviceMs, unguarded }: WatchdogFacts): Findings {
  const { good, warning, failure } = findingsOf('watchdog');
  const service =
    serviceMs === null
      ? warning('systemd does not restart a hung daemon', 'run it as a service with WatchdogSec=')
      : good(`systemd restarts a daemon that hangs for ${serviceMs} ms`);
  const hard = devices.filter((identity) => !/software|softdog/i.test(identity));
  if (hard.length > 0) return [good(`the machine has a watchdog: ${hard.join(', ')}`), service];
  const soft = 'the only watchdog is in the kernel itself (softdog): it hangs when the kernel does';
  const text = devices.length > 0 ? soft : 'the machine has no watchdog';
  const advice = 'enable a hardware watchdog (iTCO, IPMI, i6300esb) and `RuntimeWatchdogSec=`';
  if (unguarded.length === 0) return [warning(text, advice), service];
  const more = `No disk or power-fence can fence a frozen owner of ${unguarded.join(', ')}`;
  return [failure(`${text}. ${more}`, advice), service];
}

/** The programs that a resource type calls, with their Debian packages. */
const PROGRAMS = [
  { program: 'nft', package: 'nftables', type: 'floating-ip' },
  { program: 'mount', package: 'mount', type: 'filesystem' },
  { program: 'umount', package: 'mount', type: 'filesystem' },
  { program: 'dmsetup', package: 'dmsetup', type: 'partition' },
  { program: 'lvm', package: 'lvm2', type: 'volume-group' },
  { program: 'cryptsetup', package: 'cryptsetup-bin', type: 'luks' },
];

/** `command` and `daemon` are versions. `types` are the resource types that the cluster uses. */
export async function versionFacts(command: string, daemon: string | null, types: string[]) {
  const missing: { program: string; package: string }[] = [];
  for (const needed of PROGRAMS.filter(({ type }) => types.includes(type))) {
    if (needed.program === 'nft' && hasNftablesLibrary()) continue;
    if (!(await isInstalled(needed.program))) missing.push(needed);
  }
  return { command, daemon, node: process.version, kernel: release(), missing };
}

/** The daemon calls `nft` only if it cannot load the library. */
function hasNftablesLibrary(): boolean {
  try {
    nftablesLibrary();
    return true;
  } catch {
    return false;
  }
}

const LEAST_NODE = 26;

export function checkVersions({ command, daemon, node, kernel, missing }: VersionFacts): Findings {
  const { good, warning, failure } = findingsOf('versions');
  const [major = 0, minor = 0] = kernel.split('.').map((part) => Number.parseInt(part, 10));
  const restart =
    'run `holdfast standby NODE`, restart the daemon, then run `holdfast online NODE`';
  return [
    daemon !== null && daemon !== command
      ? warning(`the daemon has version ${daemon}, this command ${command}`, restart)
      : good(`holdfast ${command}`),
    Number.parseInt(node.replace(/^v/, ''), 10) < LEAST_NODE
      ? failure(`Node ${node} is too old`, `install Node ${LEAST_NODE} or newer`)
      : good(`Node ${node}`),
    major < 5 || (major === 5 && minor < 14)
      ? warning(`Linux ${kernel}: cgroup.kill is missing`, 'use Linux 5.14 or newer')
      : good(`Linux ${kernel}`),
    ...missing.map(({ program, package: name }) =>
      failure(`the program ${program} is missing`, `install the package ${name}`),
    ),
  ];
}
