/** The questions whose answers follow from the status, the history and the snapshot. They need no driver. */
import { HISTORY_LIMIT } from '../../cluster/state.ts';
import { HoldfastError } from '../../lib/error.ts';
import type {
  Answer,
  AnswerOf,
  ClusterStatus,
  Daemon,
  QuestionName,
  RequestOf,
} from '../api/operator.ts';
import {
  whyGroup as explainGroup,
  whyNode as explainNode,
  OUTAGES_FOR_WHY,
} from '../explain/why.ts';
import { whyTimeouts as explainTimeouts } from '../explain/why-timeouts.ts';
import { whyVolume as explainVolume } from '../explain/why-volume.ts';
import { latencies } from './latency.ts';
import type { Subject } from './status-about.ts';

type Source = Pick<Daemon, 'members' | 'history' | 'outages' | 'snapshot'> & {
  statusAbout(subject: Subject): Promise<Answer<ClusterStatus>>;
};
type Derived<Name extends QuestionName> = (
  source: Source,
  request: RequestOf<Name>,
) => Promise<AnswerOf<Name>>;

export const latency: Derived<'latency'> = latencies;

export const whyGroup: Derived<'whyGroup'> = (source, { group }) => why(source, 'group', group);

export const whyVolume: Derived<'whyVolume'> = (source, { volume }) =>
  why(source, 'volume', volume);

export const whyNode: Derived<'whyNode'> = (source, { node }) => why(source, 'node', node);

export const whyTimeouts: Derived<'whyTimeouts'> = async (source) => {
  const { timing } = (await source.snapshot({})).data.state;
  if (timing === null) throw new HoldfastError('NO_CLUSTER');
  const history = await source.history({ limit: HISTORY_LIMIT });
  return { ...history, data: explainTimeouts(timing, history.data) };
};

const SUBJECTS = {
  group: { explain: explainGroup, unknown: 'UNKNOWN_GROUP' },
  volume: { explain: explainVolume, unknown: 'UNKNOWN_VOLUME' },
  node: { explain: explainNode, unknown: 'UNKNOWN_NODE' },
} as const;

async function why(source: Source, kind: Subject['kind'], name: string) {
  const [status, history] = await Promise.all([
    source.statusAbout({ kind, name }),
    source.history({ limit: HISTORY_LIMIT }),
  ]);
  const isGroup = kind === 'group' && status.data.groups.some(({ group }) => group === name);
  const reports = isGroup ? await source.outages({ group: name, ...OUTAGES_FOR_WHY }) : null;
  const data = SUBJECTS[kind].explain(status.data, history.data, name, reports?.data[0]?.outages);
  if (data !== null) return { ...status, data };
  throw new HoldfastError(SUBJECTS[kind].unknown, { [kind]: name });
}
