/**
 * The probe of a service. A restart cannot fix a wrong password or a missing client program, so any answer of the
 * server proves that it is alive.
 *
 * A probe has up to two steps. The *query* logs in with the server's own client, as a user without rights. If it does
 * not succeed, the daemon sends a *greeting* in the server's protocol, which needs no program, account or password.
 * The greeting uses the TCP port, because the service's user controls the path of the Unix socket.
 *
 * | Finding | Outcome |
 * |---|---|
 * | the query succeeds | well |
 * | the server says that it starts or recovers | busy |
 * | any other answer, or the server closes the connection | degraded |
 * | the greeting cannot be sent | PROBE_CANNOT_RUN |
 * | silence that the kernel explains (`silence.ts`) | degraded |
 * | other silence, nothing listens, or an answer that the type lists as fatal | a failure |
 */
import { assertDefined } from '../../lib/assert.ts';
import { monotonicClock as clock } from '../../linux/clock.ts';
import { firstAnswer, type Greeting } from '../../linux/network/first-answer.ts';
import type { UserAndGroup } from '../../linux/process/user.ts';
import { OK, type Outcome } from '../agent.ts';
import { isTrouble } from '../programs/busy-spells.ts';
import {
  askPrograms,
  type Call,
  cannotRun,
  degraded,
  type ProbeOptions,
  refuses,
  silent,
} from '../programs/readiness.ts';
import { as, type Service, type Site } from './port.ts';
import { type Silences, watchForSilence } from './silence.ts';

export type Protocol = Silences & {
  /** Returns `degraded` only for an answer that is certainly the server's, and `refuses` for any other trouble. */
  readonly query?: (site: Site, call: Call) => Promise<Outcome>;
  /** Answers to the query that only a restart fixes. */
  readonly fatal?: RegExp;
  readonly greeting: (site: Site) => Greeting;
  /** Whether the operator's settings may make a healthy server hang up, or speak another protocol. Default: no. */
  readonly takesAnyAnswer?: (site: Site) => Promise<boolean>;
  /** Judges the answer to the greeting: well, degraded or starting. */
  readonly judge: (answer: string, bound: ProbeOptions) => Outcome | Promise<Outcome>;
};

/** A client program that hangs must leave time for the greeting. */
const QUERY_SHARE = 2 / 3;

export function probeOf(protocol: Protocol): Service['probe'] {
  return async (site, bound) => {
    const { query, fatal } = protocol;
    if (query === undefined) return await greet(protocol, site, bound);
    const untilMs = clock.now() + bound.timeoutMs;
    const timeoutMs = bound.timeoutMs * QUERY_SHARE;
    const queried = await askPrograms((call) => query(site, call), { ...bound, timeoutMs });
    if (queried.status === 0 || queried.code === 'APPLICATION_STARTING') return queried;
    if (fatal?.test(queried.detail)) return refuses(queried.detail);
    const greeted = await greet(protocol, site, { ...bound, timeoutMs: untilMs - clock.now() });
    if (greeted.code === 'APPLICATION_STARTING') return greeted;
    if (queried.code === 'APPLICATION_DEGRADED') return queried;
    if (isTrouble(greeted) || greeted.code === 'PROBE_CANNOT_RUN') return greeted;
    return degraded([greeted.detail, queried.detail].filter(Boolean).join('; '));
  };
}

async function greet(protocol: Protocol, site: Site, bound: ProbeOptions): Promise<Outcome> {
  const endpoint = { host: assertDefined(site.ips[0], 'a floating address'), port: site.port };
  const untilMs = clock.now() + bound.timeoutMs;
  const send = () =>
    firstAnswer(endpoint, protocol.greeting(site), {
      clock,
      signal: bound.signal,
      timeoutMs: untilMs - clock.now(),
    });
  const explainSilence = watchForSilence(protocol, site, bound.cgroup ?? null);
  const first = await send();
  // A server that exits also closes its connections, but only once.
  const answer = first.kind === 'closed' ? await send() : first;
  const hasReacted = answer.kind === 'answered' || answer.kind === 'closed';
  if (hasReacted && (await protocol.takesAnyAnswer?.(site))) return OK;
  switch (answer.kind) {
    case 'answered':
      return await protocol.judge(answer.text, bound);
    case 'closed':
      return degraded('the server closes the connection: it is full, or does not admit this node');
    case 'unconnected':
      return answer.error.code === 'ECONNREFUSED'
        ? refuses(answer.error.message)
        : cannotRun(answer.error.message);
    case 'silent': {
      const reason = await explainSilence(answer);
      return reason === null ? silent(`${site.endpoints[0]} is silent`) : degraded(reason);
    }
  }
}

type GivenProbes = Partial<Record<'readiness' | 'monitor', readonly string[] | undefined>>;

/** The operator's own probes, as parameters of an application. Their commands do not run as root. */
export function givenProbes({ readiness, monitor }: GivenProbes, user: UserAndGroup) {
  const withUser = (probe: readonly string[]) =>
    probe[0] === 'command' ? ['command', ...as(user, ...probe.slice(1))] : probe;
  return {
    ...(readiness && { readiness: withUser(readiness) }),
    ...(monitor && { monitor: withUser(monitor) }),
  };
}

/** The first line of an answer. */
export const firstLine = (answer: string): string => answer.split(/[\r\n]/, 1).join('');
