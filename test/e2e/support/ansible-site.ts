/**
 * Machines that are directories, and the real Ansible with a copy of `config/ansible` for them. The copy installs no
 * package. The scenarios `second-day` and `ansible-*` run the whole role on guests.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MARK, marked, signalAll } from '../../../src/demo/cluster/processes.ts';
import type { ClusterStatus } from '../../../src/operator/api/operator.ts';
import { ask } from '../../operator/server/unix-client.ts';
import { ROOT } from '../../tools/tiers.ts';
import { installCommands } from './installed.ts';
import { LIMIT_MS } from './workspace.ts';

export type Played = {
  readonly status: number | null;
  readonly output: string;
  /** The machines for which the recap counts a change. */
  readonly changed: readonly string[];
};

const NO_PACKAGE = `- ansible.builtin.set_fact: { holdfast_copied: {}, holdfast_deb: {}, holdfast_rpm: {} }`;

export class AnsibleSite {
  readonly directory = mkdtempSync(join(tmpdir(), 'holdfast-ansible-'));
  readonly environment = {
    ...process.env,
    [MARK]: this.directory,
    LC_ALL: 'C.UTF-8',
    ANSIBLE_HOME: join(this.directory, 'ansible'),
    ANSIBLE_REMOTE_TMP: join(this.directory, 'ansible/remote'),
    ANSIBLE_PIPELINING: '1',
    NODE_COMPILE_CACHE: join(this.directory, 'compiled'),
  };
  readonly #program: string;

  /** `program` is the path or the name of `ansible-playbook`. */
  constructor(program: string) {
    this.#program = program;
  }

  lay(machines: readonly string[]): void {
    const bin = this.path('bin');
    installCommands(bin);
    cpSync(join(ROOT, 'config/ansible'), this.directory, { recursive: true });
    writeFileSync(this.path('roles/holdfast/tasks/install.yaml'), NO_PACKAGE);
    writeFileSync(this.path('roles/holdfast/tasks/witness-machine.yaml'), NO_PACKAGE);
    mkdirSync(this.path('host_vars'));
    for (const machine of machines) {
      mkdirSync(this.path(machine), { mode: 0o700 });
      // Unlike `environment`, the interpreter follows a task that is delegated to another machine.
      const python = `#!/bin/sh\nPLACE='${this.path(machine)}' PATH='${bin}':$PATH exec python3 "$@"\n`;
      writeFileSync(this.path(machine, 'python'), python, { mode: 0o755 });
      const own = { ansible_python_interpreter: this.path(machine, 'python') };
      writeFileSync(this.path('host_vars', machine), JSON.stringify(own));
    }
  }

  remove(): void {
    const left = marked(this.directory).map(({ pid }) => pid);
    signalAll(left, 'SIGKILL');
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  path(...parts: readonly string[]): string {
    return join(this.directory, ...parts);
  }

  read(...parts: readonly string[]): string {
    return readFileSync(this.path(...parts), 'utf8');
  }

  fileOf(node: string): string {
    return this.path(node, 'etc/holdfast/holdfast.yaml');
  }

  async status(node: string): Promise<ClusterStatus> {
    return (await ask(this.path(node, 'sock'), 'GET', '/v1/status')).json['data'] as ClusterStatus;
  }

  /** Runs the example playbook. `inventory` is YAML. */
  play(inventory: string, ...options: readonly string[]): Played {
    writeFileSync(this.path('inventory.yaml'), inventory);
    const variables = {
      ansible_connection: 'local',
      ansible_become: false,
      holdfast_package: 'holdfast.deb',
      holdfast_directory: `${this.directory}/{{ inventory_hostname }}/etc/holdfast`,
      holdfast_secret_file: this.path('witness/secret'),
    };
    // Ansible refuses the non-blocking pipes of Node.
    const script = 'exec "$@" -i inventory.yaml site.yaml </dev/null >log 2>&1';
    const argv = [this.#program, '-e', JSON.stringify(variables), ...options];
    const { status } = spawnSync('sh', ['-c', script, 'sh', ...argv], {
      cwd: this.directory,
      env: this.environment,
      timeout: LIMIT_MS * 3,
    });
    const output = this.read('log');
    return { status, output, changed: output.match(/^\w+(?= +: ok=\d+ +changed=[1-9])/gm) ?? [] };
  }
}
