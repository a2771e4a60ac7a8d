/** The names that the replication uses in the server and on the disk, and how its steps fail. */
import { HoldfastError } from '../../../../lib/error.ts';
import { lastMessage } from '../../../programs/own-messages.ts';

/** It logs in for a copy and for the stream. */
export const ROLE = 'holdfast_standby';
/** It may read the server's files, as pg_rewind must. `ROLE` is a member only while its login is open. */
export const READER = 'holdfast_rewind';
/** On the primary, it keeps the WAL for the standby. On the standby, it keeps what the archive and a rewind need. */
export const SLOT = 'holdfast';

/** The `application_name` of the standby of one pairing. */
export const standbyName = (pairing: number): string => `holdfast_${pairing}`;

/** In the directory of the `replicated` resource. */
export const LABEL = 'holdfast.leg';
export const COPYING = 'holdfast.copying';
/** In the data directory, so that a backup takes them along. */
export const GENERATION = 'holdfast.generation';
export const UNARCHIVED = 'holdfast.unarchived';
/** It follows the owner as a setting does, and so does its removal. */
export const ARCHIVE_HOLE = 'holdfast.archive-hole';

export const FIRST_VERSION = 15;
export const FIRST_WITH_FAILOVER_SLOTS = 17;

export const stepFailure = (detail: string): HoldfastError =>
  new HoldfastError('REPLICA_STEP_FAILED', { detail });

export const unsupported = (detail: string): HoldfastError =>
  new HoldfastError('REPLICA_UNSUPPORTED', { detail });

/** The cause that a program of PostgreSQL has printed. A hint or a detail often comes last. */
export function causeIn(stderr: string): string {
  const error = stderr.match(/\b(?:error|ERROR|FATAL|PANIC): +.*/g)?.at(-1);
  return error?.replace(/^\w+: +/, '') ?? lastMessage(stderr);
}

/** A position as PostgreSQL writes it. */
export const lsnOf = (position: number): string => `('0/0'::pg_lsn + ${position})`;
