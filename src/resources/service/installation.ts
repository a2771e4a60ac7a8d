/**
 * What this node has for a service: its accounts and the versions of its program. A standby cannot read the shared
 * disk, so it compares these facts with the committed record of the data.
 */
import type { DataRecord } from '../../cluster/service-data.ts';
import type { Clock } from '../../lib/clock.ts';
import { hasCode } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { withDeadline } from '../../linux/deadline.ts';
import { run } from '../../linux/process/run.ts';
import { idsOf } from '../../linux/process/user.ts';
import { OK, type Outcome } from '../agent.ts';
import { failed } from '../outcome.ts';
import type { Service } from './port.ts';
import { setupFailure } from './setup.ts';

export type Installation = {
  /** As in a `DataRecord`. An account that this node lacks is left out. */
  readonly accounts: readonly string[];
  /** The installed major versions, newest first. */
  readonly versions: readonly string[];
};

const LOOKUP_TIMEOUT_MS: Millis = 60_000;
const REFRESH_EVERY_MS: Millis = 10_000;
/** Well below the timeout of a preflight check. */
const FIRST_WAIT_MS: Millis = 2_000;

/** @throws HoldfastError if a program or the name service does not answer */
export async function readInstallation(service: Service): Promise<Installation> {
  const [account, versions = []] = await Promise.all([
    firstAccount(service.accounts),
    service.installedVersions?.(),
  ]);
  return { accounts: account === null ? [] : [account], versions };
}

async function firstAccount(names: readonly string[]): Promise<string | null> {
  for (const name of names) {
    try {
      return `${name}=${(await idsOf(name, { timeoutMs: LOOKUP_TIMEOUT_MS })).join(':')}`;
    } catch (error) {
      if (!hasCode(error, 'USER_UNKNOWN', 'USER_OUT_OF_REACH')) throw error;
    }
  }
  return null;
}

/** Asks `PROGRAM --version`. The first group of `pattern` is the major version. */
export async function versionOf(argv: readonly string[], pattern: RegExp): Promise<string> {
  const { stdout, stderr } = await run([...argv, '--version'], { timeoutMs: LOOKUP_TIMEOUT_MS });
  const version = pattern.exec(stdout)?.[1];
  if (version !== undefined) return version;
  throw setupFailure(`${argv[0]} names no version: ${(stderr || stdout).trim()}`);
}

/** Negative if version `a` is older than `b`. */
export function compareVersions(a: string, b: string): number {
  const [[majorA = 0, minorA = 0], [majorB = 0, minorB = 0]] = [numbersOf(a), numbersOf(b)];
  return majorA - majorB || minorA - minorB;
}

const numbersOf = (version: string) => version.split('.').map(Number);

/** Whether this installation can serve the recorded data. */
export function judgeFit(service: Service, installed: Installation, record: DataRecord): Outcome {
  const account = record.accounts.find((wanted) => !installed.accounts.includes(wanted));
  if (account !== undefined) return unfitAccount(account, installed.accounts);
  const fits = (version: string) =>
    service.readsOlderData
      ? compareVersions(version, record.version) >= 0
      : version === record.version;
  if (record.version === '' || installed.versions.some(fits)) return OK;
  const missing = `version ${record.version}`;
  return { ...failed('SERVICE_VERSION_UNFIT', lacking(missing, installed.versions)), missing };
}

export function unfitAccount(missing: string, here: readonly string[]): Outcome {
  return { ...failed('SERVICE_ACCOUNT_UNFIT', lacking(`the account ${missing}`, here)), missing };
}

const lacking = (what: string, here: readonly string[]) =>
  `the data need ${what}, but this node has ${here.join(', ') || 'none'}`;

/** Keeps a recent reading for the regular checks, which must not wait for a slow name service. */
export class RecentInstallation {
  readonly #service: Service;
  readonly #clock: Clock;
  #last: { readonly installed: Installation | null; readonly atMs: Millis } | null = null;
  #reading: Promise<void> | null = null;

  constructor(service: Service, clock: Clock) {
    this.#service = service;
    this.#clock = clock;
  }

  /** Null if the machine cannot tell. That is no reason to bar it: a start asks again, and reports the error. */
  async get(): Promise<Installation | null> {
    const clock = this.#clock;
    if (this.#last === null || clock.now() - this.#last.atMs >= REFRESH_EVERY_MS) {
      this.#reading ??= this.#read();
    }
    if (this.#last === null) {
      const work = async () => await this.#reading;
      await withDeadline({ clock, timeoutMs: FIRST_WAIT_MS, work, late: () => null });
    }
    return this.#last?.installed ?? null;
  }

  async #read(): Promise<void> {
    const installed = await readInstallation(this.#service).catch(() => null);
    this.#last = { installed, atMs: this.#clock.now() };
    this.#reading = null;
  }
}
