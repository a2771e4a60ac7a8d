/** The commands that set modes, with their options. They are a part of `program.ts`. */
import type { Command } from 'commander';
import type { Act } from './command.ts';
import { durationOption, waiting } from './option-values.ts';

const orders = () => import('./act.ts');

export function addModes(program: Command, act: Act): void {
  const mode = (name: string, description: string): Command =>
    waiting(program.command(`${name} [node]`))
      .description(description)
      .option('--group <group>', 'a group instead of a node')
      .option('--cluster', 'the whole cluster')
      .action(act(orders, 'setMode', name));
  const resource = ['--resource <resource>', 'only this resource of the group'] as const;
  const volume = ['--volume <volume>', 'a volume instead of a node'] as const;
  mode('standby', 'take a node out: move its groups away; or stop a group or volume').option(
    ...volume,
  );
  program
    .command('reboot <node>')
    .description('move the groups away, reboot the node and bring it back')
    .option('--cancel', 'cancel the reboot, and give the node its former mode')
    .option('--no-wait', 'only queue the reboot')
    .addOption(durationOption('--timeout', 'how long to wait', '30min'))
    .action(act(() => import('./reboot.ts'), 'reboot'));
  mode('online', 'return a node, group or volume to normal service')
    .option(...volume)
    .option(...resource);
  mode('maintenance', 'keep groups running, but do not monitor or move them')
    .option(...resource)
    .option('--up-to <resource>', 'run only this resource of the group, and what it needs');
  program
    .command('disarm')
    .description('keep groups running while the nodes cannot hear each other; no failover')
    .addOption(durationOption('--for', 'how long, from 10s to 12h', '30min'))
    .action(act(orders, 'disarm'));
  program
    .command('arm')
    .description('end a disarm early')
    .option('--group <group>', 'with --force: vouch only for the machine that ran this group')
    .option('--force', 'do not wait for a silent owner; its machine must be off')
    .action(act(orders, 'arm'));
}
