import { describe, expect, test } from 'vitest';
import { encodeEnvelope } from '../../../src/cluster/codec.ts';
import type { Command } from '../../../src/cluster/command.ts';
import { AReplica, metaAt } from './a-replica.ts';

const command = { kind: 'create-cluster', clusterId: 'lab', firstEpoch: 1 } as const;
const data = encodeEnvelope({ origin: 'n1', incarnation: 1, requestId: 1, command });

describe('the wall clock of an entry', () => {
  const envelope = { origin: 'n1', incarnation: 1, requestId: 1, atMs: 1_700_000_000_000 };
  const times = (): unknown[] => {
    const replica = new AReplica();
    const commands = [command, { kind: 'set-mode', subject, mode: 'standby', by: 'op' }];
    const entries = commands.map((proposed, at) => ({
      kind: 'command' as const,
      index: at + 1,
      term: 1,
      data: encodeEnvelope({ ...envelope, command: proposed as Command }),
    }));
    replica.commit(entries);
    return replica.state.history.map(({ event, atMs }) => [event, atMs]);
  };
  const subject = { kind: 'cluster' } as const;

  test('stands in the history', () => {
    expect(times().at(-1)).toEqual(['mode', envelope.atMs]);
  });
});

describe('a snapshot', () => {
  test('carries the configuration of its own index, not one that was appended since', () => {
    const replica = new AReplica(2);
    replica.commit([{ kind: 'command', index: 1, term: 1, data }]);
    expect(replica.snapshot()).toBeNull();
    replica.commit([{ kind: 'no-op', index: 2, term: 1 }]);
    expect(replica.snapshot()?.meta).toEqual(metaAt(2));
    expect(replica.snapshot()).toBeNull();
  });

  test('is taken once when the level rises, but not for the first level of a new cluster', () => {
    const replica = new AReplica();
    replica.commit([{ kind: 'command', index: 1, term: 1, data }]);
    const snapshotAfter = (level: number) => {
      const index = replica.appliedIndex + 1;
      const envelope = { origin: 'n1', incarnation: 1, requestId: index };
      const raise = encodeEnvelope({ ...envelope, command: { kind: 'set-level', level } });
      replica.commit([{ kind: 'command', index, term: 1, data: raise }]);
      return replica.snapshot()?.meta.index;
    };
    expect([2, 3, 3, 4].map(snapshotAfter)).toEqual([undefined, 3, undefined, 5]);
  });

  test('brings back what was applied', () => {
    const replica = new AReplica(1);
    replica.commit([{ kind: 'command', index: 1, term: 1, data }]);
    const snapshot = replica.snapshot();
    const other = new AReplica();
    if (snapshot !== null) other.restore(snapshot.meta, snapshot.state);
    expect(other.state).toEqual(replica.state);
    expect([other.appliedIndex, other.appliedTerm]).toEqual([1, 1]);
  });
});
