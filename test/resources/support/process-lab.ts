import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { type UndoOptions, undo } from '../../../src/linux/undo.ts';
import type { ResourceAgent } from '../../../src/resources/agent.ts';
import type { AgentLab } from '../../tools/contract/resource-agent.ts';
import { contextOf } from './definitions.ts';

/** The contract's laboratory for an agent that only runs programs, and so needs no packet filter. */
export function processLab(
  agent: ResourceAgent,
  newAgent: () => ResourceAgent,
  definition: ResourceDefinition,
): AgentLab {
  return {
    agent,
    newAgent,
    definition,
    context: contextOf(),
    holds: true,
    lease: async () => {},
    undo: (item) => undo(item, { clock, timeoutMs: 20_000 } as unknown as UndoOptions),
  };
}
