/**
 * A container engine of the tests' own, in a network namespace (`engine.sh`). It touches no rule, bridge, image or
 * service of this machine, and leaves nothing.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { provide } from '../../../tools/sandbox/packages.ts';

const SCRIPT = fileURLToPath(new URL('engine.sh', import.meta.url));
/** Images need a place that is on a disk and takes overlays; a temporary file system may be neither. */
const PLACE = '/var/tmp';
const END_LIMIT_MS = 60_000;
/** What an engine and a base image are made of. */
const PROGRAMS = {
  dockerd: 'docker.io',
  'docker-compose': 'docker-compose',
  iptables: 'iptables',
  slirp4netns: 'slirp4netns',
  debootstrap: 'debootstrap',
  ip: 'iproute2',
};

export class Engine {
  /** As DOCKER_HOST. */
  readonly host: string;
  /** The network namespace that its bridges are in. */
  readonly namespace: string;
  readonly #process: ChildProcess;

  private constructor(host: string, namespace: string, process: ChildProcess) {
    this.host = host;
    this.namespace = namespace;
    this.#process = process;
  }

  static async start(say: (line: string) => void): Promise<Engine> {
    provide(PROGRAMS, say);
    const directory = mkdtempSync(join(PLACE, 'holdfast-engine-'));
    const namespace = `hfe${process.pid}`;
    // In a group of its own: a Ctrl-C at the terminal must not reach what cleans up.
    const child = spawn('sh', [SCRIPT, namespace, directory], {
      stdio: ['pipe', 'pipe', 'inherit'],
      detached: true,
    });
    child.stdin.on('error', () => undefined); // it ended: `exit` says so
    await new Promise<void>((resolve, reject) => {
      createInterface({ input: child.stdout }).once('line', () => resolve());
      child.once('error', reject);
      child.once('exit', (code) => reject(new Error(`the engine ended with status ${code}`)));
    });
    return new Engine(`unix://${directory}/docker.sock`, namespace, child);
  }

  get environment(): Readonly<Record<string, string | undefined>> {
    return { ...process.env, DOCKER_HOST: this.host, DOCKER_BUILDKIT: '0' };
  }

  /** Runs the engine's command line; answers its standard output. */
  docker(argv: readonly string[], input?: Buffer): string {
    return execFileSync('docker', [...argv], {
      env: this.environment,
      encoding: 'utf8',
      stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
      maxBuffer: 64 * 1024 * 1024,
      ...(input === undefined ? {} : { input }),
    }).trim();
  }

  /** Ends it and everything in it. */
  async stop(): Promise<void> {
    const child = this.#process;
    if (child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    const late = setTimeout(() => child.kill('SIGKILL'), END_LIMIT_MS);
    child.stdin?.end();
    await ended;
    clearTimeout(late);
  }
}
