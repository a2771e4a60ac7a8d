/**
 * The house rule that the loops of daemon and guardian never wait for a disk or a name service (`tidy.test.ts`).
 *
 * A synchronous call passes if its path visibly lies in the kernel's memory. Each other one needs a reason here.
 * The rule reads text, so it finds mistakes and not tricks.
 */

type Source = { readonly path: string; readonly text: string };

/** These run in other processes. */
const OTHER_PROGRAMS =
  /^src\/(.*\.js$|(cli|dashboard|demo)\/|operator\/api\/client\.ts|fencing\/verify\/|.*\/network\/(main|records)\.ts)/;

/** For each reason: the files, and how many of their calls need it. */
export const EXCEPTIONS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  'The call comes before the process serves, or at its end.': {
    'main.ts': 4,
    'lease/guardian/main.ts': 3,
    'linux/logger/logger.ts': 1,
    'daemon/raft/io/watermark-file.ts': 1,
    'daemon/raft/io/recovery.ts': 1,
    'linux/host/accounts.ts': 1,
    'linux/host/exit.ts': 1,
    'linux/host/out-of-memory.ts': 1,
    'linux/host/release.ts': 1,
  },
  'A variable holds a path in /proc, /sys or /run, or the name of a node in /dev.': {
    'volume/gfs2/dlm.ts': 2,
    'volume/gfs2/preflight.ts': 4,
    'volume/gfs2/gfs2-mount.ts': 4,
    'fencing/devices/multipath/multipathd-gate.ts': 14,
    'lease/guardian/left-over.ts': 4,
    'lease/guardian/succession.ts': 5,
    'resources/programs/container/agent.ts': 1,
    'linux/disk/block-device.ts': 5,
    'linux/disk/capacity.ts': 1,
    'linux/disk/gfs2-suspend.ts': 7,
    'linux/disk/held-files.ts': 2,
    'linux/disk/mount-namespaces.ts': 1,
    'linux/disk/initiator-names.ts': 2,
    'linux/disk/known-disks.ts': 2,
    'linux/disk/nvme.ts': 3,
    'linux/disk/qemu.ts': 2,
    'linux/disk/superblock.ts': 1,
    'linux/disk/write-cache.ts': 4,
    'linux/kernel-files.ts': 3,
    'linux/mapped-file.ts': 4,
    'linux/host/memory.ts': 1,
    'linux/network/nonlocal-bind.ts': 2,
    'linux/process/cgroup.ts': 11,
    'linux/process/process.ts': 1,
    'linux/process/task-limits.ts': 4,
    'resources/programs/container/place.ts': 1,
    'linux/undo.ts': 1,
  },
  'The driver of this device answers without a disk.': {
    'volume/gfs2/plock-device.ts': 5,
    'linux/disk/device-opens.ts': 1,
    'linux/disk/gfs2.ts': 7,
    'linux/disk/map-control.ts': 1,
    'linux/disk/sg-io.ts': 2,
    'linux/host/kernel-log.ts': 1,
    'linux/host/watchdog.ts': 4,
  },
  'It loads code once, at the first use. See docs/reference/sizes.md.': {
    'fencing/devices/choose.ts': 1,
    'start-daemon.ts': 3,
    'operator/server/server.ts': 1,
  },
  'It only computes, for microseconds.': { 'linux/network/ipsec.ts': 1 },
  'Only a machine without native calls comes here.': { 'linux/process/launch.ts': 1 },
};

/** Their calls come one at a time, and use the threads that belong to no share. Or they come before the node serves. */
const OUTSIDE_THE_SHARES = [
  'daemon/raft/io/',
  'config/',
  'conversion/',
  'daemon/trace/',
  'mesh/identity.ts',
  'operator/server/socket.ts',
  'daemon/owner/io/production-agents.ts',
  'linux/files.ts',
  'linux/host/trusted-path.ts',
  'linux/network/name-lookup.ts',
];

const IN_MEMORY = /^\/(proc|sys|dev|run)(\/|$)/;
/** These files of the kernel wait for the memory of a process, for a device, or for the NFS server. */
const KERNEL_WAITS = [
  /^\/proc\/(?!self\/).*\/(cmdline|environ|s?maps|mem|(cwd|root)\/.*)$/,
  /^\/sys\/.*\/(queue\/.*|rescan|delete|wwid)$/,
  /^\/proc\/fs\/nfsd\//,
];
/** The first argument is in the first or in the second group. */
const SYNCHRONOUS = new RegExp(
  [
    /(?<![.\w]|function )(?:\w+Sync|textOf|namesIn|linkOf|flushCompileCache|userInfo|spawn|import)/,
    /\(\s*(?:['`]([^'`]*)|(\w*))|\.\w+Sync\(|\bprocess\.exit\(/,
  ]
    .map(({ source }) => source)
    .join(''),
  'g',
);

/** C functions that wait for no disk. */
const QUICK = new Set(
  `socket bind send sendto recv recvfrom setsockopt getsockopt close fcntl pipe2 waitpid adjtimex _exit mmap mlock2
  madvise connect mallopt malloc_trim sigfillset pthread_sigmask sched_setscheduler sched_getscheduler
  listen shutdown syscall fanotify_init fanotify_mark name_to_handle_at statx`.split(/\s+/),
);
const QUICK_FAMILIES = /^(nft_|posix_spawn_file_actions_|posix_spawnattr_)/;
const ON_A_THREAD = [
  'mount',
  'umount2',
  'syncfs',
  'fallocate',
  'ioctl',
  'posix_fadvise',
  'posix_spawn',
  'readlinkat',
  'getxattr',
];
const PROTOTYPE = /'(?:const )?(?:int|long|void|char) \*?(\w+)\(/g;
const ON_THE_LOOP = /\)\.(mount|umount2|syncfs|fallocate|posixFadvise)\(|\bioctlFunction\(/;

const REMEDY = '(use linux/files.ts, or correct the reasons in test/tools/blocking-calls.ts)';

/** `text` has no comments. */
export function blockingProblems(source: Source): string[] {
  const { path, text } = source;
  if (OTHER_PROGRAMS.test(path)) return [];
  const calls = unprovenCalls(source);
  const allowed = Object.values(EXCEPTIONS).reduce(
    (sum, files) => sum + (files[path.slice(4)] ?? 0),
    0,
  );
  const unknown = [...text.matchAll(PROTOTYPE)]
    .map(([, name = '']) => name)
    .filter(
      (name) => !QUICK.has(name) && !QUICK_FAMILIES.test(name) && !ON_A_THREAD.includes(name),
    );
  const takesThreads =
    /from 'node:(fs\/promises|dns(\/promises)?)'/.test(text) &&
    !OUTSIDE_THE_SHARES.some((start) => path.startsWith(`src/${start}`));
  return [
    calls.length !== allowed &&
      `may block the loop in ${calls.length} calls, not ${allowed}: ${calls.join(' ')} ${REMEDY}`,
    unknown.length > 0 &&
      `binds ${unknown.join(', ')}: say in blocking-calls.ts whether it can wait`,
    ON_THE_LOOP.test(text) && 'makes a C call that can wait (use callInThreadPool)',
    takesThreads && 'may take all threads of the pool (use linux/files.ts, or name-lookup.ts)',
  ].flatMap((problem) => (problem === false ? [] : [`${path}: ${problem}`]));
}

function unprovenCalls({ path: file, text }: Source): string[] {
  const constant = (name: string): string =>
    new RegExp(`const ${name} = (?:\\(.*\\) => )?['\`]([^'\`]*)`).exec(text)?.[1] ?? '';
  const expand = (start: string): string =>
    start.replace(/^\$\{(\w+)\}/, (_, name: string) => expand(constant(name)));
  return [...text.matchAll(SYNCHRONOUS)].flatMap(([call, literal, name = '']) => {
    if (/^(textOf|namesIn|linkOf)/.test(call) && !text.includes('kernel-files.ts')) return [];
    if (call.startsWith('import') && /^(node:|koffi)/.test(literal ?? '')) return [];
    // A daemon makes its agents before it serves.
    if (call.startsWith('import') && file.endsWith('/manifest.ts')) return [];
    const path = expand(literal ?? constant(name));
    // An open of a device calls its driver.
    const opensDevice = /^(open|readFile|writeFile)Sync/.test(call) && path.startsWith('/dev/');
    const waits = opensDevice || KERNEL_WAITS.some((wait) => wait.test(path));
    return IN_MEMORY.test(path) && !waits ? [] : [call];
  });
}
