/**
 * A copy of this machine on which dpkg or rpm installs a package: this machine's files below a layer in memory
 * (overlayfs), and a network of its own. dpkg and Debian's helpers are the real ones; a script plays systemd. The
 * script knows one unit: whether it is enabled and active, and what began it.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { extname, join } from 'node:path';

const LAYER = `
set -e
mount -t tmpfs none "$1"
mkdir "$1/upper" "$1/work" "$1/root"
mount -t overlay none -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$1/root"
for place in proc dev; do mount --rbind /$place "$1/root/$place"; done
# Tests that run at the same time create and remove their own holdfast* in these places of this machine.
for place in run var/cache; do mount -t tmpfs none "$1/root/$place"; done
echo ready
cat
`;

/** As far as maintainer scripts, deb-systemd-helper and deb-systemd-invoke ask it. */
const SYSTEMCTL = `#!/bin/sh
state=/run/played
link=/etc/systemd/system/multi-user.target.wants/holdfast.service
begin() { touch $state/active; echo "$1" >>$state/told; }
case "$*" in *dashboard*) exit 1 ;; esac
for word; do
  case $word in
  preset | enable) mkdir -p \${link%/*}; ln -sf /usr/lib/systemd/system/holdfast.service $link; exit ;;
  disable) rm -f $link; exit ;;
  is-enabled) if [ -L $link ]; then echo enabled; else echo disabled; exit 1; fi; exit ;;
  is-active) [ -e $state/active ]; exit ;;
  start | restart) begin $word; exit ;;
  try-restart) [ ! -e $state/active ] || begin $word; exit ;;
  stop) rm -f $state/active; exit ;;
  esac
done
`;

export class PackageMachine {
  readonly #holder: ChildProcess;
  readonly #root: string;

  private constructor(holder: ChildProcess, root: string) {
    this.#holder = holder;
    this.#root = root;
  }

  /** `directory` is empty, and stays so for all others. */
  static async start(directory: string, file: string): Promise<PackageMachine> {
    const namespaces = ['--mount', '--net', '--propagation', 'private'];
    const holder = spawn('unshare', [...namespaces, 'sh', '-c', LAYER, 'sh', directory], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const machine = new PackageMachine(holder, join(directory, 'root'));
    await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]);
    if (holder.exitCode !== null) {
      throw new Error(
        'KERNEL_LACKS: this test needs an overlay of /. Linux stacks at most two, and the sandbox is one.',
      );
    }
    machine.receive(file);
    machine.run('cat >/usr/bin/systemctl && chmod 755 /usr/bin/systemctl', SYSTEMCTL);
    machine.run(
      'rm -rf /run/systemd /usr/sbin/policy-rc.d && mkdir -p /run/systemd/system /run/played',
    );
    return machine;
  }

  /** Copies a package to /holdfast.deb or /holdfast.rpm. */
  receive(file: string): void {
    this.#enter(['cp', file, join(this.#root, `holdfast${extname(file)}`)]);
  }

  /** What systemd was told to begin since the last question, and how the service stands. */
  service(): string {
    return this.run(`cat /run/played/told 2>/dev/null; rm -f /run/played/told
      systemctl is-enabled holdfast.service; systemctl is-active holdfast.service && echo active || echo inactive`);
  }

  /** Answers what the command printed. @throws Error when it fails */
  run(script: string, input = ''): string {
    return this.#enter(['chroot', this.#root, 'sh', '-c', script], input);
  }

  async end(): Promise<void> {
    const ended = once(this.#holder, 'exit');
    this.#holder.stdin?.end();
    await ended;
  }

  #enter(argv: readonly string[], input = ''): string {
    const target = ['--target', String(this.#holder.pid), '--mount', '--net'];
    return execFileSync('nsenter', [...target, ...argv], {
      encoding: 'utf8',
      input,
      stdio: ['pipe', 'pipe', 'pipe'],
      env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C.UTF-8' },
    }).trim();
  }
}
