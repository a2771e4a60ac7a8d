import { expect, it } from 'vitest';
import { DEFAULT_TIMEOUTS, deriveTimeouts } from '../../../src/cluster/timing.ts';
import { LeaderPlacement } from '../../../src/daemon/witness/leader-placement.ts';

const ALL = ['n1', 'n3', 'n4'];

/** n1 leads an idle cluster, and hears n2 and n3. Returns the seconds at which it hands over, each time in vain. */
function transfers(
  heardByN2: readonly string[],
  silenceOfN4Ms: number | null,
  writesOfN2Ms: number[] = [],
): readonly number[] {
  const alive = (node: string) => ({ node, state: 'alive', silentMs: 0 });
  const nodes = {
    n1: alive('n1'),
    n2: { ...alive('n2'), hears: heardByN2.map((node) => ({ node })) },
    n3: alive('n3'),
    n4: { node: 'n4', state: 'dead', silentMs: silenceOfN4Ms },
  };
  const n2 = { node: 'n2', matchIndex: 1 };
  const log = { lastIndex: 1, commitIndex: 1 };
  const status = () => ({
    ...log,
    leader: 'n1',
    transferringTo: null,
    configuration: { voters: ['n1', 'n2', 'n3'], outgoing: [] },
    followers: [n2, { node: 'n3', matchIndex: log.lastIndex }],
  });
  const placement = new LeaderPlacement({
    leader: { knowsOfStall: false },
    config: { timeouts: deriveTimeouts(DEFAULT_TIMEOUTS) },
    raft: { role: 'leader', status, membership: status },
    witness: { isVoter: false },
    detection: { view: () => ({ self: 'n1', nodes }) },
  } as unknown as ConstructorParameters<typeof LeaderPlacement>[0]);
  const does = (kind: string, now: number) =>
    placement.step({ kind: 'turn-ended', wallMs: 0 }, now).some((effect) => effect.kind === kind);
  return [0, 15, 29, 30, 45, 60, 75, 90].filter((second) => {
    const now = second * 1_000;
    if (!does('submit', now)) return false;
    log.commitIndex = ++log.lastIndex;
    expect(does('raft', now), 'before n2 has written').toBe(false);
    n2.matchIndex = log.lastIndex;
    return does('raft', now + (writesOfN2Ms.shift() ?? 1));
  });
}

it('a leader makes way for a member that it has never heard, from its second look and three times', () => {
  expect(transfers(ALL, null)).toEqual([30, 45, 60]);
});

it('it waits until the other voter writes quickly', () => {
  expect(transfers(ALL, null, [201, 5_000, 200])).toEqual([60, 75, 90]);
});

it.each([
  ['no node hears that member', ['n1', 'n3'], null],
  ['the other voter misses another member', ['n1', 'n4'], null],
  ['that member knows its key', ALL, 60_000],
])('it stays if %s', (_, heard, silenceMs) => {
  expect(transfers(heard, silenceMs)).toEqual([]);
});
