/**
 * Makes sure that a service runs on its own data, or does not start.
 *
 * A first start creates or adopts the data, marks them, syncs them, and commits their record. Only then may the
 * server run. A power loss before the commit is harmless: no client has written yet, and the next start adopts what
 * it finds. Every later start compares the directory with the record before it changes anything.
 */
import { dirname } from 'node:path';
import type { DataRecord, ExpectedData } from '../../cluster/service-data.ts';
import { isEqual } from '../../lib/equal.ts';
import { HoldfastError } from '../../lib/error.ts';
import { exposedPart, requireProtected, trustedPath } from '../../linux/host/trusted-path.ts';
import { decide, type FoundData } from './decide.ts';
import { describeDifference, identityOf, MARKER, mark } from './identity.ts';
import type { Installation } from './installation.ts';
import { checkPlaces, requireShared, type SharedStorage, sharedStorage } from './places.ts';
import type { Place, Service, Site } from './port.ts';
import { DRAFT, type Setup, setupFailure } from './setup.ts';

export type DataOptions = {
  readonly service: Service;
  readonly site: Site;
  /** Runs as the service's user. */
  readonly setup: Setup;
  /** The mount points of the group. */
  readonly mountPoints: readonly string[];
  readonly installed: Installation;
  readonly expected: ExpectedData;
  readonly commit: (record: DataRecord) => Promise<void>;
};

type Directory = {
  /** Without links. */
  readonly path: string;
  readonly storage: SharedStorage;
  /** A user other than root controls a directory above it. */
  readonly isExposed: boolean;
  /** Changes the parent directory: as the service's user if it is exposed, and else as root. */
  readonly inParent: Setup;
  /** Reads the directory as its present owner. Data that a user brings may belong to anybody. */
  readonly asOwner: Setup;
  readonly entries: readonly string[];
  readonly found: FoundData;
};

/**
 * Runs before the server is launched.
 *
 * @throws HoldfastError SERVICE_DATA_MISSING or SERVICE_DATA_DIFFERENT, with the directory unchanged; the other codes
 *   that begin with SERVICE_; PATH_NOT_TRUSTED
 */
export async function prepareData(options: DataOptions): Promise<void> {
  const { service, site, setup, expected } = options;
  const directory = await examine(options);
  const decision = decideOrRefuse(options, directory.found);
  if (decision === 'adopt') {
    const brought = { entries: directory.entries, mayBeEmpty: expected.kind === 'any-or-none' };
    await service.vet(site, directory.asOwner, brought);
  }
  if (decision === 'create') await create(options, directory);
  else await giveToUser(service, directory.inParent, directory.path);
  if (decision === 'adopt') await giveCopiesToUser(service, directory);
  if (decision !== 'serve') await service.adopt?.(site, setup);
  await service.configure(site, setup);
  const written = (await placesOf(options)).filter(({ use }) => use !== 'read');
  await checkPlaces(written, directory.storage, setup);
  if (expected.kind === 'recorded') {
    await noteUpgrade(options, expected.record);
  } else {
    // An operator may have copied the data here a moment ago.
    await setup.asRoot.run('sync', '-f', ...options.mountPoints);
    await record(options);
  }
  await service.recover?.(site, setup);
}

/**
 * Checks the data of a running service, and records them if they have no record, as after an upgrade of Holdfast.
 *
 * @throws HoldfastError what the next start would throw; SERVICE_DATA_LOCAL also for a place that is only read
 */
export async function auditData(options: DataOptions): Promise<void> {
  const { found, storage } = await examine(options);
  if (decideOrRefuse(options, found) === 'adopt') await record(options);
  await checkPlaces(await placesOf(options), storage, options.setup);
  await options.service.audit?.(options.site, options.setup);
}

/** Changes nothing. */
async function examine(options: DataOptions): Promise<Directory> {
  const { service, site, setup, expected } = options;
  const path = await setup.wait(trustedPath(site.directory));
  const storage = await setup.wait(sharedStorage(options.mountPoints));
  requireShared(storage, path, '`directory`');
  if (service.user === null) await setup.wait(requireProtected(site.directory));
  const isExposed = (await setup.wait(exposedPart(dirname(path)))) !== null;
  const inParent = isExposed ? setup : setup.asRoot;
  const top = await setup.metadata(path);
  const asOwner = isExposed || top === null ? setup : setupOfOwner(options, top);
  const listing = ['find', `${path}/`, '-mindepth', '1', '-maxdepth', '1', '-printf', '%P\\0'];
  const entries = top === null ? [] : await asOwner.list(...listing);
  const directory = { path, storage, isExposed, inParent, asOwner, entries };
  if (entries.every((name) => name === MARKER)) return { ...directory, found: { kind: 'none' } };
  const identity = expected.kind === 'recorded' ? await identityOf(service, site, asOwner) : null;
  return { ...directory, found: { kind: 'data', identity } };
}

function setupOfOwner(
  { service, setup, installed }: DataOptions,
  { uid, gid }: { readonly uid: number; readonly gid: number },
): Setup {
  if (uid === 0) return setup.asRoot;
  const isUser = installed.accounts.some((account) =>
    account.startsWith(`${service.user}=${uid}:`),
  );
  return isUser
    ? setup
    : setup.as(['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups']);
}

function decideOrRefuse({ site, expected }: DataOptions, found: FoundData) {
  const decision = decide(expected, found);
  if (decision !== 'missing' && decision !== 'different') return decision;
  if (expected.kind === 'recorded' && found.kind === 'data') {
    const content = describeDifference(expected.record.identity, found.identity);
    throw new HoldfastError('SERVICE_DATA_DIFFERENT', {
      detail: `${site.directory} holds ${content}`,
    });
  }
  throw new HoldfastError('SERVICE_DATA_MISSING', {
    detail: `${site.directory} is missing or empty`,
  });
}

/** Fills a draft and renames it, so a power loss leaves all of the new data or none. */
async function create({ service, site, setup }: DataOptions, { path, inParent }: Directory) {
  const draft = `${path}${DRAFT}`;
  // If a third user controls the parent, neither root nor the service's user may create the directory.
  const isClosed = await inParent.succeeds(
    'test',
    '-e',
    dirname(path),
    '-a',
    '!',
    '-w',
    dirname(path),
  );
  if (isClosed) await setup.wait(requireProtected(dirname(path)));
  await inParent.run('rm', '-rf', '--one-file-system', draft, `${path}/${MARKER}`);
  await inParent.run('install', '-d', '-m', service.user === null ? '755' : '700', draft);
  await giveToUser(service, inParent, draft);
  await service.create(draft, site, setup);
  await setup.run('sync', '-f', draft);
  // rename(2) replaces only an empty directory.
  await inParent.run('mv', '-T', draft, path);
}

async function giveToUser({ user }: Service, inParent: Setup, path: string): Promise<void> {
  if (user !== null) await inParent.giveTo(`${user}:${user}`, path);
}

/** A plain `cp` or an unpacked backup leaves files of root in the user's directory. */
async function giveCopiesToUser({ user }: Service, { path, inParent, isExposed }: Directory) {
  if (user === null || isExposed) return;
  await inParent.run('chown', '-hR', '--from=+0:+0', `${user}:${user}`, path);
}

async function placesOf({ service, site, setup }: DataOptions): Promise<readonly Place[]> {
  return [{ path: site.directory, use: 'essential' }, ...(await service.places(site, setup))];
}

async function record(options: DataOptions): Promise<void> {
  const { service, site, setup, installed } = options;
  await mark(site, setup);
  const identity = await identityOf(service, site, setup);
  if (identity === null) throw setupFailure(`${site.directory}/${MARKER} is no regular file`);
  const version = (await service.dataVersion?.(site, setup)) ?? installed.versions[0] ?? '';
  await options.commit({ identity, version, accounts: installed.accounts });
}

/** A newer program writes a format that the older ones of other nodes cannot read. */
async function noteUpgrade({ service, installed, commit }: DataOptions, before: DataRecord) {
  const after = { ...before, version: installed.versions[0] ?? '' };
  if (service.readsOlderData && !isEqual(before, after)) await commit(after);
}
