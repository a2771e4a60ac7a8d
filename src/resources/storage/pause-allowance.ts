/** A start that needs the disk must outlast a pause of the storage, since it would fail on every other node too. */
import type { Millis } from '../../lib/ids.ts';
import { STORAGE_PAUSE_MS } from '../../lib/storage-pause.ts';
import type { Action } from '../base-agent.ts';

/** Moves the deadline of a start by the longest pause. Returns the time that the start has now. */
export function allowPause({
  startTimeoutMs,
  progress,
}: Pick<Action, 'startTimeoutMs' | 'progress'>): Millis {
  const withinMs = startTimeoutMs + STORAGE_PAUSE_MS;
  progress?.({ withinMs });
  return withinMs;
}
