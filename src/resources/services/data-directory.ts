/**
 * Makes sure that a service runs on its own data, or does not start.
 *
 * A first start creates or adopts the data, marks them, syncs them, and commits their record. Only then may the
 * server run. A power loss before the commit is harmless: no client has written yet, and the next start adopts what
 * it finds. Every later start compares the directory with the record and its stamp before it changes anything.
 */
import { dirname } from 'node:path';
import type { DataRecord, ExpectedData } from '../../cluster/service-data.ts';
import { isEqual } from '../../lib/equal.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { NodeId } from '../../lib/ids.ts';
import { exposedPart, requireProtected, trustedPath } from '../../linux/host/trusted-path.ts';
import type { Mount } from '../../linux/mounts.ts';
import { syncArgv } from '../../linux/process/portable-commands.ts';
import type { Outcome } from '../agent.ts';
import { outcomeOf, outcomeOfError } from '../outcome.ts';
import { faultOfChanges, recordStart, refuseChangedPort } from './changed-settings.ts';
import type { FoundData } from './decide.ts';
import { localOwners } from './file-owners.ts';
import { MARKER, type Mark, mark, readMark } from './identity.ts';
import { recordedAccounts, writtenBy } from './installation.ts';
import { discardForeignDirectories } from './local-directories.ts';
import { checkSaving, type ResourceNames, recordLoss, refuseAfterLoss } from './loss.ts';
import { auditOpening, refuseNewOpening, refuseOpenData, withoutLogin } from './opening.ts';
import { refuseOtherPort } from './own-port.ts';
import {
  checkPlaces,
  entriesOf,
  holdsData,
  requireShared,
  type SharedStorage,
  sharedStorage,
} from './places.ts';
import type { Inspection, Place, Site } from './port.ts';
import { decideOrRefuse } from './refusal.ts';
import { refuseReplacing } from './replacing.ts';
import {
  findingAfterRefusal,
  findingAfterVerdict,
  type RestartVerdict,
} from './restart-finding.ts';
import { DRAFT, type Setup, setupFailure, unsuitable } from './setup.ts';
import { committedSeal, identify, isStampDue, renewStamp, type StampOptions } from './stamp.ts';
import {
  addSyncOption,
  refuseBtrfs,
  refuseUnsyncedXfs,
  requireSyncOption,
  type SyncNeed,
} from './sync-mount.ts';

/** Any other error, such as a command that cannot run, says nothing about a start on another node. */
const ABOUT_THE_DATA = /^(SERVICE_|PATH_NOT_TRUSTED)/;

const EARLIER_IPS = 16;

export type DataOptions = StampOptions & {
  readonly node: NodeId;
  /** The mount points of the group. */
  readonly mountPoints: readonly string[];
  /** Another program of the group starts before the service. */
  readonly followsPrograms: boolean;
  /** From the manifest, for a program that does not sync all that it acknowledges. */
  readonly needsSyncMount: boolean;
  /** It gets that option without a proven need (`service-mounts.ts`). */
  readonly syncsAsPrecaution: boolean;
  readonly names: ResourceNames;
  /** Writes a line about this resource into the daemon's log. */
  readonly log: (line: string) => void;
  /** The committed record now, which may be newer than `expected`. */
  readonly record: () => DataRecord | null;
  readonly commit: (record: DataRecord) => Promise<void>;
  readonly restartFinding: () => string | null;
  readonly judgeRestart: (unsafe: string | null) => void;
  /** Gets each reading of the settings. */
  readonly noteReading?: (inspection: Inspection) => void;
};

/** A reload gets no records of the data. */
export type ReloadOptions = Pick<DataOptions, 'site' | 'setup' | 'mountPoints' | 'log'>;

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
 * Runs before the server is launched, and returns the result of `readSettings`.
 *
 * @param origin what was expected before the first try of this start, which may have committed a record
 * @param readSettings changes nothing; it runs beside the last checks, because clients wait
 * @throws HoldfastError SERVICE_DATA_MISSING or SERVICE_DATA_DIFFERENT, with the directory unchanged; the other codes
 *   that begin with SERVICE_; PATH_NOT_TRUSTED
 */
export async function prepareData<T>(
  options: DataOptions,
  origin: ExpectedData['kind'],
  readSettings: () => Promise<T>,
): Promise<T> {
  const { service, site, setup, expected } = options;
  await discardForeignDirectories(site, (uid) => isServiceUser(options, uid), setup);
  const directory = await examine(options);
  const decision = decideOrRefuse(site, expected, directory.found);
  if (decision === 'create' && site.isReadReplica)
    throw unsuitable(`${site.directory} is empty; a read replica begins as a copy of its primary`);
  // Data that exist only get the monitor's warning, because a refusal would stop a service that has worked.
  if (decision === 'create' && options.needsSyncMount) refuseBtrfs([directory.mount]);
  let isFromOutside = false;
  if (decision === 'adopt') {
    const has = (name: string) => directory.asOwner.exists(`${directory.path}/${name}`);
    const brought = { has, mayBeEmpty: expected.kind === 'any-or-none' };
    await service.vet(site, directory.asOwner, brought);
    isFromOutside = brought.mayBeEmpty && !(await has(MARKER));
  }
  if (decision === 'create') await create(options, directory);
  else await giveToUser(options, directory.inParent, directory.path);
  if (decision === 'adopt') await giveCopiesToUser(options, directory);
  if (decision !== 'serve') await service.adopt?.(site, setup);
  await service.configure(site, setup);
  const settings = readSettings();
  // The errors of the other steps say more, and come first.
  settings.catch(() => {});
  const inspection = await inspect(options, directory.storage, origin);
  if (isFromOutside) await refuseOtherPort(inspection.settings.port, site);
  if (origin === 'any-or-none') refuseUnsyncedXfs(inspection);
  // Clients wait, so this runs beside the launch. If it fails, the first audit makes the record.
  recordStart(inspection.settings, site).catch(() => {});
  if (directory.found.kind === 'marked')
    await refuseAfterLoss(options, directory.found, options.names);
  // An operator may have copied the data here a moment ago.
  if (decision !== 'serve')
    await setup.asRoot.run(...syncArgv('file-system', ...options.mountPoints.map(onlyDirectory)));
  const own = await ownMark(options, directory.found);
  const record = expected.kind === 'recorded' ? expected.record : null;
  // An edit may have added this service to a file system that was mounted without it.
  const isPrecaution = options.syncsAsPrecaution && inspection.syncMounts.length === 0;
  await addSyncOption(isPrecaution ? { syncMounts: [directory.mount] } : inspection, options);
  await inspection.prepareLaunch?.({ followsLoss: own.loss !== undefined });
  await renewStamp(options, own).catch(async (error: unknown) => {
    if (!(error instanceof HoldfastError)) throw error;
    // The server may run without a stamp, and the monitor reports the error. A commit ends the seal instead.
    if (record !== null && committedSeal(expected)) await options.commit(record);
  });
  options.judgeRestart(null);
  return await settings;
}

/**
 * Checks the data of a running service, and keeps their record and their stamp up to date. It records data that have no
 * record, as after an upgrade of Holdfast. It tells the cluster whether the service would start again.
 *
 * @param saving the answer of `recordLoss`
 * @param checkNode runs if the service would start again
 * @returns the first warning, such as SERVICE_DATA_LOCAL for a place that is only read, or else that of `checkNode`
 * @throws HoldfastError what the next start would throw; SERVICE_WITHOUT_LOGIN also for a server that is open already
 */
export async function auditData(
  options: DataOptions,
  saving: RestartVerdict,
  checkNode: (inspection: Inspection) => Promise<Outcome>,
): Promise<Outcome> {
  const { site, setup } = options;
  const { own, inspection, storage, verdict, finding } = await judgeNextStart(options, saving);
  const refusals = await addSyncOption(inspection, options);
  if (verdict.kind === 'unsafe') throw verdict.error;
  // A new stamp ends a finding of loss, so that needs proof of a repair.
  const isDue = own.loss === undefined ? await isStampDue(site, setup) : saving.kind === 'safe';
  if (isDue) await renewStamp(options, own);
  await completeRecord(options);
  const opening = await auditOpening(inspection, options);
  const warning = await outcomeOf(async () => {
    await noteIps(options);
    await noteFileOwners(options, inspection);
    const ofNode = await outcomeOf(() => checkNode(inspection));
    await inspection.audit?.();
    await refuseChangedPort(inspection.settings, site);
    const onlyRead = inspection.places.filter((place) => !holdsData(place));
    await checkPlaces([...((await inspection.readPlaces?.()) ?? []), ...onlyRead], storage, setup);
    requireSyncOption(inspection, refusals);
    if (verdict.kind === 'unknown' && finding !== null)
      throw setupFailure(`${finding}; that cannot be checked again: ${verdict.reason}`);
    return ofNode;
  });
  if (opening !== null) throw withoutLogin(opening);
  return warning;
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

/**
 * Why the running service would not start again, by a check that begins now. The cluster keeps it. Null: no reason.
 *
 * @throws HoldfastError SERVICE_PORT_DIFFERS or SERVICE_NEEDS_SYNC, which a restart with another definition remedies
 */
export async function findingOfNextStart(options: DataOptions): Promise<string | null> {
  let finding: string | null = null;
  const judgeRestart = (unsafe: string | null) => {
    finding = unsafe;
    options.judgeRestart(unsafe);
  };
  const saving = await checkSaving(options);
  const checked = await judgeNextStart({ ...options, judgeRestart }, saving).catch(
    (error: unknown) => {
      if (finding === null) throw error;
    },
  );
  if (!checked || finding !== null) return finding;
  await refuseChangedPort(checked.inspection.settings, options.site);
  refuseUnsyncedXfs(checked.inspection);
  return null;
}

/**
 * Runs before a server obeys the settings of `inspection` without a start.
 *
 * @throws HoldfastError SERVICE_DATA_UNSUITABLE or SERVICE_DATA_LOCAL if it would acknowledge writes that can get lost
 */
export async function prepareReload(options: ReloadOptions, inspection: Inspection): Promise<void> {
  if (!inspection.unsyncedSetting) return;
  const { site, setup, mountPoints } = options;
  const storage = await setup.wait(sharedStorage(mountPoints, site.copied));
  const written = placesOf(site, inspection).filter(holdsData);
  const need = { ...inspection, syncMounts: await checkPlaces(written, storage, setup) };
  requireSyncOption(need, await addSyncOption(need, options));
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
  const fault =
    verdict.kind === 'unsafe'
      ? null
      : await faultOfChanges(checked.inspection.settings, options, options.record()?.needs ?? []);
  judgeRestart(fault === null ? finding : findingAfterRefusal(finding, fault));
  if (fault !== null) throw setupFailure(fault);
  return { ...checked, verdict, finding };
}

async function checkLikeStart(options: DataOptions) {
  const { found, storage } = await examine(options);
  decideOrRefuse(options.site, options.expected, found);
  const own = await ownMark(options, found);
  return { own, inspection: await inspect(options, storage, 'recorded'), storage };
}

/** If a user has put a link to a device in its place, this path opens nothing. */
const onlyDirectory = (path: string) => `${path}/.`;

/** Changes nothing. */
async function examine(options: DataOptions): Promise<Directory> {
  const { service, site, setup } = options;
  const path = await setup.wait(trustedPath(site.directory));
  const storage = await setup.wait(sharedStorage(options.mountPoints, site.copied));
  const mount = requireShared(storage, path, '`directory`');
  if (service.needsRoot) await setup.wait(requireProtected(site.directory));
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

function isServiceUser({ service, site }: DataOptions, uid: number): boolean {
  return !service.needsRoot && site.account.uid === `${uid}`;
}

/** Fills a draft and renames it, so a power loss leaves all of the new data or none. */
async function create(options: DataOptions, { path, inParent }: Directory) {
  const { service, site, setup } = options;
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
  await inParent.run('install', '-d', '-m', service.needsRoot ? '755' : '700', draft);
  await giveToUser(options, inParent, draft);
  await service.create(draft, site, setup);
  await setup.run(...syncArgv('file-system', draft));
  // rename(2) replaces only an empty directory.
  await inParent.run('mv', '-T', draft, path);
}

async function giveToUser({ service, site }: DataOptions, inParent: Setup, path: string) {
  if (!service.needsRoot) await inParent.giveTo(ownerOf(site), path);
}

/** A plain `cp` or an unpacked backup leaves files of root in the user's directory. */
async function giveCopiesToUser({ service, site }: DataOptions, directory: Directory) {
  if (service.needsRoot || directory.isExposed) return;
  await directory.inParent.changeOwners(directory.path, '--from=+0:+0', ownerOf(site));
}

const ownerOf = ({ account }: Site) => `${account.name}:${account.group}`;

/**
 * Checks the settings, and the places that are written. It adds the directory itself to the places. `syncMounts` need
 * the option `sync`.
 */
async function inspect(
  options: DataOptions,
  storage: SharedStorage,
  origin: ExpectedData['kind'],
): Promise<Inspection & SyncNeed> {
  const { service, site, setup, needsSyncMount, names } = options;
  const inspection = await service.inspect(site, setup);
  options.noteReading?.(inspection);
  await refuseReplacing(inspection, origin, `${site.group} ${names.service}`);
  await (origin === 'recorded'
    ? refuseNewOpening(inspection, options)
    : refuseOpenData(inspection));
  const places = placesOf(site, inspection);
  const mounts = await checkPlaces(places.filter(holdsData), storage, setup);
  const syncMounts = needsSyncMount || inspection.unsyncedSetting ? mounts : [];
  return { ...inspection, places, syncMounts };
}

function placesOf({ directory }: Site, { places }: Inspection): readonly Place[] {
  return [{ path: directory, use: 'essential' }, ...places];
}

/** The mark of data that may be served. Data without a record get their mark and their record here. */
async function ownMark(options: DataOptions, found: FoundData): Promise<Mark> {
  if (found.kind === 'marked') return found;
  const { service, site, setup } = options;
  await mark(site, setup);
  const own = await readMark(service, site, setup);
  if (own === null) throw setupFailure(`${site.directory}/${MARKER} is not a regular file`);
  // This node's version says nothing about data that its server has never opened.
  const version = await service.dataVersion?.(site, setup);
  const release =
    version === undefined && found.kind === 'none'
      ? writtenBy(site.server)
      : { version: version ?? '' };
  await options.commit({ identity: own.identity, ...release, accounts: recordedAccounts(site) });
  return own;
}

/** A rollback may return to an earlier address, so the record keeps those too. */
async function noteIps({ record: recordNow, site, commit }: DataOptions): Promise<void> {
  const record = recordNow();
  if (record === null || site.ips.every((ip) => record.ips?.includes(ip))) return;
  const earlier = (record.ips ?? []).filter((ip) => !site.ips.includes(ip));
  await commit({ ...record, ips: [...earlier.slice(-EARLIER_IPS), ...site.ips] });
}

/** Users come and go while the server runs, so the record follows the accounts of the node that serves. */
async function noteFileOwners(options: DataOptions, inspection: Inspection): Promise<void> {
  const record = options.record();
  if (record === null || inspection.fileOwners === undefined) return;
  const fileOwners = await localOwners(
    await inspection.fileOwners(inspection.places.filter(holdsData)),
  );
  if (!isEqual(fileOwners, record.fileOwners ?? []))
    await options.commit({ ...record, fileOwners });
}

/**
 * Call it when the server has started. From now on it may write a format that older servers cannot read. If the power
 * fails before this commit, such a server refuses those data by itself, and its start fails.
 */
export async function noteStartedServer({
  service,
  site,
  record,
  commit,
}: Pick<DataOptions, 'service' | 'site' | 'record' | 'commit'>): Promise<void> {
  const before = record();
  if (before === null || service.dataVersion !== undefined) return;
  const after = { ...before, ...writtenBy(site.server) };
  if (!isEqual(before, after)) await commit(after);
}

/**
 * An earlier daemon may have started the server, and not have recorded it in full. The installed server counts only if
 * the record agrees with it, because a package may have been upgraded since that start.
 */
async function completeRecord(options: DataOptions): Promise<void> {
  const { version } = options.record() ?? {};
  if (version === '' || version === options.site.server.version) await noteStartedServer(options);
}
