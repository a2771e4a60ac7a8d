/** Says how far each group and volume has followed an order. `await-result.ts` waits for these goals. */

import { failureText } from '../../cluster/apply/edits.ts';
import type { Mode, ResourceFailure, ResourceVerb } from '../../cluster/command.ts';
import { STORAGE_TYPES } from '../../cluster/definition.ts';
import { exceptFor } from '../../cluster/rollback.ts';
import { HoldfastError } from '../../lib/error.ts';
import { lasts } from '../../lib/problems.ts';
import { STOPS_PLANNED_MOVES } from '../../lib/standby-warnings.ts';
import type { ClusterStatus, GroupStatus, OrderAnswer, VolumeStatus } from '../api/operator.ts';
import { inParentheses } from '../explain/entry.ts';
import { awaitedCopyText, isCatchingUp, mirrorText, unequalLegs } from '../explain/mirror-text.ts';
import { failureLine, refusalLine } from '../explain/problem-line.ts';

export type Progress = {
  readonly name: string;
  /** `failed`: no node will try again soon. `overtaken`: a later command has undone this one. */
  readonly state: 'reached' | 'waiting' | 'failed' | 'overtaken';
  readonly text: string;
};
export type Goal = (status: ClusterStatus) => readonly Progress[];

const FINAL = /^(GIVEN_UP|GROUP_RESTS|FAILOVERS_SPENT|STOP_BLOCKED)\b/;
/** Each healthy start or move passes through these waits. Their codes would read as errors. */
const USUAL_STEP =
  /^(BOOT_GRACE|OWNER_NOT_RUNNING|OWNER_STOPPING|PREFLIGHT_UNKNOWN|GROUP_STANDBY|VOLUME_NOT_MOUNTED): /;
/** While a node has not yet checked a new group, the planner lists that as the node's objection. */
const NOT_CHECKED = /: [^:]+: PREFLIGHT_UNKNOWN.*$/;

/** An operator keeps the group off the node. */
const BY_OPERATOR = [
  'NODE_NOT_ALLOWED',
  'NODE_STANDBY',
  'NODE_LEAVING',
  'IN_MAINTENANCE',
  'MIRROR_NO_LEG',
];
/** These objections end when another group or a volume starts, stops or moves. */
const OF_OTHERS: readonly (string | null)[] = [
  'NOT_WITH_GROUP',
  'APART_FROM_GROUP',
  'CAPACITY_EXCEEDED',
  'VOLUME_NOT_MOUNTED',
];

/** A node that has just given a group up checks its eligibility again. */
const ENDS_WITH_COPY: readonly (string | null)[] = [null, 'MIRROR_LEG_STALE', 'PREFLIGHT_UNKNOWN'];

/** The chosen groups are served, or stopped, as their modes demand. */
export function groupsSettle(isChosen: (group: GroupStatus) => boolean): Goal {
  return (status) => status.groups.filter(isChosen).map((group) => settles(status, group));
}

/** The group is up. It has failed to start if another command has stopped it meanwhile. */
export function groupStarts(name: string): Goal {
  return goalOfGroup(name, (status, group) =>
    isInStandby(status, group)
      ? overtaken(name, `another command has stopped ${name}`)
      : settles(status, group),
  );
}

export function groupStops(name: string): Goal {
  return goalOfGroup(name, (status, group) =>
    isInStandby(status, group)
      ? settles(status, group)
      : overtaken(name, `another command has started ${name} again`),
  );
}

/** The group is up in a later epoch than the one that the restart has ended. */
export function groupRestarts(name: string, endedEpoch: number): Goal {
  return (status) =>
    groupStarts(name)(status).map((progress) => {
      const isOld = status.groups.some(({ group, epoch }) => group === name && epoch <= endedEpoch);
      if (progress.state !== 'reached' || !isOld) return progress;
      return { name, state: 'waiting', text: `${name} has not stopped yet` };
    });
}

/** The goal holds only while the node has the mode that the command has set. */
export function whileNodeIs(node: string, wanted: Mode, goal: Goal): Goal {
  return (status) => {
    const mode = status.members.find((member) => member.node === node)?.mode ?? wanted;
    if (mode === wanted) return goal(status);
    return [overtaken(node, `another command has set the mode of ${node} to ${mode}`)];
  };
}

/**
 * The goal fails at once if each node refuses one of the groups that this command has `defined`. Their checks are new.
 * The refusal of another group may be older than the operator's repair, so it gets the usual patience.
 */
export function unlessRefused(defined: readonly string[], goal: Goal): Goal {
  return (status) => {
    const refused = status.groups
      .filter((group) => defined.includes(group.group) && isRefusedForGood(group))
      .map(({ group }) => group);
    return goal(status).map((progress) =>
      progress.state === 'waiting' && refused.includes(progress.name)
        ? { ...progress, state: 'failed' }
        : progress,
    );
  };
}

/** Says that a failed group keeps the definition that this command has given it. An edit in place says that itself. */
export function keepingDefinitions(redefined: readonly string[], goal: Goal): Goal {
  return (status) =>
    goal(status).map((progress) => {
      const { name, state, text } = progress;
      const group = status.groups.find((candidate) => candidate.group === name);
      const isTold = group?.edit?.failure || /rolled back|keeps the new definition/.test(text);
      if (state !== 'failed' || !redefined.includes(name) || isTold) return progress;
      return {
        ...progress,
        text: `${text}\n    ${name} keeps the new definition\n    ${wayBack(name)}`,
      };
    });
}

function wayBack(group: string): string {
  const rollback = `\`holdfast apply --rollback ${group}\``;
  return `correct the file; if the old program can still read the data, ${rollback} returns to it`;
}

function goalOfGroup(
  name: string,
  judge: (status: ClusterStatus, group: GroupStatus) => Progress,
): Goal {
  return (status) => {
    const found = status.groups.find(({ group }) => group === name);
    return [found ? judge(status, found) : deleted(name)];
  };
}

/** For a goal that passes over a missing group. */
export function whileGroupExists(name: string, goal: Goal): Goal {
  return (status) =>
    status.groups.some(({ group }) => group === name) ? goal(status) : [deleted(name)];
}

function deleted(name: string): Progress {
  return overtaken(name, `another command has deleted ${name}`);
}

function overtaken(name: string, text: string): Progress {
  return { name, state: 'overtaken', text };
}

/** As `groupsSettle`, and each owner has carried out the new definition. This command has edited the `changed` ones. */
export function groupsFollowFile(names: readonly string[], changed: readonly string[] = []): Goal {
  return (status) =>
    status.groups
      .filter(({ group }) => names.includes(group))
      .map((group) => {
        const { group: name, edit, phase } = group;
        if (!group.pending && group.mirrors?.some(({ state }) => state === 'not-created'))
          return reached(
            name,
            `${name} starts when its mirror exists: \`holdfast mirror create ${name}\``,
          );
        const failed = changed.includes(name) && !group.pending ? group.failedEdit : undefined;
        if (edit?.failure && phase === 'serving') {
          const outlook = `${name} is ${group.served ? 'still' : 'not'} served, and its owner retries the change`;
          const lines = [failureText(edit.failure), outlook, ...adviceOnNewPrograms(group)];
          return { name, state: 'failed', text: lines.join('\n    ') };
        }
        const step = failed
          ? 'returns to the previous definition'
          : 'checks that the new definition works';
        const progress =
          edit === undefined || phase !== 'serving' || FINAL.test(group.why)
            ? settles(status, group)
            : waits(group, `${name}: ${stepsOf(group) || `${group.owner} ${step}`}`);
        // The command fails only when the group is back, so that it can say so.
        if (failed === undefined || progress.state === 'waiting') return progress;
        return {
          name,
          state: 'failed',
          text: `${failedEditText(group, failed)}\n    ${progress.text}`,
        };
      });
}

function adviceOnNewPrograms({ group: name, edit }: GroupStatus): readonly string[] {
  if (edit?.newPrograms === undefined) return [];
  const changed = edit.newPrograms.join(' and ');
  return [
    `the change of ${changed} is not rolled back, because a new program may have converted the data`,
    wayBack(name),
  ];
}

function failedEditText(
  { group: name, edit }: GroupStatus,
  failedEdit: NonNullable<GroupStatus['failedEdit']>,
): string {
  const { failure, isRolledBack, newPrograms } = failedEdit;
  const rolledBack = `the edit is rolled back${exceptFor(failedEdit)}`;
  if (failure === null)
    return `${name} has lost its owner during the edit, so ${rolledBack}; repeat the command`;
  if (newPrograms !== undefined) return `${failureText(failure)}\n    ${rolledBack}`;
  const has =
    edit === undefined
      ? 'has its previous resources again'
      : 'has not returned to its previous resources';
  const outcome = isRolledBack
    ? `${rolledBack}, and ${name} ${has}`
    : `${name} keeps the new definition, and Holdfast retries ${failure.resource}, which is not critical`;
  return `${failureText(failure)}\n    ${outcome}`;
}

/**
 * The owner has carried out the restart or the reload of a resource. If the whole group has restarted instead, that
 * group is up.
 *
 * @throws {HoldfastError} the code of a failed reload, or RESTART_FAILED
 */
export function orderEnds(name: string, resource: string, { epoch, id }: OrderAnswer): Goal {
  return goalOfGroup(name, (status, group) => {
    const order = group.epoch === epoch ? group.orders?.[resource] : undefined;
    if (order === undefined) {
      const progress = settles(status, group);
      const text = `the whole group has stopped meanwhile; ${progress.text}`;
      return { ...progress, text };
    }
    if (order.id !== id) return overtaken(name, `another command for ${resource} has come since`);
    if (!order.isDone)
      return waits(group, `${name}: ${stepsOf(group) || `waiting for ${group.owner} to confirm`}`);
    if (order.failure !== null) throw errorOf(order.verb, order.failure);
    if (order.verb === 'restart' && !isUp(group)) return settles(status, group);
    return reached(name, `${resource} of ${name} is ${order.verb}ed on ${group.owner}`);
  });
}

function errorOf(verb: ResourceVerb, failure: ResourceFailure): HoldfastError {
  if (verb === 'restart')
    return new HoldfastError('RESTART_FAILED', { detail: failureText(failure) });
  const code = failure.code === 'RELOAD_UNSUPPORTED' ? failure.code : 'RELOAD_FAILED';
  return new HoldfastError(code, { detail: `${failure.resource}: ${failure.detail}` });
}

/** Storage does not start within an epoch. It only proves that it has lost no write. */
function stepsOf({ resources }: GroupStatus): string {
  const steps = resources
    .filter(({ state }) => state === 'starting' || state === 'stopping')
    .map(({ state, resource, type }) => {
      const isProof = state === 'starting' && STORAGE_TYPES.includes(type);
      return `${isProof ? 'checking' : state} ${resource}`;
    });
  return steps.join(', ');
}

/** The groups have stopped, and the cluster has forgotten them. */
export function groupsVanish(names: readonly string[]): Goal {
  return ({ groups }) =>
    names.map((name) => {
      const left = groups.find(({ group }) => group === name);
      if (left === undefined) return reached(name, `${name} is deleted`);
      return waits(left, `${name} is stopping${left.why && `: ${withoutUsualCode(left.why)}`}`);
    });
}

/** The group is up on `to`. With null, any node but `from` will do. */
export function groupMoves(name: string, from: string | null, to: string | null): Goal {
  return goalOfGroup(name, (status, group) => {
    const progress = settles(status, group);
    const hasArrived =
      group.owner !== null && (to === null ? group.owner !== from : group.owner === to);
    if (progress.state !== 'reached' || hasArrived) return progress;
    return {
      name,
      state: 'failed',
      text: `${progress.text}, and not on ${to ?? 'another node'}`,
    };
  });
}

/** Only a copy keeps the group off `to`, or the copy has just ended. With null, any other node will do. */
export function mayMoveAfterCopy(
  { mirrors = [], candidates }: GroupStatus,
  to: string | null,
): boolean {
  const mayEnd = mirrors.every((mirror) => mirror.state === 'redundant' || isCatchingUp(mirror));
  const hasTarget = candidates.some(
    ({ node, code }) => node === (to ?? node) && ENDS_WITH_COPY.includes(code),
  );
  return mirrors.length > 0 && mayEnd && hasTarget;
}

/** `to` can take the group, because the copy to its leg has ended. */
export function legsLetMove(name: string, to: string | null): Goal {
  return goalOfGroup(name, (_status, group) => {
    const asked = group.candidates.filter(({ node }) => node === (to ?? node));
    // If the group has failed over to `to` meanwhile, the next order finds it there.
    if (asked.length === 0 || asked.some(({ code }) => code === null))
      return reached(name, `${name} can move`);
    const cause =
      awaitedCopyOf(group) ?? asked.map(({ node, why }) => `${node}: ${why}`).join('; ');
    return waits(group, `${name} has not moved yet: ${cause}`);
  });
}

function awaitedCopyOf({ group, mirrors = [] }: GroupStatus): string | null {
  const lagging = mirrors.find((mirror) => unequalLegs(mirror) !== null);
  return lagging === undefined ? null : `waiting for ${awaitedCopyText(group, lagging)}`;
}

/** An operator switches a node in standby off next. That must not interrupt a copy, nor take the last leg unawares. */
function legsRelease(
  node: string,
  { group: name, mirrors = [] }: GroupStatus,
): readonly Progress[] {
  return mirrors
    .filter(({ legs }) => legs.some((leg) => leg.node === node))
    .flatMap((mirror): Progress[] => {
      if (isCatchingUp(mirror))
        return [{ name, state: 'waiting', text: `waiting for ${awaitedCopyText(name, mirror)}` }];
      if (unequalLegs(mirror)?.source.node !== node) return [];
      return [reached(name, `${name} cannot run without ${node}: ${mirrorText(mirror)}`)];
    });
}

/** Only the leader knows why a group that is served does not move. But every node has the standbys' warnings. */
function lacksText({ preflight }: GroupStatus): string {
  return preflight
    .filter(({ code }) => STOPS_PLANNED_MOVES.includes(code))
    .map(({ node, code, detail = '' }) => `${node}: ${code}${inParentheses(detail)}`)
    .join('; ');
}

/** The groups that the node `had` are up elsewhere, and it has unmounted. A pinned group stays, with its volumes. */
export function nodeEmpties(node: string, had: readonly string[]): Goal {
  const leaves = (status: ClusterStatus, group: GroupStatus): Progress => {
    const { group: name, owner, pinned, why, unsafeRestart } = group;
    if (owner !== node || isInStandby(status, group)) return settles(status, group);
    if (unsafeRestart && !pinned)
      return {
        name,
        state: 'failed',
        text: `${name} stays on ${node}: RESTART_UNSAFE: ${unsafeRestart}`,
      };
    const cause = awaitedCopyOf(group) ?? (withoutUsualCode(why) || lacksText(group));
    if (!pinned)
      return waits(group, `${name} is still on ${node}: ${cause || 'no node has taken it yet'}`);
    return reached(
      name,
      `${name} stays, because it may run only there; \`holdfast stop ${name}\` stops it`,
    );
  };
  return (status) => {
    const groups = status.groups.filter(
      ({ group, owner }) => owner === node || had.includes(group),
    );
    const kept = groups.flatMap(
      (group) => (group.owner === node && group.pinned && group.volumes) || [],
    );
    const volumes = (status.volumes ?? []).map((volume) =>
      kept.includes(volume.volume)
        ? reached(volume.volume, `volume ${volume.volume} stays mounted on ${node}`)
        : unmounts(volume, node),
    );
    const legs = status.groups
      .filter(({ owner, pinned }) => owner !== node || pinned)
      .flatMap((group) => legsRelease(node, group));
    return [...groups.map((group) => leaves(status, group)), ...legs, ...volumes];
  };
}

/** The node has mounted its volumes, and the groups that have `waited` for it are up. */
export function nodeReturns(node: string, waited: readonly string[]): Goal {
  return (status) => [
    ...(status.volumes ?? [])
      .filter((volume) => mountsDue(status, volume).some((mount) => mount.node === node))
      .map((volume) => mounts(status, volume, node)),
    ...groupsSettle(({ group }) => waited.includes(group))(status),
  ];
}

/** The volume and its groups follow their modes. Without a name, all volumes and groups do. */
export function allSettles(name?: string): Goal {
  return (status) => [
    ...(status.volumes ?? [])
      .filter(({ volume }) => volume === (name ?? volume))
      .map((volume) =>
        [status.mode, volume.mode].includes('standby') ? unmounts(volume) : mounts(status, volume),
      ),
    ...groupsSettle(({ volumes = [] }) => name === undefined || volumes.includes(name))(status),
  ];
}

/**
 * A node starts, stops or prepares something, so one of the `awaited` groups and volumes may still reach its goal.
 * Other groups count too, because one may have to start or to make room first. They cannot help a group that each
 * node refuses for a reason of its own. Nothing changes without a majority, or on an owner that is dead.
 */
export function isBusy(status: ClusterStatus, awaited: readonly string[]): boolean {
  if (!status.quorate) return false;
  const dead = status.members.filter(({ state }) => state === 'dead').map(({ node }) => node);
  const own = status.groups.filter(({ group }) => awaited.includes(group));
  const isAlone = own.length === awaited.length && own.every(standsAlone);
  const { groups, volumes = [] } = isAlone ? { groups: own } : status;
  const isChanging = (group: GroupStatus) =>
    group.owner === null
      ? group.preflight.some(({ code }) => code === 'IMAGE_MISSING')
      : (!isUp(group) && !FINAL.test(group.why)) ||
        group.edit?.failure === null ||
        Object.values(group.orders ?? {}).some(({ isDone }) => !isDone);
  const states = volumes.flatMap(({ nodes }) => nodes.map(({ state }) => state));
  const living = groups.filter(({ owner }) => owner === null || !dead.includes(owner));
  return living.some(isChanging) || states.includes('joining') || states.includes('leaving');
}

function settles(status: ClusterStatus, group: GroupStatus): Progress {
  const { group: name, owner, upTo, why, pending } = group;
  if (isInStandby(status, group)) {
    const remark =
      group.failedEdit?.failure === null
        ? `; its last edit was interrupted and is rolled back${exceptFor(group.failedEdit)}, so apply that file again`
        : '';
    if (owner === null) return reached(name, `${name} is stopped${remark}`);
    const isUsual = !/^[A-Z_]+: /.test(why) || USUAL_STEP.test(why);
    return waits(group, `${name} is stopping on ${owner}${isUsual ? '' : `: ${why}`}`);
  }
  if (isUp(group) && !pending)
    return reached(
      name,
      `${name} is ${upTo ? `up to ${upTo.resource}` : 'served'} on ${owner}${lockoutsOf(group)}`,
    );
  const home = status.members.find(({ node }) => node === owner);
  if (upTo === undefined && [status.mode, group.mode, home?.mode].includes('maintenance'))
    return reached(name, `${name} stays as it is until the maintenance ends`);
  const starting = group.resources.filter(({ state }) => state === 'starting');
  const step =
    starting.length === 0
      ? ''
      : `; starting ${starting.map((resource) => resource.resource).join(', ')}`;
  if (isUnchecked(group))
    return waits(group, `${name}: waiting for the nodes to check that they can run it`);
  const problem = failureLine(group) ?? refusalLine(group);
  if (problem !== null && owner === null) return waits(group, problem.text);
  const news = withoutUsualCode(why) || `${owner} is about to stop it`;
  return waits(group, `${name}: ${news}${step}`);
}

function lockoutsOf({ resources }: GroupStatus): string {
  return resources
    .filter(({ code }) => code === 'SERVICE_LOCKED_OUT')
    .map(({ resource, code, detail }) => {
      const cause = [code, detail].filter(Boolean).join(': ');
      return `\n    warning: no other machine can get into ${resource}: ${cause}`;
    })
    .join('');
}

/** No node is eligible, but only because none has checked the new definition yet. */
function isUnchecked({ why, candidates }: GroupStatus): boolean {
  const codes = new Set(candidates.map(({ code }) => code));
  return why.startsWith('NO_ELIGIBLE_NODE') && codes.size === 1 && codes.has('PREFLIGHT_UNKNOWN');
}

/** No node can take the group, and no other group or volume is the reason. */
function standsAlone(group: GroupStatus): boolean {
  return (
    refusalLine(group) !== null && !group.candidates.some(({ code }) => OF_OTHERS.includes(code))
  );
}

/** Each node has refused the group, and will do so until an operator acts. */
function isRefusedForGood(group: GroupStatus): boolean {
  const codes = group.candidates.map(({ code }) => code ?? '');
  const isMistake = (code: string) => lasts(code) || code === 'DISK_NOT_FOUND';
  const isDefinite = (code: string) => isMistake(code) || BY_OPERATOR.includes(code);
  return refusalLine(group) !== null && codes.some(isMistake) && codes.every(isDefinite);
}

function withoutUsualCode(why: string): string {
  return USUAL_STEP.test(why) ? why.replace(USUAL_STEP, '').replace(NOT_CHECKED, '') : why;
}

function isUp({ phase, served, upTo }: GroupStatus): boolean {
  return phase === 'serving' && (upTo?.isUp ?? served);
}

function isInStandby({ mode, volumes = [] }: ClusterStatus, group: GroupStatus): boolean {
  const below = volumes.filter(({ volume }) => group.volumes?.includes(volume));
  return [mode, group.mode, ...below.map((volume) => volume.mode)].includes('standby');
}

function mountsDue({ members }: ClusterStatus, { nodes }: VolumeStatus) {
  const alive = members.filter(({ state }) => state === 'alive').map(({ node }) => node);
  return nodes.filter(
    ({ node, wanted, code }) => wanted && alive.includes(node) && code !== 'IN_MAINTENANCE',
  );
}

function mounts(status: ClusterStatus, volume: VolumeStatus, only?: string): Progress {
  const name = volume.volume;
  const due = mountsDue(status, volume).filter(({ node }) => node === (only ?? node));
  const late = due.find(({ state }) => state !== 'mounted');
  if (late === undefined)
    return reached(
      name,
      `volume ${name} is mounted on ${due.map(({ node }) => node).join(', ') || 'no node'}`,
    );
  const why = late.code === null ? late.state : withoutUsualCode(`${late.code}: ${late.why}`);
  return { name, state: 'waiting', text: `${late.node} has not mounted ${name}: ${why}` };
}

function unmounts({ volume: name, nodes }: VolumeStatus, only?: string): Progress {
  const left = nodes.filter(({ node, epoch }) => epoch !== null && node === (only ?? node));
  if (left.length === 0)
    return reached(name, `volume ${name} is unmounted on ${only ?? 'all nodes'}`);
  const places = left.map(({ node, code, why }) =>
    code === null ? node : `${node} (${code}: ${why})`,
  );
  return { name, state: 'waiting', text: `${name} is still mounted on ${places.join(', ')}` };
}

function reached(name: string, text: string): Progress {
  return { name, state: 'reached', text };
}

function waits(group: GroupStatus, text: string): Progress {
  return { name: group.group, state: FINAL.test(group.why) ? 'failed' : 'waiting', text };
}
