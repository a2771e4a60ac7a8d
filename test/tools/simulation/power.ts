/** The fence program of one machine. It reaches the BMCs of the others, which fail as fate says. */
import type { AgentAnswer } from '../../../src/fencing/power/fence-agent.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import type { FencePrograms } from '../../../src/resources/storage/power-fence/agent.ts';
import type { Machine } from './machine.ts';
import type { Parts } from './world.ts';

const ANSWER_MS: Millis = 30;
/** An operator switches a fenced machine on again. */
const OFF_MS: Millis = 1_500;
const SAID = { on: 0, failed: 1, off: 2 } as const;

export function fenceProgramsOf({
  machine,
  clock,
}: Pick<Parts, 'machine' | 'clock'>): FencePrograms {
  const { cluster } = machine;
  const ask: FencePrograms['ask'] = async ({ options, timeoutMs }, action, signal) => {
    const target = cluster.machine(options['plug'] ?? '');
    const { board } = target.illness;
    if (action === 'off') {
      const appliedIndex = machine.daemon?.driver.replica.appliedIndex ?? 0;
      const by = { name: machine.name, appliedIndex, isExcused: machine.isUnaware };
      cluster.checkers.power.ordered(options['group'] ?? '', target.name, by);
      if (board === 'works') switchOff(target);
    }
    const waitMs = board === 'silent' ? timeoutMs : ANSWER_MS;
    await clock.after(waitMs, signal).catch(() => {}); // The caller sees the abort.
    return { status: signal.aborted ? null : statusOf(target, action), message: '' };
  };
  return { ask, isInstalled: async () => true };
}

function statusOf({ illness: { board }, kernel }: Machine, action: string): AgentAnswer['status'] {
  if (board === 'silent') return null;
  if (board === 'fails') return SAID.failed;
  return action === 'status' && kernel === null ? SAID.off : SAID.on;
}

function switchOff(machine: Machine): void {
  if (machine.kernel === null) return;
  machine.cluster.score.note(machine.name, 'is switched off');
  machine.powerOff();
  machine.cluster.clock.schedule(OFF_MS, () => machine.powerOn());
}
