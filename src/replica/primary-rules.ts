/**
 * What the node with the primary does next. Each rule compares the log with what the server shows, so it does not
 * matter how the node got into its situation.
 *
 * Reference: README.md, "The rules".
 */
import type { Generation } from '../cluster/mirror-generation.ts';
import type { Millis } from '../lib/ids.ts';
import type { Sample, Server, Stream } from './port.ts';
import type { Situation, Standing } from './situation.ts';
import type { Lane, ReplicaState, Task } from './state.ts';

/** The pulse does not see a disk that hangs. A busy standby flushes something in this time. */
export const STALL_MS: Millis = 3_000;
/** An image of a leg that is younger than this may go unnoticed. */
export const GENERATION_EVERY_MS: Millis = 60_000;
/** From `require` on, commits wait until the standby has flushed the rest. */
export const NEAR_BYTES = 16 * 1024 * 1024;

type Primary = Extract<Server, { readonly kind: 'primary' }>;
type Rule = (state: ReplicaState, situation: Situation, primary: Primary) => Task | null;

export const PRIMARY_RULES: Readonly<Record<Lane, Rule>> = {
  log: nextCommit,
  switch: nextSwitch,
  work: nextWork,
  update: nextUpdate,
};

/** The stream of the pairing that the log has. */
export function liveStream({ pairing }: Standing, sample: Sample | null): Stream | null {
  return sample?.stream?.pairing === pairing ? sample.stream : null;
}

/** The other leg is not current, and no `mirror-synced` that is under way can be accepted. */
function mayWriteAlone({ isCurrent, isPeerCurrent, pairing }: Standing, { required }: Primary) {
  return isCurrent && !isPeerCurrent && (required === null || required !== pairing);
}

/** Why the log must give the other leg up. Null: it has done so, or has no reason to. */
export function whyLost(
  state: ReplicaState,
  situation: Situation,
  primary: Primary,
): string | null {
  const { standing, peer, detectionMs } = situation;
  const { required, sample } = primary;
  const { lead, stall } = state;
  if (standing.pairing === null) return standing.isPeerCurrent ? 'its pairing has ended' : null;
  if (standing.isPeerCurrent && required !== standing.pairing) return 'commits do not wait for it';
  if (standing.isDisarmed) return 'the cluster is disarmed';
  if (lead?.kind === 'failed') return lead.detail;
  if (peer === 'dark') return 'its machine does not answer';
  // A primary that stops or crashes ends the stream too, and the standby must then stay current.
  if (sample === null) return null;
  const stream = liveStream(standing, sample);
  const isRequired = required === standing.pairing;
  if (stream === null)
    return isRequired || lead?.kind === 'connected' ? 'its connection has ended' : null;
  const isProven = standing.isPeerCurrent || lead?.kind === 'confirmed';
  if (isProven && !(stream.isSynchronous && sample.isInForce))
    return 'a setting overrides synchronous_standby_names';
  const stalledMs = stall === null ? 0 : stall.lastMs - stall.sinceMs;
  if (peer === 'rerouted' && stalledMs >= detectionMs) return 'the interconnect loses all packets';
  const isStalled = stalledMs >= Math.max(STALL_MS, 2 * detectionMs);
  return isRequired && isStalled ? 'it flushes nothing' : null;
}

function nextCommit(state: ReplicaState, situation: Situation, primary: Primary): Task | null {
  const { standing } = situation;
  const { lead, written } = state;
  const detail = whyLost(state, situation, primary);
  if (detail !== null) return { kind: 'commit-alone', detail };
  if (lead !== null && standing.isPeerStale) return { kind: 'commit-copy', pairing: lead.pairing };
  if (written === null) return null;
  const { pairing, generation } = written;
  return pairing === null
    ? { kind: 'commit-generation', generation }
    : { kind: 'commit-synced', pairing, generation };
}

function nextSwitch(state: ReplicaState, situation: Situation, primary: Primary): Task | null {
  const { standing } = situation;
  const { required, sample } = primary;
  if (mayWriteAlone(standing, primary)) {
    const isLoginLeft =
      sample?.isLoginOpen === true && standing.pairing === null && state.running.work === null;
    if (required !== null || sample?.isInForce === false || isLoginLeft) return { kind: 'release' };
  }
  const stream = liveStream(standing, sample);
  if (sample === null || stream === null || standing.isPeerCurrent) return null;
  // A standby may connect with the password of an earlier daemon, while `open` is about to set a new one.
  if (whyLost(state, situation, primary) !== null || state.running.work?.kind === 'open')
    return null;
  const { pairing } = stream;
  // An earlier daemon may have ended before the server had loaded the setting.
  if (required === pairing) return sample.isInForce ? null : { kind: 'require', pairing };
  const isNear = sample.position - stream.flushed <= NEAR_BYTES;
  return required === null && isNear ? { kind: 'require', pairing } : null;
}

function nextWork(state: ReplicaState, situation: Situation, primary: Primary): Task | null {
  const { standing, demand } = situation;
  const { pairing } = standing;
  const { required, sample } = primary;
  const { lead } = state;
  if (pairing === null || standing.isPeerCurrent || sample === null) return null;
  if (demand !== 'none' || state.running.switch !== null) return null;
  const stream = liveStream(standing, sample);
  if (required === pairing) {
    const isDue = lead?.kind === 'connected' && stream?.isSynchronous === true && sample.isInForce;
    return isDue ? { kind: 'confirm', pairing } : null;
  }
  // The lineage of a copy says whether it can be rewound later, so the log must have a generation of it.
  if (required !== null || standing.generation?.lineage !== standing.lineage) return null;
  if (lead === null) return { kind: 'open', pairing };
  return lead.kind === 'opened' && !standing.isPeerStale ? { kind: 'invite', pairing } : null;
}

function nextUpdate(state: ReplicaState, situation: Situation, primary: Primary): Task | null {
  const { standing, now } = situation;
  const { sample } = primary;
  const { lead, written, advanced } = state;
  if (sample === null) return null;
  const stream = liveStream(standing, sample);
  const pairing = stream?.pairing ?? null;
  if (written === null) {
    const generation = nextGeneration(standing, sample);
    const isDue =
      advanced === null ||
      standing.generation?.lineage !== standing.lineage ||
      (sample.position !== advanced.position && now >= advanced.atMs + GENERATION_EVERY_MS);
    const hasReplayed = lead?.kind === 'confirmed' && (stream?.replayed ?? 0) >= lead.position;
    if (stream !== null && (standing.isPeerCurrent ? isDue : hasReplayed))
      return { kind: 'update', pairing, generation };
    // A late `mirror-synced` could otherwise make a leg current that lacks this generation.
    if (isDue && mayWriteAlone(standing, primary))
      return { kind: 'update', pairing: null, generation };
  }
  return now >= state.nextUpdateMs ? { kind: 'update', pairing, generation: null } : null;
}

/** After a failover, the position may lie before the last generation of the old owner. */
function nextGeneration({ lineage, pairings, generation }: Standing, sample: Sample): Generation {
  return {
    lineage,
    pairing: pairings,
    count: Math.max(sample.position, (generation?.count ?? 0) + 1),
  };
}
