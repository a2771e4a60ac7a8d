/** Derives the options of the Raft core from the configuration of a node. */
import type { Configuration, RaftOptions } from '../../raft/types.ts';
import type { DriverConfig } from '../context.ts';

export function raftOptions({ timeouts, node }: DriverConfig, rank: number): RaftOptions {
  return {
    ...timeouts,
    id: node,
    rank,
    maxInflightAppends: 64,
    // Encoding and encrypting a larger append would hold up the event loop.
    maxAppendBytes: 256 * 1024,
    maxUncommittedBytes: 4 * 1024 * 1024,
    // Encrypting a larger chunk would delay the heartbeats of every connection.
    snapshotChunkBytes: 48 * 1024,
  };
}

/**
 * The voters before the first commit: all members in the configuration file. An invited node starts
 * without voters, and learns them from the leader's log.
 */
export function bootstrapConfiguration({ members, invited }: DriverConfig): Configuration {
  const voters = invited === true ? [] : members.map(({ node }) => node);
  return { voters, outgoing: [], learners: [] };
}
