/** Logs that older releases have left. Such a cluster gets no identity (`cluster/identity.ts`). */
import { encodeEnvelope } from '../../../src/cluster/codec.ts';
import type { Command } from '../../../src/cluster/command.ts';
import { IDENTITY_LEVEL } from '../../../src/cluster/level.ts';
import type { NodeConfig } from '../../../src/config/types.ts';
import type { Restored } from '../../../src/raft/types.ts';

export function olderFounding({ clusterId }: NodeConfig): Restored {
  return logOf([
    { kind: 'create-cluster', clusterId, firstEpoch: 1 },
    { kind: 'set-level', level: IDENTITY_LEVEL - 1 },
  ]);
}

export function logOf(commands: readonly Command[]): Restored {
  const entries = commands.map((command, at) => {
    const data = encodeEnvelope({ origin: 'node1', incarnation: 0, requestId: at, command });
    return { kind: 'command', index: at + 1, term: 1, data } as const;
  });
  return { hardState: { term: 1, votedFor: null, commitIndex: 0 }, snapshot: null, entries };
}
