/** Operators who stop, start and restart groups. They go through the checks of the real operator interface. */
import { HoldfastError } from '../../../../src/lib/error.ts';
import {
  createOperatorView,
  type OperatorView,
  type OperatorViewOptions,
} from '../../../../src/operator/operator-view.ts';
import type { Fault } from '../faults.ts';
import type { Machine } from '../machine.ts';
import { setMode } from './operators.ts';

export function operatorOn({ daemon, isAwake }: Machine): OperatorView | null {
  if (daemon === null || !isAwake) return null;
  return createOperatorView(daemon.runtime, {} as OperatorViewOptions);
}

function mayBeRefused(command: Promise<unknown> | undefined): undefined {
  void command?.catch((error: unknown) => {
    if (!(error instanceof HoldfastError)) throw error;
  });
}

export const groupVerbFaults: readonly Fault[] = [
  {
    name: 'group-restarted',
    rate: 8,
    longestMs: 1,
    begin: ({ other, group }) =>
      mayBeRefused(operatorOn(other)?.restartGroup({ group }, 'simulation')),
  },
  {
    name: 'group-stopped',
    rate: 4,
    longestMs: 3_000,
    begin: ({ cluster, other, group }) => {
      setMode(other, { kind: 'group', group }, 'standby');
      return () => {
        const awake = cluster.machines.find(({ isAwake }) => isAwake);
        if (awake !== undefined)
          mayBeRefused(operatorOn(awake)?.startGroup({ group }, 'simulation'));
      };
    },
  },
];
