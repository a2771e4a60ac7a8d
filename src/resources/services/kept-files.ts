/**
 * Reports the files that a running server keeps at a local path of its settings, because they stay behind in a
 * failover. It judges by what the server does, so it also covers a setting that `Inspection.places` does not know.
 *
 * A file that the server holds open, and may read or overwrite, is part of its state: a recovery might need it. Other
 * files of the service's user, such as an archive, may be there on purpose, so they get only a remark.
 */
import { basename, dirname } from 'node:path';
import { isWithin, mounts, visibleMount } from '../../linux/mounts.ts';
import { OK, type Outcome } from '../agent.ts';
import { failed } from '../outcome.ts';
import type { DataOptions } from './data-directory.ts';
import type { LocalReport } from './local-clients.ts';
import { LOG, type LocalPath, type LocalPaths } from './local-paths.ts';

/** The harmless exceptions, by the name of their setting: no start reads such files again. */
const DISPOSABLE = /[ _-](te?mp|tmpdir|pid|lock)([ _-]|$)|_cache_path$/;
/** Other nodes may mount these too. */
const NETWORK_FILESYSTEM = /^(nfs4?|cifs|smb3|ceph|gfs2|ocfs2|fuse\..*)$/;
const MOST_DIRECTORIES = 8;

export async function reportKeptFiles(
  { paths, open }: LocalPaths,
  options: DataOptions,
): Promise<LocalReport> {
  if (paths.length === 0) return { finding: OK, remarks: [] };
  const table = mounts();
  const { copied } = options.site;
  const lasting = paths.filter(
    ({ of, target }) =>
      !DISPOSABLE.test(of) &&
      !NETWORK_FILESYSTEM.test(visibleMount(target, table)?.type ?? '') &&
      (copied === undefined || !isWithin(target, copied)),
  );
  const state = open.filter(
    ({ path, isAppendOnly }) =>
      !isAppendOnly && !paths.some((named) => DISPOSABLE.test(named.of) && holds(named, path)),
  );
  const [finding = OK] = lasting.flatMap((named) =>
    state.filter(({ path }) => holds(named, path)).map(({ path }) => leftBehind(named, path)),
  );
  const isOfLogs = (named: LocalPath) =>
    LOG.test(`${named.target}/`) ||
    open.some(({ path, isAppendOnly }) => isAppendOnly && holds(named, path));
  const others = lasting.filter((named) => !isOfLogs(named));
  return { finding, remarks: await remarksOn(others, options) };
}

/** A setting may name a file, its directory, or the beginning of a series such as `binlog.000001`. */
function holds({ target, type }: LocalPath, file: string): boolean {
  if (type !== 'missing') return target !== '/' && isWithin(file, target);
  return dirname(file) === dirname(target) && basename(file).startsWith(basename(target));
}

function leftBehind({ of }: LocalPath, file: string): Outcome {
  return failed(
    'SERVICE_DATA_LOCAL',
    `because of ${of}, the server writes ${file} on this node alone, ` +
      'and a recovery on another node might need that file',
  );
}

async function remarksOn(paths: readonly LocalPath[], { service, site, setup }: DataOptions) {
  // Root may write anywhere, and owns every file of a package.
  if (service.needsRoot) return [];
  const directories = paths
    .filter(({ type, rights }) => type === 'directory' && rights.includes('w'))
    .filter(({ target }) => !/^\/((var\/)?tmp|dev\/shm)?$/.test(target));
  const distinct = Map.groupBy(directories, ({ target }) => target);
  const isOwnFile = ['-type', 'f', '-user', site.account.name, '-printf', 'found', '-quit'];
  const remarks: string[] = [];
  for (const [target, [named]] of [...distinct].slice(0, MOST_DIRECTORIES)) {
    const { stdout } = await setup.ask('find', target, '-maxdepth', '2', ...isOwnFile);
    if (stdout === '' || named === undefined) continue;
    remarks.push(
      `${named.of} keeps files in ${named.path} on this node alone, so a recovery on another node cannot use them`,
    );
  }
  return remarks;
}
