#!/usr/bin/env node
/**
 * The command `holdfast`. It is JavaScript, so that any Node can read it. On a Node that is too old, it restarts with
 * the project's own Node (the npm package `node`). For `holdfast run`, it restarts with the daemon's V8 options.
 *
 * Node refuses to run TypeScript below node_modules, so there this file only starts its bundled copy. The bundler
 * (`config/package/bundle.ts`) defines `HOLDFAST_BUNDLED_VERSION`.
 */
import { existsSync, realpathSync, statSync } from 'node:fs';

// Without a listener, Node answers this signal with a debugger that every local user can reach.
process.on('SIGUSR1', () => {});

/** The log needs `zlib.crc32c`. */
const [LEAST_MAJOR, LEAST_MINOR] = [26, 14];
/** EX_UNAVAILABLE of sysexits.h: neither a cluster nor a configuration is to blame. */
const UNAVAILABLE = 69;

/** The machine is overloaded if a start gets less than this share of a CPU. */
const LEAST_CPU_SHARE = 1 / 3;

const isDaemon = process.argv[2] === 'run';
/** The daemon divides a pool of this size into shares: see `linux/thread-pool.ts`. */
if (isDaemon) process.env['UV_THREADPOOL_SIZE'] = '136';
else process.env['UV_THREADPOOL_SIZE'] ??= '32';

const bundled = typeof HOLDFAST_BUNDLED_VERSION === 'string';
/** A node's first takeover must not wait for the compiler. A checkout has too much unused code for this. */
const EAGER = bundled ? ['--no-lazy', '--no-lazy-feedback-allocation'] : [];

/** V8 reads these only when it starts. */
const DAEMON_OPTIONS = [
  // Covers the time before the listener above is there.
  '--disable-sigusr1',
  // Keeps the code of a takeover compiled, even if it has not run for months.
  '--no-flush-bytecode',
  // V8's threads have the daemon's priority. So only one of them compiles, and none collects garbage.
  // Otherwise a full collection takes two CPUs from the applications.
  '--v8-pool-size=1',
  '--single-threaded-gc',
  // A small young generation keeps the pauses of the garbage collector short. With half this size, the timers of
  // many monitors outlive two collections, which costs an idle daemon a sixth of its CPU time.
  '--max-semi-space-size=8',
  // By default the heap grows to four times its live objects. With many groups, that is hundreds of MB of garbage.
  '--heap-growing-percent=50',
  ...EAGER,
];
/** To choose other options, start Node with `--no-flush-bytecode` and those options. */
const needsOptions =
  isDaemon &&
  typeof process.execve === 'function' &&
  !process.execArgv.includes('--no-flush-bytecode');

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
const isNodeFit = major > LEAST_MAJOR || (major === LEAST_MAJOR && minor >= LEAST_MINOR);

if (!bundled && import.meta.url.includes('/node_modules/')) {
  const program = new URL('../dist/npm/holdfast.js', import.meta.url);
  if (existsSync(program)) await import(program.href);
  else {
    fail(
      'holdfast is installed without its bundle, because the script `prepare` did not run',
      'install it again with npm and without --ignore-scripts, or install the tarball of a release',
    );
  }
} else if (isNodeFit && needsOptions) {
  if (cpuShare() < LEAST_CPU_SHARE) await hurry();
  await restartWith(process.execPath, ...process.execArgv, ...DAEMON_OPTIONS);
} else if (isNodeFit && process.argv[2] === '--release-mirrors') {
  // Only the guardian's program runs this.
  const { main } = await import('./daemon/mirror/io/release-mirrors.ts');
  await main(process.argv.slice(3));
} else if (isNodeFit) {
  const endSignal = firstEndSignal();
  if (!bundled && !isDaemon) keepCompiledCode();
  const { runCommandLine } = await import('./cli/main.ts');
  await runCommandLine(process.argv.slice(2), async () => {
    const { main } = await import('./main.ts');
    return { main: (options, overrides) => main(options, overrides, endSignal) };
  });
} else {
  const node = await pathOf(new URL('../node_modules/node/bin/node', import.meta.url));
  // After a `git pull`, the project's own Node may be the one that is too old.
  if (existsSync(node) && realpathSync(node) !== process.execPath) await restartWith(node);
  else {
    fail(
      `holdfast needs Node ${LEAST_MAJOR}.${LEAST_MINOR} or newer; this is ${process.versions.node}`,
      bundled
        ? 'install a newer Node, or the .deb or the .rpm, which bring their own'
        : 'run `npm install` beside package.json, which brings the right one, or install a newer Node',
    );
  }
}

/**
 * Without a cache, each command of a checkout would strip the types of its sources again. Node runs what it finds in
 * the cache, so that lies in the checkout, and only the checkout's owner uses it. NODE_COMPILE_CACHE has precedence.
 */
function keepCompiledCode() {
  const { uid } = statSync(import.meta.filename);
  if (uid !== process.geteuid()) return;
  const cache = `${import.meta.dirname}/../node_modules/.cache/holdfast-command`;
  process.getBuiltinModule('node:module').enableCompileCache(cache);
}

/**
 * Only a restart needs `node:url`. As a static import, it would be one more file for each command of the bundle.
 *
 * @param {URL | string} url
 */
async function pathOf(url) {
  return (await import('node:url')).fileURLToPath(url);
}

/** Since this process began. */
function cpuShare() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6 / process.uptime();
}

/**
 * A daemon usually raises its priority after its start (`main.ts`). On an overloaded machine, the leases that the
 * previous daemon has left would run out before then. The priority survives `execve`.
 */
async function hurry() {
  const { comeFirst, DAEMON_NICE, isRealTime } = await import('./linux/host/scheduling.ts');
  if (!isRealTime()) comeFirst(DAEMON_NICE);
}

/**
 * Keeps a signal for the daemon until that knows whether groups wait for it (`daemon/end-request.ts`). The same signal
 * a second time ends a start that hangs before then. Never call this before `execve`, which would lose the signal.
 *
 * @returns {Promise<import('./daemon/end-request.ts').EndSignal>}
 */
function firstEndSignal() {
  return new Promise((resolve) => {
    if (!isDaemon) return;
    for (const signal of ['SIGTERM', 'SIGINT', 'SIGUSR2']) process.once(signal, resolve);
  });
}

/**
 * @param {string} node
 * @param {string[]} options
 */
async function restartWith(node, ...options) {
  const args = [...options, await pathOf(import.meta.url), ...process.argv.slice(2)];
  // `execve` keeps the pid and does not return. An older Node needs a child process.
  if (typeof process.execve === 'function') process.execve(node, [node, ...args], process.env);
  const { spawn } = await import('node:child_process');
  const child = spawn(node, args, { stdio: 'inherit' });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2']) {
    process.on(signal, () => child.kill(signal));
  }
  child.on('error', (error) =>
    fail(`${node} cannot be run: ${error.message}`, 'run `npm install`'),
  );
  child.on('exit', (code, signal) => {
    process.exitCode = code ?? 128 + (signal === 'SIGKILL' ? 9 : 15);
  });
}

/**
 * @param {string} cause
 * @param {string} remedy
 */
function fail(cause, remedy) {
  process.stderr.write(`${cause}\n  remedy: ${remedy}\n`);
  process.exitCode = UNAVAILABLE;
}
