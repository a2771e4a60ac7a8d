/** The steps of the node whose server is the standby, up to its promotion. Reference: src/replica/README.md. */
import { isEqual } from '../../../../lib/equal.ts';
import { HoldfastError } from '../../../../lib/error.ts';
import type { Millis } from '../../../../lib/ids.ts';
import { textOf } from '../../../../linux/kernel-files.ts';
import { allowNonlocalBind } from '../../../../linux/network/nonlocal-bind.ts';
import {
  isRunning,
  type ProcessMark,
  processStat,
  signalIfRunning,
} from '../../../../linux/process/process.ts';
import type { Update } from '../../../../replica/exchange.ts';
import type { Following, Space } from '../../../../replica/port.ts';
import { linesOfPidFile } from '../../../programs/application/pid-file.ts';
import { ApplicationRun } from '../../../programs/application-run.ts';
import type { LegPlace, LegTools } from '../../legs.ts';
import { removeStaleLocks } from '../locks.ts';
import { rememberSettings } from '../settings.ts';
import { withTitle } from '../shutdown.ts';
import { type ArchiveUpdate, leaveArchiveToOwner, noteArchive } from './archive.ts';
import type { CarriedSettings } from './carried-settings.ts';
import { readControlFields } from './control-file.ts';
import { type Copy, connectionOf, copyData, tryLogin } from './copy.ts';
import { advanceGeneration, setCopying } from './leg-files.ts';
import { COPY_SLOTS_WITHIN_MS, FAILOVER_SLOTS, hasFailoverSlots } from './logical-slots.ts';
import { causeIn, SLOT, standbyName, stepFailure } from './names.ts';
import {
  ownOptions,
  removeOverrides,
  type Values,
  valuesOfPrimary,
  writeOwnSettings,
} from './own-settings.ts';
import type { Session } from './session.ts';
import { advanceSlot, CREATE_SLOT, dropSlotIfLarge } from './slot.ts';
import { standbyOptions } from './standby-options.ts';

const LOOK_EVERY_MS: Millis = 50;
const ASK_PROMOTION_EVERY_MS: Millis = 2;
/** A standby that neither streams nor replays for this long has tried the owner three times. */
const STUCK_AFTER_MS: Millis = 12_000;
/** A standby that waits for WAL reads less than this meanwhile. */
const IDLE_READ_BYTES = 512 * 1024;
const OUTPUT_BYTES = 4_096;
/** A replay pauses if a limit is too low. It then ends the server, and the next start knows the higher limit. */
const RESUME = `select count(pg_wal_replay_resume()) where pg_get_wal_replay_pause_state() <> 'not paused'`;

type Parts = {
  readonly tools: LegTools;
  readonly session: Session;
  readonly settings: CarriedSettings;
};

/** All of a server's command line that a definition can change. */
export function launchOf({ site, ownHosts }: LegPlace): string {
  const { directory, ips, port, server, account } = site;
  return JSON.stringify([directory, ips, port, server.path, account.name, ownHosts]);
}

export class Standby {
  readonly #parts: Parts;
  /** The owner has sent an update, which it does only for a standby that streams. */
  #isStreaming = false;
  /** No server has followed since the last full copy, so another one would not help a server that exits. */
  #isFreshCopy = false;
  /** What the files among the data say. Null: that is not known. */
  #archive: ArchiveUpdate | null = null;
  /** The owner's slots that this leg waits for. `untilMs` is set when it could otherwise become current. */
  #awaited: { readonly slots: readonly string[]; untilMs?: Millis } = { slots: [] };

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** `launching` is called when the server's settings are written. */
  async follow(following: Following, signal: AbortSignal, launching: () => void): Promise<void> {
    const { tools, settings } = this.#parts;
    const { pairing, invitation } = following;
    await tools.requireFit(signal);
    const place = await tools.locate(signal);
    const run = await tools.newRun(signal);
    const environment = { PGPASSWORD: invitation.password };
    const helper = new ApplicationRun({ ...run.surroundings, environment });
    const copy = { ...following, place, run: helper, signal };
    await tryLogin(copy);
    await removeStaleLocks(place.site, place.setup);
    if ((await copyData(copy)) === 'full') this.#isFreshCopy = true;
    await settings.apply(place, invitation.settings, () => removeOverrides(place));
    await leaveArchiveToOwner(place, (await readControlFields(place))('Bytes per WAL segment'));
    const command = await tools.command(place, signal);
    const options = [...ownOptions(place.site), ...(await standbyOptions(place, invitation))];
    await rememberSettings(place.site, place.setup);
    const role = { kind: 'standby', pairing, launch: launchOf(place) } as const;
    await writeOwnSettings(place, role, valuesOfStandby(copy));
    [this.#isStreaming, this.#archive] = [false, null];
    this.#awaited = { slots: invitation.failoverSlots ?? [] };
    launching();
    await this.#launch(run, [...command, ...options], copy);
    await this.#untilStreaming(run, copy);
    this.#isFreshCopy = false;
  }

  /** Resolves with the digest of the leg's settings. */
  async accept(place: LegPlace, server: ProcessMark, update: Update, space: Space) {
    const { session, settings } = this.#parts;
    const { unarchivedFrom, unarchivedTimeline, interrupted, checkpoint, generation } = update;
    this.#isStreaming = true;
    if (
      update.settings !== undefined &&
      update.settings.digest !== (await settings.digest(place))
    ) {
      await settings.apply(place, update.settings, () => removeOverrides(place));
      signalIfRunning(server, 'SIGHUP');
      await rememberSettings(place.site, place.setup);
    }
    const archive = { unarchivedFrom, unarchivedTimeline, interrupted };
    if (!isEqual(archive, this.#archive)) await noteArchive(place, archive);
    this.#archive = archive;
    // It admits no session before its data are consistent. A leg that is about to become current must have its slot.
    if (session.isOpen || generation !== undefined || (await lockState(place)) === 'ready') {
      const keptFrom = Math.min(checkpoint, unarchivedFrom ?? Infinity);
      const drop = dropSlotIfLarge(space, place.site);
      await session.query(place, [CREATE_SLOT, advanceSlot(keptFrom), drop, RESUME].join(';'));
    }
    if (generation !== undefined) {
      await this.#requireSlots(place, server);
      await advanceGeneration(place, generation);
    }
    return (await settings.digest(place)) ?? 'unknown';
  }

  /** Resolves when the server accepts writes, or has ended. */
  async promote(place: LegPlace, server: ProcessMark, signal: AbortSignal): Promise<void> {
    const { session, tools } = this.#parts;
    const role = { kind: 'primary', required: null } as const;
    const values = valuesOfPrimary(place.site, null);
    // A server that has just failed to reach the owner would first sleep for the rest of this interval.
    await writeOwnSettings(place, role, { ...values, wal_retrieve_retry_interval: '10ms' });
    signalIfRunning(server, 'SIGHUP');
    // A conflict with the replay may end the session, so the request is repeated.
    const ask = `select case when pg_is_in_recovery() then pg_promote(false) is null else true end`;
    let question = ask;
    while (isRunning(server)) {
      const answer = await place.setup.wait(session.query(place, question).catch(() => null));
      if (answer === 't') break;
      question = answer === null ? ask : 'select not pg_is_in_recovery()';
      await tools.clock.after(ASK_PROMOTION_EVERY_MS, signal);
    }
    await writeOwnSettings(place, role, values);
    signalIfRunning(server, 'SIGHUP');
  }

  /** @throws HoldfastError MIRROR_BUSY for a while, if a promotion would lose a slot with `failover = true` */
  async #requireSlots(place: LegPlace, server: ProcessMark): Promise<void> {
    const { session, tools } = this.#parts;
    const awaited = this.#awaited;
    if (awaited.slots.length === 0) return;
    awaited.untilMs ??= tools.clock.now() + COPY_SLOTS_WITHIN_MS;
    const copied = (await session.query(place, FAILOVER_SLOTS)).split('\n');
    const missing = awaited.slots.find((slot) => !copied.includes(slot));
    if (missing === undefined || tools.clock.now() >= awaited.untilMs) {
      this.#awaited = { slots: [] };
      return;
    }
    // The worker that copies the slots doubles its pause after each try, and a reload ends that pause.
    signalIfRunning(server, 'SIGHUP');
    throw new HoldfastError('MIRROR_BUSY', { detail: `it copies the slot ${missing}` });
  }

  /** The server binds to the floating addresses now, because it cannot add an address after its start. */
  async #launch(run: ApplicationRun, argv: readonly string[], { place, signal }: Copy) {
    using _ = allowNonlocalBind();
    await run.supervise(argv, signal);
    const hasBound = async () => {
      const lines = await linesOfPidFile(`${place.site.directory}/postmaster.pid`);
      return Number(lines[0]) === run.mainMark?.pid && Boolean(lines[7]);
    };
    while (run.isAlive() && !(await hasBound()))
      await this.#parts.tools.clock.after(LOOK_EVERY_MS / 5, signal);
  }

  async #untilStreaming(run: ApplicationRun, copy: Copy): Promise<void> {
    const { clock, home } = this.#parts.tools;
    const { place, signal } = copy;
    let idle = { sinceMs: clock.now(), readBytes: 0 };
    while (!this.#isStreaming) {
      if (!run.isAlive()) {
        const cause = causeIn(await run.output(OUTPUT_BYTES));
        if (!this.#isFreshCopy) await setCopying(place, true);
        throw stepFailure(`the standby has ended: ${cause}`);
      }
      const { readBytes, isBusy } = await activityOf(home.processes());
      if (isBusy || readBytes - idle.readBytes > IDLE_READ_BYTES)
        idle = { sinceMs: clock.now(), readBytes };
      if (clock.now() - idle.sinceMs >= STUCK_AFTER_MS) {
        const cause = causeIn(await run.output(OUTPUT_BYTES));
        await tryLogin(copy);
        await setCopying(place, true);
        throw new HoldfastError('MIRROR_BUSY', { detail: `a full copy follows: ${cause}` });
      }
      await clock.after(LOOK_EVERY_MS, signal);
    }
  }
}

/** The eighth line of the lock file. A standby that admits sessions says `ready` too. */
export async function lockState({ site }: LegPlace): Promise<string> {
  return (await linesOfPidFile(`${site.directory}/postmaster.pid`))[7] ?? '';
}

/** Of the process that replays. It is busy before it exists, and while it waits for the disk. */
async function activityOf(pids: readonly number[]) {
  const [pid] = await withTitle(/^postgres: (.*: )?startup/, pids);
  if (pid === undefined) return { readBytes: 0, isBusy: true };
  const readBytes = Number(/^rchar: (\d+)/.exec(textOf(`/proc/${pid}/io`))?.[1] ?? 0);
  return { readBytes, isBusy: processStat(pid)?.state === 'D' };
}

function valuesOfStandby(copy: Copy): Values {
  const { place, pairing, invitation } = copy;
  const connection = connectionOf(copy, standbyName(pairing));
  const onOrOff = invitation.syncsSlots ? 'on' : 'off';
  return {
    // So a promotion need not wait until the checkpointer has loaded a change.
    ...valuesOfPrimary(place.site, null),
    primary_conninfo: `${connection} password=${invitation.password}`,
    primary_slot_name: SLOT,
    wal_retrieve_retry_interval: '4s',
    hot_standby_feedback: onOrOff,
    ...(hasFailoverSlots(place.site) && { sync_replication_slots: onOrOff }),
  };
}
