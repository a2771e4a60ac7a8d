/** What `holdfast why GROUP` says about the group's mirrors and replicated databases. */
import type { GroupStatus, MirrorStatus, Sentence } from '../api/operator.ts';
import { localTime } from './entry.ts';
import { type History, NEWEST, now, quoted, type Remedies } from './explanation.ts';
import { lossOfSource, mediumOf, mirrorText, unequalLegs } from './mirror-text.ts';

type Outage = { readonly answer: readonly string[]; readonly remedies: readonly string[] };

const MORE_SPACE =
  'free space on its file system, or enlarge that, on both nodes; never delete files of the database by hand';
const AWAIT_REPLAY =
  'wait: the new primary first replays the WAL that it has received, and the other leg catches up afterwards';
/** The usual remedies of these codes are about block devices. */
const OF_DIRECTORIES: Remedies = {
  FILESYSTEM_FILLING: MORE_SPACE,
  FILESYSTEM_FULL: MORE_SPACE,
  MIRROR_NOT_CREATED: 'run `holdfast mirror create GROUP`',
  MIRROR_NO_LEG: 'only the two nodes in `nodes` can run the group',
  MIRROR_NO_DISK:
    'empty the directory on that node, which destroys what it holds, and run `holdfast mirror replace GROUP NODE`',
  MIRROR_LEG_STALE:
    'wait for the copy, or bring the current leg back; if it is lost, see `holdfast mirror trust --help`, ' +
    'which discards the commits that only it had',
};

/** Empty unless these groups keep their data only in replicated directories. */
export function remediesOfLegs(groups: readonly GroupStatus[]): Remedies {
  const types = new Set(groups.flatMap(({ resources }) => resources.map(({ type }) => type)));
  const hasDevices = types.has('mirror') || types.has('filesystem');
  if (!types.has('replicated') || hasDevices) return {};
  const stale = groups.filter(({ mirrors = [] }) => mirrors.some(unequalLegs));
  const isReplaying = stale.length > 0 && stale.every(startsOnCurrentLeg);
  return isReplaying ? { ...OF_DIRECTORIES, MIRROR_LEG_STALE: AWAIT_REPLAY } : OF_DIRECTORIES;
}

/** `mirror trust` would give up the commits on that leg for nothing. */
function startsOnCurrentLeg({ owner, phase, served, mirrors = [] }: GroupStatus): boolean {
  const sources = mirrors.flatMap((mirror) => unequalLegs(mirror)?.source ?? []);
  const isStarting = !served && phase !== 'releasing';
  return isStarting && sources.every(({ node, isNodeAlive }) => node === owner && isNodeAlive);
}

export function lagRemedies({ mirrors = [] }: GroupStatus): readonly string[] {
  return mirrors
    .flatMap(({ isLagging, legs }) => (isLagging ? legs : []))
    .filter(({ role }) => role === 'standby')
    .map(
      ({ node }) =>
        `The standby replays more slowly than the primary writes. Check the load on ${node}, or slow down bulk writes.`,
    );
}

/** `own`: the history of the group. */
export function mirrorEvidence({ mirrors = [] }: GroupStatus, own: History): readonly Sentence[] {
  return [
    ...own
      .filter(({ event }) => event.startsWith('mirror-'))
      .slice(-NEWEST)
      .map(quoted),
    ...mirrors.map((mirror) => now(`The legs of ${mirror.resource}: ${mirrorText(mirror)}.`)),
  ];
}

/** Null: no mirror keeps the group down. */
export function mirrorOutage(status: GroupStatus, own: History): Outage | null {
  const { served, mirrors = [] } = status;
  if (served) return null;
  return (
    mirrors.map((mirror) => outageOf(status, mirror, own)).find((outage) => outage !== null) ?? null
  );
}

function outageOf(status: GroupStatus, mirror: MirrorStatus, own: History): Outage | null {
  const { group } = status;
  const { resource, state } = mirror;
  const medium = mediumOf(mirror);
  if (state === 'not-created')
    return {
      answer: [`${group} is not served: ${resource} is not created yet.`],
      remedies: [
        mirror.isReplicated
          ? `For a new database, or one that only one node has, run \`holdfast mirror create ${group}\`.`
          : `If both disks are empty, run \`holdfast mirror create ${group}\`.`,
        `If ${mirror.isReplicated ? 'Holdfast has replicated it' : 'they were a mirror'} before, ` +
          `name the node with the newest data: \`holdfast mirror trust ${group} NODE\`.`,
      ],
    };
  if (state === 'no-current-leg') {
    if (mirror.problem !== undefined) return outageByRollback(group, mirror, mirror.problem.node);
    const last = own.findLast(({ event }) => event === 'serving')?.node;
    return {
      answer: [
        `${group} is not served: no leg of ${resource} is known to be current.`,
        `The cluster cannot tell which ${medium} has the newest data, so an operator must choose.`,
        ...(last ? [`As far as its log knows, ${last} served last.`] : []),
      ],
      remedies: [
        `Name the node that served last: \`holdfast mirror trust ${group} NODE\`. Its leg overwrites the other one.`,
      ],
    };
  }
  const legs = unequalLegs(mirror);
  const loss = lossOfSource(status, mirror);
  if (legs === null) return null;
  const [source, target] = [legs.source.node, legs.target.node];
  if (loss === null) return outageByStandby(status, mirror, source);
  const trust = `holdfast mirror trust ${group} ${target}`;
  const isStale = legs.target.state === 'stale';
  const firstResort = {
    node: `Bring ${source} back: check its power, daemon and network`,
    disk: mirror.isReplicated
      ? `Bring the directory of ${source} back: check that its file system is mounted, and the kernel log`
      : `Bring the disk of ${source} back: check its cable, its path in \`legs\`, and the kernel log`,
  }[loss.kind];
  const halfCopy = mirror.isReplicated
    ? ''
    : ` \`${trust} --incomplete\` uses the half-copied leg, whose file system is probably damaged.`;
  const lastResort = isStale
    ? `\`${trust}\` starts ${group} on the older data. That loses all writes since ${staleSince(mirror, own)}.`
    : `restore a backup.${halfCopy}`;
  return {
    answer: [
      `${group} is not served: ${loss.text}.`,
      isStale
        ? `The leg on ${target} is stale: it may lack acknowledged writes, so it must not serve.`
        : `The leg on ${target} is incomplete: the copy to it has not ended, so it cannot serve.`,
    ],
    remedies: [
      `${firstResort}. Then ${group} starts, and no data are lost.`,
      `Only if the ${medium} of ${source} is lost for good: ${lastResort}`,
    ],
  };
}

function outageByRollback(group: string, mirror: MirrorStatus, node: string): Outage {
  const [resource, medium] = [mirror.resource, mediumOf(mirror)];
  return {
    answer: [
      `${group} is not served: no leg of ${resource} has all acknowledged writes.`,
      `The ${medium} of ${node} is older than it has been, as after the restore of a snapshot.`,
    ],
    remedies: [
      `If that was a mistake, first put the newer ${medium} back completely. Then no data are lost.`,
      `Run \`holdfast mirror trust ${group} NODE\` to keep the leg of that node, and to overwrite the other one.`,
    ],
  };
}

function outageByStandby(
  { group, owner, candidates }: GroupStatus,
  { resource, isReplicated }: MirrorStatus,
  source: string,
): Outage | null {
  const isInStandby = candidates.some(
    ({ node, code }) => node === source && code === 'NODE_STANDBY',
  );
  if (owner !== null || !isInStandby) return null;
  const outlook = isReplicated
    ? 'The other leg gets its copy only while the database runs.'
    : 'Otherwise it waits until the other leg is current.';
  return {
    answer: [
      `${group} is not served: the only current leg of ${resource} is on ${source}, which is in standby.`,
    ],
    remedies: [`\`holdfast online ${source}\` starts ${group} there now. ${outlook}`],
  };
}

/** A leg that is stale now has not been current since the newest `mirror-alone`, unless an operator has stepped in. */
function staleSince({ resource }: MirrorStatus, own: History): string {
  const last = own.findLast(
    ({ event, detail }) =>
      (event === 'mirror-alone' || event === 'mirror-trusted') &&
      detail.startsWith(`${resource}, `),
  );
  return last?.event === 'mirror-alone' && last.atMs !== undefined
    ? localTime(last.atMs)
    : 'that leg became stale';
}
