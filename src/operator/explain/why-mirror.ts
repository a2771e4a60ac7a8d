/** What `holdfast why GROUP` says about the group's mirrors. */
import type { GroupStatus, MirrorStatus, Sentence } from '../api/operator.ts';
import { localTime } from './entry.ts';
import { type History, NEWEST, now, quoted } from './explanation.ts';
import { lossOfSource, mirrorText, unequalLegs } from './mirror-text.ts';

type Outage = { readonly answer: readonly string[]; readonly remedies: readonly string[] };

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
  if (state === 'not-created')
    return {
      answer: [`${group} is not served: ${resource} is not created yet.`],
      remedies: [
        `If both disks are empty, run \`holdfast mirror create ${group}\`.`,
        `If they were a mirror before, name the node with the newest data: \`holdfast mirror trust ${group} NODE\`.`,
      ],
    };
  if (state === 'no-current-leg') {
    if (mirror.problem !== undefined) return outageByRollback(group, resource, mirror.problem.node);
    const last = own.findLast(({ event }) => event === 'serving')?.node;
    return {
      answer: [
        `${group} is not served: no leg of ${resource} is known to be current.`,
        'The cluster cannot tell which disk has the newest data, so an operator must choose.',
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
  if (loss === null) return outageByStandby(status, resource, source);
  const trust = `holdfast mirror trust ${group} ${target}`;
  const isStale = legs.target.state === 'stale';
  const firstResort = {
    node: `Bring ${source} back: check its power, daemon and network`,
    disk: `Bring the disk of ${source} back: check its cable, its path in \`legs\`, and the kernel log`,
  }[loss.kind];
  const lastResort = isStale
    ? `\`${trust}\` starts ${group} on the older data. That loses all writes since ${staleSince(mirror, own)}.`
    : `restore a backup. \`${trust} --incomplete\` uses the half-copied leg, whose file system is probably damaged.`;
  return {
    answer: [
      `${group} is not served: ${loss.text}.`,
      isStale
        ? `The leg on ${target} is stale: it may lack acknowledged writes, so it must not serve.`
        : `The leg on ${target} is incomplete: the copy to it has not ended, so it cannot serve.`,
    ],
    remedies: [
      `${firstResort}. Then ${group} starts, and no data are lost.`,
      `Only if the disk of ${source} is lost for good: ${lastResort}`,
    ],
  };
}

function outageByRollback(group: string, resource: string, node: string): Outage {
  return {
    answer: [
      `${group} is not served: no leg of ${resource} has all acknowledged writes.`,
      `The disk of ${node} is older than it has been, as after the restore of a snapshot.`,
    ],
    remedies: [
      `If that was a mistake, first put the newer disk back completely. Then no data are lost.`,
      `Run \`holdfast mirror trust ${group} NODE\` to keep the leg of that node, and to overwrite the other one.`,
    ],
  };
}

function outageByStandby(
  { group, owner, candidates }: GroupStatus,
  resource: string,
  source: string,
): Outage | null {
  const isInStandby = candidates.some(
    ({ node, code }) => node === source && code === 'NODE_STANDBY',
  );
  if (owner !== null || !isInStandby) return null;
  return {
    answer: [
      `${group} is not served: the only current leg of ${resource} is on ${source}, which is in standby.`,
    ],
    remedies: [
      `\`holdfast online ${source}\` starts ${group} there now. Otherwise it waits until the other leg is current.`,
    ],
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
