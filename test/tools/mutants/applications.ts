/** An application that is busy, or that another program restarts, is left alone. One that hangs is not. */
import type { Mutant } from './mutant.ts';

const spells = 'test/resources/busy-spells.test.ts';
const units = 'test/resources/unit-state.test.ts';
const strays = 'test/daemon/stray-unit.test.ts';

export const APPLICATIONS: readonly Mutant[] = [
  {
    name: 'busy-for-ever',
    file: 'src/resources/programs/busy-spells.ts',
    find: 'if (now - progressMs < timeoutMs) return busy(probe);',
    replace: 'if (now >= progressMs) return busy(probe);',
    breaks: 'An application that is busy without progress becomes suspect.',
    caughtBy: { file: spells, test: 'has repeated itself for the start timeout' },
  },
  {
    name: 'old-words-are-progress',
    file: 'src/resources/programs/busy-spells.ts',
    find: 'own !== before.own;',
    replace: "own !== '';",
    breaks: 'A line about an earlier recovery does not excuse a program that hangs.',
    caughtBy: { file: spells, test: 'only if they have changed' },
  },
  {
    name: 'restart-is-an-end',
    file: 'src/resources/types/systemd/unit-state.ts',
    find: 'return hasFailed && !hasJob(state);',
    replace: 'return hasFailed || !isUp(state);',
    breaks: 'A unit between two states is no proof.',
    caughtBy: { file: units, test: 'a slow stop' },
  },
  {
    name: 'unit-restarts-on-lost-writes',
    file: 'src/resources/types/systemd/drop-in.ts',
    find: 'withNeeds(resources, needs)',
    replace: 'withNeeds(resources, needs).filter(({ name }) => needs.includes(name))',
    breaks: 'P3: a unit does not start again on a mount that has lost a write.',
    caughtBy: { file: units, test: 'the file systems that it needs' },
  },
  {
    name: 'stray-stopped-in-maintenance',
    file: 'src/daemon/adapters/preflight-probe.ts',
    find: 'return !isLeftAlone && ',
    replace: 'return ',
    breaks: 'Holdfast stops no unit in maintenance.',
    caughtBy: { file: strays, test: 'maintenance of the resource' },
  },
  {
    name: 'stray-stays',
    file: 'src/daemon/adapters/preflight-probe.ts',
    find: "if (code === 'UNIT_STRAY') void",
    replace: "if (code === 'UNIT_FAILED') void",
    breaks: 'P6: a unit that was started on a standby does not keep it ineligible.',
    caughtBy: { file: strays, test: 'then a standby takes over' },
  },
];
