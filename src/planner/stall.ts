/**
 * The rule for an owner that is *stalled*: it waits for its storage, its gateway, its link or the clients' network.
 * All nodes may too.
 *
 * The owner cannot tell its own trouble from that of all nodes, so it does nothing. The leader moves the group only
 * with evidence that a move helps: another node has been eligible for the whole `disk-timeout`, while the owner stayed
 * stalled. So nothing moves if a standby recovers from a common pause some seconds before the owner.
 *
 * `stall-ages.ts` keeps the times, on every node.
 *
 * Reference: src/README.md, "Slow is not dead".
 */
import type { ResourceDefinition } from '../cluster/definition.ts';
import { policyOf } from '../cluster/policy.ts';
import type { GroupState } from '../cluster/state.ts';
import { durationText } from '../lib/duration.ts';
import type { Millis } from '../lib/ids.ts';
import { preferredLocation, waitForNeededGroups } from './constraints.ts';
import { assign, type Decision, release, type Wait, waiting } from './decision.ts';
import { type Candidate, candidatesFor, explain } from './placement.ts';
import type { PlannerInput } from './planner-input.ts';
import type { Stall } from './stall-ages.ts';

/** A move for the gateway or the clients' network is a graceful one. It costs less, so it needs less evidence. */
const NETWORK_TIMEOUT_MS: Millis = 10_000;
/** A copper link negotiates for two to four seconds. */
const DEFAULT_LINK_GRACE_MS: Millis = 5_000;

/** Moves the group off its stalled owner, or says why it stays. */
export function planStalled(input: PlannerInput, group: GroupState, stall: Stall): Decision {
  const { waitsFor: cause, eligible: spans } = stall;
  const timeoutMs = timeoutOf(group, cause);
  const candidates = candidatesFor(input, group, { first: preferredLocation(group) });
  const bestAfter = (leastMs: Millis) =>
    candidates.find(({ node, eligible }) => {
      const span = spans.get(node);
      return eligible && span !== undefined && span.checkedMs - span.sinceMs >= leastMs;
    });
  const best = bestAfter(timeoutMs);
  // The nodes check at different moments. A better one must not lose because its next check is not due yet.
  const isBetterNear = bestAfter(timeoutMs - 1.5 * input.timeouts.preflightIntervalMs) !== best;
  if (best === undefined || isBetterNear) {
    const dueMs = candidates.flatMap(({ node, eligible }) => {
      const span = spans.get(node);
      return eligible && span !== undefined ? span.sinceMs + timeoutMs : [];
    });
    // After that time, the move waits only for a node's next check.
    const firstMs = Math.min(...dueMs);
    const untilMs = dueMs.length > 0 && firstMs > input.now ? firstMs : null;
    return { ...waitForStall(group, cause, candidates), untilMs };
  }
  const { node } = best;
  const has = cause === 'link' ? 'has had one' : 'has reached it';
  const detail = `${troubleOf(group, cause)}, and ${node} ${has} for ${durationText(timeoutMs)}`;
  if (cause !== 'storage') return release(group, node, 'move', `the leader: ${detail}`);
  // The applications hang in their writes, so no graceful stop can end. The next owner fences them.
  const evidence = {
    kind: 'reported',
    observer: input.self,
    perInterconnectMs: {},
    detail,
  } as const;
  return (
    waitForNeededGroups(input.state, group) ??
    assign(input, group, { node, reason: 'failover', evidence, silentMs: null })
  );
}

/** Says what a stalled group waits for. `candidates`: all members, the best one first. */
export function waitForStall(
  group: GroupState,
  cause: Stall['waitsFor'],
  candidates: readonly Candidate[],
): Wait {
  const others = candidates.filter(({ node }) => node !== group.owner);
  const [best] = others;
  const timeout = durationText(timeoutOf(group, cause));
  const outlook =
    best?.eligible === true
      ? `the group moves if ${best.node} stays eligible for ${timeout} meanwhile`
      : `no move helps (${explain(others) || 'there is no other node'})`;
  return waiting('OWNER_STALLED', `${troubleOf(group, cause)}; ${outlook}`);
}

function troubleOf({ owner }: GroupState, cause: Stall['waitsFor']): string {
  if (cause === 'network') return `${owner} is cut off from the clients' network`;
  return `${owner} waits for its ${cause}`;
}

/** The addresses of a group wait together, so the longest `link-grace` holds for all of them. */
export function linkGraceMs(resources: readonly ResourceDefinition[]): Millis {
  const given = resources.flatMap(({ parameters }) => parameters['link-grace'] ?? []);
  return given.length === 0 ? DEFAULT_LINK_GRACE_MS : Math.max(...given.map(Number));
}

function timeoutOf({ definition }: GroupState, cause: Stall['waitsFor']): Millis {
  if (cause === 'link') return linkGraceMs(definition.resources);
  return cause === 'storage' ? policyOf(definition).diskTimeoutMs : NETWORK_TIMEOUT_MS;
}
