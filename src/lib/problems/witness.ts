/** The problem codes about the witness. */
import type { ProblemTable } from './table.ts';

export const WITNESS = {
  WITNESS_UNREACHABLE: {
    cause: 'the witness does not answer this node',
    remedy:
      "check the witness's disk or process, and the path to it; until it is back, keep both servers running",
  },
  WITNESS_AHEAD: {
    cause:
      "the other server continued with the witness's vote, and this node is missing its latest log entries",
    remedy:
      'bring back the other server or an interconnect; only if it is lost for good, ' +
      'run `holdfast cluster recover`. That discards its latest decisions, and causes split-brain if it still runs',
  },
  WITNESS_RECORD_LOST: {
    cause: "the witness's record was erased, forged, replaced or rolled back to an older copy",
    remedy: 'start both servers, which then write a new record; exclude the witness from snapshots',
  },
  WITNESS_FOREIGN: {
    cause: 'the witness holds other data, or the record of another cluster',
    remedy:
      "check the address; only if the content is obsolete, zero the disk's first MiB, which destroys it",
  },
  WITNESS_DISK_SHARED: {
    cause: 'one disk cannot both be the witness and hold data',
    remedy: 'check both identities; give the witness a LUN of its own, of 1 MiB or more',
  },
  WITNESS_UNSUPPORTED: {
    cause: 'the disk does not implement COMPARE AND WRITE correctly, so it cannot be a witness',
    remedy: 'enable that command on the storage (often called ATS), or use a network witness',
  },
  WITNESS_REFUSED: {
    cause: 'the network witness refuses this node, or does not have the key in its address',
    remedy:
      'follow the detail; if the witness has a new key, run `holdfast witness use HOST:PORT` again',
  },
  WITNESS_NOT_ADMITTED: {
    cause: 'the network witness does not know this cluster, and admits it only with its secret',
    remedy:
      "give the file `secret` from the witness's directory to `holdfast witness use HOST:PORT`, or to `init`",
  },
  WITNESS_NOT_STARTED: {
    cause: 'the network witness cannot use its directory, its port or its options',
    remedy: 'check that the port is free and the directory writable; `--help` lists the options',
  },
} as const satisfies ProblemTable;
