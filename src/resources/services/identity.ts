/**
 * Tells the data of a service from all other data.
 *
 * Holdfast marks a directory with a file that holds a random token. A backup copies that token, and a restored backup
 * lacks the newest commits. So the identity also has the birth time of the file, which every node reads from the
 * shared disk and which no copy keeps. A program can add an identifier of its own.
 */
import { randomUUID } from 'node:crypto';
import type { Stats } from 'node:fs';
import type { DataStamp } from '../../cluster/service-data.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import type { Service, Site } from './port.ts';
import type { Setup } from './setup.ts';

/** Not a hidden file, so that `rm -r DIRECTORY/*` removes it with the data. */
export const MARKER = 'holdfast.id';

/** The marker's first line is the token. Its second line is the stamp (`stamp.ts`). */
export const TOKEN_BYTES = 36;

export type Mark = {
  readonly identity: string;
  readonly stamp: DataStamp;
  /** The modification times of the control files when the server was found not to save its writes (`loss.ts`). */
  readonly loss?: readonly Millis[];
};

/** Marks the directory durably, unless it has a mark. */
export function mark({ directory }: Site, setup: Setup): Promise<void> {
  return setup.addFile(`${directory}/${MARKER}`, `${randomUUID()}\n`);
}

/** The identity has the form `TOKEN/PROGRAM'S IDENTIFIER/BIRTH`. Null if the directory has no mark. */
export async function readMark(service: Service, site: Site, setup: Setup): Promise<Mark | null> {
  const path = `${site.directory}/${MARKER}`;
  const marker = await setup.metadata(path);
  if (marker === null || !marker.isFile()) return null;
  const [text, own = ''] = await Promise.all([
    setup.output('head', '-c256', path),
    service.identifier?.(site, setup),
  ]);
  const anchors = service.anchor
    ? [await anchorOf(`${site.directory}/${service.anchor}`, setup)]
    : [];
  const token = text.slice(0, TOKEN_BYTES).replace(/[^\da-f-]/g, '');
  // Each leg of a replicated database is a copy, and its generation tells it from a backup.
  const births = site.copied === undefined ? [marker, ...anchors].map(birthOf).join() : '';
  const [, stampMs = '0', loss] =
    /^\n(\d{1,15})\b(?: loss ([\d,]+))?/.exec(text.slice(TOKEN_BYTES)) ?? [];
  return {
    identity: [token, own, births].join('/'),
    stamp: { atMs: Number(stampMs) },
    ...(loss !== undefined && { loss: loss.split(',').map(Number) }),
  };
}

async function anchorOf(path: string, setup: Setup): Promise<Stats> {
  const anchor = await setup.metadata(path);
  if (anchor !== null) return anchor;
  throw new HoldfastError('SERVICE_DATA_MISSING', { detail: `${path} is missing` });
}

/** GFS2 and old formats of ext4 and XFS keep no birth time. */
const birthOf = ({ birthtimeMs, ino }: Stats) => (birthtimeMs > 0 ? Math.floor(birthtimeMs) : ino);
