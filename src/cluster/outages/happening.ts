/** What the rules of a record get: an entry of the log, and the record of a group that is down. */
import type { HistoryEntry } from '../state.ts';
import type { Account, Cause, OutageRecord, Present, Wait } from './schema.ts';

/** A line of the history, with the facts of its command that the line has only as text, or not at all. */
export type Happening = HistoryEntry &
  Readonly<{
    atMs: number;
    cause: Cause;
    by?: string | undefined;
    account?: Account | undefined;
    waited?: Wait | undefined;
  }>;

export type Down = Extract<Present, { kind: 'down' }>;
export type DownRecord = OutageRecord & { readonly present: Down };

export function changed(record: DownRecord, change: Partial<Down>): DownRecord {
  return { ...record, present: { ...record.present, ...change } };
}
