/** The bounds of each search. */
import type { Incident, World } from './world.ts';

export type Scope = {
  readonly machines: number;
  /** So many of them have mounted the volume at the beginning. */
  readonly members: number;
  readonly budget: World['budget'];
  readonly isLong?: true;
};

const ANY: readonly Incident[] = ['suspicion', 'timeout', 'reboot', 'crash', 'disk-loss', 'leave'];
const SUSPICION: readonly Incident[] = ['suspicion'];
const POWER_LOSS: readonly Incident[] = ['power-loss'];
const JOIN: readonly Incident[] = ['join'];

export const SCOPES = {
  'one-of-three': { machines: 3, members: 3, budget: [SUSPICION] },
  'one-of-two': { machines: 2, members: 2, budget: [ANY] },
  join: { machines: 2, members: 1, budget: [JOIN, SUSPICION] },
  'first-joiners': { machines: 2, members: 0, budget: [JOIN, JOIN, SUSPICION], isLong: true },
  retry: { machines: 2, members: 2, budget: [SUSPICION, ['timeout']] },
  'new-daemon': { machines: 1, members: 0, budget: [JOIN, ['crash']] },
  group: { machines: 2, members: 2, budget: [SUSPICION, ['assign']] },
  'any-of-three': { machines: 3, members: 3, budget: [ANY], isLong: true },
  'two-of-two': { machines: 2, members: 2, budget: [SUSPICION, ANY], isLong: true },
  'troubled-join': { machines: 2, members: 1, budget: [JOIN, ANY], isLong: true },
  'stale-defence': {
    machines: 2,
    members: 1,
    budget: [JOIN, SUSPICION, ['defence']],
    isLong: true,
  },
  'group-and-return': { machines: 2, members: 2, budget: [ANY, JOIN, ['assign']], isLong: true },
  'busy-mount': { machines: 2, members: 2, budget: [['leave'], ['busy-mount'], ANY], isLong: true },
  'two-deaths': { machines: 3, members: 3, budget: [POWER_LOSS, POWER_LOSS], isLong: true },
  'all-dead': { machines: 2, members: 2, budget: [SUSPICION, ['reboot'], JOIN], isLong: true },
} satisfies Record<string, Scope>;
