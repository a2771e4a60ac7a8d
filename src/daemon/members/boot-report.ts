/** Commits the boot id of this machine once, so that the history can tell a reboot from a restart of the daemon. */
import { memberOf } from '../../cluster/queries.ts';
import { Part } from '../context.ts';
import { type Effect, report } from '../effects.ts';

export class BootReport extends Part<'config' | 'bootId' | 'replica'> {
  private isDue = false;

  step(event: { readonly kind: 'caught-up' | 'applied' | 'restore' }): readonly Effect[] {
    const { config, bootId, replica } = this.node;
    if (event.kind === 'caught-up') this.isDue = bootId !== '';
    if (!this.isDue) return [];
    const command = { kind: 'booted', node: config.node, bootId } as const;
    const member = memberOf(replica.state, config.node);
    if (member === null) return [];
    this.isDue = false;
    return member.bootId === bootId ? [] : [report(command)];
  }
}
