/** A scenario names moments. So it has its own timeouts, and stays the same when a formula of the product changes. */
import type { DerivedTimeouts } from '../../../src/cluster/timing.ts';

export const SCENARIO_TIMEOUTS: DerivedTimeouts = {
  heartbeatMs: 50,
  detectionMs: 100,
  shortWaitMs: 50,
  silenceMs: 200,
  electionTimeoutMs: 200,
  electionGapMs: 15,
  checkQuorumMs: 250,
  leaseMs: 360,
  teardownMs: 50,
  quorumLossGraceMs: 2_000,
  preflightIntervalMs: 1_000,
  clockDrift: 0.001,
};
