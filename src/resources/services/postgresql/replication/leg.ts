/**
 * PostgreSQL's adapter of `replica/port.ts`. It knows which server runs on the data, and passes each step to
 * `primary.ts` or `standby.ts`.
 */
import type { Generation } from '../../../../cluster/mirror-generation.ts';
import { WITHDRAWN } from '../../../../lib/clock.ts';
import { HoldfastError } from '../../../../lib/error.ts';
import type { Millis } from '../../../../lib/ids.ts';
import { abortable, pollUntil, withDeadline } from '../../../../linux/deadline.ts';
import { KeyedMutex } from '../../../../linux/keyed-mutex.ts';
import {
  isRunning,
  markOf,
  type ProcessMark,
  signalIfRunning,
} from '../../../../linux/process/process.ts';
import type { Invitation, Label, LegReading, Update } from '../../../../replica/exchange.ts';
import type { Following, MayCopy, Sample, Server, Space } from '../../../../replica/port.ts';
import { firstBytes, pidIn } from '../../../programs/application/pid-file.ts';
import type { ApplicationRun } from '../../../programs/application-run.ts';
import type { Leg, LegPlace, LegTools } from '../../legs.ts';
import { warmCache } from '../../warm-cache.ts';
import { localAccess } from '../local-access.ts';
import { holderOfLock } from '../locks.ts';
import { settingOf } from '../settings.ts';
import { archiveTheRest, gatherArchive } from './archive.ts';
import { ArchiveDuplicates } from './archive-duplicates.ts';
import { CarriedSettings } from './carried-settings.ts';
import { readControl, readControlFields } from './control-file.ts';
import { probeDisk, spaceOf } from './disk.ts';
import { advanceGeneration, readLeg, writeAmongData, writeLabel } from './leg-files.ts';
import { stepFailure } from './names.ts';
import {
  lacksOwnSettings,
  ownOptions,
  type Role,
  readRole,
  removeOverrides,
  removeOwnSettings,
} from './own-settings.ts';
import { Primary } from './primary.ts';
import { Session } from './session.ts';
import { dropSlotIfLarge } from './slot.ts';
import { launchOf, lockState, Standby } from './standby.ts';
import { LAST_REPLAY_OPTIONS } from './standby-options.ts';
import { UnreachablePrimary } from './unreachable.ts';

/** After a fast shutdown of this long, the server is killed. It then replays more at its next start. */
const STOP_WITHIN_MS: Millis = 10_000;
/** A standby that does not answer within this time is started anew. */
const ANSWER_WITHIN_MS: Millis = 2_000;
/** Tells Holdfast's `recovery.signal` from that of an operator's restore. */
const OWN_SIGNAL = 'This standby is being promoted by Holdfast.';
const NEVER = new AbortController().signal;

/** What does not change while a primary runs. */
type Archiving = { readonly isOn: boolean; readonly segmentBytes: number };

export class PostgresqlLeg implements Leg {
  readonly #tools: LegTools;
  readonly #session = new Session();
  readonly #settings = new CarriedSettings();
  readonly #primary: Primary;
  readonly #standby: Standby;
  /** One look at the server at a time, and one change of the standby's files. */
  readonly #turns = new KeyedMutex();
  /** The main process of any server on the data, and the place where it was found. */
  #found: { readonly mark: ProcessMark; readonly place: LegPlace } | null = null;
  /** An operator has started that server without the file of own settings, so its commits wait for nobody. */
  #isUntold = false;
  #unreachable: UnreachablePrimary | null = null;
  #hasStandby = false;
  /** What the file of own settings says. Undefined: this daemon has not read it. */
  #role: Role | null | undefined;
  #sample: Sample | null = null;
  #archiving: Archiving | null = null;
  #warming: AbortController | null = null;
  #duplicates: ArchiveDuplicates | null = null;

  constructor(tools: LegTools) {
    const session = this.#session;
    this.#tools = tools;
    this.#primary = new Primary(session, tools.clock);
    this.#standby = new Standby({ tools, session, settings: this.#settings });
  }

  look(): Server {
    const role = this.#role;
    if (this.#hasStandby)
      return { kind: 'standby', pairing: role?.kind === 'standby' ? role.pairing : null };
    if (this.#found === null) return { kind: 'none' };
    const untold = this.#isUntold && { isUntold: true };
    return { kind: 'primary', required: this.#required, ...untold, sample: this.#sample };
  }

  refresh(): Promise<void> {
    return this.#turns.run('look', async () => {
      try {
        await this.#findServer();
        this.#sample = await this.#takeSample();
      } catch (error) {
        if (!(error instanceof HoldfastError)) throw error;
        this.#sample = null;
      }
    });
  }

  close(): void {
    this.#session.close();
  }

  async readLeg(): Promise<LegReading> {
    const place = await this.#tools.locate(NEVER);
    const isKnown = this.#found !== null && isRunning(this.#found.mark);
    const reading = await readLeg(place);
    return { ...reading, isRunning: isKnown || (await this.#holder(place)) !== null };
  }

  async writeLabel(label: Label): Promise<void> {
    await writeLabel(await this.#tools.locate(NEVER), label);
  }

  writeGeneration(generation: Generation): Promise<void> {
    return advanceGeneration(this.#server.place, generation);
  }

  async measure(): Promise<Space> {
    return await probeDisk(this.#found?.place ?? (await this.#tools.locate(NEVER)));
  }

  async open(password: string, signal: AbortSignal, mayCopy: MayCopy): Promise<Invitation> {
    const place = await this.#tools.locate(signal);
    await this.#readArchiving();
    const invitation = await this.#primary.open(place, password, mayCopy);
    const { settings, fault } = await this.#settings.read(place);
    if (fault !== null) throw stepFailure(`a standby would not start with the settings: ${fault}`);
    await this.refresh();
    return { ...invitation, settings };
  }

  async require(pairing: number): Promise<void> {
    await this.#primary.keepOnly(this.#server.place, pairing);
    await this.#setRequired(pairing);
    await this.refresh();
  }

  async confirm(signal: AbortSignal): Promise<number> {
    return await this.#primary.confirm(await this.#tools.locate(signal));
  }

  async release(): Promise<void> {
    await this.#setRequired(null);
    await this.#primary.endStreams(this.#server.place);
    await this.refresh();
  }

  async tend(): Promise<void> {
    const { place, mark } = this.#server;
    // A smart shutdown waits for every session.
    if ((await lockState(place)) === 'stopping') return this.#session.close();
    await this.#readArchiving();
    await this.#session.query(place, dropSlotIfLarge(await spaceOf(place), place.site));
    await this.#duplicates?.tend(place);
    await this.#primary.letSlotsAdvance(place);
    if (!this.#primary.isOnCopy || (await this.#settings.read(place)).fault !== null) return;
    await this.#turns.run('role', () => this.#primary.tell(place, this.#required));
    signalIfRunning(mark, 'SIGHUP');
  }

  async gather(digest: string | null): Promise<Update> {
    const place = this.#found?.place ?? (await this.#tools.locate(NEVER));
    const { isOn, segmentBytes } = this.#archiving ?? (await archivingOfFiles(place));
    const checkpoint = (await readControl(place))?.redo ?? 0;
    const archive = await gatherArchive(place, segmentBytes, checkpoint);
    const { settings, fault } = await this.#settings.read(place);
    const isDue = fault === null && settings.digest !== digest;
    const off = !isOn && { unarchivedFrom: null };
    return { ...archive, ...off, checkpoint, ...(isDue && { settings }) };
  }

  async follow(following: Following, signal: AbortSignal): Promise<void> {
    await this.stop();
    const place = await this.#tools.locate(signal);
    await removeOwnSettings(place);
    this.#role = null;
    try {
      await this.#standby.follow(following, signal, () => {
        this.#role = { kind: 'standby', pairing: following.pairing, launch: launchOf(place) };
      });
    } catch (error) {
      await this.stop();
      throw error;
    }
    // The replay reads only the pages that are written.
    this.#warming = new AbortController();
    void warmCache(place.site.directory, {
      prefix: place.setup.prefix,
      signal: this.#warming.signal,
    });
    await this.refresh();
  }

  accept(pairing: number, update: Update): Promise<string> {
    return this.#turns.run('standby', async () => {
      if (this.#found === null) await this.refresh();
      const server = this.look();
      if (server.kind !== 'standby' || server.pairing !== pairing)
        throw new HoldfastError('MIRROR_CHANGED', { detail: `it has left pairing ${pairing}` });
      const { place, mark } = this.#server;
      return await this.#standby.accept(place, mark, update, await spaceOf(place));
    });
  }

  async stop(): Promise<void> {
    const { clock, home } = this.#tools;
    const bound = { clock, timeoutMs: STOP_WITHIN_MS };
    this.#warming?.abort(WITHDRAWN);
    // An update may wait for a server that hangs.
    this.#session.close();
    await this.#turns.run('standby', async () => {
      await this.refresh();
      const mark = this.#found?.mark;
      // The children of a server outside the cgroup end only if it tells them to.
      for (const name of this.#hasStandby
        ? (['SIGINT'] as const)
        : (['SIGINT', 'SIGQUIT'] as const)) {
        if (mark !== undefined) signalIfRunning(mark, name);
        await pollUntil(bound, () => mark === undefined || !isRunning(mark));
      }
      await home.kill(bound);
      await this.refresh();
      if (this.#found !== null) throw stepFailure(`process ${this.#found.mark.pid} does not end`);
    });
  }

  async isPromotable(place: LegPlace): Promise<boolean> {
    const role = this.#role;
    if (!this.#hasStandby || this.#found === null || role?.kind !== 'standby') return false;
    if (role.launch !== launchOf(place)) return false;
    const answers = withDeadline({
      clock: this.#tools.clock,
      timeoutMs: ANSWER_WITHIN_MS,
      work: () => this.#session.query(place, 'select 1').then(Boolean, () => false),
      late: () => false,
    });
    const found = await Promise.all([answers, localAccess.hasFirstAddress?.(place.site)]);
    return found.every(Boolean);
  }

  async prepareLaunch(place: LegPlace, signal: AbortSignal): Promise<readonly string[]> {
    const { site, setup } = place;
    const { host } = this.#tools;
    // The recovery may fail, so the standby stays current until the server answers. Its commits wait meanwhile.
    const last = this.#role?.kind === 'primary' ? this.#role.required : null;
    const required = last !== null && (await abortable(host.isPaired(last), signal)) ? last : null;
    if (required === null) await host.take(signal);
    const [standby, recovery] = [
      `${site.directory}/standby.signal`,
      `${site.directory}/recovery.signal`,
    ];
    if (await this.#tools.home.isInhabited()) await this.stop();
    await removeOverrides(place);
    await this.#tell(place, required);
    if ((await setup.metadata(standby)) !== null) {
      await writeAmongData(place, 'recovery.signal', OWN_SIGNAL);
      await setup.run('sh', '-c', 'rm "$0" && sync -d "$1"', standby, site.directory);
    }
    const isPromoted = (await firstBytes(recovery).catch(() => '')).startsWith(OWN_SIGNAL);
    return [...ownOptions(site), ...(isPromoted ? LAST_REPLAY_OPTIONS : [])];
  }

  async promote(place: LegPlace, run: ApplicationRun, signal: AbortSignal): Promise<void> {
    const { mark } = this.#server;
    // The start warms the cache once more, when clients no longer wait.
    this.#warming?.abort(WITHDRAWN);
    // From now on, no update of the old owner is accepted.
    this.#role = { kind: 'primary', required: null };
    await this.#tools.home.handOver(mark, run);
    await this.#turns.run('role', () => this.#standby.promote(place, mark, signal));
  }

  get #required(): number | null {
    return this.#role?.kind === 'primary' && !this.#isUntold ? this.#role.required : null;
  }

  /** @throws HoldfastError REPLICA_STEP_FAILED */
  get #server(): { readonly mark: ProcessMark; readonly place: LegPlace } {
    if (this.#found === null) throw stepFailure('the server does not run');
    return this.#found;
  }

  #tell(place: LegPlace, required: number | null): Promise<void> {
    return this.#turns.run('role', async () => {
      await this.#primary.tell(place, required);
      this.#role = { kind: 'primary', required };
    });
  }

  async #setRequired(required: number | null): Promise<void> {
    const { place, mark } = this.#server;
    await this.#tell(place, required);
    signalIfRunning(mark, 'SIGHUP');
    await this.#turns.run('role', () => this.#primary.enforce(place, required));
  }

  /** The first call for each primary also hands the archiver what the old primary may have left. */
  async #readArchiving(): Promise<void> {
    if (this.#archiving !== null) return;
    const { place, mark } = this.#server;
    const { settings, timeline } = await this.#primary.facts(place);
    const segmentBytes = Number(settings['wal_segment_size']);
    const wal = { segmentBytes, timeline };
    // A reload wakes the archiver, which would otherwise look within a minute.
    if (await this.#turns.run('archive', () => archiveTheRest(place, wal)))
      signalIfRunning(mark, 'SIGHUP');
    const isOn = settings['archive_mode'] !== 'off';
    this.#archiving = { isOn, segmentBytes };
    this.#duplicates = isOn ? new ArchiveDuplicates(this.#session, wal) : null;
  }

  async #findServer(): Promise<void> {
    const { home, locate } = this.#tools;
    this.#hasStandby = await home.isInhabited();
    if (this.#found !== null && isRunning(this.#found.mark)) return;
    [this.#found, this.#sample, this.#archiving, this.#unreachable] = [null, null, null, null];
    this.#isUntold = false;
    this.#session.close();
    const place = await locate(NEVER);
    if (this.#role === undefined) {
      const role = await readRole(place.site);
      this.#role ??= role;
    }
    const mark = await this.#holder(place);
    const isUntold = mark !== null && (await lacksOwnSettings(place.site, mark));
    this.#hasStandby = await home.isInhabited();
    [this.#found, this.#isUntold] = [mark && { mark, place }, isUntold];
  }

  async #holder({ site, setup }: LegPlace): Promise<ProcessMark | null> {
    // Only a process that exists is worth the programs of the whole check.
    if (markOf(Math.abs(await pidIn(`${site.directory}/postmaster.pid`))) === null) return null;
    const pid = await holderOfLock(site, setup);
    return pid === null ? null : markOf(pid);
  }

  async #takeSample(): Promise<Sample | null> {
    if (this.#found === null || this.#hasStandby) return null;
    const { place, mark } = this.#found;
    if (!this.#session.isOpen && (await lockState(place)) !== 'ready') return null;
    const sample = await this.#ask(place).catch((error: unknown) => {
      if (!(error instanceof HoldfastError)) throw error;
      this.#unreachable ??= new UnreachablePrimary(this.#tools.clock, mark);
      return this.#unreachable.sample(place);
    });
    return isRunning(mark) ? sample : null;
  }

  async #ask(place: LegPlace): Promise<Sample | null> {
    const first = await this.#primary.sample(place, this.#required);
    this.#unreachable = null;
    // When the main process dies, the stream may end a moment before this session. The standby must stay current then.
    const hasEnded = first?.stream === null && this.#sample?.stream !== null;
    return hasEnded ? await this.#primary.sample(place, this.#required) : first;
  }
}

/** For a primary that has stopped. */
async function archivingOfFiles(place: LegPlace): Promise<Archiving> {
  const [mode, field] = await Promise.all([
    settingOf('archive_mode', place.site, place.setup),
    readControlFields(place),
  ]);
  return { isOn: mode !== 'off', segmentBytes: field('Bytes per WAL segment') };
}
