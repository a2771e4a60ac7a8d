/** Runs the example playbook of `config/ansible` against the guests, over ssh. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LabError } from '../kernel/index.ts';
import { repositoryRoot } from '../kernel/kernel-lab.ts';
import type { ScenarioContext } from '../scenario.ts';
import type { Installer } from './installer.ts';

export type Played = {
  /** How many tasks have changed a machine, or would in check mode. */
  readonly changes: number;
  readonly output: string;
};

export type PlayOptions = { readonly check?: boolean; readonly fails?: boolean };

/** The exit status of `ansible-playbook` after a failed task. */
const TASK_FAILED = 2;

export class Playbook {
  readonly #context: ScenarioContext;
  readonly #installer: Installer;
  readonly #argv: readonly string[];

  /** `inventory` is relative to `config/ansible`. */
  constructor(context: ScenarioContext, installer: Installer, program: string, inventory: string) {
    this.#context = context;
    this.#installer = installer;
    this.#argv = [program, '--diff', '-i', inventory, 'site.yaml'];
  }

  /** @throws LabError COMMAND_FAILED if the play does not end as `fails` says */
  async run(
    variables: object,
    { check = false, fails = false }: PlayOptions = {},
  ): Promise<Played> {
    const { lab, report } = this.#context;
    const log = join(lab.directory, 'ansible.log');
    const all = { ...variables, ansible_ssh_common_args: `-F ${this.#installer.sshConfig}` };
    const argv = [...this.#argv, '-e', JSON.stringify(all), ...(check ? ['--check'] : [])];
    // Ansible refuses the non-blocking pipes of Node.
    const script = 'cd "$PLAYBOOK" && timeout 600 "$@" </dev/null >"$LOG" 2>&1';
    const environment = {
      PLAYBOOK: join(repositoryRoot, 'config/ansible'),
      LOG: log,
      LC_ALL: 'C.UTF-8',
      ANSIBLE_HOME: join(lab.directory, 'ansible'),
      ANSIBLE_PIPELINING: '1',
    };
    const child = lab.client.spawn(['sh', '-c', script, 'sh', ...argv], environment);
    const [status] = await once(child, 'exit');
    const output = readFileSync(log, 'utf8');
    const counts = [...output.matchAll(/ changed=(\d+)/g)].map(([, count]) => Number(count));
    if (status !== (fails ? TASK_FAILED : 0) || counts.length === 0)
      throw new LabError('COMMAND_FAILED', output);
    report.say(output.slice(output.indexOf('PLAY RECAP')));
    return { changes: counts.reduce((sum, count) => sum + count), output };
  }
}
