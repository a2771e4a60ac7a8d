/**
 * Compares the settings on the disk with those that the running server has started with.
 *
 * Settings that have started a server need no check. If they have changed, the server's own check must pass before a
 * planned stop. Such a check runs without the data, so it may complain of a setting that works. Therefore it also runs
 * once on the settings of the start, and its complaints about those never count.
 *
 * A change is *pending* until the running server has it too, by a reload or by a command such as SET GLOBAL.
 *
 * The record of a start is a file in /run, so it outlives the daemon. It has only digests, and only root can read it.
 * A server without a record, such as a promoted standby, gets one when its settings have passed the check.
 */
import { hash } from 'node:crypto';
import { z } from 'zod';
import type { Need } from '../../cluster/service-data.ts';
import { isEqual } from '../../lib/equal.ts';
import { readFile, rename, rm, writeFile } from '../../linux/files.ts';
import { portConflict, refuseOtherPort } from './own-port.ts';
import type { Settings, Site } from './port.ts';
import { randomPassword, type Setup } from './setup.ts';

const digestsSchema = z.record(z.string(), z.string());
const recordSchema = z.object({
  start: digestsSchema,
  /** What the running server has now. */
  taken: digestsSchema,
  /** The digests of the check's complaints about the settings of the start. Missing: it has not run on them. */
  tolerated: z.array(z.string()).optional(),
  /** The last settings that have passed the check. */
  passed: digestsSchema.optional(),
});
type StartRecord = z.infer<typeof recordSchema>;
/** By the name of the setting. */
type Digests = StartRecord['start'];

type Subject = { readonly site: Site; readonly setup: Setup };

/** It lies outside the directory that the service's user owns. No name of a resource has a plus. */
const fileOf = ({ run }: Site) => `${run}+settings`;

export const forgetStart = (site: Site): Promise<void> => rm(fileOf(site), { force: true });

export async function recordStart(settings: Settings, site: Site): Promise<void> {
  const start = await digestsOf(settings);
  await writeRecord(site, { start, taken: start });
}

/**
 * Why the next start would fail with the changed settings, in the server's own words. Null: no reason is known.
 *
 * @param needs the owner has had these, and a standby may still have them, so `needs.ts` judges their loss
 */
export async function faultOfChanges(
  settings: Settings,
  { site, setup }: Subject,
  needs: readonly Need[],
): Promise<string | null> {
  const [now, record] = await Promise.all([digestsOf(settings), readRecord(site)]);
  if (isEqual(now, record?.passed)) return null;
  const changed = record === null ? [] : differences(record.start, now);
  const isProven = record !== null && changed.length === 0;
  if (isProven && record.tolerated !== undefined) return null;
  const { port } = settings;
  const isMoved = port?.isObeyed && changed.includes(port.setting);
  const conflict = isMoved ? await portConflict(port, site) : null;
  if (conflict !== null) return `${conflict}; keep both until the resource has the new one`;

  const complaints = (await settings.check?.(changed)) ?? [];
  const tolerated = isProven ? complaints.map(digestOf) : record?.tolerated;
  const isOfNeed = (complaint: string) =>
    /No such file|is missing/.test(complaint) &&
    needs.some(({ name }) => complaint.split(/[\s"':,]+/).includes(name));
  const faults = complaints.filter(
    (complaint) => !tolerated?.includes(digestOf(complaint)) && !isOfNeed(complaint),
  );
  if (faults.length > 0) return faults.join('; ');
  const taken = record?.taken ?? (await takenOf(settings, now, setup));
  await writeRecord(site, { start: record?.start ?? now, taken, tolerated, passed: now });
  return null;
}

/**
 * The next start would ignore such an edit. The cluster keeps no finding about it, because the remedy is a restart with
 * another definition.
 *
 * @throws HoldfastError SERVICE_PORT_DIFFERS if the port in the settings has changed, and is not that of the resource
 */
export async function refuseChangedPort(settings: Settings, site: Site): Promise<void> {
  const { port } = settings;
  const [now, record] = await Promise.all([digestsOf(settings), readRecord(site)]);
  if (port !== undefined && record !== null && record.start[port.setting] !== now[port.setting])
    await refuseOtherPort(port, site);
}

/** The names of the settings whose changes the running server lacks. */
export async function pendingChanges(
  settings: Settings,
  { site, setup }: Subject,
): Promise<readonly string[]> {
  const [now, record] = await Promise.all([digestsOf(settings), readRecord(site)]);
  const changed = record === null ? [] : differences(record.taken, now);
  if (record === null || changed.length === 0) return [];
  const pending = settings.untaken ? await settings.untaken(changed, setup) : changed;
  if (pending === null) return [];
  const taken = withPending(now, pending, record.taken);
  if (!isEqual(taken, record.taken)) await writeRecord(site, { ...record, taken });
  return pending;
}

/** A server that has read its files at `loadedMs` has these paths as they are now. */
export async function areUnchangedSince(
  loadedMs: number,
  paths: readonly string[],
  setup: Setup,
): Promise<boolean> {
  const { stdout } = await setup.ask('env', 'LC_ALL=C', 'stat', '-Lc%.3Z', '--', ...paths);
  const timesMs = (stdout.match(/.+/g) ?? []).map((seconds) => Number(seconds) * 1_000);
  // A time in the future comes from the clock of an earlier owner.
  return timesMs.every((changedMs) => changedMs <= loadedMs || changedMs > Date.now());
}

/** A value as a server would print it: without quotes and case, with a number for a switch or a size. */
export function plainValue(value: string, units: Readonly<Record<string, number>>): string {
  const words = value.toLowerCase().match(/[^\s"']+/g) ?? [];
  return words
    .map((word) => {
      const [, amount, unit = ''] = /^(\d+(?:\.\d+)?)([a-z]*)$/.exec(word) ?? [];
      const factor = unit === '' ? 1 : units[unit];
      if (amount !== undefined && factor !== undefined) return `${Number(amount) * factor}`;
      return word.replace(/^(on|true|yes)$/, '1').replace(/^(off|false|no)$/, '0');
    })
    .join(' ');
}

async function takenOf(settings: Settings, now: Digests, setup: Setup): Promise<Digests> {
  return withPending(now, (await settings.untaken?.([], setup)) ?? [], {});
}

/** The digests `now`, except that each pending setting differs from them. */
function withPending(now: Digests, pending: readonly string[], before: Digests): Digests {
  const taken = { ...now };
  for (const name of pending) {
    if (before[name] !== undefined || now[name] === undefined) taken[name] = before[name] ?? '';
    else delete taken[name];
  }
  return taken;
}

const digestOf = (text: string) => hash('sha256', text, 'base64url');

async function digestsOf(settings: Settings): Promise<Digests> {
  const byName = Map.groupBy(await settings.lines(), ([name]) => name);
  return Object.fromEntries(
    byName.entries().map(([name, lines]) => [name, digestOf(JSON.stringify(lines))]),
  );
}

function differences(before: Digests, now: Digests): readonly string[] {
  return Object.keys({ ...before, ...now }).filter((name) => before[name] !== now[name]);
}

function readRecord(site: Site): Promise<StartRecord | null> {
  return readFile(fileOf(site), 'utf8')
    .then((text) => recordSchema.parse(JSON.parse(text)))
    .catch(() => null);
}

/** If /run is full, the next audit only repeats the check. An audit and a planned stop may write at the same time. */
async function writeRecord(site: Site, record: StartRecord): Promise<void> {
  const draft = `${fileOf(site)}.${randomPassword()}`;
  await writeFile(draft, JSON.stringify(record), { mode: 0o600 })
    .then(() => rename(draft, fileOf(site)))
    .catch(() => rm(draft, { force: true }));
}
