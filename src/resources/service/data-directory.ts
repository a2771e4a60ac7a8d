/**
 * Makes sure that a service runs on its own data, or does not start.
 *
 * A first start creates or adopts the data, marks them, syncs them, and commits their record. Only then may the
 * server run. A power loss before the commit is harmless: no client has written yet, and the next start adopts what
 * it finds. Every later start compares the directory with the record and its stamp before it changes anything.
 */
import { dirname } from 'node:path';
import type { DataRecord } from '../../cluster/service-data.ts';
import { isEqual } from '../../lib/equal.ts';
import { HoldfastError } from '../../lib/error.ts';
import { exposedPart, requireProtected, trustedPath } from '../../linux/host/trusted-path.ts';
import type { Mount } from '../../linux/mounts.ts';
import { outcomeOfError } from '../outcome.ts';
import type { FoundData } from './decide.ts';
import { localOwners } from './file-owners.ts';
import { MARKER, type Mark, mark, readMark } from './identity.ts';
import type { Installation } from './installation.ts';
import { discardForeignDirectories } from './local-directories.ts';
import { checkSaving, type ResourceNames, recordLoss, refuseAfterLoss } from './loss.ts';
import {
  checkPlaces,
  entriesOf,
  requireShared,
  type SharedStorage,
  sharedStorage,
} from './places.ts';
import type { Inspection, Place, Service } from './port.ts';
import { decideOrRefuse } from './refusal.ts';
import {
  findingAfterRefusal,
  findingAfterVerdict,
  type RestartVerdict,
} from './restart-finding.ts';
import { DRAFT, type Setup, setupFailure } from './setup.ts';
import { committedSeal, identify, isStampDue, renewStamp, type StampOptions } from './stamp.ts';
import { addSyncOption, refuseBtrfs, requireSyncOption } from './sync-mount.ts';

/** Any other error, such as a command that cannot run, says nothing about a start on another node. */
const ABOUT_THE_DATA = /^(SERVICE_|PATH_NOT_TRUSTED)/;

export type DataOptions = StampOptions & {
  /** The mount points of the group. */
  readonly mountPoints: readonly string[];
  /** From the manifest, for a program that does not sync all that it acknowledges. */
  readonly needsSyncMount: boolean;
  readonly names: ResourceNames;
  readonly installed: Installation;
  readonly commit: (record: DataRecord) => Promise<void>;
  readonly restartFinding: () => string | null;
  readonly judgeRestart: (unsafe: string | null) => void;
};

type Directory = {
  /** Without links. */
  readonly path: string;
  readonly storage: SharedStorage;
  readonly mount: Mount;
  /** A user other than root controls a directory above it. */
  readonly isExposed: boolean;
  /** Changes the parent directory: as the service's user if it is exposed, and else as root. */
  readonly inParent: Setup;
  /** Reads the directory as its present owner. Data that a user brings may belong to anybody. */
  readonly asOwner: Setup;
  readonly found: FoundData;
};

/**
 * Runs before the server is launched, and returns the arguments that `Service.launchOptions` adds to its command.
 *
 * @throws HoldfastError SERVICE_DATA_MISSING or SERVICE_DATA_DIFFERENT, with the directory unchanged; the other codes
 *   that begin with SERVICE_; PATH_NOT_TRUSTED
 */
export async function prepareData(
  options: DataOptions,
  logLimitBytes: number,
): Promise<readonly string[]> {
  const { service, site, setup, expected, installed } = options;
  await discardForeignDirectories(site, (uid) => isServiceUser(options, uid), setup);
  const directory = await examine(options);
  const decision = decideOrRefuse(site, expected, directory.found);
  // Data that exist only get the monitor's warning, because a refusal would stop a service that has worked.
  if (decision === 'create' && options.needsSyncMount) refuseBtrfs([directory.mount]);
  if (decision === 'adopt') {
    const has = (name: string) => directory.asOwner.exists(`${directory.path}/${name}`);
    const brought = { has, mayBeEmpty: expected.kind === 'any-or-none' };
    await service.vet(site, directory.asOwner, brought, installed.versions);
  }
  if (decision === 'create') await create(options, directory);
  else await giveToUser(service, directory.inParent, directory.path);
  if (decision === 'adopt') await giveCopiesToUser(service, directory);
  if (decision !== 'serve') await service.adopt?.(site, setup);
  await service.configure(site, setup);
  const launchOptions = service.launchOptions?.(site, setup, logLimitBytes);
  // Clients wait, so this runs beside the other steps. Their errors say more, and come first.
  launchOptions?.catch(() => {});
  const inspection = await inspect(options, directory.storage);
  if (directory.found.kind === 'marked')
    await refuseAfterLoss(options, directory.found, options.names);
  // An operator may have copied the data here a moment ago.
  if (decision !== 'serve')
    await setup.asRoot.run('sync', '-f', ...options.mountPoints.map(onlyDirectory));
  const own = await ownMark(options, directory.found);
  const record = expected.kind === 'recorded' ? await noteUpgrade(options, expected.record) : null;
  await addSyncOption(inspection.syncMounts, setup);
  await inspection.prepareLaunch?.(installed.versions, { followsLoss: own.loss !== undefined });
  await renewStamp(options, own).catch(async (error: unknown) => {
    if (!(error instanceof HoldfastError)) throw error;
    // The server may run without a stamp, and the monitor reports the error. A commit ends the seal instead.
    if (record !== null && committedSeal(expected)) await options.commit(record);
  });
  options.judgeRestart(null);
  return (await launchOptions) ?? [];
}

/**
 * Checks the data of a running service, and keeps their record and their stamp up to date. It records data that have no
 * record, as after an upgrade of Holdfast. It tells the cluster whether the service would start again.
 *
 * @throws HoldfastError what the next start would throw; SERVICE_DATA_LOCAL also for a place that is only read
 */
export async function auditData(options: DataOptions): Promise<void> {
  const { site, setup } = options;
  const saving = await recordLoss(options);
  const { own, inspection, storage, verdict, finding } = await judgeNextStart(options, saving);
  const refusals = await addSyncOption(inspection.syncMounts, setup);
  if (verdict.kind === 'unsafe') throw verdict.error;
  // A new stamp ends a finding of loss, so that needs proof of a repair.
  const isDue = own.loss === undefined ? await isStampDue(site, setup) : saving.kind === 'safe';
  if (isDue) await renewStamp(options, own);
  await noteFileOwners(options, inspection);
  await inspection.audit?.();
  const onlyRead = inspection.places.filter((place) => !isWritten(place));
  await checkPlaces([...((await inspection.readPlaces?.()) ?? []), ...onlyRead], storage, setup);
  requireSyncOption(inspection.syncMounts, refusals);
  if (verdict.kind === 'unknown' && finding !== null)
    throw setupFailure(`${finding}; that cannot be checked again: ${verdict.reason}`);
}

/**
 * For an owner whose accounts or version no longer fit the data. Its checks may fail for that reason alone, and a move
 * would help. So they can only withdraw a finding about a restart. A loss is recorded all the same.
 *
 * @throws HoldfastError what the next start would throw
 */
export async function withdrawRepairedFinding(options: DataOptions): Promise<void> {
  const saving = await recordLoss(options);
  if (options.restartFinding() === null) return;
  const judgeRestart = (unsafe: string | null) => {
    if (unsafe === null) options.judgeRestart(null);
  };
  await judgeNextStart({ ...options, judgeRestart }, saving);
}

/** Why the running service would not start again, by a check that begins now. Null: no reason is known. */
export async function findingOfNextStart(options: DataOptions): Promise<string | null> {
  let finding: string | null = null;
  const judgeRestart = (unsafe: string | null) => {
    finding = unsafe;
  };
  const saving = await checkSaving(options);
  await judgeNextStart({ ...options, judgeRestart }, saving).catch((error: unknown) => {
    if (finding === null) throw error;
  });
  return finding;
}

async function judgeNextStart(options: DataOptions, saving: RestartVerdict) {
  const { restartFinding, judgeRestart } = options;
  const findingAfter = (error: unknown): string | null => {
    const { code, detail } = outcomeOfError(error);
    const isAboutData = code !== null && ABOUT_THE_DATA.test(code);
    return isAboutData ? findingAfterRefusal(restartFinding(), detail) : restartFinding();
  };
  const checked = await checkLikeStart(options)
    .catch((error: unknown) => {
      if (findingAfter(error) === restartFinding()) throw error;
      // A check can meet a change that is under way, such as DROP TABLESPACE. So a new finding needs a second look.
      return checkLikeStart(options);
    })
    .catch((error: unknown) => {
      const finding = findingAfter(error);
      if (finding !== null) judgeRestart(finding);
      throw error;
    });
  const verdict =
    saving.kind === 'safe' ? ((await checked.inspection.checkRestart?.()) ?? saving) : saving;
  const finding = findingAfterVerdict(restartFinding(), verdict);
  judgeRestart(finding);
  return { ...checked, verdict, finding };
}

async function checkLikeStart(options: DataOptions) {
  const { found, storage } = await examine(options);
  decideOrRefuse(options.site, options.expected, found);
  const own = await ownMark(options, found);
  return { own, inspection: await inspect(options, storage), storage };
}

/** If a user has put a link to a device in its place, this path opens nothing. */
const onlyDirectory = (path: string) => `${path}/.`;

const isWritten = ({ use }: Place) => use !== 'read';

/** Changes nothing. */
async function examine(options: DataOptions): Promise<Directory> {
  const { service, site, setup } = options;
  const path = await setup.wait(trustedPath(site.directory));
  const storage = await setup.wait(sharedStorage(options.mountPoints));
  const mount = requireShared(storage, path, '`directory`');
  if (service.user === null) await setup.wait(requireProtected(site.directory));
  const isExposed = await setup.wait(canBeRedirected(site.directory, path));
  const inParent = isExposed ? setup : setup.asRoot;
  const top = await setup.metadata(path);
  const asOwner = isExposed || top === null ? setup : setupOfOwner(options, top);
  const directory = { path, storage, mount, isExposed, inParent, asOwner };
  // A client may be able to fill the directory with more names than a command may print.
  const firstEntry = [...entriesOf(path), '!', '-name', MARKER, '-printf', 'found', '-quit'];
  const isEmpty = top === null || (await asOwner.output(...firstEntry)) === '';
  if (isEmpty) return { ...directory, found: { kind: 'none' } };
  return { ...directory, found: await identify({ ...options, setup: asOwner }) };
}

/** Whether another user controls a directory above `path`, or one that holds a link on the way there from `name`. */
async function canBeRedirected(name: string, path: string): Promise<boolean> {
  if ((await exposedPart(dirname(path))) !== null) return true;
  return name !== path && ![null, path].includes(await exposedPart(name));
}

function setupOfOwner(
  options: DataOptions,
  { uid, gid }: { readonly uid: number; readonly gid: number },
): Setup {
  const { setup } = options;
  if (uid === 0) return setup.asRoot;
  return isServiceUser(options, uid)
    ? setup
    : setup.as(['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups']);
}

function isServiceUser({ service, installed }: DataOptions, uid: number): boolean {
  return installed.accounts.some((account) => account.startsWith(`${service.user}=${uid}:`));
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
  await inParent.changeOwners(path, '--from=+0:+0', `${user}:${user}`);
}

/** Adds the directory itself to the places, and checks those that are written. `syncMounts` need the option `sync`. */
async function inspect(
  { service, site, setup, needsSyncMount }: DataOptions,
  storage: SharedStorage,
): Promise<Inspection & { readonly syncMounts: readonly Mount[] }> {
  const inspection = await service.inspect(site, setup);
  const places: readonly Place[] = [
    { path: site.directory, use: 'essential' },
    ...inspection.places,
  ];
  const mounts = await checkPlaces(places.filter(isWritten), storage, setup);
  return { ...inspection, places, syncMounts: needsSyncMount ? mounts : [] };
}

/** The mark of data that may be served. Data without a record get their mark and their record here. */
async function ownMark(options: DataOptions, found: FoundData): Promise<Mark> {
  if (found.kind === 'marked') return found;
  const { service, site, setup, installed } = options;
  await mark(site, setup);
  const own = await readMark(service, site, setup);
  if (own === null) throw setupFailure(`${site.directory}/${MARKER} is not a regular file`);
  const version = (await service.dataVersion?.(site, setup)) ?? installed.versions[0] ?? '';
  await options.commit({ identity: own.identity, version, accounts: installed.accounts });
  return own;
}

/** Users come and go while the server runs, so the record follows the accounts of the node that serves. */
async function noteFileOwners(
  { expected, commit }: DataOptions,
  inspection: Inspection,
): Promise<void> {
  if (expected.kind !== 'recorded' || inspection.fileOwners === undefined) return;
  const fileOwners = await localOwners(
    await inspection.fileOwners(inspection.places.filter(isWritten)),
  );
  if (!isEqual(fileOwners, expected.record.fileOwners ?? []))
    await commit({ ...expected.record, fileOwners });
}

/** A newer program writes a format that the older ones of other nodes cannot read. Returns the current record. */
async function noteUpgrade({ service, installed, commit }: DataOptions, before: DataRecord) {
  const after = { ...before, version: installed.versions[0] ?? '' };
  if (!service.readsOlderData || isEqual(before, after)) return before;
  await commit(after);
  return after;
}
