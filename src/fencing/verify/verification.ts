/**
 * Runs the checks on one or two initiators. Each check begins and ends on a disk without keys and with its original
 * data.
 *
 * A foreign key ends the verification, since another machine has begun to use the disk. A cluster in turn refuses a
 * disk with the verification's keys. The caller proves that the disk is idle (`subject.ts`).
 */
import { HoldfastError } from '../../lib/error.ts';
import type { ReservationKey } from '../fence-device.ts';
import { formatKey } from '../protocol/key.ts';
import { isVerificationKey, verificationKeys } from './keys.ts';
import { inNvmeTerms, NVME_CHECKS } from './nvme-plan.ts';
import { CHECKS, type Suitability, verdictOf } from './plan.ts';
import { ask, judged, preempt, register, runTalk, write } from './talk.ts';
import type { Check, Finding, Initiator, Judgement, Talk, Who } from './types.ts';

export type VerificationOptions = {
  readonly first: Initiator;
  readonly second: Initiator | null;
  /** Other data may be written, and are restored. */
  readonly scratch: boolean;
  /** 0 … 2²⁴−1: tells this run's keys from another's. */
  readonly run: number;
  /** Ends the verification between two commands. It still cleans up. */
  readonly signal: AbortSignal;
};

export type Report = {
  readonly identity: string;
  readonly verdict: Suitability;
  readonly findings: readonly Finding[];
};

/** To clean up, also after the operator gave up. */
const CLEANING_MS = 30_000;

/**
 * @throws HoldfastError DISK_IDENTITY_MISMATCH, RESERVATIONS_UNSUPPORTED, FOREIGN_RESERVATION, DISK_PATHS_LOST,
 *   DISK_NOT_RESTORED, VERIFICATION_ENDED
 */
export async function verify(given: VerificationOptions): Promise<Report> {
  const { signal } = given;
  const identity = await run(sameIdentity(given), given, signal);
  const options = await run(withAptpl(given), given, signal);
  await run(removeKeys(options), options, signal);
  const before = await run(readData(), options, signal);
  const findings: Finding[] = [];
  const { isNvme } = given.first;
  for (const check of isNvme ? NVME_CHECKS : CHECKS) {
    const result = await runCheck(check, options, before);
    findings.push(...(Array.isArray(result) ? result : [{ check: check.name, ...result }]));
  }
  return {
    identity,
    verdict: verdictOf(findings),
    findings: isNvme ? findings.map(inNvmeTerms) : findings,
  };
}

function run<T>(talk: Talk<T>, options: VerificationOptions, signal: AbortSignal): Promise<T> {
  return runTalk(talk, ({ who, verb }) => of(options, who).ask(verb, signal));
}

async function runCheck(
  check: Check,
  options: VerificationOptions,
  before: string,
): Promise<Judgement | Finding[]> {
  const { scratch, second, signal } = options;
  if (check.withoutSecond !== undefined && second === null) {
    return judged('unproven', 'not tried: it needs a second node or path', check.withoutSecond);
  }
  const keys = verificationKeys(options.run);
  const talk = check.talk({
    second: second !== null,
    scratch,
    keys,
    isNvme: options.first.isNvme === true,
  });
  let offline: Who | null = null;
  try {
    return await runTalk(talk, async ({ who, verb }) => {
      if (signal.aborted) throw new HoldfastError('VERIFICATION_ENDED', { check: check.name });
      if (verb.kind === 'lose-path') offline = who;
      if (verb.kind === 'regain-path') offline = null;
      const answer = await of(options, who).ask(verb, signal);
      const silent = answer.kind === 'path-lost' || answer.kind === 'timeout';
      if (!silent || offline === who || signal.aborted) return answer;
      // An unplanned path loss says nothing about the disk, so the check must not judge it.
      const context = { check: check.name, device: of(options, who).name, command: verb.kind };
      throw new HoldfastError('DISK_PATHS_LOST', { ...context, answer: answer.kind });
    });
  } finally {
    await run(cleanUp(options, before), options, AbortSignal.timeout(CLEANING_MS));
  }
}

/** Brings the paths back, ends all writes, removes our keys and restores the data. */
function* cleanUp(options: VerificationOptions, before: string): Talk<void> {
  for (const who of both(options)) {
    yield { who, verb: { kind: 'regain-path' } };
    yield { who, verb: { kind: 'end-writes' } };
  }
  yield* removeKeys(options);
  if ((yield* readData()) === before) return;
  yield* write('first', before);
  yield* ask('first', { kind: 'synchronize-cache' });
  if ((yield* readData()) === before) return;
  throw new HoldfastError('DISK_NOT_RESTORED', { device: options.first.name });
}

/** Removes the keys of this verification. Throws FOREIGN_RESERVATION if another key remains. */
function* removeKeys(options: VerificationOptions): Talk<void> {
  const keys = verificationKeys(options.run);
  if ((yield* readKeys(options)).length === 0) return;
  // Try our own keys, not the listed ones: a disk that keeps fewer than 64 bits lists other values.
  for (const who of both(options)) {
    for (const current of Object.values(keys)) yield* register(who, current, 0n);
  }
  // These keys belong to a node that no longer answers.
  const left = (yield* readKeys(options)).filter((key) => Object.values(keys).includes(key));
  if (left.length > 0) yield* register('first', 0n, keys.first);
  for (const victim of left) {
    const kind = yield* preempt('first', keys.first, victim, { type: 1, abort: true });
    if (kind !== 'good') yield* preempt('first', keys.first, victim, { type: 1, abort: false });
  }
  if (left.length > 0) yield* register('first', keys.first, 0n);
  const [key] = yield* readKeys(options);
  if (key === undefined) return;
  const what = isVerificationKey(key)
    ? 'left by a verification that was cut short: remove it with `holdfast disk release`'
    : 'another machine or cluster uses the disk';
  throw new HoldfastError('FOREIGN_RESERVATION', { key: formatKey(key), what });
}

function* readKeys(options: VerificationOptions): Talk<readonly ReservationKey[]> {
  const answer = yield* ask('first', { kind: 'read-keys' });
  if (answer.kind === 'keys') return answer.keys;
  const { name } = options.first;
  if (answer.kind === 'not-supported') {
    throw new HoldfastError('RESERVATIONS_UNSUPPORTED', { device: name });
  }
  throw new HoldfastError('DISK_PATHS_LOST', { device: name, answer: answer.kind });
}

function* readData(): Talk<string> {
  const answer = yield* ask('first', { kind: 'read' });
  if (answer.kind === 'data') return answer.data;
  throw new HoldfastError('DISK_PATHS_LOST', { read: answer.kind });
}

/** Leaves APTPL out for a target without PTPL_C. Otherwise every REGISTER, and so every check, would fail. */
function* withAptpl(options: VerificationOptions): Talk<VerificationOptions> {
  const answer = yield* ask('first', { kind: 'capabilities' });
  if (answer.kind === 'capabilities' && answer.capabilities.aptpl) return options;
  const volatile = (initiator: Initiator): Initiator => ({
    ...initiator,
    ask: (verb, signal) => {
      return initiator.ask('aptpl' in verb ? { ...verb, aptpl: false } : verb, signal);
    },
    close: () => initiator.close(),
  });
  const { first, second } = options;
  return { ...options, first: volatile(first), second: second === null ? null : volatile(second) };
}

function* sameIdentity(options: VerificationOptions): Talk<string> {
  const found = new Map<string, string>();
  for (const who of both(options)) {
    const answer = yield* ask(who, { kind: 'identity' });
    const { name } = of(options, who);
    if (answer.kind === 'not-supported') throw new HoldfastError('DISK_IDENTITY_UNKNOWN', { name });
    if (answer.kind !== 'identity') {
      throw new HoldfastError('DISK_PATHS_LOST', { device: name, answer: answer.kind });
    }
    found.set(answer.identity, name);
  }
  const [identity, another] = found.keys();
  if (identity === undefined || another !== undefined) {
    throw new HoldfastError('DISK_IDENTITY_MISMATCH', Object.fromEntries(found));
  }
  return identity;
}

function of({ first, second }: VerificationOptions, who: Who): Initiator {
  return who === 'first' || second === null ? first : second;
}

function both({ second }: VerificationOptions): readonly Who[] {
  return second === null ? ['first'] : ['first', 'second'];
}
