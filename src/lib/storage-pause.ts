/** How long the storage may stall, as while one controller takes over from the other. */
import type { Millis } from './ids.ts';

/** A step that needs the disk gets this time on top of its own timeout. */
export const STORAGE_PAUSE_MS: Millis = 60_000;
