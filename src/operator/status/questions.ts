/** The operations that change nothing. They read the driver directly, or ask other nodes. */
import { recordOf, withoutFalseExcuse } from '../../cluster/outages/records.ts';
import { groupOf, memberOf } from '../../cluster/queries.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { HoldfastError } from '../../lib/error.ts';
import { digestOf } from '../api/status-digest.ts';
import { answer, askNode, type Operation, stateOf, viewOf } from '../context.ts';
import { mapInSlices } from '../in-slices.ts';
import { encryptionTrials } from './encryption-trials.ts';
import { groupStatuses } from './group-status.ts';
import { withEndedOutage } from './history-lines.ts';
import { momentOf } from './moment.ts';
import { newestEntries } from './newest-entries.ts';
import { notificationTrials } from './notification-trials.ts';
import { draftReport, finisherOf } from './outage-report.ts';
import { labelled, read } from './read.ts';
import { clusterStatus, memberStatuses, volumesOf } from './status.ts';
import { groupTimelines, newestTimelines, volumeTimelines } from './timelines.ts';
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

export const timelines: Operation<'timelines'> = async ({ runtime }, { group, limit }) => {
  const state = stateOf(runtime);
  const nowMs = Math.round(runtime.world.wallMs());
  const groups =
    group === undefined ? Object.values(state.groups) : [groupOf(state, group) ?? []].flat();
  const envelope = answer(runtime, null);
  const ofGroups = await mapInSlices(
    groups,
    (each) => groupTimelines(state, each, nowMs, limit),
    pauseOf(runtime),
  );
  const all = [...ofGroups.flat(), ...volumeTimelines(state, group)];
  return { ...envelope, data: newestTimelines(all, limit) };
};

export const history: Operation<'history'> = async ({ runtime }, request) => {
  const state = stateOf(runtime);
  const { data, ...gaps } = newestEntries(state.history, request);
  return {
    ...answer(
      runtime,
      data.map((entry) => withEndedOutage(state, entry)),
    ),
    ...gaps,
  };
};

export const outages: Operation<'outages'> = async ({ runtime }, { group, limit, ...question }) => {
  const state = stateOf(runtime);
  if (group !== undefined && groupOf(state, group) === null)
    throw new HoldfastError('UNKNOWN_GROUP', { group });
  const only = group === undefined ? undefined : [group];
  const moment = momentOf(runtime, only);
  const seen = { isQuorate: moment.noQuorum === '', nowMs: Math.round(runtime.world.wallMs()) };
  const envelope = labelled(runtime, null, 'unasked');
  const drafts = await mapInSlices(
    groupStatuses(runtime, moment, only),
    (status) => {
      const wait = withoutFalseExcuse(state, status.group, status.wait, seen.nowMs);
      return draftReport(
        recordOf(state, status.group),
        { ...seen, group: { ...status, wait } },
        question,
      );
    },
    pauseOf(runtime),
  );
  return {
    ...envelope,
    data: await mapInSlices(drafts, finisherOf(drafts, limit), pauseOf(runtime)),
  };
};

const pauseOf =
  ({ world }: Runtime) =>
  () =>
    world.clock.after(0);

export const invitations: Operation<'invitations'> = async ({ runtime }) =>
  answer(runtime, stateOf(runtime).invitations);

/** The client computes the plan from it, because that would block the daemon's loop. */
export const snapshot: Operation<'snapshot'> = async ({ runtime }) =>
  answer(runtime, {
    state: { ...stateOf(runtime), history: [], outages: undefined },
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
