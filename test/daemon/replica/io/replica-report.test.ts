import { expect, it } from 'vitest';
import { reportOf } from '../../../../src/daemon/replica/io/replica-report.ts';
import { standingOf } from '../../../../src/replica/situation.ts';
import { ReplicaStage } from '../../../operator/orders/a-replicated-database.ts';
import { SHOP } from '../../../operator/status/a-mirror.ts';

it('a server that was started by hand is the reason for no copy, whatever has failed before', async () => {
  const { state } = await new ReplicaStage().pair();
  const problem = { code: 'REPLICA_STEP_FAILED', detail: 'the server does not run' } as const;
  const detailOf = (isUntold: boolean) => {
    const situation = {
      standing: standingOf(state, SHOP, 'n1'),
      server: { kind: 'primary', required: null, isUntold, sample: null },
      peer: 'heard',
      demand: 'none',
      isGroupHere: true,
      detectionMs: 100,
      now: 0,
    } as const;
    return reportOf(SHOP, situation, { copy: null, problem })?.problem?.detail;
  };
  expect(detailOf(false)).toBe(problem.detail);
  expect(detailOf(true)).toContain('started by hand');
});
