/** Sets the mode of a node, a group, a resource, a volume or the cluster. */
import { HoldfastError } from '../../lib/error.ts';
import { type Operation, stateOf } from '../context.ts';
import { checkBeforeDrain } from './next-start.ts';
import { order } from './order.ts';
import { refuseBareTimeouts } from './unsafe-changes.ts';

export const setMode: Operation<'setMode'> = async ({ runtime }, { subject, mode }, by) => {
  if (subject.kind === 'cluster' && mode === 'standby')
    refuseBareTimeouts(stateOf(runtime), Object.keys(stateOf(runtime).groups));
  if (subject.kind === 'group' && (mode === 'standby' || subject.upTo !== undefined))
    refuseBareTimeouts(stateOf(runtime), [subject.group]);
  if (subject.kind === 'group' && subject.upTo !== undefined) {
    const { group, upTo: resource } = subject;
    if (mode === 'maintenance')
      return await order(runtime, { kind: 'set-up-to', group, resource, by });
    throw new HoldfastError('BAD_REQUEST', { detail: '`upTo` needs the mode `maintenance`' });
  }
  if (subject.kind === 'node' && mode === 'standby') await checkBeforeDrain(runtime, subject.node);
  if (subject.kind !== 'volume')
    return await order(runtime, { kind: 'set-mode', subject, mode, by });
  if (mode === 'maintenance') {
    throw new HoldfastError('BAD_REQUEST', { detail: 'a volume is online or in standby' });
  }
  return await order(runtime, { kind: 'set-volume-mode', volume: subject.volume, mode, by });
};
