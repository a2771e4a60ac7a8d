/** The operations that change nothing. They read the driver directly, or ask other nodes. */
import { policyOf } from '../../cluster/policy.ts';
import { groupOf, memberOf } from '../../cluster/queries.ts';
import { HoldfastError } from '../../lib/error.ts';
import { overruns } from '../../planner/budget.ts';
import { timelines as timelinesIn } from '../../planner/timeline.ts';
import { digestOf } from '../api/status-digest.ts';
import { answer, askNode, type Operation, stateOf, viewOf } from '../context.ts';
import { outagesByEpoch } from '../explain/periods.ts';
import { encryptionTrials } from './encryption-trials.ts';
import { groupStatuses } from './group-status.ts';
import { newestEntries } from './newest-entries.ts';
import { notificationTrials } from './notification-trials.ts';
import { labelled, read } from './read.ts';
import { clusterStatus, memberStatuses, volumesOf } from './status.ts';
import { witnessStatus } from './witness-status.ts';

export const status: Operation<'status'> = (context, { current }) =>
  read(context, { name: 'status', current }, () => clusterStatus(context.runtime, context.version));

export const members: Operation<'members'> = (context, { current }) =>
  read(context, { name: 'members', current }, () =>
    memberStatuses(context.runtime, context.version),
  );

export const groups: Operation<'groups'> = (context, { current }) =>
  read(context, { name: 'groups', current }, () => groupStatuses(context.runtime));

export const volumes: Operation<'volumes'> = (context, { current }) =>
  read(context, { name: 'volumes', current }, () => volumesOf(context.runtime) ?? []);

export const statusDigest: Operation<'statusDigest'> = ({ runtime, version, sharedAnswers }) =>
  sharedAnswers.get('statusDigest', () => {
    const whole = labelled(runtime, clusterStatus(runtime, version), 'unasked');
    return { ...whole, data: digestOf(whole) };
  });

export const timelines: Operation<'timelines'> = async ({ runtime }, { group }) => {
  const { history } = stateOf(runtime);
  const outages = outagesByEpoch(history);
  const entries = history.filter(
    (entry) => group === undefined || (entry.volume ?? entry.group) === group,
  );
  const all = timelinesIn(entries, { volumes: true }).map((timeline) => {
    const definition = groupOf(stateOf(runtime), timeline.group)?.definition;
    const budgets = definition === undefined ? {} : policyOf(definition).budgetsMs;
    const outage = outages.get(timeline.epoch);
    return { ...timeline, ...(outage && { outage }), overruns: overruns(timeline, budgets) };
  });
  return answer(runtime, all);
};

export const history: Operation<'history'> = async ({ runtime }, request) =>
  answer(runtime, newestEntries(stateOf(runtime).history, request));

export const invitations: Operation<'invitations'> = async ({ runtime }) =>
  answer(runtime, stateOf(runtime).invitations);

/** The client computes the plan from it, because that would block the daemon's loop. */
export const snapshot: Operation<'snapshot'> = async ({ runtime }) =>
  answer(runtime, {
    state: { ...stateOf(runtime), history: [] },
    isWitnessWell: !witnessStatus(runtime.driver, viewOf(runtime, []))?.problem,
    view: viewOf(runtime),
    timeouts: runtime.driver.config.timeouts,
    wallMs: runtime.world.wallMs(),
  });

export const disks: Operation<'disks'> = async ({ runtime }) => {
  const all = runtime.driver.members.all.map(({ node }) =>
    askNode(runtime, node, { kind: 'disks' }).then(
      ({ disks }) => ({ node, disks, problem: null }),
      ({ code }: HoldfastError) => ({ node, disks: [], problem: code }),
    ),
  );
  return answer(runtime, await Promise.all(all));
};

export const tryEncryption: Operation<'tryEncryption'> = async ({ runtime }) =>
  answer(runtime, await encryptionTrials(runtime));

export const tryNotifications: Operation<'tryNotifications'> = async ({ runtime }) =>
  answer(runtime, await notificationTrials(runtime));

export const output: Operation<'output'> = async ({ runtime }, { node, ...place }) => {
  if (memberOf(stateOf(runtime), node) === null) throw new HoldfastError('UNKNOWN_NODE', { node });
  const { kind: _, ...piece } = await askNode(runtime, node, { kind: 'output', ...place });
  return answer(runtime, piece);
};
