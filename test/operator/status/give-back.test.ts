/** After a shutdown of all nodes, the owner gives its group back. That is no failure. */
import { expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { entryText } from '../../../src/operator/explain/entry.ts';
import { createMetrics } from '../../../src/operator/metrics/metrics.ts';
import { notificationOf } from '../../../src/operator/notify/notification.ts';
import { observe } from '../../../src/operator/status/observe.ts';
import { applyAll, serving } from '../../cluster/a-cluster.ts';
import { applied } from '../../daemon/a-node.ts';
import { Owner } from '../../daemon/owner/an-owner.ts';
import { silentLogger } from '../../linux/logger/silent-logger.ts';

function giveBack(): Command {
  const owner = new Owner(serving);
  owner.step({ kind: 'caught-up' });
  return assertDefined(owner.submitted[0], 'the report of the new daemon');
}

function reportsOf(command: Command) {
  const after = applyAll(serving, command);
  const entry = { ...assertDefined(after.history.at(-1), 'an entry'), atMs: Infinity };
  const levels: string[] = [];
  const logger = {
    ...silentLogger,
    warn: () => void levels.push('warn'),
    error: () => void levels.push('error'),
  };
  observe(applied({ before: serving, after, history: [entry] }), createMetrics(), logger);
  const { severity } = notificationOf(entry, { cluster: 'lab', from: 'n1' }) ?? {};
  return { levels, severity, text: entryText(entry) };
}

it('a group that a new daemon gives back is a warning', () => {
  const text = expect.stringContaining('n1 no longer ran the group');
  expect(reportsOf(giveBack())).toEqual({ levels: ['warn'], severity: 'warning', text });
});

it('an adoption that fails has the same code, and is an error', () => {
  const failure = { ...giveBack(), detail: 'the new daemon could not adopt it: app: NOT_RUNNING' };
  const text = expect.stringContaining('the group failed on n1');
  expect(reportsOf(failure)).toEqual({ levels: ['error'], severity: 'critical', text });
});
