/** The steps of the node whose server is the primary. Reference: src/replica/README.md, "The rules". */
import { z } from 'zod';
import type { Clock } from '../../../../lib/clock.ts';
import type { Millis } from '../../../../lib/ids.ts';
import { isWithin } from '../../../../linux/mounts.ts';
import type { Invitation } from '../../../../replica/exchange.ts';
import type { MayCopy, Sample } from '../../../../replica/port.ts';
import type { LegPlace } from '../../legs.ts';
import { LIMITS } from './control-file.ts';
import {
  COPY_SLOTS_WITHIN_MS,
  FAILOVER_SLOTS,
  hasFailoverSlots,
  LET_SLOTS_ADVANCE,
} from './logical-slots.ts';
import { closeLogin, endSessions, openLogin, turnTlsOn } from './login.ts';
import { ROLE, standbyName, stepFailure, unsupported } from './names.ts';
import { commentOut, removeOverrides, valuesOfPrimary, writeOwnSettings } from './own-settings.ts';
import { queryApart, type Session } from './session.ts';
import { CREATE_SLOT } from './slot.ts';
import { firstUnreadable } from './user-files.ts';

/** A standby that has not got its first WAL yet has no position. */
const SAMPLE = `select json_build_object(
  'position', pg_current_wal_flush_lsn() - '0/0',
  'names', current_setting('synchronous_standby_names'),
  'isLoginOpen', exists (select from pg_authid where rolname = '${ROLE}' and rolreplication),
  'stream', (select json_build_object('pairing', substr(application_name, 10)::bigint,
      'isSynchronous', sync_state = 'sync', 'flushed', flush_lsn - '0/0', 'replayed', coalesce(replay_lsn - '0/0', 0))
    from pg_stat_replication
    where usename = '${ROLE}' and application_name ~ '^holdfast_[0-9]{1,15}$' and flush_lsn is not null
    order by backend_start desc limit 1))
  where not pg_is_in_recovery()`;
const sampleSchema = z.object({
  position: z.number(),
  names: z.string(),
  isLoginOpen: z.boolean(),
  stream: z
    .object({
      pairing: z.number(),
      isSynchronous: z.boolean(),
      flushed: z.number(),
      replayed: z.number(),
    })
    .nullable(),
});

const TIMELINE = `('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int`;
const FACTS = `select json_build_object(
  'identifier', (select system_identifier::text from pg_control_system()),
  'timeline', ${TIMELINE},
  'settings', (select json_object_agg(name, setting) from pg_settings where name ~ '^(max_|wal_|ssl$|archive_mode$)'),
  'tablespaces', (select coalesce(json_agg(pg_tablespace_location(oid)), '[]') from pg_tablespace))`;
const factsSchema = z.object({
  identifier: z.string(),
  timeline: z.number(),
  settings: z.record(z.string(), z.string()),
  tablespaces: z.array(z.string()),
});
export type Facts = z.infer<typeof factsSchema>;

/** Until the first checkpoint after a promotion, version 15's pg_rewind takes the old timeline for the present one. */
const CHECKPOINT_ON_NEW_TIMELINE = `select 'checkpoint' from pg_control_checkpoint()
  where timeline_id <> ${TIMELINE} \\gexec\n`;
const AUTO_FILE = `current_setting('data_directory') || '/postgresql.auto.conf'`;
/** The lines of the user's files that the server understands. */
const SOUND_LINES = `select string_agg(
    format('%s = ''%s''', name, replace(replace(setting, '\\', '\\\\'), '''', '''''')), E'\\n' order by seqno)
  from pg_file_settings where name is not null and error is distinct from 'unrecognized configuration parameter'
    and sourcefile not in (current_setting('config_file'), ${AUTO_FILE})`;
const FATAL_LINES = `from pg_file_settings
  where error is not null and (name is null or error = 'unrecognized configuration parameter')`;
const HAS_FATAL_LINE = `select exists (select ${FATAL_LINES})`;
const FATAL_OF_ALTER_SYSTEM = `select sourceline ${FATAL_LINES}
  and sourcefile = ${AUTO_FILE}`;
/** A full copy takes two senders. */
const LEAST = { max_wal_senders: 2, max_replication_slots: 1 } as const;
const RELOAD_WITHIN_MS: Millis = 2_000;
const LOOK_EVERY_MS: Millis = 2;
const END_WITHIN_MS: Millis = 5_000;

export class Primary {
  /** The user's files have an error, so the server runs with a copy of their other lines. */
  #isOnCopy = false;
  #confirmedMs: Millis | null = null;
  readonly #session: Session;
  readonly #clock: Clock;

  constructor(session: Session, clock: Clock) {
    this.#session = session;
    this.#clock = clock;
  }

  get isOnCopy(): boolean {
    return this.#isOnCopy;
  }

  /** Null: it is still in recovery. */
  async sample(place: LegPlace, required: number | null): Promise<Sample | null> {
    const answer = await this.#session.query(place, SAMPLE);
    if (answer === '') return null;
    const { names, ...sample } = sampleSchema.parse(JSON.parse(answer));
    return { ...sample, atMs: this.#clock.now(), isInForce: names === namesOf(required) };
  }

  async facts(place: LegPlace): Promise<Facts> {
    return factsSchema.parse(JSON.parse(await this.#session.query(place, FACTS)));
  }

  async open(
    place: LegPlace,
    password: string,
    mayCopy: MayCopy,
  ): Promise<Omit<Invitation, 'settings'>> {
    const facts = await this.facts(place);
    const { identifier, settings } = facts;
    refuseUnfit(place, facts);
    // The search and the size each visit all files of the database.
    const isForCopy = await mayCopy(identifier);
    const unreadable = isForCopy ? await firstUnreadable(place) : '';
    if (settings['ssl'] !== 'on') await turnTlsOn(place);
    await queryApart(place, endSessions('false', END_WITHIN_MS));
    await openLogin(place, password);
    await queryApart(
      place,
      `select pg_reload_conf(); ${CREATE_SLOT}; ${CHECKPOINT_ON_NEW_TIMELINE}`,
    );
    const size = 'select sum(pg_database_size(oid)) from pg_database';
    const slots = syncsSlots(place, facts) ? await this.#session.query(place, FAILOVER_SLOTS) : '';
    return {
      password,
      failoverSlots: slots.match(/\w+/g) ?? [],
      ...(unreadable !== '' && { unreadable }),
      identifier,
      limits: Object.fromEntries(Object.keys(LIMITS).map((name) => [name, Number(settings[name])])),
      syncsSlots: syncsSlots(place, facts),
      tablespaces: facts.tablespaces.filter((path) => path.startsWith('/')),
      databaseBytes: isForCopy ? Number(await queryApart(place, size)) : 0,
    };
  }

  /** The first half of `ReplicaPort.require`. */
  async keepOnly(place: LegPlace, pairing: number): Promise<void> {
    const keepsPassword = syncsSlots(place, await this.facts(place));
    // The worker that copies logical slots has this name too. It would lose its work, and pause for ten seconds.
    const isOfPairing = `application_name = '${standbyName(pairing)}'`;
    const streams = `select count(*) from pg_stat_replication where usename = '${ROLE}' and ${isOfPairing}`;
    await this.#session.query(place, `${closeLogin(keepsPassword)}${endSessions(isOfPairing)}`);
    const count = await this.#session.query(place, streams);
    if (count !== '1') throw stepFailure(`${count} standbys are connected`);
  }

  /** Writes the setting. It needs no answer of the server, because commits may wait for it. */
  async tell(place: LegPlace, required: number | null, users?: string): Promise<void> {
    const values = valuesOfPrimary(place.site, required);
    await writeOwnSettings(place, { kind: 'primary', required }, values, users);
    this.#isOnCopy = users !== undefined;
  }

  /**
   * Resolves when the server has loaded what `tell` has written. It loads nothing while a line of the user's files has
   * a wrong name or syntax, and such a typo must not keep the commits waiting for a dead standby.
   */
  async enforce(place: LegPlace, required: number | null): Promise<void> {
    const session = this.#session;
    const isInForce = async () =>
      (await session.query(place, 'show synchronous_standby_names')) === namesOf(required);
    if (await isInForce()) return;
    await removeOverrides(place);
    await commentOut(
      place,
      (await session.query(place, FATAL_OF_ALTER_SYSTEM)).match(/\d+/g) ?? [],
    );
    if ((await session.query(place, HAS_FATAL_LINE)) === 't')
      await this.tell(place, required, await session.query(place, SOUND_LINES));
    await session.query(place, 'select pg_reload_conf()');
    const untilMs = this.#clock.now() + RELOAD_WITHIN_MS;
    while (!(await isInForce())) {
      if (this.#clock.now() >= untilMs)
        throw stepFailure(
          'the server does not load synchronous_standby_names; check postgresql.auto.conf',
        );
      await this.#clock.after(LOOK_EVERY_MS);
    }
  }

  async endStreams(place: LegPlace): Promise<void> {
    await this.#session.query(place, `${closeLogin(false)}${endSessions('false')}`);
  }

  /**
   * Only the checkpointer tells the commits to wait, and it loads its settings between two checkpoints. It may have
   * taken the first request before it saw the reload.
   */
  async confirm(place: LegPlace): Promise<number> {
    const position = `select pg_current_wal_flush_lsn() - '0/0'`;
    const confirmed = Number(await queryApart(place, `checkpoint; checkpoint; ${position}`));
    this.#confirmedMs = this.#clock.now();
    return confirmed;
  }

  /** While a new standby may wait for its copies of the slots (`logical-slots.ts`). */
  async letSlotsAdvance(place: LegPlace): Promise<void> {
    const isNew =
      this.#confirmedMs !== null && this.#clock.now() < this.#confirmedMs + COPY_SLOTS_WITHIN_MS;
    if (isNew && hasFailoverSlots(place.site)) await this.#session.query(place, LET_SLOTS_ADVANCE);
  }
}

const namesOf = (required: number | null): string =>
  required === null ? '' : standbyName(required);

function syncsSlots({ site }: LegPlace, { settings }: Facts): boolean {
  return hasFailoverSlots(site) && settings['wal_level'] === 'logical';
}

function refuseUnfit({ site }: LegPlace, { settings, tablespaces }: Facts): void {
  if (settings['wal_level'] === 'minimal')
    throw unsupported('wal_level must be replica or logical');
  for (const [name, least] of Object.entries(LEAST))
    if (Number(settings[name]) < least) throw unsupported(`${name} must be at least ${least}`);
  const outside = tablespaces.find((path) => path.startsWith('/') && !isWithin(path, site.copied));
  if (outside !== undefined)
    throw unsupported(`the tablespace in ${outside} lies outside ${site.copied}`);
}
