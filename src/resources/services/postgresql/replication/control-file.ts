/** Reads `pg_control`. Reference: ControlFileData in PostgreSQL's pg_control.h; the manual of pg_controldata. */
import { dirname } from 'node:path';
import { open } from '../../../../linux/files.ts';
import { pin } from '../../../../linux/host/trusted-path.ts';
import type { LegPlace } from '../../legs.ts';
import type { Site } from '../../port.ts';
import { stepFailure } from './names.ts';

/** These fields come first, and have had the same place in every version with a standby. */
const OFFSETS = { identifier: 0, state: 16, checkpoint: 32, redo: 40, end: 48 } as const;
const SHUT_DOWN = 1;

export type Control = {
  readonly identifier: string;
  readonly isShutDown: boolean;
  /** Where the last checkpoint has ended and begun. */
  readonly checkpoint: number;
  readonly redo: number;
};

/** A standby must have these at least as high as its primary. pg_controldata has its own names for them. */
export const LIMITS = {
  max_connections: 'max_connections',
  max_worker_processes: 'max_worker_processes',
  max_wal_senders: 'max_wal_senders',
  max_prepared_transactions: 'max_prepared_xacts',
  max_locks_per_transaction: 'max_locks_per_xact',
} as const;

/** Null: the file is missing or too short. It starts no program, because clients may wait. */
export function readControl({ site, setup }: LegPlace): Promise<Control | null> {
  return setup.wait(controlOf(site).catch(nullIfMissing));
}

/**
 * The server also removes its lock file when it exits after the crash of a child. Only a replicated one is asked,
 * because any other is restarted in place in both cases.
 */
export async function wasShutDown(site: Site): Promise<boolean> {
  return (
    site.copied === undefined || (await controlOf(site).catch(() => null))?.isShutDown === true
  );
}

async function controlOf({ directory }: Site): Promise<Control | null> {
  await using pinned = await pin(`${directory}/global/pg_control`);
  if (!pinned.facts.isFile()) return null;
  await using file = await open(pinned.handle, 'r');
  const { buffer, bytesRead } = await file.read(Buffer.alloc(OFFSETS.end), 0, OFFSETS.end, 0);
  if (bytesRead < OFFSETS.end) return null;
  return {
    identifier: `${buffer.readBigUInt64LE(OFFSETS.identifier)}`,
    isShutDown: buffer.readUInt32LE(OFFSETS.state) === SHUT_DOWN,
    checkpoint: Number(buffer.readBigUInt64LE(OFFSETS.checkpoint)),
    redo: Number(buffer.readBigUInt64LE(OFFSETS.redo)),
  };
}

export function nullIfMissing(error: unknown): null {
  if (Object(error).code === 'ENOENT') return null;
  throw error;
}

/** A program of the version that the data need. It is there even while the leg has no data. */
export const programOf = ({ site }: LegPlace, name: string): string =>
  `${dirname(site.server.path)}/${name}`;

/** The other fields, by the labels of pg_controldata. */
export async function readControlFields(place: LegPlace): Promise<(label: string) => number> {
  const text = await place.setup.output(programOf(place, 'pg_controldata'), place.site.directory);
  return (label) => {
    const value = new RegExp(`^${label}: +(\\d+)$`, 'm').exec(text)?.[1];
    if (value === undefined) throw stepFailure(`pg_controldata does not print "${label}"`);
    return Number(value);
  };
}
