/** The fields of commands that only the record of outages reads. The previous release would refuse them. */
import type { Command } from '../command.ts';

export function hasRecordFields(command: Command): boolean {
  if ('account' in command || 'waited' in command) return true;
  return (
    command.kind === 'serving' && command.timings.some(({ resource }) => resource !== undefined)
  );
}

export function withoutRecordFields(command: Command): Command {
  if (command.kind === 'serving')
    return { ...command, timings: command.timings.map(({ resource: _, ...timing }) => timing) };
  const {
    account: _,
    waited: __,
    ...older
  } = command as Command & Record<'account' | 'waited', unknown>;
  return older as Command;
}
