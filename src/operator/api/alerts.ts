/**
 * Sums up a status: is everything served, and are there alerts? The command line and the dashboard both show this.
 *
 * An alert is critical if clients get no answer, and no operator has asked for that. A disarm is critical too, since
 * it rules out a failover. So is a fenced node that can write. All others are warnings.
 *
 * The notifications and the metrics report the same alerts. The leader sends the notifications, so mark an alert that
 * the leader cannot see as `isLocal`.
 */

import { spaceUseIn } from '../../lib/space-use.ts';
import { inParentheses } from '../explain/entry.ts';
import {
  catchUpText,
  causeText,
  isCatchingUp,
  lossOfSource,
  unequalLegs,
} from '../explain/mirror-text.ts';
import {
  isOnItsWay,
  moveOutlook,
  outageLine,
  PLANNED,
  type ProblemLine,
  problemText,
  refusalsText,
  waitCodeOf,
} from '../explain/problem-line.ts';
import type {
  Alert,
  ClusterStatus,
  GroupStatus,
  MemberStatus,
  MirrorStatus,
  Verdict,
  VolumeStatus,
} from './operator.ts';
import { receiverAlerts } from './receiver-alerts.ts';

type Facts = Omit<ClusterStatus, 'verdict'>;

export function verdictOf(status: Facts): Verdict {
  const { quorate, members, groups, volumes = [] } = status;
  const disarmed = disarmAlerts(groups);
  const alerts = [
    ...members.flatMap((member) => nodeAlerts(member, quorate)),
    ...members.flatMap(({ node, clash }) =>
      clash
        ? about('node', node)(`${node} gets no disk: ${clash}`, 'problems INITIATOR_CLASH')
        : [],
    ),
    ...members.flatMap(leftoverAlerts),
    ...members.flatMap(exposureAlerts),
    ...linkAlerts(status),
    ...witnessAlerts(status),
    ...clusterAlerts(status),
    ...disarmed,
    ...(quorate ? volumes.flatMap((volume) => volumeAlerts(volume, status)) : []),
    ...(quorate ? groups.flatMap((group) => groupAlerts(group, status)) : []),
    ...(quorate ? groups.flatMap((group) => redundancyAlerts(group)) : []),
    ...(quorate ? groups.flatMap(repairAlerts) : []),
    ...members.flatMap(receiverAlerts),
  ].sort((a, b) => Number(b.level === 'critical') - Number(a.level === 'critical'));
  const served = servedText(status);
  // In an outage, `served` already says what is critical.
  const warnings = alerts.filter(({ level }) => level === 'warning');
  const [first, ...rest] = served === 'served' ? alerts : [...disarmed, ...warnings];
  const more = rest.length === 0 ? '' : ` (and ${rest.length} more)`;
  const line = first === undefined ? served : `${served}; ${problemText(first)}${more}`;
  return { level: alerts[0]?.level ?? 'ok', served, line, dangers: alerts };
}

/** `served`, with a remark if each group that is down is on its planned way. */
export function plannedText({ served, dangers }: Verdict): string {
  const critical = dangers.filter(({ level }) => level === 'critical');
  const isPlanned = critical.length > 0 && critical.every((alert) => alert.isPlanned);
  return isPlanned ? `${served} (planned)` : served;
}

/** Such as `starting: recovering, 62 %`. */
export function conditionText({
  state,
  code,
  detail,
}: Pick<GroupStatus['resources'][number], 'state' | 'code' | 'detail'>): string {
  return [state, code, detail].filter(Boolean).join(': ');
}

/** Its monitor reports the free space. That of an application may only repeat the code. */
export function holdsFiles({ type }: { readonly type: string }): boolean {
  return type === 'filesystem' || type === 'replicated';
}

/** The status with only some of its groups and volumes, and with the verdict on those. */
export function narrowed(status: ClusterStatus, part: Partial<Facts>): ClusterStatus {
  const facts = { ...status, ...part };
  return { ...facts, verdict: verdictOf(facts) };
}

function servedText({ quorate, groups, volumes = [] }: Facts): string {
  // A node that is cut off cannot know whether the others serve.
  if (!quorate) {
    const own = groups.filter(({ served, extension }) => served && extension !== undefined);
    return `no quorum: this node serves ${own.length === 0 ? 'nothing' : namesOf(own)}`;
  }
  if (groups.length + volumes.length === 0) return 'no groups';
  const down = groups.filter(({ served }) => !served).map(({ group }) => group);
  const names = [
    ...volumes.flatMap(({ volume, served }) => (served ? [] : `volume ${volume}`)),
    ...(down.length > 3 ? [`${down.length} of ${groups.length} groups`] : down),
  ];
  return names.length === 0 ? 'served' : `not served: ${names.join(', ')}`;
}

function namesOf(groups: readonly GroupStatus[]): string {
  return groups.length > 3
    ? `${groups.length} groups`
    : groups.map(({ group }) => group).join(', ');
}

/** A disarm covers all groups. */
function disarmAlerts(groups: readonly GroupStatus[]): Alert[] {
  const untilMs = groups[0]?.disarmed?.expiresAtMs;
  if (untilMs === undefined) return [];
  const until = `${new Date(untilMs).toISOString().slice(11, 19)} UTC`;
  const text = `disarmed until ${until}: no failover for ${namesOf(groups)}`;
  return about('cluster', '')(text, 'cluster arm', 'critical');
}

function about(kind: Alert['kind'], name: string) {
  return (text: string, command: string, level: Alert['level'] = 'warning'): Alert[] => [
    { level, kind, name, text, command: `holdfast ${command}` },
  ];
}

function nodeAlerts(
  { node, state, refused, mode, raft, links, reboot }: MemberStatus,
  quorate: boolean,
) {
  const alert = about('node', node);
  const lost = quorate && raft === 'voter' ? 'redundancy lost: ' : '';
  if (refused !== null)
    return alert(`${lost}${node} is refused: ${refused}`, `problems ${refused}`);
  const is =
    links.some(({ silentMs }) => silentMs !== null) || raft === 'voter'
      ? `is ${state}`
      : 'has not connected';
  if (reboot === 'rebooting') return alert(`${lost}${node} is rebooting`, `why ${node}`);
  if (state !== 'alive') return alert(`${lost}${node} ${is}`, `why ${node}`);
  if (reboot !== undefined) return alert(`${node} is ${reboot} for a reboot`, `reboot ${node}`);
  return mode === 'online' ? [] : alert(`${node} is in ${mode}`, `online ${node}`);
}

function leftoverAlerts({ node, leftovers = [] }: MemberStatus): Alert[] {
  return leftovers.flatMap(({ group, resource }) => {
    const text = `${resource} of ${group} has not stopped, and may still run on ${node}`;
    return about('node', node)(text, 'problems RESOURCE_LEFT_RUNNING');
  });
}

function exposureAlerts({ node, exposed }: MemberStatus): Alert[] {
  if (exposed === undefined) return [];
  const text = `another user can change ${exposed} on ${node}, and so become root on every node`;
  return about('node', node)(text, 'problems NODE_FILES_EXPOSED', 'critical');
}

/** One alert for each interconnect. The links of a dead node do not count. */
function linkAlerts({ node: self, members, listenProblems = [] }: Facts): Alert[] {
  const own = listenProblems.flatMap(({ interconnect, code }) => {
    const text = `redundancy lost: ${self} cannot listen on ${interconnect}: ${code}`;
    return about('link', interconnect)(text, `problems ${code}`);
  });
  const all = members
    .filter(({ state }) => state === 'alive')
    .flatMap(({ node, links }) => links.map((link) => ({ ...link, node })))
    .filter(({ interconnect }) => !own.some(({ name }) => name === interconnect));
  const others = [...Map.groupBy(all, (link) => link.interconnect)].flatMap(([name, links]) => {
    const lost = (what: string, node: string) =>
      about('link', name)(`redundancy lost: ${what}`, `why ${node}`);
    const cut = links.filter(({ state }) => state === 'dead').map(({ node }) => node);
    if (cut[0] !== undefined) return lost(`${name} does not reach ${cut.join(', ')}`, cut[0]);
    const far = links.find(({ unheard }) => unheard !== undefined);
    if (far)
      return lost(`${far.node} does not hear ${far.unheard?.join(', ')} on ${name}`, far.node);
    const text = mtuMismatches(members).get(name);
    return text === undefined ? [] : about('link', name)(text, 'problems MTU_MISMATCH');
  });
  return [...own, ...others];
}

/** A sentence for each interconnect that loses large packets. */
export function mtuMismatches(members: Facts['members']): ReadonlyMap<string, string> {
  const narrow = members.flatMap(({ node, links }) =>
    links.flatMap((link) => (link.lostBytes === undefined ? [] : { ...link, node })),
  );
  return new Map(
    [...Map.groupBy(narrow, (link) => link.interconnect)].map(([name, links]) => {
      const [bytes, nodes] = [links[0]?.lostBytes, links.map(({ node }) => node).join(', ')];
      return [name, `${name} loses packets of ${bytes} bytes to ${nodes}: MTU_MISMATCH`];
    }),
  );
}

function witnessAlerts({ witness, quorate }: Facts): Alert[] {
  if (!witness?.problem) return [];
  const lost = quorate && witness.votes ? 'redundancy lost: ' : '';
  return about('node', 'witness')(
    `${lost}the witness fails: ${witness.problem.code}`,
    'why witness',
  );
}

function clusterAlerts(status: Facts): Alert[] {
  const { node, quorate, why, mode, members, logProblem, logStalled, refused = [] } = status;
  const alert = about('cluster', '');
  const { voters } = votesOf(status);
  const code = why.startsWith('WITNESS_AHEAD') ? 'WITNESS_AHEAD' : 'NO_QUORUM';
  const versions = new Set(members.flatMap(({ version }) => version ?? []));
  // A full disk also stalls the log, and its code says more.
  const stalled = logStalled ? alert(`the log disk of ${node} does not answer`, 'doctor') : [];
  const log = logProblem
    ? alert(`${node} reports ${logProblem}`, `problems ${logProblem}`)
    : stalled;
  return [
    ...(quorate ? [] : alert(why, `problems ${code}`, 'critical')),
    ...log.map((raised) => ({ ...raised, isLocal: true })),
    ...(mode === 'online' ? [] : alert(`the cluster is in ${mode}`, 'online --cluster')),
    ...(quorate && voters < 3 ? alert(`no redundancy: only ${voters} of 3 voters`, 'invite') : []),
    ...(versions.size > 1 ? alert(`versions differ: ${[...versions].join(', ')}`, 'members') : []),
    ...refused.flatMap(({ key, code }) => alert(`${key} is refused: ${code}`, `problems ${code}`)),
  ];
}

/** A dead node has an alert of its own. The other two codes pass by themselves. */
const NO_ALERT = ['NODE_DEAD', 'VOLUME_CHANGING', 'PREFLIGHT_UNKNOWN'];

function volumeAlerts(
  { volume, mode, served, retries, nodes, onExpulsion }: VolumeStatus,
  cluster: Facts,
): Alert[] {
  const alert = about('volume', volume);
  const why = `why ${volume}`;
  if (mode === 'standby')
    return alert(`volume ${volume} is in standby`, `online --volume ${volume}`);
  if (cluster.mode === 'standby') return [];
  const again = retries === 0 ? '' : `: its recovery did not end, and is in attempt ${retries + 1}`;
  const fate = (code: string | null) => {
    if (onExpulsion === 'reset') return 'resets its machine';
    return code === 'VOLUME_NEEDS_RESET'
      ? 'needs a reset to come back'
      : 'waits for its kernel to unmount';
  };
  return [
    ...(served ? [] : alert(`volume ${volume} is not served${again}`, why, 'critical')),
    ...nodes.flatMap(({ node, state, wanted, code }) => {
      if (state === 'expelled')
        return alert(`${node} was expelled from ${volume}, and ${fate(code)}`, why);
      if (!wanted || code === null || NO_ALERT.includes(code)) return [];
      if (code === 'FENCED_NODE_CAN_WRITE')
        return alert(
          `${node} finds that a fenced node can write to ${volume}`,
          `problems ${code}`,
          'critical',
        );
      if (state === 'mounted') return alert(`${volume} is degraded on ${node}: ${code}`, why);
      return alert(`${node} cannot mount ${volume}: ${code}`, why);
    }),
  ];
}

const FLOODED = 'CLIENT_NETWORK_FLOODED';
const FULL = 'FILESYSTEM_FULL';
/** These keep a group off a node that has passed its preflight check, also after the owner's death. */
const NO_PLACE: readonly (string | null)[] = ['APART_FROM_GROUP', 'CAPACITY_EXCEEDED'];
/** These may last until an operator changes the node, so they are an alert even while another standby is eligible. */
const UNFIT: readonly (string | null)[] = [
  'SERVICE_VERSION_UNFIT',
  'SERVICE_ACCOUNT_UNFIT',
  'SERVICE_COLLATION_DIFFERS',
  'IMAGE_DIFFERS',
  'GUARDIAN_SILENT',
];
/** These pass by themselves, or have an alert of their own. */
const NO_LOST_STANDBY = [
  'PREFLIGHT_UNKNOWN',
  'IMAGE_MISSING',
  'VOLUME_NOT_MOUNTED',
  'INITIATOR_CLASH',
  'MIRROR_LEG_STALE',
];

/** The node has failed its check, and neither its mode nor the group's policy keeps the group off it anyway. */
function isLostStandby({ candidates }: GroupStatus, node: string, code: string | null): boolean {
  if (code === null || NO_LOST_STANDBY.includes(code)) return false;
  return candidates.some((candidate) => candidate.node === node && candidate.code === code);
}

/**
 * Each takeover is followed by a short copy. So a leg that is catching up counts as planned, and is told only if that
 * takes long. The text has no progress, because each new text is told again.
 */
function redundancyAlerts({ group, served, mode, upTo, mirrors = [] }: GroupStatus): Alert[] {
  return mirrors.flatMap((mirror) => {
    const legs = unequalLegs(mirror);
    if (legs === null && mirror.isReplicated) return served ? standbyAlerts(group, mirror) : [];
    if (legs === null) return clearTextAlerts(group, mirror);
    // An operator's stop outdates the standby on purpose, and the next start brings it up to date.
    const isStopped = !served && (mode === 'standby' || upTo !== undefined);
    const isWell = [undefined, 'REPLICA_NO_PRIMARY'].includes(mirror.problem?.code);
    if (mirror.isReplicated && isStopped && isWell) return [];
    const cause = mirror.problem ? causeText(mirror.problem) : catchUpText(mirror);
    const text = `redundancy lost: only ${legs.source.node} has a current leg of ${group}/${mirror.resource}: ${cause}`;
    const marks = isCatchingUp(mirror) && mirror.problem === undefined && { isPlanned: true };
    return about('group', group)(text, `why ${group}`).map((raised) => ({ ...raised, ...marks }));
  });
}

/** It also stands during the next restart, so that a monitoring system sees no gap. Each new text is told again. */
function repairAlerts({ group, mode, served, failures, repairs }: GroupStatus): Alert[] {
  // The critical alert about a group that has failed says more.
  if (repairs === undefined || mode === 'standby' || (!served && failures.length > 0)) return [];
  const last = repairs.resource === null ? 'by a failover' : `for ${repairs.resource}`;
  const text = `${group} needs repeated repairs, last ${last}: ${repairs.code}`;
  const outlook = `${repairs.count} so far; a quiet hour or \`holdfast cleanup ${group}\` ends this warning`;
  return about('group', group)(text, `history --group ${group}`).map((raised) => ({
    ...raised,
    outlook,
  }));
}

/** The standby is current, and can take over. The text has no lag, because that changes with each heartbeat. */
function standbyAlerts(group: string, { resource, isLagging, problem }: MirrorStatus): Alert[] {
  const alert = (text: string) =>
    about('group', group)(`the standby of ${group}/${resource} ${text}`, `why ${group}`);
  return [
    ...(isLagging ? alert('lags, so a failover would take longer than recovery-time') : []),
    ...(problem ? alert(`may have outdated settings: ${causeText(problem)}`) : []),
  ];
}

function clearTextAlerts(group: string, { resource, state, problem }: MirrorStatus): Alert[] {
  if (state !== 'redundant' || problem === undefined) return [];
  const text = `${group}/${resource} is still mirrored in clear text, and may not pair again: ${causeText(problem)}`;
  return about('group', group)(text, `why ${group}`);
}

/** Empty unless this mirror keeps its group down on every node. */
function mirrorOutageAlerts(status: GroupStatus, mirror: MirrorStatus): Alert[] {
  const { group } = status;
  const alert = (cause: string, command: string) =>
    about('group', group)(`${group} is not served: ${cause}`, command, 'critical');
  const { resource, state } = mirror;
  if (state === 'not-created')
    return alert(`${resource} is not created yet`, `mirror create ${group}`);
  if (state === 'no-current-leg')
    return alert(`no leg of ${resource} is known to be current`, `mirror trust ${group} NODE`);
  const loss = lossOfSource(status, mirror);
  return loss === null ? [] : alert(loss.text, `why ${group}`);
}

function groupAlerts(status: GroupStatus, { members, volumes, mode: clusterMode }: Facts): Alert[] {
  const { group, mode, served, owner, preflight, resources, unmanaged = [], mirrors = [] } = status;
  const alert = about('group', group);
  const [why, online] = [`why ${group}`, `online --group ${group}`];
  const critical = (line: ProblemLine): Alert[] =>
    alert(line.text, why, 'critical').map((raised) => ({ ...raised, ...line }));
  const unusual = {
    online: [],
    standby: alert(`${group} is stopped`, `start ${group}`),
    maintenance: alert(`${group} is in maintenance`, online),
  }[mode];
  if (mode === 'standby' || clusterMode === 'standby')
    return waitCodeOf(status) === 'STOP_BLOCKED'
      ? alert(outageLine(status, members).text, why)
      : unusual;
  if (volumes?.some(({ mode, volume }) => mode === 'standby' && status.volumes?.includes(volume)))
    return unusual;
  if (status.upTo !== undefined && !served) {
    const { resource, isUp } = status.upTo;
    const text = `${group} is in maintenance, ${isUp ? '' : 'and not yet '}up to ${resource}`;
    return isUp ? alert(`${text} on ${owner}`, `start ${group}`) : alert(text, why);
  }
  if (!served && status.extension?.isSilent === true) {
    return alert(`${group} may be down: ${owner} is silent, and has a long lease`, why, 'critical');
  }
  const ofMirrors = served ? [] : mirrors.flatMap((mirror) => mirrorOutageAlerts(status, mirror));
  if (ofMirrors.length > 0) return [...ofMirrors, ...unusual];
  const full = resources.find((resource) => holdsFiles(resource) && resource.code === FULL);
  if (!served && full !== undefined) {
    const command = full.type === 'filesystem' ? `problems ${FULL}` : why;
    const use = inParentheses(spaceUseIn(resources)?.text ?? '');
    const remedy = `add or free space on ${owner}, but never delete a server's own files`;
    const text = `${group} is not served, and ${full.resource} is full${use}: ${remedy}`;
    return [...alert(text, command, 'critical'), ...unusual];
  }
  if (!served) {
    const line = outageLine(status, members);
    const marks = isOnItsWay(status, members) && {
      isPlanned: true,
      text: `${PLANNED}${line.text}`,
    };
    return [...critical(line).map((raised) => ({ ...raised, ...marks })), ...unusual];
  }
  if (status.stalled !== undefined) {
    const text = `${group} waits for its ${status.stalled} on ${owner}`;
    return [...critical({ text, outlook: moveOutlook(status) }), ...unusual];
  }
  const hasSpare = members.some(
    (member) =>
      member.node !== owner &&
      member.mode === 'online' &&
      member.role !== 'leaving' &&
      !status.candidates.some(
        ({ node, code }) => node === member.node && NO_PLACE.includes(code),
      ) &&
      preflight.some(({ node, eligible }) => eligible && node === member.node),
  );
  // `redundancyAlerts` names the cause then.
  const lacksLeg = mirrors.some((mirror) => unequalLegs(mirror) !== null);
  const isAlone = !hasSpare && !status.pinned && !lacksLeg;
  return [
    ...unusual,
    ...(status.edit?.failure
      ? alert(
          `the edit of ${group} fails for ${status.edit.failure.resource}: ${status.edit.failure.code}`,
          'problems EDIT_FAILED',
        )
      : []),
    ...(status.mayBeUnreachable
      ? alert(`clients may not reach ${group} on ${owner}: CLIENT_NETWORK_SILENT`, why)
      : []),
    ...(status.flooded
      ? alert(
          `${status.flooded.join(', ')} cannot check the clients' network of ${group}: ${FLOODED}`,
          `problems ${FLOODED}`,
        )
      : []),
    ...(status.bareTimeout ? alert(status.bareTimeout, `show ${group}`, 'critical') : []),
    ...(status.unsafeRestart
      ? alert(`${group} would not survive a restart or a failover`, why)
      : []),
    ...(isAlone ? alert(noSpareText(status), why) : []),
    ...preflight.flatMap(({ node, eligible, code, detail = '' }) =>
      eligible && code !== null
        ? alert(`${group} may not work on ${node}: ${code}${inParentheses(detail)}`, why)
        : [],
    ),
    ...preflight.flatMap(({ node, eligible, code, detail = '' }) =>
      !eligible &&
      !isAlone &&
      (UNFIT.includes(code) || (hasSpare && isLostStandby(status, node, code)))
        ? alert(`${node} cannot take ${group}: ${code}${inParentheses(detail)}`, why)
        : [],
    ),
    ...resources.flatMap(({ resource, state, code, detail, isRoute }) => {
      const subject = `${resource} of ${group} is`;
      if (code === 'FENCED_NODE_CAN_WRITE') {
        return alert(
          `a fenced node can write to ${resource} of ${group}`,
          `problems ${code}`,
          'critical',
        );
      }
      if (
        code === 'SERVICE_COLLATION_DIFFERS' ||
        code === 'SERVICE_REPLACES_DATA' ||
        code === 'SERVICE_WITHOUT_LOGIN'
      )
        return alert(`${subject} ${conditionText({ state, code, detail })}`, why, 'critical');
      if (code === 'CONTAINER_VOLUME_UNMAPPED' && state === 'degraded') {
        const text = `${resource} of ${group} has data that would not move with the group`;
        return alert(`${text}${inParentheses(detail ?? '')}`, why, 'critical');
      }
      if (code === 'FILESYSTEM_HAS_ERRORS') {
        return alert(`${resource} of ${group} has errors, and needs e2fsck -f`, `problems ${code}`);
      }
      if (unmanaged.includes(resource)) {
        return alert(`${subject} in maintenance`, `${online} --resource ${resource}`);
      }
      if (isRoute && state === 'failed') {
        const outage = `clients are cut off from ${group} unless its address already leads to ${owner}`;
        return alert(`${outage}: ${resource} has failed`, why, 'critical');
      }
      if (['started', 'unknown', 'adopting'].includes(state)) return [];
      if (state === 'prepared' && code === null)
        return alert(`${resource} of ${group} has not started yet`, why);
      return alert(`${subject} ${conditionText({ state, code, detail })}`, why);
    }),
  ];
}

function noSpareText(status: GroupStatus): string {
  const refusals = refusalsText(status);
  return `no other node can take ${status.group}${refusals && `: ${refusals}`}`;
}

/** Counts the voters with the witness, and those of them that this node hears. `without` counts as lost. */
export function votesOf({ members, witness }: Facts, without: string | null = null) {
  const votes = members
    .filter(({ raft }) => raft !== 'learner' && raft !== 'none')
    .map(({ node, state }) => node !== without && state === 'alive');
  if (witness?.votes) votes.push(witness.problem === null);
  return { voters: votes.length, heard: votes.filter(Boolean).length };
}
