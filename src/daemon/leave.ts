/**
 * The steps of a daemon that ends: it stops its groups, unmounts its volumes, and hands its leadership over. Each
 * resource gets the time of its definition. Before a restart, it first prepares its groups for the next daemon.
 */

import { asStoppedAtShutdown } from '../cluster/bare-timeouts.ts';
import { allVolumes, volumesUsedBy } from '../cluster/volume-queries.ts';
import type { Millis } from '../lib/ids.ts';
import type { Supervisor } from '../linux/host/sd-notify.ts';
import { stopBudgetMs } from '../planner/stop-budget.ts';
import { TURN_LIMIT_MS } from '../volume/plan.ts';
import type { Runtime } from './runtime.ts';

/** For the other components of the daemon, which stop after the groups. */
const REST_MS: Millis = 60_000;

/** Resolves when the daemon may end, and leave its groups to a daemon that follows within this time. */
export async function prepareRestart(runtime: Runtime, withinMs: Millis): Promise<void> {
  const { mirrors, world } = runtime;
  const cannotExit = () => world.hasThreadInStorage?.() === true;
  const isHeldByDisk = () => cannotExit() && mirrors.isAnyWaitingForDisk;
  const isHeldByMirror = () => cannotExit() && mirrors.mayHoldRequests;
  const isNeeded = () => isHeldByMirror() || mirrors.anyGroupNeedsDaemon;
  const waitFor = async (cause: string, lasts: () => boolean, timeoutMs: Millis) => {
    if (lasts()) world.logger.info(`the restart waits for ${cause}`);
    await runtime.until(() => !lasts(), timeoutMs);
  };
  // A disk may hang for any time, and this daemon serves on meanwhile.
  await waitFor('the disk of a leg', isHeldByDisk, Infinity);
  mirrors.keepForNextDaemon();
  // Only a daemon can release a held write. This wait comes first, so that it does not use up the long lease.
  await waitFor('a mirror that holds requests', isNeeded, withinMs);
  runtime.post({ kind: 'restart', withinMs });
  await runtime.restartReady;
  // A monitor may have made a new request meanwhile.
  await waitFor('a request to a mirror', isHeldByMirror, withinMs);
}

/** All waits are bounded, because a majority may be missing. */
export async function leave(
  runtime: Runtime,
  supervisor: Pick<Supervisor, 'tell'> | null,
): Promise<void> {
  const { groups, proposals, config } = runtime.driver;
  const limitMs = leaveLimitMs(runtime);
  supervisor?.tell({ EXTEND_TIMEOUT_USEC: Math.ceil(limitMs + REST_MS) * 1_000 });
  runtime.post({ kind: 'leave' });
  if (!(await runtime.until(() => groups.idle, limitMs))) {
    runtime.world.logger.error('groups did not stop in time; the guardian ends them');
  }
  await leaveVolumes(runtime, supervisor);
  await runtime.mirrors.askOwnersForMarks();
  runtime.mirrors.end();
  await runtime.until(() => runtime.mirrors.haveEnded, config.timeouts.leaseMs);
  await runtime.until(() => proposals.idle, config.timeouts.leaseMs);
}

/** Spares the other owners an election. It tries the voters that it hears, one after another. */
export async function handLeadershipOver(runtime: Runtime): Promise<void> {
  const { raft, detection, config } = runtime.driver;
  if (raft.role !== 'leader') return;
  const timeoutMs = config.timeouts.electionTimeoutMs;
  const hasSuccessor = () => raft.leader !== null && raft.leader !== config.node;
  for (const to of raft.status().configuration.voters) {
    const isAlive = detection.view(runtime.world.clock.now(), []).nodes[to]?.state === 'alive';
    if (raft.role !== 'leader' || to === config.node || !isAlive) continue;
    runtime.post({ kind: 'transfer', to, timeoutMs });
    await runtime.until(hasSuccessor, timeoutMs);
  }
  if (hasSuccessor() && runtime.driver.witness.isVoter) await acknowledgeSuccessor(runtime);
}

/**
 * The witness signs the successor's first entry at once. Without this node's acknowledgement, the successor would take
 * this node for barred, and would not leave the witness to the next daemon (`witness/witness-precedence.ts`).
 */
async function acknowledgeSuccessor(runtime: Runtime): Promise<void> {
  const { raft, replica, config } = runtime.driver;
  const { heartbeatMs } = config.timeouts;
  await runtime.until(() => replica.appliedTerm === raft.term && !raft.isWriting, heartbeatMs);
  // Its answer shows that the earlier messages have arrived.
  await runtime.confirmRead(heartbeatMs);
}

/**
 * Members unmount one at a time, so the wait goes on as long as the queue gets shorter. Without a leader, only an
 * unmount that has begun can end. Any other mount stays suspended for the next daemon.
 */
async function leaveVolumes(
  runtime: Runtime,
  supervisor: Pick<Supervisor, 'tell'> | null,
): Promise<void> {
  const { volumes, raft, replica, config } = runtime.driver;
  const { clock, logger } = runtime.world;
  const mounts = () => allVolumes(replica.state).flatMap(({ members }) => members).length;
  let hopefulMs = clock.now();
  const isOver = () => {
    if (raft.leader !== null || volumes.isUnmounting) hopefulMs = clock.now();
    return volumes.idle || clock.now() > hopefulMs + config.timeouts.quorumLossGraceMs;
  };
  for (let before = Infinity; !isOver() && mounts() < before;) {
    before = mounts();
    const limitMs = turnLimitMs(runtime);
    supervisor?.tell({ EXTEND_TIMEOUT_USEC: Math.ceil(limitMs + REST_MS) * 1_000 });
    await runtime.until(isOver, limitMs);
  }
  if (!volumes.idle) logger.warn('the cluster has not confirmed the unmount of a volume');
}

/** Another member may have to stop its groups before it can unmount. */
function turnLimitMs({ driver: { replica, config } }: Runtime): Millis {
  const stops = Object.values(replica.state.groups)
    .filter(({ owner, definition }) => owner !== null && volumesUsedBy(definition).length > 0)
    .map(({ definition }) => stopBudgetMs(definition, config.timeouts.leaseMs));
  return TURN_LIMIT_MS + Math.max(0, ...stops);
}

/** The groups stop side by side. A stop may have to wait for a start that is under way. */
function leaveLimitMs({ driver: { groups, replica, config } }: Runtime): Millis {
  const limits = Object.values(replica.state.groups).map((group) => {
    const { definition } = asStoppedAtShutdown(replica.state, group);
    if (groups.owned(definition.group) === undefined) return 0;
    const startMs = Math.max(0, ...definition.resources.map((resource) => resource.startTimeoutMs));
    return startMs + stopBudgetMs(definition, config.timeouts.leaseMs);
  });
  return Math.max(REST_MS, ...limits);
}
