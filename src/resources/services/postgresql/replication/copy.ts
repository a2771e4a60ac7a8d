/**
 * Makes the data of a leg fit for a standby of the owner. Data of an earlier standby only lack WAL. Those of an earlier
 * primary may have commits that were never acknowledged, so they are rewound. All others are copied in full.
 *
 * Reference: the PostgreSQL manual, pg_rewind and pg_basebackup.
 */
import { dirname } from 'node:path';
import { HoldfastError, hasCode } from '../../../../lib/error.ts';
import { exposedPart, makeDirectory } from '../../../../linux/host/trusted-path.ts';
import { isWithin } from '../../../../linux/mounts.ts';
import { CONTENT, type LegReading, needsNoCopy } from '../../../../replica/exchange.ts';
import type { Following } from '../../../../replica/port.ts';
import type { ApplicationRun } from '../../../programs/application-run.ts';
import type { LegPlace } from '../../legs.ts';
import { entriesOf } from '../../places.ts';
import { WRITE_WHOLE } from '../../setup.ts';
import { programOf, readControl } from './control-file.ts';
import { readLeg, setCopying, writeGeneration } from './leg-files.ts';
import { causeIn, ROLE, SLOT, stepFailure } from './names.ts';
import { putBackCommand, setAsideCommand, shelterOf } from './user-files.ts';

export type Copy = Following & {
  readonly place: LegPlace;
  /** Its commands get the password. A later daemon finds them in its cgroup. */
  readonly run: ApplicationRun;
  readonly signal: AbortSignal;
};

export type CopyKind = 'none' | 'rewind' | 'full';

/** A copy may take days. The end of its pairing interrupts it. */
const NO_LIMIT_MS = 2 ** 31 - 1;
const LOOK_EVERY_MS = 1_000;
const OUTPUT_BYTES = 4_096;
/** Both programs print this once a second. */
const PROGRESS = /(\d+)\/(\d+) kB/g;
/** The checkpoint at its end must remove no WAL, because the rewind reads that back to the fork. */
const RECOVERY = [
  '--wal-keep-size=1TB',
  '--wal-log-hints=on',
  '--fsync=on',
  '--recovery-init-sync-method=syncfs',
  '--recovery-prefetch=off',
  '--log-destination=stderr',
];
/** Prints where the links of the data directory $0 lead. */
const LINKED = `for link in "$0/pg_wal" "$0"/pg_tblspc/*; do [ ! -L "$link" ] || realpath -mz "$link"; done`;
/** In the data directory $0. Only the slots that match the pattern $1 stay. */
const FINISH = `${WRITE_WHOLE}; cd "$0" && rm -f recovery.signal &&
find pg_replslot/ -mindepth 1 -maxdepth 1 ! -name "$1" -exec rm -r {} + && write_whole standby.signal 600 < /dev/null`;

/** The login is bound to the TLS channel, so the certificate needs no authority. */
export function connectionOf({ host, place }: Pick<Copy, 'host' | 'place'>, name: string): string {
  const login = `user=${ROLE} dbname=postgres sslmode=require channel_binding=require gssencmode=disable`;
  // libpq would otherwise look for certificates in a home directory, which may be root's.
  const trust = 'sslrootcert=/dev/null/none sslcert=/dev/null/none';
  const patience = 'connect_timeout=5 keepalives_idle=5 keepalives_interval=2 keepalives_count=5';
  return `host=${host} port=${place.site.port} ${login} ${trust} ${patience} application_name=${name}`;
}

/** @throws HoldfastError REPLICA_STEP_FAILED with the cause, if the owner does not let this node in */
export function tryLogin(copy: Copy): Promise<void> {
  return perform(copy, 'psql', ['-XAtwq', '-d', connectionOf(copy, 'holdfast_trial'), '-c', '']);
}

/** Resolves with what it has done. No server may run on the data. */
export async function copyData(copy: Copy): Promise<CopyKind> {
  const { place, lineage, invitation } = copy;
  const reading = await readLeg(place);
  let kind = kindOfCopy(reading, copy);
  for (const path of invitation.tablespaces) await prepareTablespace(place, path, reading.holds);
  if (kind !== 'none') {
    // If these refuse, the leg stays whole.
    const { unreadable } = invitation;
    if (unreadable !== undefined)
      throw stepFailure(
        `${place.site.account.name} cannot read ${unreadable} on the owner, so a copy would fail; chown or move it`,
      );
    await prepareSetAside(copy);
    await setCopying(place, true);
  }
  if (kind === 'rewind' && !(await rewind(copy))) kind = 'full';
  if (kind === 'full') await copyInFull(copy);
  // The slots of an earlier primary would keep WAL for ever, and would collide with the copies of the owner's.
  const ofStandby = invitation.syncsSlots ? '*' : SLOT;
  await place.setup.run('sh', '-c', FINISH, place.site.directory, kind === 'none' ? ofStandby : '');
  if (kind === 'none') return kind;
  await execute(copy, `emptying ${shelterOf(place)}`, putBackCommand(place));
  // The copy has brought the owner's generation, which these data have not reached.
  const first = { lineage, pairing: 0, count: 0 };
  await writeGeneration(place, first, { identifier: invitation.identifier, checkpoint: 0 });
  await setCopying(place, false);
  return kind;
}

/** @throws HoldfastError REPLICA_DIRECTORY_HAS_DATA */
function kindOfCopy(
  reading: Omit<LegReading, 'isRunning'>,
  { lineage, invitation, place }: Copy,
): CopyKind {
  const { holds, generation, identifier } = reading;
  const isSameDatabase = identifier === invitation.identifier;
  if (needsNoCopy(reading, { identifier: invitation.identifier, lineage })) return 'none';
  if (isSameDatabase && generation?.lineage === lineage) return 'rewind';
  // After a major upgrade, the old leg has another identifier.
  if (holds === 'nothing' || holds === 'half-copy' || isSameDatabase || generation !== null)
    return 'full';
  const what = identifier === null ? CONTENT[holds] : 'another database';
  throw new HoldfastError('REPLICA_DIRECTORY_HAS_DATA', {
    detail: `${place.site.directory} holds ${what}`,
  });
}

/** False if it has failed. The log of the database has the cause. */
async function rewind(copy: Copy): Promise<boolean> {
  const { directory } = copy.place.site;
  const source = `--source-server=${connectionOf(copy, 'holdfast_copy')}`;
  try {
    await copy.place.setup.run('rm', '-f', `${directory}/recovery.signal`);
    if (!(await readControl(copy.place))?.isShutDown)
      await perform(copy, 'postgres', ['--single', '-D', directory, ...RECOVERY, 'template1']);
    // The recovery may need a directory with settings.
    await setAside(copy);
    await perform(copy, 'pg_rewind', [
      '--progress',
      '--no-ensure-shutdown',
      '-D',
      directory,
      source,
    ]);
    return true;
  } catch (error) {
    if (!hasCode(error, 'REPLICA_STEP_FAILED')) throw error;
    // If the owner is gone, the rest of this leg may be all that is left of the database.
    await tryLogin(copy);
    return false;
  }
}

async function copyInFull(copy: Copy): Promise<void> {
  const { place, invitation, progress } = copy;
  const { site, setup } = place;
  progress({ doneBytes: 0, totalBytes: invitation.databaseBytes });
  const linked = await setup.list('sh', '-c', LINKED, site.directory);
  const hasWalLink = (await setup.metadata(`${site.directory}/pg_wal`))?.isSymbolicLink();
  const wal = linked.slice(0, hasWalLink ? 1 : 0).filter((path) => isWithin(path, site.copied));
  const places = [site.directory, ...wal, ...invitation.tablespaces];
  await setAside(copy);
  for (const path of places) await makeEmpty(place, path);
  await perform(copy, 'pg_basebackup', [
    '--progress',
    '--no-password',
    '--no-manifest',
    '--checkpoint=fast',
    '--wal-method=stream',
    `--slot=${SLOT}`,
    `--pgdata=${site.directory}`,
    ...wal.map((path) => `--waldir=${path}`),
    `--dbname=${connectionOf(copy, 'holdfast_copy')}`,
  ]);
}

async function prepareSetAside({ place, invitation }: Copy): Promise<readonly string[] | null> {
  const linked = await place.setup.list('sh', '-c', LINKED, place.site.directory);
  const command = await setAsideCommand(place, [...linked, ...invitation.tablespaces]);
  if (command !== null) await makeOwn(place, shelterOf(place));
  return command;
}

async function setAside(copy: Copy): Promise<void> {
  const command = await prepareSetAside(copy);
  if (command !== null) await execute(copy, `filling ${shelterOf(copy.place)}`, command);
}

/**
 * A replay or a rewind fails without the directory, and a full copy empties it.
 *
 * @throws HoldfastError REPLICA_DIRECTORY_HAS_DATA
 */
async function prepareTablespace(place: LegPlace, path: string, holds: LegReading['holds']) {
  const ofLeg = holds === 'nothing' ? [] : ['!', '-name', 'PG_*'];
  const first = [...entriesOf(path), ...ofLeg, '-print', '-quit'];
  const foreign = await place.setup.read(...first);
  if (foreign !== '') {
    const detail = `${foreign} lies in the directory of a tablespace`;
    throw new HoldfastError('REPLICA_DIRECTORY_HAS_DATA', { detail });
  }
  await makeOwn(place, path);
}

/** The directory itself stays, because it may be a mount point. */
async function makeEmpty(place: LegPlace, path: string): Promise<void> {
  await makeOwn(place, path);
  await place.setup.run('find', `${path}/`, '-mindepth', '1', '-delete');
}

/** Root creates the directory only where no other user has a say. */
async function makeOwn({ site, setup }: LegPlace, path: string): Promise<void> {
  if (!isWithin(path, site.copied) || path === site.copied)
    throw stepFailure(`${path} lies outside ${site.copied}`);
  if ((await setup.wait(exposedPart(dirname(path)))) !== null) await setup.run('mkdir', '-p', path);
  else {
    await setup.wait(makeDirectory(path));
    await setup.asRoot.giveTo(`${site.account.name}:${site.account.group}`, path);
  }
  await setup.run('chmod', 'g-w,o=', path);
}

async function perform(copy: Copy, name: string, argv: readonly string[]): Promise<void> {
  const watch = setInterval(() => void reportProgress(copy), LOOK_EVERY_MS);
  try {
    await execute(copy, name, [programOf(copy.place, name), ...argv]);
  } finally {
    clearInterval(watch);
  }
}

async function execute({ place, run, signal }: Copy, step: string, argv: readonly string[]) {
  const command = [...place.setup.prefix, 'env', 'LC_MESSAGES=C', ...argv];
  const { status } = await run.perform(command, NO_LIMIT_MS, { signal });
  if (status !== 0) throw stepFailure(`${step}: ${causeIn(await run.output(OUTPUT_BYTES))}`);
}

async function reportProgress({ run, progress, signal }: Copy): Promise<void> {
  const [, done, total] = [...(await run.output(OUTPUT_BYTES)).matchAll(PROGRESS)].at(-1) ?? [];
  if (total !== undefined && !signal.aborted)
    progress({ doneBytes: Number(done) * 1024, totalBytes: Number(total) * 1024 });
}
