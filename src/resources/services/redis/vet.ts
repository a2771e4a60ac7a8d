/**
 * Refuses data that Redis would ignore or lose, and settings that do not fit a failover group. Each refusal says how to
 * convert what the user has brought. Nothing here changes a file.
 */
import { resolve } from 'node:path';
import { HoldfastError } from '../../../lib/error.ts';
import { MARKER } from '../identity.ts';
import { withoutLogin } from '../opening.ts';
import { refuseOtherPort } from '../own-port.ts';
import { entriesOf } from '../places.ts';
import type { Brought, Site } from '../port.ts';
import { type Setup, unsuitable } from '../setup.ts';
import { portOf } from './changes.ts';
import { existingLog, filesOf, type RedisFiles, tlsOnlyPort } from './files.ts';
import { opening } from './opening.ts';
import { isReplica } from './replacing.ts';
import { isConverted, vetSnapshot } from './snapshot.ts';

/** What a directory may hold, and still be without data. */
const SETTINGS = /\.(conf|d|acl|pem|crt|key|log|id|holdfast-draft|holdfast-copy)$/;

/** @throws HoldfastError SERVICE_DATA_UNSUITABLE, SERVICE_DATA_MISSING, SERVICE_WITHOUT_LOGIN */
export async function vet(site: Site, setup: Setup, { mayBeEmpty }: Brought): Promise<void> {
  const { directory } = site;
  const entries = await setup.list(...entriesOf(directory), '-printf', '%P\\0');
  if (!entries.includes('redis.conf')) {
    throw unsuitable(`${directory} has no redis.conf; copy it there, on Debian from /etc/redis`);
  }
  const files = await filesOf(site, setup);
  const { snapshot, singleLog, logDirectory, manifest } = files;
  // Other data may have served under Holdfast already, even without a record.
  const isFromOutside = mayBeEmpty && !entries.includes(MARKER);
  if (isFromOutside) vetSettings(site, files);
  if (isFromOutside) await refuseOtherPort(portOf(site, files), site);
  // The start checks these again, but only after it has converted a snapshot, of which the user may bring a newer one.
  const open = await opening(site, files, setup);
  if (open !== null) throw withoutLogin(open);

  const log = await existingLog(site, files, setup);
  const ambiguous = (ignored: string) =>
    unsuitable(
      `${directory} has both ${ignored} and ${log?.split('/')[0]}, and Redis would ignore the first; ` +
        'move the outdated one away',
    );
  if (log !== manifest) await refuseUnlistedParts(site, files, setup);
  else if (entries.includes(singleLog)) throw ambiguous(singleLog);

  if (entries.includes(snapshot)) {
    const path = `${directory}/${snapshot}`;
    // Outside Holdfast, Redis has kept its log up to date only if its own settings say so.
    if (log !== null) {
      const mayBeStale = isFromOutside && !files.isLogEnabled;
      if (mayBeStale && !(await isConverted(path, setup))) throw ambiguous(snapshot);
      return;
    }
    // Once the data have moved here, what remains in their old place is outdated.
    if (files.isLogEnabled && !entries.includes(MARKER))
      await refuseLeftBehind([manifest, singleLog], site, files, setup);
    return await vetSnapshot(path, site, setup);
  }
  if (log !== null) return;

  const unknown = entries.find((name) => !SETTINGS.test(name));
  if (unknown !== undefined) {
    throw unsuitable(
      `Redis would ignore ${directory}/${unknown} and start empty; name the data in redis.conf, or move it away`,
    );
  }
  await refuseLeftBehind([logDirectory, singleLog, snapshot], site, files, setup);
  if (mayBeEmpty) return;
  throw new HoldfastError('SERVICE_DATA_MISSING', { detail: `${directory} holds only settings` });
}

/**
 * For a service that has served, only the monitor calls this, so the finding is a warning.
 *
 * @throws HoldfastError SERVICE_DATA_UNSUITABLE
 */
export function vetSettings(site: Site, files: RedisFiles): void {
  const { settings } = files;
  if (isReplica(files)) {
    throw unsuitable(
      'a replica is read-only, and its master can erase its keys; remove "replicaof" or "slaveof" from redis.conf',
    );
  }
  if (settings.get('cluster-enabled')?.toLowerCase() === 'yes') {
    throw unsuitable(
      'the failover of Redis Cluster can erase all keys; remove "cluster-enabled" from redis.conf',
    );
  }
  const tlsPort = tlsOnlyPort(site, files);
  if (tlsPort === null && settings.get('port') === '0') {
    throw unsuitable(
      `redis.conf has "port 0", but clients need port ${site.port}; remove that line`,
    );
  }
  if (tlsPort !== null && tlsPort !== site.port) {
    throw unsuitable(
      `Redis listens only on its "tls-port"; give the resource \`port: ${tlsPort}\``,
    );
  }
}

/** Without a manifest, Redis ignores the parts of a log. It then reuses their names, and replays them later. */
async function refuseUnlistedParts({ directory }: Site, files: RedisFiles, setup: Setup) {
  const parts = `${directory}/${files.logDirectory}`;
  const firstPart = ['-type', 'f,l', '!', '-name', 'temp-*', '-print', '-quit'];
  if ((await setup.read('find', `${parts}/`, ...firstPart)) === '') return;
  throw unsuitable(
    `${directory}/${files.manifest} is missing, so Redis would ignore the files beside it; ` +
      `restore it, or move ${parts} away`,
  );
}

/** Looks for `names` in the directory that the setting `dir` names. */
async function refuseLeftBehind(
  names: readonly string[],
  { directory }: Site,
  files: RedisFiles,
  setup: Setup,
): Promise<void> {
  const oldDirectory = resolve(directory, files.configuredDirectory);
  for (const name of names) {
    if (!(await setup.exists(resolve(oldDirectory, name)))) continue;
    throw unsuitable(
      `Redis would ignore ${oldDirectory}/${name.split('/')[0]}; copy it into ${directory}, ` +
        'or remove the line "dir" from redis.conf',
    );
  }
}
