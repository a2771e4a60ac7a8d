/**
 * The one place that knows how the daemon and its command line are started in a guest. Everything
 * is a shell text that runs in the guest, where HOLDFAST_ROOT is the repository and `node` is the
 * repository's own.
 */

export const daemonFiles = {
  /** In the guest's overlay: gone at power loss, written again at each start. */
  config: '/etc/holdfast/holdfast.yaml',
  /** On the guest's own disk: it survives power loss, as term and vote must. */
  state: '/var/lib/holdfast',
  socket: '/run/holdfast/holdfast.sock',
} as const;

const RUN = `run --config ${daemonFiles.config} --log-format json`;

/** Becomes the daemon: `exec`ed, so that the shell's pid is the daemon's. */
export const daemonCommand = `node $HOLDFAST_ROOT/src/holdfast.js ${RUN}`;

/** The same with a bundle (`program.ts`). */
export const bundledCommand = (program: string): string => `node ${program} ${RUN}`;

/** Finds the daemon with `pgrep -f`. The brackets keep it from matching the shell that runs it. */
export const DAEMON_PATTERN = 'holdfast[.]js run';
export const GUARDIAN_PATTERN = 'guardian[.]js';

export const statusCommand = `node $HOLDFAST_ROOT/src/holdfast.js status --json --socket ${daemonFiles.socket}`;

/** Stays up and answers, and is no daemon: proves that the runtime works where the daemon will run. */
export const emptyDaemonCommand = `node -e '
const say = () => console.log("empty daemon", process.version);
require("node:net").createServer((s) => s.end(process.version)).listen(7999, "0.0.0.0", say);'`;

/**
 * A shell command that prints the daemon's answer to a GET, or with a `body` to a POST. It is cheap enough to repeat:
 * in a busy guest, `curl` needs a second to start, and `holdfast` under QEMU needs a minute.
 */
export function askSocket(path: string, limitS = 5, body?: object): string {
  const json = body === undefined ? '' : JSON.stringify(body);
  const head = [
    `${body === undefined ? 'GET' : 'POST'} $ARGV[1] HTTP/1.0`,
    'Host: localhost',
    ...(body === undefined
      ? []
      : ['Content-Type: application/json', `Content-Length: ${json.length}`]),
  ];
  const script = [
    `alarm ${limitS}`,
    'socket(S, 1, 1, 0) && connect(S, pack("Sa108", 1, $ARGV[0])) or exit 7',
    `syswrite S, "${head.join('\\r\\n')}\\r\\n\\r\\n$ARGV[2]"`,
    'local $/; $_ = <S>; s/^.*?\\r\\n\\r\\n//s; print',
  ];
  return `perl -e '${script.join('; ')}' ${daemonFiles.socket} '${path}' '${json}'`;
}
