/**
 * A primary that turns Holdfast's login away, because its connections are used up or `pg_hba.conf` was edited. Its
 * commits must not wait for ever for a standby that has gone, so its processes tell whether the stream still exists.
 * A stream to a standby that hangs ends at `wal_sender_timeout`.
 */
import type { Clock } from '../../../../lib/clock.ts';
import type { Millis } from '../../../../lib/ids.ts';
import {
  isRunning,
  markOf,
  newestProcessesFirst,
  type ProcessMark,
  statusOf,
} from '../../../../linux/process/process.ts';
import type { Sample } from '../../../../replica/port.ts';
import type { LegPlace } from '../../legs.ts';
import { withTitle } from '../shutdown.ts';
import { programOf } from './control-file.ts';
import { ROLE } from './names.ts';

/** A primary that crashes or stops also ends its stream, so the standby is not given up in haste. */
const REFUSED_FOR_MS: Millis = 3_000;
const SENDER = new RegExp(`^postgres: (.*: )?walsender ${ROLE} `);

export class UnreachablePrimary {
  readonly #clock: Clock;
  readonly #server: ProcessMark;
  readonly #sinceMs: Millis;
  /** Undefined: it has not been searched for. No new one can log in meanwhile. */
  #senders: readonly ProcessMark[] | undefined;

  /** The server says that it is ready, and has just refused a login. */
  constructor(clock: Clock, server: ProcessMark) {
    this.#clock = clock;
    this.#server = server;
    this.#sinceMs = clock.now();
  }

  /** Stands in for the server's answer once the stream has ended. Null: nothing is known. */
  async sample(place: LegPlace): Promise<Sample | null> {
    const atMs = this.#clock.now();
    if (atMs < this.#sinceMs + REFUSED_FOR_MS) return null;
    this.#senders ??= await this.#findSenders();
    if (this.#senders.some(isRunning) || !(await admitsClients(place))) return null;
    return { atMs, position: 0, isInForce: true, isLoginOpen: false, stream: null };
  }

  async #findSenders(): Promise<readonly ProcessMark[]> {
    const isChild = (pid: number) => statusOf(pid, 'PPid') === this.#server.pid;
    const pids = await withTitle(SENDER, newestProcessesFirst().filter(isChild));
    return pids.flatMap((pid) => markOf(pid) ?? []);
  }
}

/** It needs no login. After a crash, the server refuses everybody while it waits for a child on a disk that hangs. */
async function admitsClients(place: LegPlace): Promise<boolean> {
  const { site, setup } = place;
  const program = programOf(place, 'pg_isready');
  return (await setup.ask(program, '-h', site.run, '-p', `${site.port}`)).status === 0;
}
