/**
 * Tells the newest state of the data from a backup that was copied over them, or from a disk that was rolled back.
 * Both keep the identity of the data.
 *
 * The owner writes the time into the marker file at each start and stop, and once a minute in between. It proposes this
 * *stamp* to the cluster only after the sync. So the true data are never older than the committed stamp, whenever the
 * power fails, and a backup is. Each stamp exceeds the last one, so a wrong clock causes no refusal.
 *
 * A backup may lack the marker file. So a graceful stop also commits a *seal*: the modification times of the server's
 * control files. The seal counts only until the next stamp, so a failover after a crash never depends on it.
 *
 * A replicated database has no stamps, because the WAL would not carry them. Its legs have generations instead.
 */
import type { DataStamp, ExpectedData } from '../../cluster/service-data.ts';
import type { Millis } from '../../lib/ids.ts';
import { syncArgv } from '../../linux/process/portable-commands.ts';
import { decide, type FoundData } from './decide.ts';
import { MARKER, type Mark, readMark, TOKEN_BYTES } from './identity.ts';
import type { Service, Site } from './port.ts';
import type { Setup } from './setup.ts';

export type StampOptions = {
  readonly service: Service;
  readonly site: Site;
  /** Runs as the service's user. */
  readonly setup: Setup;
  readonly expected: ExpectedData;
  readonly proposeStamp: (identity: string, stamp: DataStamp) => void;
};

const STAMP_EVERY_MS: Millis = 60_000;

/** Writes the line $1 at byte $2 of the file $0. In place, the file keeps its birth time. */
const OVERWRITE =
  'echo "$1" | dd of="$0" seek="$2" oflag=seek_bytes conv=nocreat,notrunc,fsync status=none';

/** Goes by the time of the write, because the stamp itself stays ahead after a clock was wrong. */
export async function isStampDue({ directory }: Site, setup: Setup): Promise<boolean> {
  const marker = await setup.metadata(`${directory}/${MARKER}`);
  return marker !== null && Math.abs(Date.now() - marker.mtimeMs) >= STAMP_EVERY_MS;
}

export const committedSeal = (expected: ExpectedData) =>
  expected.kind === 'recorded' ? expected.stamp?.seal : undefined;

/** Reads what `decide` compares with the record. Changes nothing. */
export async function identify(options: StampOptions): Promise<FoundData> {
  const { service, site, setup, expected } = options;
  const own = expected.kind === 'recorded' ? await readMark(service, site, setup) : null;
  if (own === null) return { kind: 'unmarked' };
  if (committedSeal(expected) === undefined) return { kind: 'marked', ...own };
  const seal = await controlTimes(options);
  return { kind: 'marked', ...own, stamp: { ...own.stamp, seal } };
}

/** Writes the stamp that follows the one in `own`, and proposes it once it is durable. A `loss` stays on the disk. */
export async function renewStamp(
  { site, setup, proposeStamp }: StampOptions,
  own: Mark,
  { seal = [], loss }: Pick<DataStamp, 'seal'> & Pick<Mark, 'loss'> = {},
): Promise<void> {
  const marker = `${site.directory}/${MARKER}`;
  // The marker's time also paces the audits. A start must not wait for that.
  if (site.copied !== undefined)
    return setup.isOfStart ? undefined : await setup.run('touch', '-c', marker);
  const atMs = Math.max(Date.now(), own.stamp.atMs + 1);
  const line = loss === undefined ? `${atMs}` : `${atMs} loss ${loss.join()}`;
  await setup.run('sh', '-c', OVERWRITE, marker, line, `${TOKEN_BYTES + 1}`);
  proposeStamp(own.identity, { atMs, ...(seal.length > 0 && { seal }) });
}

/** Runs after a graceful stop. It leaves data alone that were replaced while the server ran. */
export async function sealData(options: StampOptions): Promise<void> {
  if (options.site.copied !== undefined) return;
  const found = await identify(options);
  if (found.kind !== 'marked' || decide(options.expected, found) !== 'serve') return;
  await renewStamp(options, found, { seal: await syncControlFiles(options) });
}

/** The modification times of the control files that exist. */
export async function controlTimes(options: StampOptions): Promise<readonly Millis[]> {
  return (await controlFilesOf(options)).map(({ modifiedMs }) => modifiedMs);
}

/** Like `controlTimes`, and a power loss does not change these times. */
export async function syncControlFiles(options: StampOptions): Promise<readonly Millis[]> {
  const files = await controlFilesOf(options);
  const paths = files.map(({ path }) => path);
  if (paths.length > 0) await options.setup.run(...syncArgv('contents-and-times', ...paths));
  return files.map(({ modifiedMs }) => modifiedMs);
}

/** Those that exist. */
async function controlFilesOf({ service, site, setup }: StampOptions) {
  const paths = (await service.controlFiles?.(site, setup)) ?? [];
  const files = paths.map(async (path) => {
    const file = await setup.metadata(path);
    return file === null ? [] : [{ path, modifiedMs: Math.floor(file.mtimeMs) }];
  });
  return (await Promise.all(files)).flat();
}
