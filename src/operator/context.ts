/** What the function of each operation gets, and how it reads the node. `operator-view.ts` joins the functions. */
import type { ClusterState } from '../cluster/state.ts';
import type { Runtime } from '../daemon/runtime.ts';
import type { View } from '../detector/view.ts';
import { HoldfastError } from '../lib/error.ts';
import type { GroupId, Millis, NodeId } from '../lib/ids.ts';
import type { Question } from '../mesh/question.ts';
import type { JoinToken } from '../mesh/wire/join-token.ts';
import type { Answer, AnswerOf, Daemon, OperationName } from './api/operator.ts';
import type { SharedAnswers } from './status/shared-answers.ts';

export type OperatorContext = {
  readonly runtime: Runtime;
  readonly version: string;
  /** Signs a token with the key of this node. */
  readonly issueToken: (token: JoinToken) => Promise<string>;
  readonly sharedAnswers: SharedAnswers;
};

/** `by` names the operator, for the history. The function refuses by rejecting with a `HoldfastError`. */
export type Operation<Name extends OperationName> = (
  context: OperatorContext,
  ...parameters: Parameters<Daemon[Name]>
) => Promise<AnswerOf<Name>>;

/** How long a read waits for a majority to confirm that it is current. */
export const READ_LIMIT_MS: Millis = 2_000;

export function stateOf({ driver }: Runtime): ClusterState {
  return driver.replica.state;
}

/** `only`: the reports of the nodes leave the other groups out. */
export function viewOf({ driver, world }: Runtime, only?: readonly GroupId[]): View {
  return driver.detection.view(world.clock.now(), only);
}

/** Puts the data into the envelope, which says whether they may be stale (P8). */
export function answer<T>(runtime: Runtime, data: T): Answer<T> {
  const { config, raft, replica } = runtime.driver;
  const { clusterId, node: answeredBy } = config;
  const { appliedIndex } = replica;
  return { clusterId, answeredBy, stale: raft.leader === null, appliedIndex, data };
}

/** Does not wait for a node that no member hears. */
export async function askNode<Q extends Question>(
  runtime: Runtime,
  node: string,
  question: Q,
  timeoutMs?: Millis,
) {
  if (!isHeard(runtime, node))
    throw new HoldfastError('NODE_UNANSWERED', { node, detail: 'it is not heard' });
  return await runtime.questions.ask(node, question, timeoutMs);
}

export function isHeard({ driver, world }: Runtime, node: NodeId): boolean {
  const seen = driver.detection.view(world.clock.now(), []).nodes[node];
  return seen?.state !== 'dead' || seen.heardByOthers;
}
