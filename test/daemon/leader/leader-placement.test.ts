import { expect, it } from 'vitest';
import { DEFAULT_TIMEOUTS, deriveTimeouts } from '../../../src/cluster/timing.ts';
import { LeaderPlacement } from '../../../src/daemon/leader/leader-placement.ts';

/** n1 leads, and hears n2 and n3. Returns the seconds at which it hands over. */
function transfers(heardByN2: readonly string[], silenceOfN4Ms: number | null): readonly number[] {
  const alive = (node: string) => ({ node, state: 'alive', silentMs: 0 });
  const nodes = {
    n1: alive('n1'),
    n2: { ...alive('n2'), hears: heardByN2.map((node) => ({ node })) },
    n3: alive('n3'),
    n4: { node: 'n4', state: 'dead', silentMs: silenceOfN4Ms },
  };
  const placement = new LeaderPlacement({
    config: { timeouts: deriveTimeouts(DEFAULT_TIMEOUTS) },
    raft: { role: 'leader', membership: () => ({ configuration: { voters: Object.keys(nodes) } }) },
    witness: { isVoter: false },
    detection: { view: () => ({ self: 'n1', nodes }) },
  } as unknown as ConstructorParameters<typeof LeaderPlacement>[0]);
  return [0, 15, 29, 30].filter((second) =>
    placement
      .step({ kind: 'turn-ended', wallMs: 0 }, second * 1_000)
      .some(({ kind }) => kind === 'raft'),
  );
}

it('a leader makes way at its second look for a member that it has never heard', () => {
  expect(transfers(['n1', 'n3', 'n4'], null)).toEqual([30]);
});

it.each([
  ['no node hears that member', ['n1', 'n3'], null],
  ['the other voter misses another member', ['n1', 'n4'], null],
  ['that member knows its key', ['n1', 'n3', 'n4'], 60_000],
])('it stays if %s', (_, heard, silenceMs) => {
  expect(transfers(heard, silenceMs)).toEqual([]);
});
