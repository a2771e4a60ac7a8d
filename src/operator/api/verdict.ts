/**
 * Sums up a status: is everything served, and what is in danger? The command line and the dashboard both show this.
 *
 * A danger is critical if clients get no answer, and no operator has asked for that. A disarm is critical too, since
 * it rules out a failover. So is a fenced node that can write. All others are warnings.
 *
 * Notifications and alerts follow these dangers. The leader tells them, so mark one that it cannot see as `isLocal`.
 */
import type {
  ClusterStatus,
  Danger,
  GroupStatus,
  MemberStatus,
  Verdict,
  VolumeStatus,
} from './operator.ts';

type Facts = Omit<ClusterStatus, 'verdict'>;

export function verdictOf(status: Facts): Verdict {
  const { quorate, members, groups, volumes = [] } = status;
  const disarmed = disarmDangers(groups);
  const dangers = [
    ...members.flatMap((member) => nodeDangers(member, quorate)),
    ...members.flatMap(({ node, clash }) =>
      clash
        ? about('node', node)(`${node} gets no disk: ${clash}`, 'problems INITIATOR_CLASH')
        : [],
    ),
    ...linkDangers(status),
    ...witnessDangers(status),
    ...clusterDangers(status),
    ...disarmed,
    ...(quorate ? volumes.flatMap((volume) => volumeDangers(volume, status)) : []),
    ...(quorate ? groups.flatMap((group) => groupDangers(group, status)) : []),
  ].sort((a, b) => Number(b.level === 'critical') - Number(a.level === 'critical'));
  const served = servedText(status);
  // In an outage, `served` already says what is critical.
  const warnings = dangers.filter(({ level }) => level === 'warning');
  const [first, ...rest] = served === 'served' ? dangers : [...disarmed, ...warnings];
  const more = rest.length === 0 ? '' : ` (and ${rest.length} more)`;
  const line = first === undefined ? served : `${served}; ${first.text}${more}`;
  return { level: dangers[0]?.level ?? 'ok', served, line, dangers };
}

/** Such as `starting: recovering, 62 %`. */
export function conditionText({
  state,
  code,
  detail,
}: Pick<GroupStatus['resources'][number], 'state' | 'code' | 'detail'>): string {
  return [state, code, detail].filter(Boolean).join(': ');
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
function disarmDangers(groups: readonly GroupStatus[]): Danger[] {
  const untilMs = groups[0]?.disarmed?.expiresAtMs;
  if (untilMs === undefined) return [];
  const until = `${new Date(untilMs).toISOString().slice(11, 19)} UTC`;
  const text = `disarmed until ${until}: no failover for ${namesOf(groups)}`;
  return about('cluster', '')(text, 'cluster arm', 'critical');
}

function about(kind: Danger['kind'], name: string) {
  return (text: string, command: string, level: Danger['level'] = 'warning'): Danger[] => [
    { level, kind, name, text, command: `holdfast ${command}` },
  ];
}

function nodeDangers(
  { node, state, refused, mode, raft, links, reboot }: MemberStatus,
  quorate: boolean,
) {
  const danger = about('node', node);
  const lost = quorate && raft === 'voter' ? 'redundancy lost: ' : '';
  if (refused !== null)
    return danger(`${lost}${node} is refused: ${refused}`, `problems ${refused}`);
  const is =
    links.some(({ silentMs }) => silentMs !== null) || raft === 'voter'
      ? `is ${state}`
      : 'has not connected';
  if (reboot === 'rebooting') return danger(`${lost}${node} is rebooting`, `why ${node}`);
  if (state !== 'alive') return danger(`${lost}${node} ${is}`, `why ${node}`);
  if (reboot !== undefined) return danger(`${node} is ${reboot} for a reboot`, `reboot ${node}`);
  return mode === 'online' ? [] : danger(`${node} is in ${mode}`, `online ${node}`);
}

/** One danger for each interconnect. The links of a dead node do not count. */
function linkDangers({ node: self, members, listenProblems = [] }: Facts): Danger[] {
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
      about('link', name)(`redundancy lost: ${name} does not ${what}`, `why ${node}`);
    const cut = links.filter(({ state }) => state === 'dead').map(({ node }) => node);
    if (cut[0] !== undefined) return lost(`reach ${cut.join(', ')}`, cut[0]);
    const far = links.find(({ unheard }) => unheard !== undefined);
    if (far) return lost(`connect ${far.node} and ${far.unheard?.join(', ')}`, far.node);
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

function witnessDangers({ witness, quorate }: Facts): Danger[] {
  if (!witness?.problem) return [];
  const lost = quorate && witness.votes ? 'redundancy lost: ' : '';
  return about('node', 'witness')(
    `${lost}the witness fails: ${witness.problem.code}`,
    'why witness',
  );
}

function clusterDangers(status: Facts): Danger[] {
  const { node, quorate, why, mode, members, logProblem, logStalled, refused = [] } = status;
  const danger = about('cluster', '');
  const { voters } = votesOf(status);
  const code = why.startsWith('WITNESS_AHEAD') ? 'WITNESS_AHEAD' : 'NO_QUORUM';
  const versions = new Set(members.flatMap(({ version }) => version ?? []));
  // A full disk also stalls the log, and its code says more.
  const stalled = logStalled ? danger(`the log disk of ${node} does not answer`, 'doctor') : [];
  const log = logProblem
    ? danger(`${node} reports ${logProblem}`, `problems ${logProblem}`)
    : stalled;
  return [
    ...(quorate ? [] : danger(why, `problems ${code}`, 'critical')),
    ...log.map((one) => ({ ...one, isLocal: true })),
    ...(mode === 'online' ? [] : danger(`the cluster is in ${mode}`, 'online --cluster')),
    ...(quorate && voters < 3 ? danger(`no redundancy: only ${voters} of 3 voters`, 'invite') : []),
    ...(versions.size > 1 ? danger(`versions differ: ${[...versions].join(', ')}`, 'members') : []),
    ...refused.flatMap(({ key, code }) => danger(`${key} is refused: ${code}`, `problems ${code}`)),
  ];
}

/** A dead node has a danger of its own. The other two codes pass by themselves. */
const NO_DANGER = ['NODE_DEAD', 'VOLUME_CHANGING', 'PREFLIGHT_UNKNOWN'];

function volumeDangers(
  { volume, mode, served, retries, nodes, onExpulsion }: VolumeStatus,
  cluster: Facts,
): Danger[] {
  const danger = about('volume', volume);
  const why = `why ${volume}`;
  if (mode === 'standby')
    return danger(`volume ${volume} is in standby`, `online --volume ${volume}`);
  if (cluster.mode === 'standby') return [];
  const again = retries === 0 ? '' : `: its recovery did not end, and is in attempt ${retries + 1}`;
  const fate = (code: string | null) => {
    if (onExpulsion === 'reset') return 'resets its machine';
    return code === 'VOLUME_NEEDS_RESET'
      ? 'needs a reset to come back'
      : 'waits for its kernel to unmount';
  };
  return [
    ...(served ? [] : danger(`volume ${volume} is not served${again}`, why, 'critical')),
    ...nodes.flatMap(({ node, state, wanted, code }) => {
      if (state === 'expelled')
        return danger(`${node} was expelled from ${volume}, and ${fate(code)}`, why);
      if (!wanted || code === null || NO_DANGER.includes(code)) return [];
      if (code === 'FENCED_NODE_CAN_WRITE')
        return danger(
          `${node} finds that a fenced node can write to ${volume}`,
          `problems ${code}`,
          'critical',
        );
      if (state === 'mounted') return danger(`${volume} is degraded on ${node}: ${code}`, why);
      return danger(`${node} cannot mount ${volume}: ${code}`, why);
    }),
  ];
}

/** A living owner stops the group on request, or starts it for a reason other than a failure. */
function isOnItsWay({ phase, reason, owner }: GroupStatus, members: readonly MemberStatus[]) {
  const starts = phase === 'taking-over' && ['move', 'boot', 'retry'].includes(reason);
  const isAlive = members.some(({ node, state }) => node === owner && state === 'alive');
  return isAlive && (starts || phase === 'releasing');
}

const FLOODED = 'CLIENT_NETWORK_FLOODED';
const FULL = 'FILESYSTEM_FULL';
/** These keep a group off a node that has passed its preflight check, also after the owner's death. */
const NO_ROOM: readonly (string | null)[] = ['APART_FROM_GROUP', 'CAPACITY_EXCEEDED'];
/** These may last until an operator changes the node, so they are a danger even while another standby is eligible. */
const UNFIT: readonly (string | null)[] = [
  'SERVICE_VERSION_UNFIT',
  'SERVICE_ACCOUNT_UNFIT',
  'GUARDIAN_SILENT',
  'RESOURCE_TYPE_REMOVED',
];
/** These pass by themselves, or have an alert of their own. */
const NO_LOST_STANDBY = [
  'PREFLIGHT_UNKNOWN',
  'IMAGE_MISSING',
  'VOLUME_NOT_MOUNTED',
  'INITIATOR_CLASH',
];
const RESTS = 'GROUP_RESTS: ';

/** The node has failed its check, and neither its mode nor the group's policy keeps the group off it anyway. */
function isLostStandby({ candidates }: GroupStatus, node: string, code: string | null): boolean {
  if (code === null || NO_LOST_STANDBY.includes(code)) return false;
  return candidates.some((candidate) => candidate.node === node && candidate.code === code);
}

function groupDangers(status: GroupStatus, { members, volumes, mode: clusterMode }: Facts) {
  const { group, mode, served, owner, preflight, resources, unmanaged = [] } = status;
  const danger = about('group', group);
  const [why, online] = [`why ${group}`, `online --group ${group}`];
  const unusual = {
    online: [],
    standby: danger(`${group} is stopped`, `start ${group}`),
    maintenance: danger(`${group} is in maintenance`, online),
  }[mode];
  if (mode === 'standby' || clusterMode === 'standby') return unusual;
  if (volumes?.some((one) => one.mode === 'standby' && status.volumes?.includes(one.volume)))
    return unusual;
  if (status.upTo !== undefined && !served) {
    const { resource, isUp } = status.upTo;
    const text = `${group} is in maintenance, ${isUp ? '' : 'and not yet '}up to ${resource}`;
    return isUp ? danger(`${text} on ${owner}`, `start ${group}`) : danger(text, why);
  }
  if (!served && status.extension?.isSilent === true) {
    return danger(
      `${group} may be down: ${owner} is silent, and has a long lease`,
      why,
      'critical',
    );
  }
  const full = resources.find(({ type, code }) => type === 'filesystem' && code === FULL);
  if (!served && full !== undefined) {
    const text = `${group} is not served, and ${full.resource} is full: delete files on ${owner}`;
    return [...danger(text, `problems ${FULL}`, 'critical'), ...unusual];
  }
  if (!served && status.why.startsWith(RESTS)) {
    const rests = `${group} is not served, and is backing off: ${status.why.slice(RESTS.length)}`;
    return [...danger(rests, 'problems GROUP_RESTS', 'critical'), ...unusual];
  }
  if (!served && status.stalled === 'network') {
    const text = `${group} is not served: ${owner} is cut off from the clients' network`;
    return [...danger(text, why, 'critical'), ...unusual];
  }
  if (!served) {
    const down = danger(`${group} is not served`, why, 'critical');
    const marks = isOnItsWay(status, members) && { isPlanned: true };
    return [...down.map((one) => ({ ...one, ...marks })), ...unusual];
  }
  const hasSpare = members.some(
    (one) =>
      one.node !== owner &&
      one.mode === 'online' &&
      one.role !== 'leaving' &&
      !status.candidates.some(({ node, code }) => node === one.node && NO_ROOM.includes(code)) &&
      preflight.some(({ node, eligible }) => eligible && node === one.node),
  );
  if (status.stalled !== undefined) {
    const outlook = hasSpare ? 'it moves if that lasts' : 'no move helps';
    const text = `${group} waits for its ${status.stalled} on ${owner}; ${outlook}`;
    return [...danger(text, why, 'critical'), ...unusual];
  }
  return [
    ...unusual,
    ...(status.edit?.failure
      ? danger(
          `the new definition of ${group} fails for ${status.edit.failure.resource}: ${status.edit.failure.code}`,
          `apply --rollback ${group}`,
        )
      : []),
    ...(status.mayBeUnreachable
      ? danger(`clients may not reach ${group} on ${owner}: CLIENT_NETWORK_SILENT`, why)
      : []),
    ...(status.flooded
      ? danger(
          `${status.flooded.join(', ')} cannot check the clients' network of ${group}: ${FLOODED}`,
          `problems ${FLOODED}`,
        )
      : []),
    ...(status.unsafeRestart
      ? danger(`${group} would not survive a restart or a failover`, why)
      : []),
    ...(hasSpare || status.pinned ? [] : danger(`no other node can take ${group}`, why)),
    ...preflight.flatMap(({ node, eligible, code }) =>
      eligible && code !== null ? danger(`${group} may not work on ${node}: ${code}`, why) : [],
    ),
    ...preflight.flatMap(({ node, eligible, code }) =>
      !eligible && (UNFIT.includes(code) || (hasSpare && isLostStandby(status, node, code)))
        ? danger(`${node} cannot take ${group}: ${code}`, why)
        : [],
    ),
    ...resources.flatMap(({ resource, state, code, detail }) => {
      const subject = `${resource} of ${group} is`;
      if (code === 'FENCED_NODE_CAN_WRITE') {
        return danger(
          `a fenced node can write to ${resource} of ${group}`,
          `problems ${code}`,
          'critical',
        );
      }
      if (code === 'FILESYSTEM_HAS_ERRORS') {
        return danger(
          `${resource} of ${group} has errors, and needs e2fsck -f`,
          `problems ${code}`,
        );
      }
      if (unmanaged.includes(resource)) {
        return danger(`${subject} in maintenance`, `${online} --resource ${resource}`);
      }
      if (['started', 'unknown', 'adopting'].includes(state)) return [];
      return danger(`${subject} ${conditionText({ state, code, detail })}`, why);
    }),
  ];
}

/** Counts the voters with the witness, and those of them that this node hears. `without` counts as lost. */
export function votesOf({ members, witness }: Facts, without: string | null = null) {
  const votes = members
    .filter(({ raft }) => raft !== 'learner' && raft !== 'none')
    .map(({ node, state }) => node !== without && state === 'alive');
  if (witness?.votes) votes.push(witness.problem === null);
  return { voters: votes.length, heard: votes.filter(Boolean).length };
}
